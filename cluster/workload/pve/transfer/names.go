package transfer

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
)

// One storage must not have two names in a cluster. qm rescan would list each disk on it once more, as unused, and removing
// that entry would delete the disk.
//
// The machine's guests and jobs therefore get the cluster's name in the copies that the cluster receives. The machine's own
// database stays as it is, and nothing is unmounted: a running guest keeps its open files at the old mount point.

// adoptStorageNames renames each storage that the cluster has under another name, in the forecast of the machine's database.
func (t *transfer) adoptStorageNames() {
	for _, listed := range t.own.Entries(pveconf.StorageFile) {
		own, _ := t.own.FindEntry(pveconf.StorageFile, listed.ID) // its base may have been renamed
		theirs, hasTwin := t.findTwin(own)
		if !hasTwin || !own.IsForNode(t.home) || own.ID == pveconf.LocalStorage || !storageID.MatchString(own.ID) {
			continue
		}
		if obstacle, _ := t.findNameObstacle(own, theirs); obstacle != "" {
			continue // checkSecondName refuses it, if a guest or a job needs it
		}

		t.renameStorage(own, theirs)
		t.addItem(op.RenamedEntry, pveconf.StorageFile, own.ID, theirs.ID)
		t.changed = append(t.changed, fmt.Sprintf("use the cluster's name %s for storage %s", theirs.ID, own.ID))
		t.note(problem.Harmless("the plan updates the guests' configurations, and the volumes stay where they are"),
			howto.Step("Update any scripts that use the old name or its mount point"),
			"the node's storage %s is the same as the cluster's storage %s, and will have that name", own.ID, theirs.ID)
	}
}

// otherNames returns the cluster's entries that could be a second name for a storage of the machine.
func (t *transfer) otherNames() []pveconf.Entry {
	return slices.DeleteFunc(t.cluster.Entries(pveconf.StorageFile), func(theirs pveconf.Entry) bool {
		mine, _ := t.own.FindEntry(pveconf.StorageFile, theirs.ID)
		hasItAlready := mine.IsSamePlace(theirs)
		return hasItAlready || !theirs.IsShared() && !theirs.IsForNode(t.home) || !storageID.MatchString(theirs.ID)
	})
}

// findTwin returns the cluster's entry for the same storage, if the cluster has it only under another name.
func (t *transfer) findTwin(own pveconf.Entry) (theirs pveconf.Entry, exists bool) {
	namesake, _ := t.cluster.FindEntry(pveconf.StorageFile, own.ID)
	others := t.otherNames()
	if i := slices.IndexFunc(others, own.IsSamePlace); i >= 0 && !own.IsSamePlace(namesake) {
		return others[i], true
	}
	return pveconf.Entry{}, false
}

// findNameObstacle returns why a storage cannot take the name of its twin, or "".
func (t *transfer) findNameObstacle(own, theirs pveconf.Entry) (obstacle string, remedy howto.Remedy) {
	if other, isTaken := t.source.FindEntry(pveconf.StorageFile, theirs.ID); isTaken {
		return "the node has another storage of that name", t.howToRenameStorage(other, other.ID+"-"+t.home)
	}

	trial := *t
	trial.own = maps.Clone(t.own)
	if differences := trial.storageDifferences(trial.renameStorage(own, theirs), theirs); len(differences) > 0 {
		return "the entries differ in " + problem.AndList(differences), howToAlign(own, theirs)
	}
	if regexp.MustCompile(`(?m)(^storage:\s*|storage=)` + regexp.QuoteMeta(own.ID) + `\s*(,|$)`).MatchString(t.data.VzdumpConf) {
		return "/etc/vzdump.conf uses the old name", howto.Step("Choose the storage in each backup job, and remove it from that file")
	}
	if path := own.Text("path"); path != theirs.Text("path") && path != "" {
		if user := trial.findUserOfPath(path); user != "" {
			return fmt.Sprintf("%s uses the mount point %s, which would not be mounted after a reboot", user, path),
				howto.Step(fmt.Sprintf("Mount the storage at %s on the node too, and use that path instead", theirs.Text("path")))
		}
	}
	for _, g := range t.guests { // QEMU's names for the links of a chain come from the volume's name (Blockdev.pm, get_node_name)
		isAffected := trial.own[g.Path] != t.own[g.Path] && (t.isRunning(g) || t.data.err != nil)
		if isAffected && pveconf.StorageOptions(own)["snapshot-as-volume-chain"] == "1" {
			now := t.asNow(g)
			return now.ID + " is running, and could not manage its snapshots under another name",
				howto.Step("Shut the guest down on the node", howto.Shell(now.Tool()+" shutdown "+now.Number))
		}
	}
	return "", howto.None
}

// findUserOfPath returns a guest or a file of the machine that mentions a directory, or "".
func (t *transfer) findUserOfPath(directory string) string {
	mention := regexp.MustCompile(`(?m)^[^#\n].*` + regexp.QuoteMeta(directory) + `([/,\s]|$)`)
	for _, g := range t.guests {
		if mention.MatchString(t.own[g.Path]) {
			return t.asNow(g).ID
		}
	}
	for _, file := range []string{pveconf.StorageFile, pveconf.JobsFile} {
		if mention.MatchString(t.own[file]) {
			return file
		}
	}
	if mention.MatchString(t.data.VzdumpConf) {
		return "/etc/vzdump.conf"
	}
	return ""
}

// renameStorage gives a storage the name and the mount point of its twin, wherever t.own has them. It returns the new entry.
func (t *transfer) renameStorage(own, theirs pveconf.Entry) pveconf.Entry {
	renamed := own.WithID(theirs.ID).WithValue("path", theirs.Text("path"))
	var storages strings.Builder
	for _, e := range t.own.Entries(pveconf.StorageFile) {
		if e.ID == own.ID {
			e = renamed
		} else if lun, isOnIt := strings.CutPrefix(e.Text("base"), own.ID+":"); isOnIt {
			e = e.WithValue("base", theirs.ID+":"+lun)
		}
		storages.WriteString(strings.Join(e.Lines, "") + "\n\n")
	}
	t.own[pveconf.StorageFile] = storages.String()

	newFiles := credentialFiles(renamed)
	for i, file := range credentialFiles(own) {
		if content, exists := t.own[file]; exists {
			delete(t.own, file)
			if file == pveconf.CephConfOf(own.ID) {
				content = strings.ReplaceAll(content, pveconf.CephKeyringOf(own.ID), pveconf.CephKeyringOf(theirs.ID))
			}
			t.own[newFiles[i]] = content
		}
	}
	for _, g := range t.guests {
		t.own[g.Path] = withStorageName(t.own[g.Path], own.ID, theirs.ID)
	}
	if t.own.Has(pveconf.JobsFile) {
		inJobs := regexp.MustCompile(`(?m)(^[ \t]+storage[ \t]+|^[ \t]+fleecing[ \t].*\bstorage=)` + regexp.QuoteMeta(own.ID) + `(,|[ \t]*$)`)
		t.own[pveconf.JobsFile] = inJobs.ReplaceAllString(t.own[pveconf.JobsFile], "${1}"+theirs.ID+"${2}")
	}
	return renamed
}

// withStorageName returns a guest's configuration with another name for a storage. restore_storage_name in transfer.sh is
// the reverse.
func withStorageName(config, from, to string) string {
	inVolumes := strings.NewReplacer(" "+from+":", " "+to+":", "="+from+":", "="+to+":")
	var renamed strings.Builder
	for line := range strings.Lines(config) {
		switch key, value := pveconf.SplitGuestLine(line); {
		case guest.VolumeKey.MatchString(key), key == "hookscript", key == "cicustom":
			line = inVolumes.Replace(line)
		case key == "vmstatestorage" && value == from:
			line = key + ": " + to + "\n"
		}
		renamed.WriteString(line)
	}
	return renamed.String()
}

// checkSecondName refuses a storage that the cluster has under a name that it could not adopt.
func (t *transfer) checkSecondName(own pveconf.Entry) {
	if own.Kind == "pbs" { // it has no disks, and each name may have its own key
		return
	}
	for _, theirs := range t.otherNames() {
		switch {
		case own.IsSamePlace(theirs):
			obstacle, remedy := t.findNameObstacle(own, theirs)
			if obstacle == "" { // the join is without --keep-guests
				obstacle = "only --keep-guests renames storage"
			}
			t.refuse(remedy, "the node's storage %s is the same as the cluster's storage %s, but cannot take that name: %s", own.ID, theirs.ID, obstacle)
		case own.MayBeSamePlace(theirs):
			t.addHarm(problem.LostData, problem.CodeGuests, []string{own.ID},
				howto.If("If both are the same server, first give the node's storage the cluster's server or portal"),
				"storage %s differs from the cluster's storage %s only in its server or portal; two names for one storage can cause the loss of disks",
				own.ID, theirs.ID)
		}
	}
}
