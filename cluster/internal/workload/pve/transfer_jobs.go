package pve

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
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
		t.warnOfRetention(job)
	}

	var restricted []string
	for _, job := range jobs {
		t.keptJobs = append(t.keptJobs, job.id)
		theirs, isTaken := t.cluster.findEntry(jobsFile, job.id)
		if isTaken && job.text("pool") == "" && maps.Equal(job.options(), theirs.options()) {
			continue
		}
		restricted = append(restricted, t.addJob(job))
	}
	if len(restricted) > 0 {
		t.warn(howto.Step("Before you migrate a guest, add it to a backup job that runs on the target node"),
			"the node's backup jobs (%s) will be restricted to %s and will not cover guests that move to another node",
			problem.AndList(restricted), t.home)
	}

	for _, s := range cronSettings(t.own[cronFile]) {
		if s.Kind == kindJob {
			t.refuse(howto.Step(fmt.Sprintf("Recreate the job in the node's web interface so that it is stored in %s, then remove the old job", jobsFile)),
				"backup job %s would be lost", s.Name)
		}
	}
}

// addJob adds a job under a free name, and returns that name.
func (t *transfer) addJob(job entry) string {
	if job.text("pool") != "" || job.text("vmid") != "" { // the pool stays behind, and other ids may be those of the cluster's guests
		job = job.withValue("vmid", strings.Join(t.guestsOfJob(job), ",")).withValue("pool", "")
	}
	job = job.withValue("node", t.home)
	for slices.ContainsFunc(t.cluster.entries(jobsFile), func(e entry) bool { return e.id == job.id }) {
		job.id += "-" + t.home
	}
	job.lines[0] = job.kind + ": " + job.id + "\n"
	t.addEntry(jobsFile, kindJob, job)
	return job.id
}

// guestsOfJob returns the numbers of the machine's guests that a job backs up (VZDump.pm, get_included_guests).
func (t *transfer) guestsOfJob(job entry) []string {
	listed := splitNodeList(job.text("vmid"))
	if pool := job.text("pool"); pool != "" {
		listed = t.own.poolMembers(pool)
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

// poolMembers reads a line of user.cfg such as "pool:NAME:COMMENT:100,101:STORAGE:".
func (db Database) poolMembers(pool string) []string {
	for line := range strings.Lines(db[usersFile]) {
		if fields := strings.Split(line, ":"); len(fields) > 3 && fields[0] == "pool" && fields[1] == pool {
			return splitNodeList(fields[3])
		}
	}
	return nil
}

// warnOfRetention warns if a job goes by the retention of its storage, and the cluster has another one there.
func (t *transfer) warnOfRetention(job entry) {
	const key, keepAll = "prune-backups", "keep-all=1"
	id := cmp.Or(job.text("storage"), localStorage)
	own, _ := t.own.findEntry(storageFile, id)
	theirs, _ := t.cluster.findEntry(storageFile, id)
	before, after := cmp.Or(own.text(key), keepAll), cmp.Or(theirs.text(key), keepAll)
	if job.text(key) == "" && before != after && after != keepAll {
		t.warn(howto.If("To keep the current retention, first run this command on the node",
			howto.Shell(fmt.Sprintf("pvesh set /cluster/backup/%s --%s %s", job.id, key, before))),
			"backup job %s will prune backups according to the cluster's retention settings for storage %s (%s)", job.id, id, after)
	}
}
