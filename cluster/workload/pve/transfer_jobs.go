package pve

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// addBackupJobs makes sure that the machine's guests keep their backups. A job that the cluster has too is merged with that one.
// Any other job is added, with its storage.
func (t *transfer) addBackupJobs() {
	var jobs []entry
	for _, job := range t.own.entries(jobsFile) {
		if job.kind != "vzdump" || cmp.Or(job.text("node"), t.home) != t.home || len(t.guestsOfJob(job)) == 0 {
			continue
		}
		jobs = append(jobs, job)
		t.addStorage(cmp.Or(job.text("storage"), localStorage), "backup")
		t.addStorage(option(job.text("fleecing"), "storage"), "images")
	}
	t.pinClusterRetention()

	clusterJobs := t.cluster.entries(jobsFile)
	merged := map[string][]string{} // by job of the cluster, the guests that it takes over
	for _, job := range jobs {
		t.adapted = append(t.adapted, Setting{Kind: kindJob, Name: job.id}.key())
		i := slices.IndexFunc(clusterJobs, func(theirs entry) bool { return t.canReplace(theirs, job) })
		if i < 0 {
			t.addJob(job)
			continue
		}
		merged[clusterJobs[i].id] = append(merged[clusterJobs[i].id], t.guestsOfJob(job)...)
		t.mergeJob(job, clusterJobs[i])
	}

	for _, listed := range clusterJobs {
		job, _ := t.cluster.findEntry(jobsFile, listed.id)
		t.checkClusterJob(job, jobs, merged[job.id])
	}
	t.checkCronJobs()
}

// pinClusterRetention keeps the machine's vzdump.conf from pruning the backups of the cluster's guests. That is possible only
// if the cluster has one node, because each node has its own vzdump.conf.
func (t *transfer) pinClusterRetention() {
	theirs := cmp.Or(t.memberData.retention, keepAll)
	if len(t.oldHomes) != 1 || t.memberData.err != nil || slices.Contains([]string{"", keepAll, theirs}, t.data.retention) {
		return
	}
	for _, job := range t.cluster.entries(jobsFile) {
		if job.kind == "vzdump" && t.cluster.retentionOf(job) == "" {
			t.changeList(jobsFile, job, "prune-backups", splitNodeList(theirs))
			t.changed = append(t.changed, fmt.Sprintf("set the retention of backup job %s to its present default (%s)", job.id, theirs))
		}
	}
}

// canReplace reports whether a job of the cluster makes the same backups of the machine's guests as one of the machine.
func (t *transfer) canReplace(theirs, own entry) bool {
	retention := t.retention(t.own, own)
	keepsAsMuch := retention == t.retention(t.cluster, theirs) && retention == t.retentionOnMembers(theirs)
	coversAll := theirs.text("pool") == "" && len(lists.Without(t.guestsOfJob(own), t.guestsOfJob(theirs))) == 0
	runsHere := cmp.Or(theirs.text("node"), t.home) == t.home || t.isBoundToOnlyNode(theirs)
	return keepsAsMuch && coversAll && runsHere && maps.Equal(jobMethod(own), jobMethod(theirs))
}

// isBoundToOnlyNode reports whether a job's restriction to a node has had no effect so far. It has an effect once an
// earlier machine has brought guests, because their backups were checked against the restricted job.
func (t *transfer) isBoundToOnlyNode(job entry) bool {
	hasGuests := func(earlier origin) bool { return len(earlier.guests) > 0 }
	return slices.Equal(t.oldHomes, []string{job.text("node")}) && !slices.ContainsFunc(t.origins, hasGuests)
}

// jobMethod returns the options that say when, how and where a job makes backups.
func jobMethod(job entry) map[string]string {
	options := map[string]string{"enabled": "1", "mode": "snapshot", "remove": "1", "repeat-missed": "0"}
	maps.Copy(options, job.options())
	for _, key := range []string{"comment", "all", "vmid", "exclude", "pool", "node", "prune-backups", "maxfiles"} {
		delete(options, key)
	}
	return options
}

func (t *transfer) mergeJob(own, theirs entry) {
	if now, _ := t.cluster.findEntry(jobsFile, theirs.id); t.isBoundToOnlyNode(now) {
		t.changeList(jobsFile, now, "node", nil)
		t.changed = append(t.changed, "run backup job "+theirs.id+" on all nodes")
	}
	if own.id != theirs.id {
		t.changed = append(t.changed, fmt.Sprintf("replace backup job %s with the cluster's equal job %s", own.id, theirs.id))
	}
}

// checkCronJobs looks at the jobs of Proxmox VE 7.0 and older, which a join does not edit.
func (t *transfer) checkCronJobs() {
	for _, s := range cronSettings(t.cluster[cronFile]) {
		isForAllGuests := s.Kind == kindJob && strings.Contains(s.content, "--all") && !strings.Contains(s.content, "#vzdump")
		recreate := howto.Step("Recreate the job in the cluster's web interface, then remove the old job")
		switch {
		case !isForAllGuests || len(t.guests) == 0:
		case strings.Contains(s.content, "--node"):
			t.addHarm(problem.CodeGuestBackups, t.guestIDs(), recreate,
				"the cluster's backup job %s will cover guests that move to its node, and might prune their backups", s.Name)
		default:
			t.refuse(recreate, "the cluster's backup job %s would cover the node's guests, and might prune their backups", s.Name)
		}
	}
	for _, s := range cronSettings(t.own[cronFile]) {
		if s.Kind == kindJob && len(t.guests) > 0 {
			t.refuse(howto.Step(fmt.Sprintf("Recreate the job in the node's web interface so that it is stored in %s, then remove the old job", jobsFile)),
				"backup job %s would be lost", s.Name)
		}
	}
}

// addJob adds a job of the machine. If the job can run on other nodes, it gets a list of its guests and follows them there.
// Otherwise it is restricted to the machine.
func (t *transfer) addJob(job entry) {
	guests := t.guestsOfJob(job)
	isForAll := job.text("pool")+job.text("vmid") == ""
	canTakeNewGuests := isForAll && !t.mayPruneOthers(job)
	canFollow := t.canRunElsewhere(job)

	retention := t.retention(t.own, job)
	if retention != t.retention(t.cluster, job) || canFollow && t.cluster.retentionOf(job) == "" { // the defaults may differ
		job = job.withValue("prune-backups", retention)
	}
	if canTakeNewGuests && !canFollow {
		t.addJobEntry(job.withValue("node", t.home))
		return
	}

	// A pool may stay behind, and other ids may be those of the cluster's guests.
	listed := job.withValue("vmid", strings.Join(guests, ",")).withValue("pool", "").withValue("all", "").withValue("exclude", "")
	listed = listed.withValue("node", "").withValue("prune-backups", job.text("prune-backups"))
	if !canFollow {
		listed = listed.withValue("node", t.home)
	}
	id := t.addJobEntry(listed)

	switch {
	case !isForAll || t.clusterCoversNewGuests(targetOf(job)):
	case canTakeNewGuests:
		excluded := strings.Join(append(splitNodeList(job.text("exclude")), guests...), ",")
		t.addJobEntry(job.withID(job.id+"-new").withValue("exclude", excluded).withValue("node", t.home))
	default:
		t.warn(howto.Step("Add new guests to the job when you create them"),
			"backup job %s will cover only the node's present guests, because it could prune the backups of guests that move to the node", id)
	}
}

// addJobEntry adds a job under a free name, and returns that name.
func (t *transfer) addJobEntry(job entry) string {
	for slices.ContainsFunc(t.cluster.entries(jobsFile), func(e entry) bool { return e.id == job.id }) {
		job = job.withID(job.id + "-" + t.home)
	}
	t.addEntry(jobsFile, kindJob, job)
	return job.id
}

// canRunElsewhere reports whether a job needs nothing that only the machine has. Shared storage may get more nodes later.
func (t *transfer) canRunElsewhere(job entry) bool {
	storage, exists := t.cluster.findEntry(storageFile, job.text("storage"))
	isOnOthers := storage.isShared() || slices.ContainsFunc(lists.Without(t.allHomes, []string{t.home}), storage.isForNode)
	return exists && isOnOthers && job.text("script")+job.text("tmpdir") == ""
}

// clusterCoversNewGuests reports whether a job of the cluster will back up a guest that is created on the machine to a
// storage. The machine's own jobs do not stand in for each other.
func (t *transfer) clusterCoversNewGuests(storage string) bool {
	const newGuest = "new"
	return slices.ContainsFunc(estate{db: t.cluster}.backupsOf(newGuest, t.home), func(run backupRun) bool {
		addsJob := func(item op.TransferItem) bool {
			return item.Kind == op.NewEntry && item.File == jobsFile && item.ID == run.job
		}
		return run.storage == storage && !slices.ContainsFunc(t.items, addsJob)
	})
}

// targetOf returns the storage or the directory to which a job writes.
func targetOf(job entry) string {
	return cmp.Or(job.text("storage"), job.text("dumpdir"), localStorage)
}

// mayPruneOthers reports whether a job of the machine could delete backups of a guest that comes from another node.
func (t *transfer) mayPruneOthers(job entry) bool {
	retention := t.retention(t.own, job)
	if retention == keepAll && t.data.err == nil || !removesBackups(job) {
		return false
	}

	storage, exists := t.own.findEntry(storageFile, job.text("storage"))
	if !exists { // it writes to a dumpdir, or the machine's vzdump.conf decides
		return true
	}
	if (storage.isShared() || storage.mayBeMountedByHand()) && t.isStorageOfOthers(storage.id) {
		return true
	}
	return slices.ContainsFunc(t.cluster.entries(jobsFile), func(theirs entry) bool {
		if theirs.kind != "vzdump" || theirs.text("node") == t.home {
			return false
		}
		target, _ := t.cluster.findEntry(storageFile, cmp.Or(theirs.text("storage"), localStorage))
		if target.isShared() {
			return storage.mayBeMountedByHand()
		}
		return target.id == storage.id && t.retention(t.cluster, theirs) != retention
	})
}

func removesBackups(job entry) bool { return isTrue(cmp.Or(job.text("remove"), "1")) }

// mayBeMountedByHand reports whether a storage is a directory that may be on a server, although its entry does not say so.
func (e entry) mayBeMountedByHand() bool { return e.kind == "dir" && e.id != localStorage }

// guestsOfJob returns the numbers of the machine's guests that a job backs up.
func (t *transfer) guestsOfJob(job entry) []string {
	var numbers []string
	for _, g := range t.guests {
		if t.own.selects(job, g.number) {
			numbers = append(numbers, g.number)
		}
	}
	return numbers
}

// checkClusterJob looks at a job of the cluster that covers the machine's guests, at once or when they move to the job's node.
// vzdump prunes by storage and guest id, whichever job has made the backups. So the guests are excluded from a job that would
// prune where the machine has backups, except for those whose own job was merged with it.
func (t *transfer) checkClusterJob(job entry, ownJobs []entry, merged []string) {
	isResident := func(id string) bool {
		return slices.ContainsFunc(t.items, func(item op.TransferItem) bool { return item.Kind == op.ResidentGuest && item.ID == id })
	}
	guests := slices.DeleteFunc(lists.Without(t.guestsOfJob(job), merged), isResident)
	if job.kind != "vzdump" || job.text("pool") != "" || len(guests) == 0 {
		return // checkLeftovers keeps the guests out of the cluster's pools
	}

	runsElsewhere := cmp.Or(job.text("node"), t.home) != t.home
	retention := t.retention(t.cluster, job)
	hasSameStorage := func(own entry) bool { return own.text("storage") == job.text("storage") }
	switch {
	case runsElsewhere && t.writesToOwnDisk(job) && !slices.ContainsFunc(ownJobs, hasSameStorage):
		return
	case runsElsewhere:
		retention = cmp.Or(t.cluster.retentionOf(job), "depending on the vzdump.conf of "+job.text("node"))
	case retention == keepAll && t.data.err != nil:
		retention = "the node's vzdump.conf could not be read"
	case retention == keepAll:
		retention = t.retentionOnMembers(job)
	}
	var atRisk []string
	if retention != keepAll && removesBackups(job) {
		atRisk = lists.Filter(guests, func(guest string) bool { return t.meetsOtherBackups(job, guest, ownJobs) })
	}

	switch names := problem.AndList(atRisk); {
	case len(atRisk) == 0:
	case job.text("vmid") != "":
		t.refuse(howto.Step("In the cluster's web interface, remove these IDs from the job"),
			"the cluster's backup job %s still lists %s, and would prune the backups of the node's guests (%s)", job.id, names, retention)
	default:
		t.changeList(jobsFile, job, "exclude", append(splitNodeList(job.text("exclude")), atRisk...))
		t.changed = append(t.changed, "exclude "+names+" from backup job "+job.id)
		t.warn(howto.Step("Check that another job covers these guests. If this retention suits them, include them after the join"),
			"the cluster's backup job %s will exclude %s, because it would prune their other backups (%s)", job.id, names, retention)
	}
	if covered := lists.Without(guests, atRisk); len(covered) > 0 && !runsElsewhere && isTrue(cmp.Or(job.text("enabled"), "1")) {
		t.warn(howto.None, "the cluster's backup job %s will also cover %s", job.id, problem.AndList(covered))
	}
}

// writesToOwnDisk reports whether a job of another node uses storage of that node, which the machine cannot have mounted.
func (t *transfer) writesToOwnDisk(job entry) bool {
	target, exists := t.cluster.findEntry(storageFile, job.text("storage"))
	own, _ := t.own.findEntry(storageFile, target.id)
	return exists && !target.isShared() && !own.mayBeMountedByHand()
}

// meetsOtherBackups reports whether a job of the cluster may find backups of a guest that it has not made, now or later.
func (t *transfer) meetsOtherBackups(job entry, guest string, ownJobs []entry) bool {
	if job.text("dumpdir") != "" || t.memberData.mayHaveBackups(guest, job.text("storage")) {
		return true
	}
	hasOwnJob := slices.ContainsFunc(ownJobs, func(own entry) bool { return slices.Contains(t.guestsOfJob(own), guest) })
	return t.hasStorageOf(job) && (hasOwnJob || t.data.mayHaveBackups(guest, ""))
}

// hasStorageOf reports whether the machine may have backups where a job of the cluster writes.
func (t *transfer) hasStorageOf(job entry) bool {
	target, exists := t.cluster.findEntry(storageFile, job.text("storage"))
	if !exists || !target.isShared() { // it is on the machine itself, or its vzdump.conf decides
		return true
	}
	return slices.ContainsFunc(t.own.entries(storageFile), func(own entry) bool {
		return own.mayBeMountedByHand() || own.withValue("server", "").isSamePlace(target.withValue("server", ""))
	})
}

const keepAll = "keep-all=1"

// retention returns which backups a job keeps when it runs on the machine with a database (VZDump.pm, new).
func (t *transfer) retention(db Database, job entry) string {
	return cmp.Or(db.retentionOf(job), t.data.retention, keepAll)
}

// retentionOnMembers returns which backups a job of the cluster keeps on the member that was asked.
func (t *transfer) retentionOnMembers(job entry) string {
	return cmp.Or(t.cluster.retentionOf(job), t.memberData.retention, keepAll)
}

// retentionOf returns the retention that a job or its storage sets. Without one, the vzdump.conf of the job's node decides.
func (db Database) retentionOf(job entry) string {
	storage, _ := db.findEntry(storageFile, cmp.Or(job.text("storage"), localStorage))
	return cmp.Or(retentionIn(job.options()), retentionIn(storage.options()))
}

// retentionIn returns the retention that some options set, or "". Proxmox VE 8 converts maxfiles.
func retentionIn(options map[string]string) string {
	switch count := options["maxfiles"]; {
	case options["prune-backups"] != "" || count == "":
		return strings.Join(lists.SortedSet(splitNodeList(options["prune-backups"])), ",")
	case count == "0":
		return keepAll
	default:
		return "keep-last=" + count
	}
}
