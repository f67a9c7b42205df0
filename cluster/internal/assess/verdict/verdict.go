// Package verdict decides whether nodes may go out of service: see Of, in this file. A planner adds only what its own
// change needs, such as equal files.
// ok-to-stop prints its answer, every plan obeys it, and a rolling run asks it again before each node.
package verdict

import (
	"cmp"
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/bootnet"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/problem"
	"clusterctl/internal/crm"
	"clusterctl/internal/lists"
	"clusterctl/internal/risk"
	"clusterctl/quorum"
)

// Verdict says what happens if some nodes stop.
type Verdict struct {
	Quorum quorum.Tally // the votes that are left

	// Refusals are a loss of quorum, a reset, a loss of data, or a node that could not be drained or could not come back.
	// No plan goes ahead against them.
	Refusals problem.Problems
	// Outages are the admin's choice. A plan announces them, and --no-outage forbids them. What is not known is among them.
	Outages []Outage
	// Delays are moves that are under way. A plan waits for them.
	Delays problem.Problems
	// Warnings are no reason to stay.
	Warnings problem.Problems

	// Awaited has, for each refusal that ends when a standby has caught up, the instance that is waited for.
	Awaited []crm.Candidate
}

// Outage is something that stays down while the nodes do, or that may.
type Outage struct {
	problem.Problem
	Names []string // the resources or guests, or one of the names below

	risk       *risk.Risk // set for what the scheduler takes for granted; Names is empty then
	isFault    bool       // a failure keeps the resource off another node
	isAccepted bool
}

// The names of outages that are not of one resource or guest.
const (
	unknownResources  = risk.UnknownResources
	wholeCluster      = "the cluster"
	oldPacemaker      = "old pacemaker"
	unjoinedPacemaker = "unjoined pacemaker"
	lackOfMemory      = "lack of memory"
)

// Evidence is what the workloads' own tools say about a stop. The zero value leaves them out of the verdict,
// which is enough for a planner: Enforce asks them about its finished plan.
type Evidence struct {
	Resources pacemaker.Forecast
	Machines  Machines
	Guests    *pve.Site
	Accepted  *risk.Accepted

	BootNetworks map[string]bootnet.Config // by node

	// IsDuringRun is set if the plan is under way. It has begun maintenance mode by then.
	IsDuringRun bool
	// Before is Pacemaker's state from before that plan, and Announced has the outages that the admin has accepted.
	Before    *crm.Baseline
	Announced *risk.Outages
}

// Of answers what happens if nodes stop. It asks nobody.
func Of(v *view.View, s risk.Stop, e Evidence) Verdict {
	j := judge{v: v, stop: s, evidence: e}
	for _, name := range s.Nodes {
		if n := v.Node(name); n.Facts != nil {
			j.nodes = append(j.nodes, n)
		}
	}
	keepsMembers := s.Purpose == risk.Drain
	if !keepsMembers {
		j.judgeQuorum()
		j.judgeWayBack()
		j.judgeSkippedMembers()
	}
	for _, n := range j.nodes {
		if !keepsMembers {
			j.judgeFencing(n)
			j.judgeRejoining(n)
			j.judgeRemoval(n)
		}
		j.judgeDrain(n)
		j.judgeCeph(n)
		j.judgeBootAddresses(n)
		j.judgeBootUnits(n)
	}
	j.judgeGuests()
	j.judgeResources()
	j.judgeSuccessors()
	j.judgeMoves()
	j.judgeRisks()
	j.applyAccepted()
	return j.Verdict
}

// Reasons returns all that speaks against the stop. ok-to-stop says yes only if there is none.
func (d Verdict) Reasons() problem.Problems {
	reasons := slices.Clone(d.Refusals)
	for _, o := range d.Outages {
		if !o.isAccepted {
			o.SetRemedy(risk.OfferAccept(o.Advice(), o.acceptWords()...))
			reasons = append(reasons, o.Problem)
		}
	}
	return append(reasons, d.Delays...)
}

// Problems returns what a plan has to obey: errors refuse it, and warnings are shown with it.
func (d Verdict) Problems(o risk.Options) problem.Problems {
	ps := slices.Concat(d.Refusals, d.Warnings)
	if o.NoOutage {
		ps = append(d.Reasons(), d.Warnings...)
	}
	for _, outage := range d.Outages {
		if !o.NoOutage || outage.isAccepted {
			ps.Report(true, outage.Problem)
		}
	}
	return ps
}

// judge is the state of Of.
type judge struct {
	Verdict
	v        *view.View
	stop     risk.Stop
	nodes    []*view.Node // those of the stop that answer
	evidence Evidence
}

// check runs the check of a companion. Its errors are refusals.
func (j *judge) check(run func(*problem.Problems)) {
	var found problem.Problems
	run(&found)
	for _, p := range found {
		if p.Severity == problem.Error {
			j.Refusals = append(j.Refusals, p)
		} else {
			j.Warnings = append(j.Warnings, p)
		}
	}
}

func (j *judge) addOutage(names []string, code problem.Code, name, remedy, format string, args ...any) {
	j.Outages = append(j.Outages, Outage{Problem: problem.New(problem.Error, code, name, remedy, format, args...), Names: names})
}

// judgeQuorum refuses a stop that costs the others their quorum.
func (j *judge) judgeQuorum() {
	running := lists.Filter(j.nodes, func(n *view.Node) bool { return n.Facts.MayRunCorosync() })
	var loss string
	j.Quorum, loss = quorumWithout(j.v, running)
	if pair, isPair := j.v.Pair(); isPair && j.stop.ShiftsMajority && !j.evidence.IsDuringRun {
		j.Quorum, loss = shiftedQuorum(pair), ""
	}
	switch purpose := j.stop.Purpose; {
	case j.stop.NoOutage && j.stop.IsWholeCluster:
		j.addOutage([]string{wholeCluster}, problem.CodeResource, "", "leave out --no-outage", "the whole cluster would stop")
	case j.stop.NoOutage && !j.v.IsQuorate():
		j.addOutage([]string{wholeCluster}, problem.CodeNotQuorate, "", problem.ToolCommand("status"), "the cluster has no quorum")
	case loss == "" || len(running) == 0 || j.stop.IsWholeCluster:
	case j.stop.GivesUpVotes():
	case purpose == risk.Rejoin || purpose == risk.Disconnect: // they do not vote now, or corosync keeps running
	case j.stop.ComesBack():
		j.Refusals.Add(problem.CodeQuorum, running[0].Name, cmp.Or(howToRegainDeviceVote(j.v, running), j.howToSpareOneOfTwo(running), j.howToRestart()),
			"without it the cluster %s%s", loss, j.describeWayBack())
	default:
		j.Refusals.Add(problem.CodeQuorum, "", cmp.Or(howToRegainDeviceVote(j.v, running), j.howToSpareOneOfTwo(running), j.howToStop(running)),
			"without %s the cluster %s", problem.AndList(view.NamesOf(running)), loss)
	}
}

func (j *judge) howToStop(running []*view.Node) string {
	stopAll := "the whole cluster with: " + problem.ToolCommand("stop", "--all")
	switch offline := j.v.NodesWithout(j.v.RunningMembers(nil)); {
	case len(running) > 1:
		return "stop fewer nodes at once, or " + stopAll
	case len(offline) > 0:
		return "bring back " + problem.NamesOrCount(offline) + " first, or stop " + stopAll
	}
	return "stop " + stopAll
}

func (j *judge) howToRestart() string {
	remedy := "bring nodes that are offline back first"
	if len(j.v.NodesWithout(j.v.RunningMembers(nil))) == 0 {
		remedy = "quorum needs its votes, so add a node first"
		if !j.v.HasDevice() {
			remedy += ", or " + pacemaker.AddDevice
		}
	}
	if len(awaitedAfterFullStop(j.v)) > 0 {
		return remedy
	}
	return remedy + "; " + problem.ToolCommand("stop", "--all") + " and " + problem.ToolCommand("start", "--all") + " restart the whole cluster"
}

// describeWayBack says for whom a member that is alone would wait after its restart, as the end of a sentence.
func (j *judge) describeWayBack() string {
	if awaited := awaitedAfterFullStop(j.v); len(awaited) > 0 && len(j.v.RunningMembers(j.stop.Nodes)) == 0 {
		return "; quorum would return only with " + problem.NamesOrCount(awaited)
	}
	return ""
}

// judgeWayBack warns if the nodes that run now would have no quorum after a stop of the whole cluster.
func (j *judge) judgeWayBack() {
	isColdStartAhead := j.stop.Purpose != risk.Leave && j.stop.Purpose != risk.Disconnect
	if awaited := awaitedAfterFullStop(j.v); j.stop.IsWholeCluster && isColdStartAhead && len(awaited) > 0 {
		j.Warnings.Warn(problem.CodeQuorum, "", "start all nodes together; without them, only "+problem.ToolCommand("expected", "VOTES")+" helps",
			"after this stop, quorum returns only with %s", problem.NamesOrCount(awaited))
	}
}

// judgeSkippedMembers refuses to stop a whole cluster around a member that does not answer, if that would then be fenced.
func (j *judge) judgeSkippedMembers() {
	for i := range j.v.Nodes {
		if n := &j.v.Nodes[i]; n.Conf != nil && j.stop.IsWholeCluster && j.stop.Purpose != risk.Disconnect {
			pacemaker.CheckSkippedMember(&j.Refusals, j.v, n)
		}
	}
}

// judgeFencing refuses a stop for which Pacemaker, sbd, dlm or Proxmox VE's watchdog would reset this node or another.
func (j *judge) judgeFencing(n *view.Node) {
	j.check(func(ps *problem.Problems) {
		pve.CheckHAStop(j.v, ps, n)
		if j.stop.Purpose == risk.Disconnect && !pacemaker.CheckDisconnection(ps, n, j.stop.IsWholeCluster) {
			return
		}
		if !j.stop.IsWholeCluster {
			pacemaker.CheckDisklessSBD(ps, j.v, n)
		}
		pacemaker.CheckCorosyncStop(ps, n)
		if !j.stop.KeepsResources || !j.evidence.IsDuringRun {
			pacemaker.CheckStop(ps, n)
		}
		if j.stop.Purpose == risk.Maintain || j.stop.Purpose == risk.Restart && !j.stop.IsWholeCluster {
			pacemaker.WarnOfLoneRestart(ps, j.v, n)
		}
	})
}

// judgeRejoining finds a Pacemaker that is too old to join those that keep running.
func (j *judge) judgeRejoining(n *view.Node) {
	own, theirs, isTooOld := pacemaker.CompareFeatureSets(j.v, n, j.stop.Nodes)
	if !isTooOld || j.stop.UpdatesPacemaker || j.stop.Purpose == risk.Leave {
		return
	}
	const message = "pacemaker could not join again: it has feature set %s there, and the nodes that stay have %s"
	remedy := "update it: " + problem.ToolCommand("upgrade", n.Name)
	if j.evidence.IsDuringRun {
		remedy = "when this operation has ended, " + remedy
	}
	if j.stop.ComesBack() {
		j.Refusals.Add(problem.CodeVersion, n.Name, remedy, message, own, theirs)
	} else {
		j.addOutage([]string{oldPacemaker}, problem.CodeVersion, n.Name, remedy, message, own, theirs)
	}
}

// judgeRemoval refuses to remove a node from the cluster while work would keep running there, and could then run twice.
func (j *judge) judgeRemoval(n *view.Node) {
	if j.stop.Purpose == risk.Leave && !j.stop.IsWholeCluster {
		pacemaker.CheckResourcesLeave(&j.Refusals, j.v, n, j.stop.Force)
		pve.CheckNoHAGuests(&j.Refusals, j.v, n)
	}
}

// judgeDrain refuses a node that standby or maintenance mode would not empty.
func (j *judge) judgeDrain(n *view.Node) {
	switch {
	case !isAboutMachines(j.stop):
	case j.v.IsPVE() && leavesGuestsAlone(j.stop) && pve.ReadHA(j.v).Err == nil:
	case j.v.IsPVE():
		j.check(func(ps *problem.Problems) { pve.CheckDrain(ps, pve.ReadHA(j.v), n.Name, j.stop.Nodes) })
	case !j.stop.KeepsResources:
		j.check(func(ps *problem.Problems) { pacemaker.CheckDrain(ps, n) })
	}
}

// judgeResources goes by the forecast of Pacemaker's scheduler.
func (j *judge) judgeResources() {
	f := j.evidence.Resources
	j.Refusals = append(j.Refusals, f.Hangs...)
	if f.Err != nil {
		j.addOutage([]string{unknownResources}, problem.CodeResource, "", "make sure that crm_simulate --live-check works on the DC",
			"it is unknown where resources will move: %v", f.Err)
	}
	for _, n := range j.nodes {
		if n.Facts.Pacemaker != nil && !pacemaker.HasJoined(n) && !j.stop.IsWholeCluster {
			j.addOutage([]string{unjoinedPacemaker}, problem.CodePacemaker, n.Name, "wait for it: "+problem.ToolCommand("start", "--wait", n.Name),
				"pacemaker has not joined the cluster there, so it is unknown what happens to its resources")
		}
	}
	for _, r := range f.Stranded {
		switch {
		case r.LacksSuccessor && !j.isForced(r.Resource): // judgeSuccessors refuses it
		case r.LacksSuccessor:
			j.addOutage([]string{r.Resource}, problem.CodeResource, "", r.Remedy,
				"no other node can take the promoted role of %s: %s", r.Resource, r.Reason)
		case r.IsLocked:
			j.addOutage([]string{r.Resource}, problem.CodeResource, "", r.Remedy, "%s does not move: %s", r.Resource, r.Reason)
		default:
			j.addOutage([]string{r.Resource}, problem.CodeResource, "", r.Remedy, "no other node can run %s: %s", r.Resource, r.Reason)
			j.Outages[len(j.Outages)-1].isFault = r.IsFault
		}
	}
}

// judgeSuccessors refuses to take a promoted resource down without a successor. During a rolling run it also refuses
// to take any other instance down, until those that have had their turn can be promoted again.
func (j *judge) judgeSuccessors() {
	f := j.evidence.Resources
	if j.stop.IsWholeCluster || j.stop.KeepsResources {
		return
	}
	for _, n := range j.nodes {
		if promoted := pacemaker.PromotedOn(j.v, n); f.Err != nil && len(promoted) > 0 && !j.stop.Force {
			j.Refusals.Add(problem.CodeNoSuccessor, n.Name, j.howToForce(),
				"it is unknown whether another node can take the promoted role of %s: %v", problem.AndList(promoted), f.Err)
		}
	}
	for _, r := range f.Stranded {
		if r.LacksSuccessor && !j.isForced(r.Resource) {
			j.Refusals.Add(problem.CodeNoSuccessor, "", strings.TrimPrefix(r.Remedy+"; "+j.howToForce(), "; "),
				"no other node can take the promoted role of %s, so its latest data may be lost: %s", r.Resource, r.Reason)
			j.Awaited = append(j.Awaited, r.Lagging[:min(len(r.Lagging), 1)]...)
		}
	}
	if !j.evidence.IsDuringRun {
		for _, c := range f.Unconfirmed {
			j.Delays.Add(problem.CodeNoSuccessor, "", "ask again in "+c.UnconfirmedFor.String(),
				"%s has only just started on %s, so its promotion score there may be outdated", c.Resource, c.Node)
		}
		return
	}
	for _, c := range slices.Concat(f.Unconfirmed, pacemaker.FindLagging(j.v, j.evidence.Before, j.stop.Nodes)) {
		isAwaited := slices.ContainsFunc(j.Awaited, func(other crm.Candidate) bool { return other.Resource == c.Resource })
		if !isAwaited && !j.isForced(c.Resource) {
			j.Refusals.Add(problem.CodeNoSuccessor, "", pacemaker.HowToCatchUp, "%s is not ready to be promoted on %s", c.Resource, c)
			j.Awaited = append(j.Awaited, c)
		}
	}
}

// isForced reports whether a resource may lack a successor. During a run, --force covers only those that the plan has named.
func (j *judge) isForced(id string) bool {
	return j.stop.Force && isAnnounced(j.evidence.Announced, Outage{Problem: problem.Problem{Code: problem.CodeResource}, Names: []string{id}})
}

// howToForce names no --force of delnode or conf set, which allow more than this.
func (j *judge) howToForce() string {
	if j.stop.Purpose == risk.Drain || j.stop.Purpose == risk.Park {
		return "if you accept that, give --force"
	}
	return "if you accept that, first run " + problem.ToolCommand(append([]string{"stop", "--force"}, j.stop.Nodes...)...) +
		", or give --force to restart, reboot or upgrade"
}

// judgeMoves finds resources and guests that are moving right now.
func (j *judge) judgeMoves() {
	if moving := pve.ReadHA(j.v).Moving(); len(moving) > 0 {
		j.Delays.Add(problem.CodeHAGuest, "", "wait until they have arrived", "HA is moving %s", problem.AndList(pve.GuestIDs(moving)))
	}
	for _, f := range j.v.ReachedFacts() {
		if f.Pacemaker != nil && f.Pacemaker.Activity() != "" {
			j.Delays.Add(problem.CodePacemaker, "", "wait until it is idle", "pacemaker is busy with %s", f.Pacemaker.Activity())
			return
		}
	}
}

// CheckQuorumLoss refuses to let members lose quorum if something would then fence or reset them.
func CheckQuorumLoss(ps *problem.Problems, members []*view.Node) {
	for _, n := range members {
		pve.CheckHAWatchdog(ps, n.Facts, n.Name)
		pacemaker.CheckQuorumLoss(ps, n)
	}
}
