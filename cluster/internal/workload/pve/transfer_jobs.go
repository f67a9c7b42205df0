package pve

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
)

// addBackupJobs adds the jobs that back up the machine's guests, with their storage. A job is restricted to the machine.
// Otherwise it would take in the cluster's guests, or run on nodes that lack its storage.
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

	clusterJobs := t.cluster.entries(jobsFile)
	var restricted []string
	for _, job := range jobs {
		t.adapted = append(t.adapted, Setting{Kind: kindJob, Name: job.id}.key())
		theirs, isTaken := t.cluster.findEntry(jobsFile, job.id)
		isSame := isTaken && maps.Equal(job.options(), theirs.options()) && t.retention(t.own, job) == t.retention(t.cluster, theirs)
		if isSame && job.text("pool") == "" {
			clusterJobs = slices.DeleteFunc(clusterJobs, func(e entry) bool { return e.id == job.id })
			continue
		}
		restricted = append(restricted, t.addJob(job))
	}
	if len(restricted) > 0 {
		t.warn(howto.Step("Before you migrate a guest, add it to a backup job that runs on the target node"),
			"the node's backup jobs (%s) will be restricted to %s and will not cover guests that move to another node",
			problem.AndList(restricted), t.home)
	}

	for _, job := range clusterJobs {
		t.checkClusterJob(job, jobs)
	}
	t.checkCronJobs()
}

// checkCronJobs looks at the jobs of Proxmox VE 7.0 and older, which a join does not edit.
func (t *transfer) checkCronJobs() {
	for _, s := range cronSettings(t.cluster[cronFile]) {
		isForAllGuests := s.Kind == kindJob && strings.Contains(s.content, "--all") && !strings.Contains(s.content, "#vzdump")
		recreate := howto.Step("Recreate the job in the cluster's web interface, then remove the old job")
		switch {
		case !isForAllGuests || len(t.guests) == 0:
		case strings.Contains(s.content, "--node"):
			t.warn(recreate, "the cluster's backup job %s will cover guests that move to its node, and might prune their backups", s.Name)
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

// addJob adds a job under a free name, and returns that name.
func (t *transfer) addJob(job entry) string {
	isForAll := job.text("pool")+job.text("vmid") == ""
	endangersOthers := isForAll && t.mayPruneOthers(job)
	if !isForAll || endangersOthers { // a pool may stay behind, and other ids may be those of the cluster's guests
		job = job.withValue("vmid", strings.Join(t.guestsOfJob(job), ",")).withValue("pool", "").withValue("all", "").withValue("exclude", "")
	}
	if retention := t.retention(t.own, job); retention != t.retention(t.cluster, job) { // the cluster's storage has another default
		job = job.withValue("prune-backups", retention)
	}
	job = job.withValue("node", t.home)
	for slices.ContainsFunc(t.cluster.entries(jobsFile), func(e entry) bool { return e.id == job.id }) {
		job.id += "-" + t.home
	}
	job.lines[0] = job.kind + ": " + job.id + "\n"
	t.addEntry(jobsFile, kindJob, job)
	if endangersOthers {
		t.warn(howto.Step("Add new guests to the job when you create them"),
			"backup job %s will cover only the node's present guests, because it could prune the backups of guests that move to the node", job.id)
	}
	return job.id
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
		return target.id == storage.id && theirs.text("node") == "" && t.retention(t.cluster, theirs) != retention
	})
}

func removesBackups(job entry) bool { return isTrue(cmp.Or(job.text("remove"), "1")) }

// mayBeMountedByHand reports whether a storage is a directory that may be on a server, although its entry does not say so.
func (e entry) mayBeMountedByHand() bool { return e.kind == "dir" && e.id != localStorage }

// guestsOfJob returns the numbers of the machine's guests that a job backs up (VZDump.pm, get_included_guests).
func (t *transfer) guestsOfJob(job entry) []string {
	listed := splitNodeList(job.text("vmid"))
	if pool := job.text("pool"); pool != "" {
		listed = t.own.access().listOf("pool", pool, poolGuests)
	}
	isForAll := job.text("pool")+job.text("vmid") == "" && (isTrue(job.text("all")) || job.text("exclude") != "")

	var numbers []string
	for _, g := range t.guests {
		if slices.Contains(listed, g.number) || isForAll && !slices.Contains(splitNodeList(job.text("exclude")), g.number) {
			numbers = append(numbers, g.number)
		}
	}
	return numbers
}

// checkClusterJob looks at a job of the cluster that covers the machine's guests, at once or when they move to the job's node.
// vzdump prunes by storage and guest id, whichever job has made the backups. So the guests are excluded from a job that would
// prune where the machine has backups.
func (t *transfer) checkClusterJob(job entry, ownJobs []entry) {
	isResident := func(id string) bool {
		return slices.ContainsFunc(t.items, func(item op.TransferItem) bool { return item.Kind == op.ResidentGuest && item.ID == id })
	}
	guests := slices.DeleteFunc(t.guestsOfJob(job), isResident)
	if job.kind != "vzdump" || job.text("pool") != "" || len(guests) == 0 {
		return // checkLeftovers keeps the guests out of the cluster's pools
	}

	runsElsewhere := cmp.Or(job.text("node"), t.home) != t.home
	retention := t.retention(t.cluster, job)
	switch {
	case runsElsewhere && t.writesToOwnDisk(job):
		return
	case runsElsewhere:
		retention = cmp.Or(t.cluster.retentionOf(job), "depending on the vzdump.conf of "+job.text("node"))
	case retention == keepAll && t.data.err != nil:
		retention = "the node's vzdump.conf could not be read"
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

// retentionOf returns the retention that a job or its storage sets. Without one, the vzdump.conf of the job's node decides.
func (db Database) retentionOf(job entry) string {
	storage, _ := db.findEntry(storageFile, cmp.Or(job.text("storage"), localStorage))
	return cmp.Or(retentionIn(job.options()), retentionIn(storage.options()))
}

// retentionIn returns the retention that some options set, or "". Proxmox VE 8 converts maxfiles.
func retentionIn(options map[string]string) string {
	switch count := options["maxfiles"]; {
	case options["prune-backups"] != "" || count == "":
		return options["prune-backups"]
	case count == "0":
		return keepAll
	default:
		return "keep-last=" + count
	}
}
