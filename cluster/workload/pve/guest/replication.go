package guest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
)

// replication is the cluster's configuration of ZFS replication.
type replication struct {
	jobs  map[string][]replicationJob // by the number of their guest
	pools map[string]string           // by storage of the kind zfspool, its dataset
}

// replicationJob is an entry of replication.cfg.
type replicationJob struct {
	id, guestNumber            string
	source, target             string
	longestPause               time.Duration // between two runs; 0: not known
	isDisabled, isBeingRemoved bool
	unread                     []risk.Risk
}

func (j replicationJob) isActive() bool { return !j.isDisabled && !j.isBeingRemoved }

// jobID matches the IDs of jobs. Remedies have them in commands.
var jobID = regexp.MustCompile(`^(\d+)-\d+$`)

func parseReplication(p *node.PVE) replication {
	r := replication{map[string][]replicationJob{}, map[string]string{}}
	for _, e := range pveconf.ParseEntries(p.Files["replication.cfg"]) {
		if m := jobID.FindStringSubmatch(e.ID); m != nil {
			r.jobs[m[1]] = append(r.jobs[m[1]], replicationJob{
				id: e.ID, guestNumber: m[1], source: e.Text("source"), target: e.Text("target"), isDisabled: pveconf.IsTrue(e.Text("disable")),
				isBeingRemoved: e.Text("remove_job") != "", unread: replicationSettings.unread("replication job "+e.ID, e.Options()),
				longestPause: longestPause(e.Text("schedule")),
			})
		}
	}
	for _, e := range pveconf.ParseEntries(p.Files["storage.cfg"]) {
		if e.Kind == "zfspool" {
			r.pools[e.ID] = e.Text("pool")
		}
	}
	return r
}

// These match calendar events that have only minutes, only a time, or no date, and the monthly ones of the web interface.
var (
	hourlyEvent  = regexp.MustCompile(`^(minutely|hourly|(\*:)?[\d*/,.]*)$`)
	dailyEvent   = regexp.MustCompile(`^(daily|[\d*/,.:]+)$`)
	weeklyEvent  = regexp.MustCompile(`^(weekly|((mon|tue|wed|thu|fri|sat|sun)([a-z]*day)?[,.]*)+( +[\d*/,.:]+)?)$`)
	monthlyEvent = regexp.MustCompile(`^(monthly|((mon|tue|wed|thu|fri|sat|sun) \*-0?1\.\.0?7|(\*-)?\*-([01]?\d|2[0-8]))( +[\d*/,.:]+)?)$`)
)

// longestPause returns an upper bound for the time between two runs, or 0. The default schedule is */15.
func longestPause(schedule string) time.Duration {
	const day = 24 * time.Hour
	switch event := strings.TrimSuffix(strings.ToLower(schedule), " utc"); {
	case hourlyEvent.MatchString(event):
		return time.Hour
	case dailyEvent.MatchString(event):
		return day
	case weeklyEvent.MatchString(event):
		return 7 * day
	case monthlyEvent.MatchString(event):
		return 35 * day
	}
	return 0
}

// replicationState is what one node knows about the jobs of its guests, and which replicas it has.
type replicationState struct {
	jobs        map[string]map[string]jobState // by the number of the guest, and by local/TARGET
	now         int64                          // by the node's clock
	isScheduled bool
	err         error

	datasets    map[string]bool
	datasetsErr error
}

// jobState is the JSON of ReplicationState.pm.
type jobState struct {
	LastSync json.Number `json:"last_sync"` // when the last run began that has succeeded
	Failures json.Number `json:"fail_count"`
	Seconds  json.Number `json:"duration"` // of the last run that has ended
	Error    string      `json:"error"`
}

// parseReplicationState reads the answer of look_at_ha. Its errors count only where there is a job.
func parseReplicationState(sec map[string]node.Section) replicationState {
	const inactive, noSuchUnit = 3, 4
	r, zfs := node.NewReader(sec), node.NewReader(sec)
	state := replicationState{datasets: map[string]bool{}}
	decodeErr := json.Unmarshal([]byte(cmp.Or(r.Text("replication", "read pve-replication-state.json"), "{}")), &state.jobs)
	now, clockErr := strconv.ParseInt(r.Text("replication-clock", "date"), 10, 40)
	state.isScheduled = slices.Contains(strings.Fields(r.Text("replication-units", "systemctl", inactive, noSuchUnit)), "active")
	for name := range strings.SplitSeq(zfs.Text("datasets", "zfs list"), "\n") {
		state.datasets[name] = true
	}
	state.now, state.err, state.datasetsErr = now, cmp.Or(r.Err(), decodeErr, clockErr), zfs.Err()
	return state
}

func (s replicationState) of(job replicationJob) jobState {
	return s.jobs[job.guestNumber]["local/"+job.target]
}

// age returns the seconds since the snapshot that a job has copied last, or 0 if it has copied none.
func (s replicationState) age(job replicationJob) int64 {
	last, _ := s.of(job).LastSync.Int64()
	if last <= 0 || s.err != nil {
		return 0
	}
	return max(s.now-last, 1)
}

// isOverdue finds a job that hangs, which counts no failure. It allows for the last run, the present one, and an hour for other jobs.
func (s replicationState) isOverdue(job replicationJob) bool {
	took, _ := s.of(job).Seconds.Float64()
	return float64(s.age(job)) > (job.longestPause+time.Hour).Seconds()+2*took
}

func (s *Site) replicationOn(name string) replicationState {
	if h := s.Inventory[name]; h != nil {
		return h.replication
	}
	return parseReplicationState(nil)
}

func (s *Site) jobsOf(id string) []replicationJob {
	_, number, _ := strings.Cut(id, ":")
	return s.replication.jobs[number]
}

func (s *Site) findJob(id, target string) (job replicationJob, exists bool) {
	for _, job := range s.jobsOf(id) {
		if job.target == target {
			return job, true
		}
	}
	return job, false
}

// ReplicasOf returns the nodes to which a guest's local disks are replicated. A migration also runs a job that is disabled.
func (s *Site) ReplicasOf(id string) (nodes []string) {
	for _, job := range s.jobsOf(id) {
		if !job.isBeingRemoved {
			nodes = append(nodes, job.target)
		}
	}
	return nodes
}

// whatEndsReplication returns why a move to a node would leave the replicas of a guest behind, or "".
func (s *Site) whatEndsReplication(id, name string) string {
	if replicas := s.ReplicasOf(id); len(replicas) > 0 && !slices.Contains(replicas, name) {
		return fmt.Sprintf("the guest is replicated to %s, but not to %s", problem.AndList(replicas), name)
	}
	return ""
}

// whatReplicationForbids returns why a running guest does not migrate to a node, or "" (QemuMigrate.pm, prepare).
// HA forces its migrations, so checkReplicasOfHA judges those.
func (s *Site) whatReplicationForbids(g Running, name string, isHA bool) string {
	job, _ := s.findJob(g.ID, name)
	switch reason := s.whatAwaitsUndrain(g.ID, name); {
	case reason != "":
		return reason
	case job.isBeingRemoved:
		return fmt.Sprintf("the guest's replication job to %s is being removed", name)
	case isHA:
		return ""
	case !g.IsContainer() && len(s.jobsOf(g.ID)) > 0 && len(s.ReplicasOf(g.ID)) == 0:
		return "the guest's replication jobs are being removed"
	}
	return s.whatEndsReplication(g.ID, name)
}

// whatAwaitsUndrain returns why a guest must not migrate to the node from which it was recovered, or "".
// Only undrain saves the newer data on that node, and gives the guest its job and its volumes back.
func (s *Site) whatAwaitsUndrain(id, name string) string {
	if !slices.Contains(RecoveredFrom(s.v, name), id) {
		return ""
	}
	return fmt.Sprintf("the guest was recovered from %s, so run clusterctl undrain %[1]s first", name)
}

// isReplicable reports whether jobs copy a volume.
func (s *Site) isReplicable(v pveconf.Volume) bool {
	_, isZFS := s.replication.pools[v.Storage]
	return isZFS && !v.SkipsReplication && !v.IsCD
}

// datasetOf returns the ZFS dataset of a volume that isReplicable.
func (s *Site) datasetOf(v pveconf.Volume) string {
	return s.replication.pools[v.Storage] + "/" + path.Base(strings.TrimPrefix(v.Name, v.Storage+":"))
}

// whyNoReplica returns why a node has no copy of a local volume from which its guest could start, or "".
func (s *Site) whyNoReplica(id string, v pveconf.Volume, name string) (reason string, remedy howto.Remedy) {
	job, exists := s.findJob(id, name)
	if !exists || !job.isActive() || !s.isReplicable(v) {
		return fmt.Sprintf("local disk %s is not replicated to %s", v.Name, name),
			howto.Step("Move the guest's disks to shared storage, or set up replication for them")
	}
	if there := s.replicationOn(name); there.datasetsErr == nil && !there.datasets[s.datasetOf(v)] {
		return fmt.Sprintf("the replica of %s is missing on %s", v.Name, name), s.howToRunJob(job, s.HA.Guest(id).Node)
	}
	return "", howto.None
}

func (s *Site) howToRunJob(job replicationJob, source string) howto.Remedy {
	script := "pvesr run --id " + job.id + " --verbose"
	command := howto.On(source, script)
	if n := s.v.Node(source); n != nil {
		command = view.CommandOnNode(n, script)
	}
	return howto.Step("Run the replication job, and fix any errors that it reports", command)
}

// findJobFault returns why an active job does not keep its replica up to date, or the zero value. A fault has no code,
// because --accept never covers lost data.
func (s *Site) findJobFault(job replicationJob, source string) risk.Risk {
	state, name := s.replicationOn(source), "replication job "+job.id+" to "+job.target
	replica := "the job has never succeeded"
	if age := state.age(job); age > 0 {
		replica = "the replica is " + risk.DescribeAge(age) + " old"
	}
	fault := risk.Risk{Node: source, Remedy: s.howToRunJob(job, source), IsFault: true}
	switch last := state.of(job); {
	case !job.isActive():
		return risk.Risk{}
	case state.err != nil:
		fault.Message, fault.IsUnknown, fault.IsFault = fmt.Sprintf("cannot determine the status of %s: %v", name, state.err), true, false
	case cmp.Or(last.Failures, "0") != "0":
		fault.Message = fmt.Sprintf("%s is failing (%s): %s", name, replica, shortenJobError(last.Error))
	case !state.isScheduled:
		fault.Message = fmt.Sprintf("%s cannot run because pvescheduler is not running (%s)", name, replica)
		fault.Remedy = howto.Step("Start pvescheduler", view.CommandOnNode(s.v.Node(source), "systemctl start pvescheduler"))
	case state.isOverdue(job) && job.longestPause == 0:
		fault.Message = fmt.Sprintf("%s may be overdue (%s); clusterctl cannot parse its schedule", name, replica)
		fault.Code, fault.Subject, fault.IsUnknown, fault.IsFault = problem.CodeNotKnown, job.id, true, false
		fault.Remedy = howto.Step("Check when the job is due to run next", view.CommandOnNode(s.v.Node(source), "pvesr status"))
	case state.isOverdue(job):
		fault.Message = fmt.Sprintf("%s is overdue (%s)", name, replica)
		fault.Remedy = howto.Step("Check whether a replication job is stuck", view.CommandOnNode(s.v.Node(source), "pvesr status"))
	case state.age(job) == 0:
		fault.Message, fault.IsFault = name+" has not finished its first run", false
	default:
		return risk.Risk{}
	}
	return fault
}

// failedCommand matches the pipeline of several hundred characters that Proxmox VE quotes in an error.
var failedCommand = regexp.MustCompile(`command '.{80,}' failed`)

func shortenJobError(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return failedCommand.ReplaceAllString(line, "a command failed")
}
