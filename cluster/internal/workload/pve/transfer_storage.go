package pve

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"clusterctl/internal/howto"
	"clusterctl/internal/op"
)

// addStorageOf adds the storage that a guest or one of its snapshots uses.
func (t *transfer) addStorageOf(g guestFile) {
	c := t.config(g)
	for _, v := range slices.Concat(c.Volumes, c.snippets) {
		t.addStorage(v.Storage, v.content)
	}
	for line := range strings.Lines(t.own[g.path]) {
		key, value := splitGuestLine(line)
		switch id, _, _ := strings.Cut(value, ":"); key {
		case "hookscript":
			t.addStorage(id, "snippets")
		case "vmstatestorage":
			t.addStorage(id, "images")
		}
	}
}

// storageID matches the names that Proxmox VE accepts.
var storageID = regexp.MustCompile(`^[A-Za-z][\w.-]*$`)

// addStorage makes sure that the machine can still use a storage for a content type in the cluster.
func (t *transfer) addStorage(id, content string) {
	own, exists := t.own.findEntry(storageFile, id)
	if !exists || !storageID.MatchString(id) || !own.isForNode(t.home) {
		return // the machine cannot use it now either
	}
	if !slices.Contains(t.storages, id) {
		t.storages = append(t.storages, id)
		t.mergeStorage(own)
		base, _, _ := strings.Cut(own.text("base"), ":") // LVM on an iSCSI LUN
		t.addStorage(base, "")
	}

	theirs, exists := t.cluster.findEntry(storageFile, id)
	allowed := splitNodeList(theirs.text("content"))
	isDropped := slices.Contains(splitNodeList(own.text("content")), content) && len(allowed) > 0 && !slices.Contains(allowed, content)
	if !exists || !isDropped || len(t.storageDifferences(own, theirs)) > 0 {
		return
	}
	for _, needed := range splitNodeList(own.text("content")) {
		if !slices.Contains(allowed, needed) {
			allowed = append(allowed, needed)
		}
	}
	t.refuse(howto.Step("On "+t.member+", enable the required content types",
		howto.On(t.member, fmt.Sprintf("pvesm set %s --content %s", id, strings.Join(allowed, ",")))),
		"the node's guests require content type %s on storage %s, but that type is not enabled in the cluster", content, id)
	t.setClusterStorage(theirs.withValue("content", strings.Join(allowed, ","))) // one refusal is enough
}

// mergeStorage adds a storage for this machine alone, or lets the machine use the cluster's if that is the same.
func (t *transfer) mergeStorage(own entry) {
	if (own.kind == "rbd" || own.kind == "cephfs") && own.text("monhost") == "" && t.own["ceph.conf"] != t.cluster["ceph.conf"] {
		t.refuse(howto.Step("Move the disks to another storage first"),
			"storage %s belongs to the node's own Ceph cluster, and that Ceph configuration would be lost", own.id)
		return
	}
	theirs, exists := t.cluster.findEntry(storageFile, own.id)
	if !exists {
		t.addCredentials(own)
		t.addEntry(storageFile, kindStorage, own.withValue("nodes", t.home))
		return
	}

	if differences := t.storageDifferences(own, theirs); len(differences) > 0 {
		t.refuse(t.howToRenameStorage(own),
			"the cluster already has a different storage named %s (differences: %s)", own.id, strings.Join(differences, ", "))
		return
	}
	if isTrue(theirs.text("disable")) && !isTrue(own.text("disable")) {
		t.refuse(howto.Step("On "+t.member+", enable the storage", howto.On(t.member, fmt.Sprintf("pvesm set %s --disable 0", own.id))),
			"the node's guests require storage %s, which is disabled in the cluster", own.id)
	}
	if !theirs.isForNode(t.home) {
		t.addItem(op.ExtendedEntry, storageFile, own.id, "")
		t.setClusterStorage(theirs.withValue("nodes", theirs.text("nodes")+","+t.home))
		t.added = append(t.added, kindStorage+" "+own.id)
	}
}

// setClusterStorage replaces an entry in the forecast of the cluster's storage.cfg.
func (t *transfer) setClusterStorage(changed entry) {
	text := ""
	for _, e := range t.cluster.entries(storageFile) {
		if e.id == changed.id {
			e = changed
		}
		text += strings.Join(e.lines, "") + "\n\n"
	}
	t.cluster[storageFile] = text
}

// storageTuning lists the options that have no bearing on where a storage finds its volumes. Any other option has.
var storageTuning = []string{
	"content", "disable", "prune-backups", "maxfiles", "max-protected-backups", "bwlimit", "preallocation", "format", "sparse",
	"blocksize", "mkdir", "create-base-path", "create-subdirs", "is_mountpoint", "options", "smbversion", "fingerprint", "krbd",
	"nocow", "saferemove", "saferemove_throughput", "saferemove-stepsize",
}

// storageLocation returns the options that say which storage an entry means.
func storageLocation(e entry) map[string]string {
	options := storageOptions(e)
	maps.DeleteFunc(options, func(key, _ string) bool { return slices.Contains(storageTuning, key) })
	if slices.Contains(shareable, e.kind) {
		delete(options, "shared")
	}
	if options["mountpoint"] == "/"+options["pool"] {
		delete(options, "mountpoint")
	}
	return options
}

// storageDifferences names what shows that two entries of one name are different storage.
func (t *transfer) storageDifferences(own, theirs entry) []string {
	if own.kind != theirs.kind {
		return []string{"type"}
	}
	a, b := storageLocation(own), storageLocation(theirs)
	both := maps.Clone(a)
	maps.Copy(both, b)
	differences := slices.DeleteFunc(slices.Sorted(maps.Keys(both)), func(key string) bool { return a[key] == b[key] })
	if slices.ContainsFunc(credentialFiles(own), func(file string) bool { return t.own[file] != t.cluster[file] }) {
		differences = append(differences, "credentials")
	}
	return differences
}

// credentialFiles returns where the plugins of pve-storage may keep the secrets of a storage.
func credentialFiles(e entry) []string {
	var files []string
	for _, pattern := range []string{
		"storage/%s.pw", "storage/%s.enc", "storage/%s.master.pem", "ceph/%s.keyring", "ceph/%s.secret", "ceph/%s.conf",
	} {
		files = append(files, "priv/"+fmt.Sprintf(pattern, e.id))
	}
	if portal := e.text("portal"); e.kind == "zfs" && !strings.ContainsAny(portal, " \t/") {
		files = append(files, "priv/zfs/"+portal+"_id_rsa", "priv/zfs/"+portal+"_id_rsa.pub")
	}
	return files
}

func (t *transfer) addCredentials(own entry) {
	for _, file := range credentialFiles(own) {
		if t.cluster.has(file) && t.cluster[file] != t.own[file] {
			t.refuse(t.howToSetAside(file), "the cluster has different credentials for storage %s in %s", own.id, file)
		}
		t.copyFile(op.Credential, file, own.id)
	}
}

// howToRenameStorage says how a storage of the machine gets a free name. Its volumes stay where they are.
func (t *transfer) howToRenameStorage(own entry) howto.Remedy {
	if own.id == localStorage {
		return howto.Step("Use pvesm set local to configure the same options on the node and in the cluster; this storage cannot be renamed")
	}
	name := own.id + "-" + t.home
	pattern := regexp.QuoteMeta(own.id)
	inGuests := fmt.Sprintf(`sed -i -E 's/([ =])%s:/\1%s:/g; s/(storage:?[ =])%[1]s(,|$)/\1%[2]s\2/'`, pattern, name)
	files := "$(find /etc/pve/nodes/" + t.home + "/ -name '[0-9]*.conf')"
	if t.own[jobsFile] != "" {
		files += " /etc/pve/" + jobsFile
	}
	copies := "" // credentials go by the name, and pvesm remove deletes them
	for _, file := range credentialFiles(own) {
		if t.own.has(file) && !strings.HasPrefix(file, "priv/zfs/") {
			copies += fmt.Sprintf("cp /etc/pve/%s /etc/pve/%s/%s && ", file, path.Dir(file), name+strings.TrimPrefix(path.Base(file), own.id))
		}
	}
	rename := fmt.Sprintf(`%ssed -i 's/^%s: %s$/%[2]s: %[4]s/' /etc/pve/storage.cfg && %[5]s %[6]s`, copies, own.kind, pattern, name, inGuests, files)
	if slices.Contains(shareable, own.kind) && own.text("path") != "" {
		return howto.Join(
			howto.Step("Shut down the guests that use the storage"),
			howto.Step("On the node, rename the storage", howto.Shell(rename)),
			howto.Step(fmt.Sprintf("Then set its path to /mnt/pve/%s in storage.cfg, and unmount %s", name, own.text("path"))))
	}
	return howto.Step("On the node, rename the storage (guests can keep running)", howto.Shell(rename))
}
