package transfer

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// addStorageOf adds the storage that a guest or one of its snapshots uses.
func (t *transfer) addStorageOf(g pveconf.GuestFile) {
	c := configOf(t.own, g)
	for _, v := range slices.Concat(c.Volumes, c.Snippets) {
		t.addStorage(v.Storage, v.Content)
	}
	for line := range strings.Lines(t.own[g.Path]) {
		key, value := pveconf.SplitGuestLine(line)
		switch id, _, _ := strings.Cut(value, ":"); key {
		case "hookscript":
			t.addStorage(id, "snippets")
		case "vmstatestorage":
			t.addStorage(id, "vm-state")
		}
	}
}

// storageID matches the names that Proxmox VE accepts.
var storageID = regexp.MustCompile(`^[A-Za-z][\w.-]*$`)

// addStorage makes sure that the machine can still use a storage for a content type in the cluster.
func (t *transfer) addStorage(id, content string) {
	own, exists := t.own.FindEntry(pveconf.StorageFile, id)
	if !exists || !storageID.MatchString(id) || !own.IsForNode(t.home) {
		return // the machine cannot use it now either
	}
	if !slices.Contains(t.storages, id) {
		t.storages = append(t.storages, id)
		t.mergeStorage(own)
		t.addStorage(own.BaseStorage(), "")
	}

	theirs, exists := t.cluster.FindEntry(pveconf.StorageFile, id)
	allowed := pveconf.SplitList(theirs.Text("content"))
	if !exists || len(allowed) == 0 || len(t.storageDifferences(own, theirs)) > 0 {
		return
	}
	ownContent := pveconf.SplitList(own.Text("content"))
	if !pveconf.AllowsContent(ownContent, content) || pveconf.AllowsContent(allowed, content) {
		return
	}
	if !slices.Contains(ownContent, content) {
		content = pveconf.GenericContent(content)
	}

	// Proxmox VE would drop a narrow type beside its generic one, and a rollback would take that for somebody else's change.
	kept := lists.Filter(allowed, func(c string) bool { return c != "none" && pveconf.GenericContent(c) != content })
	t.changeList(pveconf.StorageFile, theirs, "content", append(kept, content))
	t.changed = append(t.changed, fmt.Sprintf("allow content type %s on storage %s", content, id))
}

// keepsStorage reports whether the cluster's entry of a storage differs from the machine's only by allowing more content.
func (t *transfer) keepsStorage(id string) bool {
	own, _ := t.own.FindEntry(pveconf.StorageFile, id)
	theirs, exists := t.cluster.FindEntry(pveconf.StorageFile, id)
	isDropped := func(content string) bool {
		return !pveconf.AllowsContent(pveconf.SplitList(theirs.Text("content")), content)
	}
	return exists && theirs.IsForNode(t.home) && !slices.ContainsFunc(pveconf.SplitList(own.Text("content")), isDropped) &&
		pveconf.StorageContent(own.WithValue("content", "")) == pveconf.StorageContent(theirs.WithValue("content", ""))
}

// mergeStorage adds a storage for this machine alone, or lets the machine use the cluster's if that is the same.
func (t *transfer) mergeStorage(own pveconf.Entry) {
	if (own.Kind == "rbd" || own.Kind == "cephfs") && own.Text("monhost") == "" && t.own["ceph.conf"] != t.cluster["ceph.conf"] {
		t.refuse(howto.Step("Move the disks to another storage first"),
			"storage %s belongs to the node's own Ceph cluster, and that Ceph configuration would be lost", own.ID)
		return
	}
	theirs, exists := t.cluster.FindEntry(pveconf.StorageFile, own.ID)
	if !exists {
		t.checkSecondName(own)
		t.addCredentials(own)
		t.addEntry(pveconf.StorageFile, pmxcfs.KindStorage, own.WithValue("nodes", t.home))
		return
	}

	if differences := t.storageDifferences(own, theirs); len(differences) > 0 {
		t.refuse(t.howToTellApart(own, theirs),
			"the cluster already has a different storage named %s (differences: %s)", own.ID, strings.Join(differences, ", "))
		return
	}
	if pveconf.IsTrue(theirs.Text("disable")) && !pveconf.IsTrue(own.Text("disable")) {
		t.refuse(howto.Step("On "+t.member+", enable the storage", howto.On(t.member, fmt.Sprintf("pvesm set %s --disable 0", own.ID))),
			"the node's guests require storage %s, which is disabled in the cluster", own.ID)
	}
	if !theirs.IsForNode(t.home) {
		t.addItem(op.ExtendedEntry, pveconf.StorageFile, own.ID, "")
		t.cluster.SetEntry(pveconf.StorageFile, theirs.WithValue("nodes", theirs.Text("nodes")+","+t.home))
		t.added = append(t.added, pmxcfs.KindStorage+" "+own.ID)
	}
}

// addSpareStorage adds storage that no guest or job needs. It stays behind if it may be in conflict with the cluster's.
func (t *transfer) addSpareStorage(storages []pveconf.Entry) {
	for _, own := range storages {
		trial := *t
		trial.ps, trial.cluster = &problem.Problems{}, maps.Clone(t.cluster)
		if trial.addStorage(own.ID, ""); len(*trial.ps) == 0 {
			t.addStorage(own.ID, "")
		}
	}
}

// restrictLocalStorage takes the machine off the cluster's local storage that it does not have.
func (t *transfer) restrictLocalStorage() {
	places := t.places[t.machine.Node]
	for _, id := range places.missing {
		e, _ := t.cluster.FindEntry(pveconf.StorageFile, id)
		nodes := pveconf.SplitList(e.Text("nodes"))
		if len(nodes) == 0 {
			nodes = t.allHomes
		}

		if nodes = lists.Without(nodes, []string{t.home}); len(nodes) > 0 {
			t.changeList(pveconf.StorageFile, e, "nodes", nodes)
			t.changed = append(t.changed, fmt.Sprintf("restrict storage %s to %s", id, problem.AndList(nodes)))
		}
	}

	if len(places.unknown) > 0 {
		t.ps.AddNote(problem.Harmless("no guest of the node uses that storage, and Proxmox VE only shows a missing one as inactive"),
			problem.CodeNotKnown, t.machine.Node, howto.If("After the join, check the node's storage", howto.Tool("doctor")),
			"cannot determine whether the node has the cluster's local storage %s", problem.AndList(places.unknown))
	}
}

// isStorageOfOthers reports whether other nodes may have volumes on a storage that the machine brings. Servers have many
// names, so any shared storage of the same type may be the same.
func (t *transfer) isStorageOfOthers(id string) bool {
	own, _ := t.own.FindEntry(pveconf.StorageFile, id)
	others := lists.Filter(t.cluster.Entries(pveconf.StorageFile), func(e pveconf.Entry) bool { return e.Text("nodes") != t.home })
	for name, db := range t.machines {
		if name != t.machine.Node {
			others = append(others, db.Entries(pveconf.StorageFile)...)
		}
	}
	return slices.ContainsFunc(others, func(e pveconf.Entry) bool { return e.ID == id || own.IsShared() && e.IsShared() && e.Kind == own.Kind })
}

// howToAlign returns the remedy for two entries of one storage that have different options.
func howToAlign(own, theirs pveconf.Entry) howto.Remedy {
	if own.DiffersInChains(theirs) {
		return howto.Step("Both are the same storage with different kinds of snapshots, so move the node's disks off it, and remove it from the node")
	}
	return howto.Step("Both are the same storage, so give it the cluster's options and credentials in the node's /etc/pve")
}

// storageDifferences names what shows that two entries of one name are different storage.
func (t *transfer) storageDifferences(own, theirs pveconf.Entry) []string {
	if own.Kind != theirs.Kind {
		return []string{"type"}
	}
	a, b := pveconf.StorageLocation(own), pveconf.StorageLocation(theirs)
	both := maps.Clone(a)
	maps.Copy(both, b)
	differences := slices.DeleteFunc(slices.Sorted(maps.Keys(both)), func(key string) bool { return a[key] == b[key] })
	if slices.ContainsFunc(credentialFiles(own), func(file string) bool { return t.isCredentialDifferent(own.ID, file) }) {
		differences = append(differences, "credentials")
	}
	return differences
}

// credentialFiles returns where the plugins of pve-storage may keep the secrets of a storage.
func credentialFiles(e pveconf.Entry) []string {
	var files []string
	for _, pattern := range []string{"storage/%s.pw", "storage/%s.enc", "storage/%s.master.pem", "ceph/%s.secret"} {
		files = append(files, "priv/"+fmt.Sprintf(pattern, e.ID))
	}
	files = append(files, pveconf.CephKeyringOf(e.ID), pveconf.CephConfOf(e.ID))
	if portal := e.Text("portal"); e.Kind == "zfs" && !strings.ContainsAny(portal, " \t/") {
		files = append(files, "priv/zfs/"+portal+"_id_rsa", "priv/zfs/"+portal+"_id_rsa.pub")
	}
	return files
}

// isCredentialDifferent reports whether the two sides have different secrets in a file of a storage.
func (t *transfer) isCredentialDifferent(storage, file string) bool {
	if !t.own.Has(file) && t.own.HasLeft(t.cluster) { // it was deleted when the machine left
		return false
	}
	if file != pveconf.CephConfOf(storage) {
		return t.own[file] != t.cluster[file]
	}
	// Release 9 writes this much when it first needs the file, so the side that lacks it is no different.
	generated := "[global] keyring = /etc/pve/" + pveconf.CephKeyringOf(storage)
	words := func(db pmxcfs.Database) string { return cmp.Or(strings.Join(strings.Fields(db[file]), " "), generated) }
	return words(t.own) != words(t.cluster)
}

func (t *transfer) addCredentials(own pveconf.Entry) {
	for _, file := range credentialFiles(own) {
		if t.cluster.Has(file) && t.isCredentialDifferent(own.ID, file) {
			t.refuse(t.howToSetAside(file), "the cluster has different credentials for storage %s in %s", own.ID, file)
		}
		t.copyFile(op.Credential, file, own.ID)
	}
}

// howToTellApart returns the remedy for two entries of one name. A new name is wrong if they are one storage after all.
func (t *transfer) howToTellApart(own, theirs pveconf.Entry) howto.Remedy {
	rename := t.howToRenameStorage(own, own.ID+"-"+t.home)
	switch {
	case own.DiffersInChains(theirs) && !own.IsShared() && !theirs.IsShared(): // each has its own disks
	case own.IsSamePlace(theirs) && own.Kind != "pbs":
		return howToAlign(own, theirs)
	case own.Text("server") != theirs.Text("server") && own.WithValue("server", theirs.Text("server")).IsSamePlace(theirs):
		return howto.Join(
			howto.If("If both are the same server, change it to "+theirs.Text("server")+" in the node's /etc/pve/storage.cfg"),
			rename.AsAlternative("Otherwise, "))
	}
	return rename
}

// howToRenameStorage says how a storage of the machine gets another name. Its volumes stay where they are.
func (t *transfer) howToRenameStorage(own pveconf.Entry, name string) howto.Remedy {
	if own.ID == pveconf.LocalStorage {
		return howto.Step("Use pvesm set local to configure the same options on the node and in the cluster; this storage cannot be renamed")
	}
	pattern := regexp.QuoteMeta(own.ID)
	inGuests := fmt.Sprintf(`sed -i -E 's/([ =])%s:/\1%s:/g; s/(storage:?[ =])%[1]s(,|$)/\1%[2]s\2/'`, pattern, name)
	files := "$(find /etc/pve/nodes/" + t.home + "/ -name '[0-9]*.conf')"
	if t.own[pveconf.JobsFile] != "" {
		files += " /etc/pve/" + pveconf.JobsFile
	}
	copies := "" // credentials go by the name, and pvesm remove deletes them
	for _, file := range credentialFiles(own) {
		if t.own.Has(file) && !strings.HasPrefix(file, "priv/zfs/") {
			copies += fmt.Sprintf("cp /etc/pve/%s /etc/pve/%s/%s && ", file, path.Dir(file), name+strings.TrimPrefix(path.Base(file), own.ID))
		}
	}
	if t.own.Has(pveconf.CephConfOf(own.ID)) {
		copies += fmt.Sprintf("sed -i 's|%s|%s|' /etc/pve/%s && ",
			strings.ReplaceAll(pveconf.CephKeyringOf(own.ID), ".", `\.`), pveconf.CephKeyringOf(name), pveconf.CephConfOf(name))
	}
	inStorage := fmt.Sprintf(`sed -i -E 's/^%s: %s$/%[1]s: %[3]s/; s/^(\s+base\s+)%[2]s:/\1%[3]s:/'`, own.Kind, pattern, name)
	rename := fmt.Sprintf("%s%s /etc/pve/storage.cfg && %s %s", copies, inStorage, inGuests, files)
	if slices.Contains(pveconf.ShareableTypes, own.Kind) && own.Text("path") != "" {
		return howto.Join(
			howto.Step("Shut down the guests that use the storage"),
			howto.Step("On the node, rename the storage", howto.Shell(rename)),
			howto.Step(fmt.Sprintf("Then set its path to /mnt/pve/%s in storage.cfg, and unmount %s", name, own.Text("path"))))
	}
	return howto.Step("On the node, rename the storage (guests can keep running)", howto.Shell(rename))
}
