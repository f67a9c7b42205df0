package transfer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/harm"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// addBackupJobs makes sure that the machine's guests keep their backups. A job that the cluster has too is merged with that one.
// Any other job is added, with its storage.
func (t *transfer) addBackupJobs() {
	var jobs []pveconf.Entry
	for _, job := range t.own.Entries(pveconf.JobsFile) {
		if job.Kind != "vzdump" || cmp.Or(job.Text("node"), t.home) != t.home || len(t.guestsOfJob(job)) == 0 {
			continue
		}
		jobs = append(jobs, job)
		t.addStorage(cmp.Or(job.Text("storage"), pveconf.LocalStorage), "backup")
		t.addStorage(pveconf.Option(job.Text("fleecing"), "storage"), "vm-vol")
	}
	t.pinClusterRetention()

	clusterJobs := t.cluster.Entries(pveconf.JobsFile)
	merged := map[string][]string{} // by job of the cluster, the guests that it takes over
	for _, job := range jobs {
		t.adapted = append(t.adapted, pmxcfs.Setting{Kind: pmxcfs.KindJob, Name: job.ID}.Key())
		i := slices.IndexFunc(clusterJobs, func(theirs pveconf.Entry) bool { return t.canReplace(theirs, job) })
		if i < 0 {
			t.addJob(job)
			continue
		}
		merged[clusterJobs[i].ID] = append(merged[clusterJobs[i].ID], t.guestsOfJob(job)...)
		t.mergeJob(job, clusterJobs[i])
	}

	for _, listed := range clusterJobs {
		job, _ := t.cluster.FindEntry(pveconf.JobsFile, listed.ID)
		t.checkClusterJob(job, jobs, merged[job.ID])
	}
	t.checkCronJobs()
}

// pinClusterRetention keeps the machine's vzdump.conf from pruning the backups of the cluster's guests. That is possible only
// if the cluster has one node, because each node has its own vzdump.conf.
func (t *transfer) pinClusterRetention() {
	theirs := cmp.Or(t.memberData.Retention, pmxcfs.KeepAll)
	if len(t.oldHomes) != 1 || t.memberData.err != nil || slices.Contains([]string{"", pmxcfs.KeepAll, theirs}, t.data.Retention) {
		return
	}
	for _, job := range t.cluster.Entries(pveconf.JobsFile) {
		if job.Kind == "vzdump" && t.cluster.RetentionOf(job) == "" {
			t.changeList(pveconf.JobsFile, job, "prune-backups", pveconf.SplitList(theirs))
			t.changed = append(t.changed, fmt.Sprintf("set the retention of backup job %s to its present default (%s)", job.ID, theirs))
		}
	}
}

// canReplace reports whether a job of the cluster makes the same backups of the machine's guests as one of the machine.
func (t *transfer) canReplace(theirs, own pveconf.Entry) bool {
	retention := t.retention(t.own, own)
	keepsAsMuch := retention == t.retention(t.cluster, theirs) && retention == t.retentionOnMembers(theirs)
	coversAll := theirs.Text("pool") == "" && len(lists.Without(t.guestsOfJob(own), t.guestsOfJob(theirs))) == 0
	runsHere := cmp.Or(theirs.Text("node"), t.home) == t.home || t.isBoundToOnlyNode(theirs)
	return keepsAsMuch && coversAll && runsHere && maps.Equal(jobMethod(own), jobMethod(theirs))
}

// isBoundToOnlyNode reports whether a job's restriction to a node has had no effect so far. It has an effect once an
// earlier machine has brought guests, because their backups were checked against the restricted job.
func (t *transfer) isBoundToOnlyNode(job pveconf.Entry) bool {
	hasGuests := func(earlier origin) bool { return len(earlier.guests) > 0 }
	return slices.Equal(t.oldHomes, []string{job.Text("node")}) && !slices.ContainsFunc(t.origins, hasGuests)
}

// jobMethod returns the options that say when, how and where a job makes backups.
func jobMethod(job pveconf.Entry) map[string]string {
	options := map[string]string{"enabled": "1", "mode": "snapshot", "remove": "1", "repeat-missed": "0"}
	maps.Copy(options, job.Options())
	for _, key := range []string{"comment", "all", "vmid", "exclude", "pool", "node", "prune-backups", "maxfiles"} {
		delete(options, key)
	}
	return options
}

func (t *transfer) mergeJob(own, theirs pveconf.Entry) {
	if now, _ := t.cluster.FindEntry(pveconf.JobsFile, theirs.ID); t.isBoundToOnlyNode(now) {
		t.changeList(pveconf.JobsFile, now, "node", nil)
		t.changed = append(t.changed, "run backup job "+theirs.ID+" on all nodes")
	}
	if own.ID != theirs.ID {
		t.changed = append(t.changed, fmt.Sprintf("replace backup job %s with the cluster's equal job %s", own.ID, theirs.ID))
	}
}

// checkCronJobs looks at the jobs of Proxmox VE 7.0 and older, which a join does not edit.
func (t *transfer) checkCronJobs() {
	for _, s := range pmxcfs.CronSettings(t.cluster[pveconf.CronFile]) {
		isForAllGuests := s.Kind == pmxcfs.KindJob && strings.Contains(s.Content, "--all") && !strings.Contains(s.Content, "#vzdump")
		recreate := howto.Step("Recreate the job in the cluster's web interface, then remove the old job")
		switch {
		case !isForAllGuests || len(t.guests) == 0:
		case strings.Contains(s.Content, "--node"):
			t.addHarm(problem.LostData, problem.CodeGuestBackups, t.guestIDs(), recreate,
				"the cluster's backup job %s will cover guests that move to its node, and might prune their backups", s.Name)
		default:
			t.refuse(recreate, "the cluster's backup job %s would cover the node's guests, and might prune their backups", s.Name)
		}
	}
	for _, s := range pmxcfs.CronSettings(t.own[pveconf.CronFile]) {
		if s.Kind == pmxcfs.KindJob && len(t.guests) > 0 {
			t.refuse(howto.Step(fmt.Sprintf("Recreate the job in the node's web interface so that it is stored in %s, then remove the old job", pveconf.JobsFile)),
				"backup job %s would be lost", s.Name)
		}
	}
}

// addJob adds a job of the machine. If the job can run on other nodes, it gets a list of its guests and follows them there.
// Otherwise it is restricted to the machine.
func (t *transfer) addJob(job pveconf.Entry) {
	guests := t.guestsOfJob(job)
	isForAll := job.Text("pool")+job.Text("vmid") == ""
	canTakeNewGuests := isForAll && !t.mayPruneOthers(job)
	canFollow := t.canRunElsewhere(job)

	retention := t.retention(t.own, job)
	if retention != t.retention(t.cluster, job) || canFollow && t.cluster.RetentionOf(job) == "" { // the defaults may differ
		job = job.WithValue("prune-backups", retention)
	}
	if canTakeNewGuests && !canFollow {
		t.addJobEntry(job.WithValue("node", t.home))
		return
	}

	// A pool may stay behind, and other ids may be those of the cluster's guests.
	listed := job.WithValue("vmid", strings.Join(guests, ",")).WithValue("pool", "").WithValue("all", "").WithValue("exclude", "")
	listed = listed.WithValue("node", "").WithValue("prune-backups", job.Text("prune-backups"))
	if !canFollow {
		listed = listed.WithValue("node", t.home)
	}
	id := t.addJobEntry(listed)

	switch {
	case !isForAll || t.clusterCoversNewGuests(pmxcfs.BackupTargetOf(job)):
	case canTakeNewGuests:
		excluded := strings.Join(append(pveconf.SplitList(job.Text("exclude")), guests...), ",")
		t.addJobEntry(job.WithID(job.ID+"-new").WithValue("exclude", excluded).WithValue("node", t.home))
	default:
		t.note(problem.Harmless("every guest that the job covers now stays covered"),
			howto.Step("Add new guests to the job when you create them"),
			"backup job %s will cover only the node's present guests, because it could prune the backups of guests that move to the node", id)
	}
}

// addJobEntry adds a job under a free name, and returns that name.
func (t *transfer) addJobEntry(job pveconf.Entry) string {
	for slices.ContainsFunc(t.cluster.Entries(pveconf.JobsFile), func(e pveconf.Entry) bool { return e.ID == job.ID }) {
		job = job.WithID(job.ID + "-" + t.home)
	}
	t.addEntry(pveconf.JobsFile, pmxcfs.KindJob, job)
	return job.ID
}

// canRunElsewhere reports whether a job needs nothing that only the machine has. Shared storage may get more nodes later.
func (t *transfer) canRunElsewhere(job pveconf.Entry) bool {
	storage, exists := t.cluster.FindEntry(pveconf.StorageFile, job.Text("storage"))
	isOnOthers := storage.IsShared() || slices.ContainsFunc(lists.Without(t.allHomes, []string{t.home}), storage.IsForNode)
	return exists && isOnOthers && job.Text("script")+job.Text("tmpdir") == ""
}

// clusterCoversNewGuests reports whether a job of the cluster will back up a guest that is created on the machine to a
// storage. The machine's own jobs do not stand in for each other.
func (t *transfer) clusterCoversNewGuests(storage string) bool {
	const newGuest = "new"
	return slices.ContainsFunc(harm.Estate{DB: t.cluster}.BackupsOf(newGuest, t.home), func(run harm.BackupRun) bool {
		addsJob := func(item op.TransferItem) bool {
			return item.Kind == op.NewEntry && item.File == pveconf.JobsFile && item.ID == run.Job
		}
		return run.Storage == storage && !slices.ContainsFunc(t.items, addsJob)
	})
}

// mayPruneOthers reports whether a job of the machine could delete backups of a guest that comes from another node.
func (t *transfer) mayPruneOthers(job pveconf.Entry) bool {
	retention := t.retention(t.own, job)
	if retention == pmxcfs.KeepAll && t.data.err == nil || !pmxcfs.RemovesBackups(job) {
		return false
	}

	storage, exists := t.own.FindEntry(pveconf.StorageFile, job.Text("storage"))
	if !exists { // it writes to a dumpdir, or the machine's vzdump.conf decides
		return true
	}
	if (storage.IsShared() || storage.MayBeMountedByHand()) && t.isStorageOfOthers(storage.ID) {
		return true
	}
	return slices.ContainsFunc(t.cluster.Entries(pveconf.JobsFile), func(theirs pveconf.Entry) bool {
		if theirs.Kind != "vzdump" || theirs.Text("node") == t.home {
			return false
		}
		target, _ := t.cluster.FindEntry(pveconf.StorageFile, cmp.Or(theirs.Text("storage"), pveconf.LocalStorage))
		if target.IsShared() {
			return storage.MayBeMountedByHand()
		}
		return target.ID == storage.ID && t.retention(t.cluster, theirs) != retention
	})
}

// guestsOfJob returns the numbers of the machine's guests that a job backs up.
func (t *transfer) guestsOfJob(job pveconf.Entry) []string {
	var numbers []string
	for _, g := range t.guests {
		if t.own.Selects(job, g.Number) {
			numbers = append(numbers, g.Number)
		}
	}
	return numbers
}

// checkClusterJob looks at a job of the cluster that covers the machine's guests, at once or when they move to the job's node.
// vzdump prunes by storage and guest id, whichever job has made the backups. So the guests are excluded from a job that would
// prune where the machine has backups, except for those whose own job was merged with it.
func (t *transfer) checkClusterJob(job pveconf.Entry, ownJobs []pveconf.Entry, merged []string) {
	isResident := func(id string) bool {
		return slices.ContainsFunc(t.items, func(item op.TransferItem) bool { return item.Kind == op.ResidentGuest && item.ID == id })
	}
	guests := slices.DeleteFunc(lists.Without(t.guestsOfJob(job), merged), isResident)
	if job.Kind != "vzdump" || job.Text("pool") != "" || len(guests) == 0 {
		return // checkLeftovers keeps the guests out of the cluster's pools
	}

	runsElsewhere := cmp.Or(job.Text("node"), t.home) != t.home
	retention := t.retention(t.cluster, job)
	hasSameStorage := func(own pveconf.Entry) bool { return own.Text("storage") == job.Text("storage") }
	switch {
	case runsElsewhere && t.writesToOwnDisk(job) && !slices.ContainsFunc(ownJobs, hasSameStorage):
		return
	case runsElsewhere:
		retention = cmp.Or(t.cluster.RetentionOf(job), "depending on the vzdump.conf of "+job.Text("node"))
	case retention == pmxcfs.KeepAll && t.data.err != nil:
		retention = "the node's vzdump.conf could not be read"
	case retention == pmxcfs.KeepAll:
		retention = t.retentionOnMembers(job)
	}
	var atRisk []string
	if retention != pmxcfs.KeepAll && pmxcfs.RemovesBackups(job) {
		atRisk = lists.Filter(guests, func(guest string) bool { return t.meetsOtherBackups(job, guest, ownJobs) })
	}

	switch names := problem.AndList(atRisk); {
	case len(atRisk) == 0:
	case job.Text("vmid") != "":
		t.refuse(howto.Step("In the cluster's web interface, remove these IDs from the job"),
			"the cluster's backup job %s still lists %s, and would prune the backups of the node's guests (%s)", job.ID, names, retention)
	default:
		t.changeList(pveconf.JobsFile, job, "exclude", append(pveconf.SplitList(job.Text("exclude")), atRisk...))
		t.changed = append(t.changed, "exclude "+names+" from backup job "+job.ID)
		t.note(problem.Harmless("the job has never covered these guests, and the loss of their own job is a harm of its own"),
			howto.Step("Check that another job covers these guests. If this retention suits them, include them after the join"),
			"the cluster's backup job %s will exclude %s, because it would prune their other backups (%s)", job.ID, names, retention)
	}
}

// writesToOwnDisk reports whether a job of another node uses storage of that node, which the machine cannot have mounted.
func (t *transfer) writesToOwnDisk(job pveconf.Entry) bool {
	target, exists := t.cluster.FindEntry(pveconf.StorageFile, job.Text("storage"))
	own, _ := t.own.FindEntry(pveconf.StorageFile, target.ID)
	return exists && !target.IsShared() && !own.MayBeMountedByHand()
}

// meetsOtherBackups reports whether a job of the cluster may find backups of a guest that it has not made, now or later.
func (t *transfer) meetsOtherBackups(job pveconf.Entry, guest string, ownJobs []pveconf.Entry) bool {
	if job.Text("dumpdir") != "" || t.memberData.mayHaveBackups(guest, job.Text("storage")) {
		return true
	}
	hasOwnJob := slices.ContainsFunc(ownJobs, func(own pveconf.Entry) bool { return slices.Contains(t.guestsOfJob(own), guest) })
	return t.hasStorageOf(job) && (hasOwnJob || t.data.mayHaveBackups(guest, ""))
}

// hasStorageOf reports whether the machine may have backups where a job of the cluster writes.
func (t *transfer) hasStorageOf(job pveconf.Entry) bool {
	target, exists := t.cluster.FindEntry(pveconf.StorageFile, job.Text("storage"))
	if !exists || !target.IsShared() { // it is on the machine itself, or its vzdump.conf decides
		return true
	}
	return slices.ContainsFunc(t.own.Entries(pveconf.StorageFile), func(own pveconf.Entry) bool {
		return own.MayBeMountedByHand() || own.MayBeSamePlace(target)
	})
}

// retention returns which backups a job keeps when it runs on the machine with a database (VZDump.pm, new).
func (t *transfer) retention(db pmxcfs.Database, job pveconf.Entry) string {
	return cmp.Or(db.RetentionOf(job), t.data.Retention, pmxcfs.KeepAll)
}

// retentionOnMembers returns which backups a job of the cluster keeps on the member that was asked.
func (t *transfer) retentionOnMembers(job pveconf.Entry) string {
	return cmp.Or(t.cluster.RetentionOf(job), t.memberData.Retention, pmxcfs.KeepAll)
}
