package pve

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// One storage must not have two names in a cluster. qm rescan would list each disk on it once more, as unused, and removing
// that entry would delete the disk.
//
// The machine's guests and jobs therefore get the cluster's name in the copies that the cluster receives. The machine's own
// database stays as it is, and nothing is unmounted: a running guest keeps its open files at the old mount point.

// adoptStorageNames renames each storage that the cluster has under another name, in the forecast of the machine's database.
func (t *transfer) adoptStorageNames() {
	for _, listed := range t.own.entries(storageFile) {
		own, _ := t.own.findEntry(storageFile, listed.id) // its base may have been renamed
		theirs, hasTwin := t.findTwin(own)
		if !hasTwin || !own.isForNode(t.home) || own.id == localStorage || !storageID.MatchString(own.id) {
			continue
		}
		if obstacle, _ := t.findNameObstacle(own, theirs); obstacle != "" {
			continue // checkSecondName refuses it, if a guest or a job needs it
		}

		t.renameStorage(own, theirs)
		t.addItem(op.RenamedEntry, storageFile, own.id, theirs.id)
		t.changed = append(t.changed, fmt.Sprintf("use the cluster's name %s for storage %s", theirs.id, own.id))
		t.warn(howto.Step("Update any scripts that use the old name or its mount point"),
			"the node's storage %s is the same as the cluster's storage %s, and will have that name", own.id, theirs.id)
	}
}

// otherNames returns the cluster's entries that could be a second name for a storage of the machine.
func (t *transfer) otherNames() []entry {
	return slices.DeleteFunc(t.cluster.entries(storageFile), func(theirs entry) bool {
		mine, _ := t.own.findEntry(storageFile, theirs.id)
		hasItAlready := mine.isSamePlace(theirs)
		return hasItAlready || !theirs.isShared() && !theirs.isForNode(t.home) || !storageID.MatchString(theirs.id)
	})
}

// findTwin returns the cluster's entry for the same storage, if the cluster has it only under another name.
func (t *transfer) findTwin(own entry) (theirs entry, exists bool) {
	namesake, _ := t.cluster.findEntry(storageFile, own.id)
	others := t.otherNames()
	if i := slices.IndexFunc(others, own.isSamePlace); i >= 0 && !own.isSamePlace(namesake) {
		return others[i], true
	}
	return entry{}, false
}

// findNameObstacle returns why a storage cannot take the name of its twin, or "".
func (t *transfer) findNameObstacle(own, theirs entry) (obstacle string, remedy howto.Remedy) {
	if other, isTaken := t.source.findEntry(storageFile, theirs.id); isTaken {
		return "the node has another storage of that name", t.howToRenameStorage(other, other.id+"-"+t.home)
	}

	trial := *t
	trial.own = maps.Clone(t.own)
	if differences := trial.storageDifferences(trial.renameStorage(own, theirs), theirs); len(differences) > 0 {
		return "the entries differ in " + problem.AndList(differences), howToAlign(own, theirs)
	}
	if regexp.MustCompile(`(?m)(^storage:\s*|storage=)` + regexp.QuoteMeta(own.id) + `\s*(,|$)`).MatchString(t.data.vzdumpConf) {
		return "/etc/vzdump.conf uses the old name", howto.Step("Choose the storage in each backup job, and remove it from that file")
	}
	if path := own.text("path"); path != theirs.text("path") && path != "" {
		if user := trial.findUserOfPath(path); user != "" {
			return fmt.Sprintf("%s uses the mount point %s, which would not be mounted after a reboot", user, path),
				howto.Step(fmt.Sprintf("Mount the storage at %s on the node too, and use that path instead", theirs.text("path")))
		}
	}
	for _, g := range t.guests { // QEMU's names for the links of a chain come from the volume's name (Blockdev.pm, get_node_name)
		isAffected := trial.own[g.path] != t.own[g.path] && (t.isRunning(g) || t.data.err != nil)
		if isAffected && storageOptions(own)["snapshot-as-volume-chain"] == "1" {
			now := t.asNow(g)
			return now.id + " is running, and could not manage its snapshots under another name",
				howto.Step("Shut the guest down on the node", howto.Shell(now.tool()+" shutdown "+now.number))
		}
	}
	return "", howto.None
}

// findUserOfPath returns a guest or a file of the machine that mentions a directory, or "".
func (t *transfer) findUserOfPath(directory string) string {
	mention := regexp.MustCompile(`(?m)^[^#\n].*` + regexp.QuoteMeta(directory) + `([/,\s]|$)`)
	for _, g := range t.guests {
		if mention.MatchString(t.own[g.path]) {
			return t.asNow(g).id
		}
	}
	for _, file := range []string{storageFile, jobsFile} {
		if mention.MatchString(t.own[file]) {
			return file
		}
	}
	if mention.MatchString(t.data.vzdumpConf) {
		return "/etc/vzdump.conf"
	}
	return ""
}

// renameStorage gives a storage the name and the mount point of its twin, wherever t.own has them. It returns the new entry.
func (t *transfer) renameStorage(own, theirs entry) entry {
	renamed := own.withID(theirs.id).withValue("path", theirs.text("path"))
	var storages strings.Builder
	for _, e := range t.own.entries(storageFile) {
		if e.id == own.id {
			e = renamed
		} else if lun, isOnIt := strings.CutPrefix(e.text("base"), own.id+":"); isOnIt {
			e = e.withValue("base", theirs.id+":"+lun)
		}
		storages.WriteString(strings.Join(e.lines, "") + "\n\n")
	}
	t.own[storageFile] = storages.String()

	newFiles := credentialFiles(renamed)
	for i, file := range credentialFiles(own) {
		if content, exists := t.own[file]; exists {
			delete(t.own, file)
			if file == cephConfOf(own.id) {
				content = strings.ReplaceAll(content, cephKeyringOf(own.id), cephKeyringOf(theirs.id))
			}
			t.own[newFiles[i]] = content
		}
	}
	for _, g := range t.guests {
		t.own[g.path] = withStorageName(t.own[g.path], own.id, theirs.id)
	}
	if t.own.has(jobsFile) {
		inJobs := regexp.MustCompile(`(?m)(^[ \t]+storage[ \t]+|^[ \t]+fleecing[ \t].*\bstorage=)` + regexp.QuoteMeta(own.id) + `(,|[ \t]*$)`)
		t.own[jobsFile] = inJobs.ReplaceAllString(t.own[jobsFile], "${1}"+theirs.id+"${2}")
	}
	return renamed
}

// withStorageName returns a guest's configuration with another name for a storage. restore_storage_name in transfer.sh is
// the reverse.
func withStorageName(config, from, to string) string {
	inVolumes := strings.NewReplacer(" "+from+":", " "+to+":", "="+from+":", "="+to+":")
	var renamed strings.Builder
	for line := range strings.Lines(config) {
		switch key, value := splitGuestLine(line); {
		case volumeKey.MatchString(key), key == "hookscript", key == "cicustom":
			line = inVolumes.Replace(line)
		case key == "vmstatestorage" && value == from:
			line = key + ": " + to + "\n"
		}
		renamed.WriteString(line)
	}
	return renamed.String()
}

// checkSecondName refuses a storage that the cluster has under a name that it could not adopt.
func (t *transfer) checkSecondName(own entry) {
	if own.kind == "pbs" { // it has no disks, and each name may have its own key
		return
	}
	for _, theirs := range t.otherNames() {
		switch {
		case own.isSamePlace(theirs):
			obstacle, remedy := t.findNameObstacle(own, theirs)
			if obstacle == "" { // the join is without --keep-guests
				obstacle = "only --keep-guests renames storage"
			}
			t.refuse(remedy, "the node's storage %s is the same as the cluster's storage %s, but cannot take that name: %s", own.id, theirs.id, obstacle)
		case own.withValue("server", "").isSamePlace(theirs.withValue("server", "")):
			t.addHarm(problem.CodeGuests, []string{own.id},
				howto.If("If both are the same server, first give the node's storage the cluster's server"),
				"storage %s differs from the cluster's storage %s only in its server; two names for one storage can cause the loss of disks",
				own.id, theirs.id)
		}
	}
}
