// Package verdict decides whether nodes may go out of service. Start reading at Of.
//
// ok-to-stop prints the verdict, every plan obeys it, and a rolling run asks for it again before each node.
// A planner adds only the checks that are specific to its own change, such as that all nodes have the same file.
package verdict

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/bootnet"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// Verdict says what happens if some nodes stop.
type Verdict struct {
	Quorum quorum.Tally // the votes that are left

	// Refusals block every plan: a loss of quorum, a reset, a loss of data, or a node that could not be drained
	// or could not rejoin.
	Refusals problem.Problems
	// Outages are left to the admin. A plan announces them, and those that are harms need consent.
	// An unknown outcome counts as an outage. --no-outage refuses them all.
	Outages []Outage
	// Delays are moves that are under way. A plan waits for them.
	Delays problem.Problems
	// Warnings never prevent the stop.
	Warnings problem.Problems

	// Awaited has, for each refusal that ends when a standby has caught up, the instance that is waited for.
	Awaited []crm.Candidate
}

// Outage is something that is down, or may be down, while the nodes are stopped.
type Outage struct {
	problem.Problem // a harm, or a note

	Names []string // the resources or guests that stop, or one of the other names of package risk

	failing       []string // the resources that are expected to fail where they move; Names is empty then
	needsLostRole bool     // the resource depends on a promoted role that has no successor
	isAccepted    bool
}

// Evidence is what the workloads' own tools say about a stop. The zero value leaves them out of the verdict,
// which is enough for a planner: Enforce asks them about its finished plan.
type Evidence struct {
	Resources pacemaker.Forecast
	Machines  Machines
	Guests    *guest.Site
	Accepted  *risk.Accepted

	BootNetworks map[string]bootnet.Config // by node

	// IsDuringRun is set if the plan is already running, and so has turned on any maintenance mode that it needs.
	IsDuringRun bool
	// Before is Pacemaker's state before that plan began, and Announced has the outages that the admin has accepted.
	Before    *crm.Baseline
	Announced *risk.Outages
}

// Of determines what happens if nodes stop. It is a pure function, and contacts no node.
func Of(v *view.View, s risk.Stop, e Evidence) Verdict {
	j := judge{v: v, stop: s, evidence: e}
	for _, name := range s.Nodes {
		if n := v.Node(name); n.Facts != nil {
			j.nodes = append(j.nodes, n)
		}
	}

	// A drain moves the work away, but the nodes remain members.
	affectsMembership := s.Purpose != risk.Drain
	if affectsMembership {
		j.judgeQuorum()
		j.judgeUnplaced()
		j.judgeColdStart()
		j.judgeSkippedMembers()
	}

	for _, n := range j.nodes {
		if affectsMembership {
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
	j.Delays = append(j.Delays, Moves(v)...)
	j.judgeRisks()

	j.applyAccepted()
	return j.Verdict
}

// Reasons returns every objection to the stop. ok-to-stop says yes only if there is none.
func (d Verdict) Reasons() problem.Problems {
	reasons := slices.Clone(d.Refusals)
	for _, o := range d.Outages {
		if !o.isAccepted {
			reasons = append(reasons, asRefusal(o.Problem))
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
			ps = append(ps, outage.Problem)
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

// check runs the check of a companion, and records what it finds.
func (j *judge) check(run func(*problem.Problems)) {
	var found problem.Problems
	run(&found)
	j.addProblems(found)
}

// addProblems records errors as refusals, harms as outages, and everything else as warnings.
func (j *judge) addProblems(ps problem.Problems) {
	for _, p := range ps {
		switch {
		case p.Severity() == problem.Error:
			j.Refusals = append(j.Refusals, p)
		case p.Harm != "":
			j.addHarm(nil, p)
		default:
			j.Warnings = append(j.Warnings, p)
		}
	}
}

// addOutage records that the named resources or guests stay down, which needs the admin's consent.
func (j *judge) addOutage(names []string, code problem.Code, name string, remedy howto.Remedy, format string, args ...any) {
	j.addHarm(names, problem.New(code, name, remedy, format, args...).AsHarm(problem.Outage, names...))
}

func (j *judge) addHarm(names []string, p problem.Problem) {
	j.Outages = append(j.Outages, Outage{Problem: p, Names: names})
}

// addHarmlessOutage records an outage that the admin has asked for, or that takes no service down. Only --no-outage refuses it.
func (j *judge) addHarmlessOutage(
	reason problem.Reason, names []string, code problem.Code, name string, remedy howto.Remedy, format string, args ...any,
) {
	j.Outages = append(j.Outages, Outage{Problem: problem.New(code, name, remedy, format, args...).AsNote(reason), Names: names})
}

// judgeQuorum refuses a stop that costs the remaining nodes their quorum.
func (j *judge) judgeQuorum() {
	running := lists.Filter(j.nodes, func(n *view.Node) bool { return n.Facts.MayRunCorosync() })

	var loss string
	j.Quorum, loss = quorumWithout(j.v, running)

	// In a pair, the plan first gives a spare vote to the node that stays. During the run, the real votes count.
	pair, isPair := j.v.Pair()
	willShiftMajority := isPair && j.stop.ShiftsMajority && !j.evidence.IsDuringRun
	if willShiftMajority {
		j.Quorum = shiftedQuorum(pair)
		loss = ""
	}

	switch {
	case j.stop.NoOutage && j.stop.IsWholeCluster:
		j.Refusals.Add(problem.CodeResource, "", howto.Step("Omit --no-outage"), "the whole cluster would stop")
	case j.stop.NoOutage && !j.v.IsQuorate():
		j.Refusals.Add(problem.CodeNotQuorate, "",
			howto.Step("Check the cluster status for details", howto.Tool("status")), "%s", j.v.DescribeLackOfQuorum())
	case loss == "" || len(running) == 0:
		// The stop does not cost quorum.
	case j.stop.IsWholeCluster:
		// No node remains that would need quorum.
	case j.stop.GivesUpVotes():
		// delnode and park are not refused here. Their plans also lower the expected votes, so the count above, which
		// keeps today's expected votes, does not apply. Their planners check quorum for each reload instead.
	case j.stop.Purpose == risk.Rejoin || j.stop.Purpose == risk.Disconnect:
		// No votes are lost: a node that is to rejoin does not vote now, and a disconnected one keeps running corosync.
	default:
		j.refuseQuorumLoss(running, loss)
	}
}

// judgeUnplaced finds a stop of a node that may hold the only quorum. It does not refuse, because a stop is also the
// remedy for a corosync that hangs.
func (j *judge) judgeUnplaced() {
	if j.stop.IsWholeCluster || j.v.QuorumState() != view.UnknownQuorum {
		return
	}

	for _, n := range j.v.NodesIn(view.Unreadable) {
		if slices.Contains(j.stop.Nodes, n.Name) {
			j.addHarm(nil, problem.New(problem.CodeQuorum, n.Name, howto.None,
				"the node may be in a partition that has quorum and would lose it: %s", view.WhyUnplaced(n)).AsHarm(problem.Outage, n.Name))
		}
	}
}

// refuseQuorumLoss adds the refusal, with the most specific remedy that applies. loss comes from quorumWithout.
func (j *judge) refuseQuorumLoss(running []*view.Node, loss string) {
	remedy := cmp.Or(howToRegainDeviceVote(j.v, running), j.howToSpareOneOfTwo(running))

	if j.stop.ComesBack() {
		j.Refusals.Add(problem.CodeQuorum, running[0].Name, cmp.Or(remedy, j.howToRestart()), "%s", j.describeRestartLoss(loss))
		return
	}
	j.Refusals.Add(problem.CodeQuorum, "", cmp.Or(remedy, j.howToStop(running)),
		"without %s, %s", problem.AndList(view.NamesOf(running)), loss)
}

func (j *judge) howToStop(running []*view.Node) howto.Remedy {
	stopAll := howto.Tool("stop", "--all")
	orStopAll := howto.Or("Alternatively, stop the whole cluster", stopAll)
	missing := j.v.MissingNodes()

	switch {
	case len(running) > 1:
		return howto.Join(howto.Step("Stop fewer nodes at a time"), orStopAll)
	case len(missing) > 0:
		return howto.Join(advice.HowToBringBack(j.v, missing...), orStopAll)
	}
	return howto.Step("Stop the whole cluster instead", stopAll)
}

func (j *judge) howToRestart() howto.Remedy {
	remedy := advice.HowToBringBack(j.v, j.v.MissingNodes()...)
	if remedy == howto.None {
		remedy = howto.Step("Add another node first, so that quorum does not depend on this one")
		if !j.v.HasDevice() {
			remedy = howto.Step("Quorum depends on this node, so first add another node or set up a quorum device",
				pacemaker.AddDevice.Commands()...)
		}
	}

	// A restart of the whole cluster is an alternative only if quorum returns afterwards.
	if len(awaitedAfterFullStop(j.v)) > 0 {
		return remedy
	}
	return howto.Join(remedy, howto.Or("Alternatively, restart the whole cluster",
		howto.Tool("stop", "--all"), howto.Tool("start", "--all")))
}

// describeRestartLoss describes the loss of quorum during a restart. If the node is the only running member, it also
// names the nodes that it would wait for afterwards.
func (j *judge) describeRestartLoss(loss string) string {
	awaited := awaitedAfterFullStop(j.v)
	if len(awaited) > 0 && len(j.v.RunningMembers(j.stop.Nodes)) == 0 {
		return fmt.Sprintf("without this node, %s; to regain quorum, you would have to bring %s back online",
			loss, problem.NamesOrCount(awaited))
	}
	return "without this node, " + loss
}

// judgeColdStart warns if the nodes that run now would not regain quorum after a stop of the whole cluster.
func (j *judge) judgeColdStart() {
	isColdStartAhead := j.stop.IsWholeCluster && j.stop.Purpose != risk.Leave && j.stop.Purpose != risk.Disconnect
	awaited := awaitedAfterFullStop(j.v)
	if !isColdStartAhead || len(awaited) == 0 {
		return
	}

	remedy := howto.Join(howto.Step("Start all nodes together"),
		howto.OrIf("If the offline nodes cannot be started, the only way to regain quorum is to lower the expected votes",
			howto.Tool("expected", "VOTES")))
	p := problem.New(problem.CodeQuorum, "", remedy,
		"once stopped, the cluster will not regain quorum without %s", problem.NamesOrCount(awaited))
	if j.stop.ComesBack() {
		j.addHarm(nil, p.AsHarm(problem.Outage))
	} else {
		j.Warnings = append(j.Warnings, p.AsNote(problem.Harmless("the admin has asked for the cluster to stay down, and can start it with expected")))
	}
}

// judgeSkippedMembers refuses to stop the whole cluster if a member that does not answer would then be fenced.
func (j *judge) judgeSkippedMembers() {
	if !j.stop.IsWholeCluster || j.stop.Purpose == risk.Disconnect {
		return
	}

	for i := range j.v.Nodes {
		if n := &j.v.Nodes[i]; n.Conf != nil {
			pacemaker.CheckSkippedMember(&j.Refusals, j.v, n)
		}
	}
}

// judgeFencing refuses a stop after which Pacemaker, sbd, dlm or Proxmox VE's watchdog would reset any node.
func (j *judge) judgeFencing(n *view.Node) {
	j.check(func(ps *problem.Problems) {
		ha.CheckStop(j.v, ps, n)
		j.checkPacemakerFencing(ps, n)
	})
}

// stopsSideOf reports whether the stop ends a split brain, by stopping all nodes on the side of n at once.
func (j *judge) stopsSideOf(n *view.Node) bool {
	side := j.v.PartitionOf(n)
	isSplitBrain := j.v.QuorumState() == view.SplitBrain
	return isSplitBrain && side != nil && !j.stop.ComesBack() && len(lists.Without(j.v.NamesIn(side), j.stop.Nodes)) == 0
}

// checkPacemakerFencing is the part of judgeFencing that covers Pacemaker, sbd and dlm.
func (j *judge) checkPacemakerFencing(ps *problem.Problems, n *view.Node) {
	if j.stop.Purpose == risk.Disconnect {
		isSafe := pacemaker.CheckDisconnection(ps, n, j.stop.IsWholeCluster)
		if !isSafe {
			return // one refusal is enough
		}
	}

	if !j.stop.IsWholeCluster && !j.stopsSideOf(n) {
		pacemaker.CheckDisklessSBD(ps, j.v, n)
	}
	pacemaker.CheckCorosyncStop(ps, n)
	if j.stop.Purpose != risk.Leave && j.stop.Purpose != risk.Disconnect {
		pacemaker.WarnOfDisabledSBD(ps, n)
	}

	isInOwnMaintenanceMode := j.stop.KeepsResources && j.evidence.IsDuringRun
	if !isInOwnMaintenanceMode {
		pacemaker.CheckStop(ps, n, j.stop)
		if j.v.QuorumState() == view.SplitBrain {
			pacemaker.CheckStopInSplitBrain(ps, j.v, n)
		}
	}

	isRollingRestart := j.stop.Purpose == risk.Restart && !j.stop.IsWholeCluster
	if j.stop.Purpose == risk.Maintain || isRollingRestart {
		pacemaker.WarnOfLoneRestart(ps, j.v, n)
	}
}

// judgeRejoining detects a Pacemaker that is too old to rejoin the nodes that keep running.
func (j *judge) judgeRejoining(n *view.Node) {
	own, theirs, isTooOld := pacemaker.CompareFeatureSets(j.v, n, j.stop.Nodes)
	rejoinsWithSameVersion := !j.stop.UpdatesPacemaker && j.stop.Purpose != risk.Leave
	if !isTooOld || !rejoinsWithSameVersion {
		return
	}

	const message = "Pacemaker would be unable to rejoin: this node has feature set %s, but the remaining nodes have %s"
	remedy := howto.Step("Upgrade the node", howto.Tool("upgrade", n.Name))
	if j.evidence.IsDuringRun {
		remedy = howto.If("When this operation has finished, upgrade the node", howto.Tool("upgrade", n.Name))
	}

	if j.stop.ComesBack() {
		j.Refusals.Add(problem.CodeVersion, n.Name, remedy, message, own, theirs)
	} else {
		j.addHarmlessOutage(problem.Harmless("the node is meant to stay down, and start refuses it until it is upgraded"),
			[]string{risk.OldPacemaker}, problem.CodeVersion, n.Name, remedy, message, own, theirs)
	}
}

// judgeRemoval finds work that would keep running on a removed node, and could then run twice.
func (j *judge) judgeRemoval(n *view.Node) {
	if j.stop.Purpose == risk.Leave && !j.stop.IsWholeCluster {
		j.check(func(ps *problem.Problems) { pacemaker.WarnOfUnseenResources(ps, j.v, n) })
		ha.CheckNoGuests(&j.Refusals, j.v, n)
	}
}

// judgeDrain refuses a node that standby or maintenance mode would not empty.
func (j *judge) judgeDrain(n *view.Node) {
	if !isAboutMachines(j.stop) {
		return
	}

	if !j.v.IsPVE() {
		if !j.stop.KeepsResources {
			j.check(func(ps *problem.Problems) { pacemaker.CheckDrain(ps, n) })
		}
		return
	}

	// If no guest moves, it is enough that the state of HA can be read.
	haState := ha.Read(j.v)
	if leavesGuestsAlone(j.stop) && haState.Err == nil {
		return
	}
	isDrainedByHA := !j.stop.IsWholeCluster && len(haState.Guests) > 0 && n.Facts.Units[ha.LrmUnit].Running()
	if p := j.v.PartitionOf(n); isDrainedByHA && (p == nil || !p.IsQuorate()) {
		remedy := howto.Join(howto.Step("To find out how to restore quorum, run", howto.Tool("doctor")),
			howto.OrIf("If the node has to go down now, shut it down with its guests", view.CommandOnNode(n, "systemctl poweroff")))
		j.Refusals.Add(problem.CodeNotQuorate, n.Name, remedy,
			"HA cannot put the node in maintenance mode, because the node is not in a quorate partition")
	}
	j.check(func(ps *problem.Problems) { ha.CheckDrain(ps, haState, n.Name, j.stop.Nodes) })
}

// judgeResources turns the forecast of Pacemaker's scheduler into refusals and outages.
func (j *judge) judgeResources() {
	forecast := j.evidence.Resources
	j.Refusals = append(j.Refusals, forecast.Hangs...)

	if forecast.Err != nil {
		p := problem.New(problem.CodeResource, "", howToRepairForecast,
			"cannot predict where resources will move: %v", forecast.Err)
		j.addHarm([]string{risk.UnknownResources}, acceptedAs(problem.CodeNotKnown, "resources", p))
	}

	for _, n := range j.nodes {
		isUnjoined := n.Facts.Pacemaker != nil && !pacemaker.HasJoined(n)
		if isUnjoined && !j.stop.IsWholeCluster {
			j.addHarmlessOutage(problem.Harmless("the cluster places no resource on a node whose Pacemaker has not joined"),
				[]string{risk.UnjoinedPacemaker}, problem.CodePacemaker, n.Name,
				howto.Step("Wait for Pacemaker to join", howto.Tool("start", "--wait", n.Name)),
				"Pacemaker has not joined the cluster, so the effect on this node's resources cannot be predicted")
		}
	}

	if j.v.QuorumState() == view.SplitBrain { // the forecast is that of one side, which takes the other for offline
		for _, n := range j.nodes {
			j.judgeSideOfSplitBrain(n)
		}
		return
	}

	for _, r := range forecast.Stranded {
		names := []string{r.Resource}
		switch {
		case r.LacksSuccessor:
			// judgeSuccessors deals with it.
		case r.IsLocked:
			j.addOutage(names, problem.CodeResource, "", r.Remedy, "%s will not be moved: %s", r.Resource, r.Reason)
		default:
			p := problem.New(problem.CodeResource, "", r.Remedy, "no other node can run %s: %s", r.Resource, r.Reason)
			code := risk.Risk{Code: problem.CodeResource, IsFault: r.IsFault}.AcceptCode() // as whatif offers it
			j.Outages = append(j.Outages, Outage{Problem: acceptedAs(code, r.Resource, p), Names: names, needsLostRole: r.NeedsLostRole})
		}
	}
}

func (j *judge) judgeSideOfSplitBrain(n *view.Node) {
	pacemaker.WarnOfRivalFencing(&j.Warnings, j.v, n)

	const message = "%s will stop on this node; the other side of the split brain is left as it is"
	switch ids := pacemaker.ServicesOn(n); {
	case len(ids) == 0:
	case j.stop.Purpose == risk.StayOff:
		j.addHarmlessOutage(problem.Harmless("the admin has chosen the side that is given up"),
			ids, problem.CodeResource, n.Name, howto.None, message, problem.AndList(ids))
	default:
		j.addOutage(ids, problem.CodeResource, n.Name, howto.None, message, problem.AndList(ids))
	}
}

var howToRepairForecast = howto.Step("Make sure that crm_simulate --live-check works on the DC")

// Moves returns what HA and Pacemaker are doing right now. No stop or failure can be judged until they have finished.
func Moves(v *view.View) problem.Problems {
	var moves problem.Problems
	if moving := ha.Read(v).Moving(); len(moving) > 0 {
		moves.Add(problem.CodeHAGuest, "", howto.Step("Wait for HA to finish moving the guests"),
			"HA is moving %s", problem.AndList(ha.GuestIDs(moving)))
	}

	for _, f := range v.ReachedFacts() {
		if f.Pacemaker != nil && f.Pacemaker.Activity() != "" {
			moves.Add(problem.CodePacemaker, "", howto.Step("Wait until Pacemaker is idle"),
				"Pacemaker is busy with %s", f.Pacemaker.Activity())
			break
		}
	}
	return moves
}

// CheckQuorumLoss refuses to let members lose quorum if something would then fence or reset them.
func CheckQuorumLoss(ps *problem.Problems, members []*view.Node) {
	for _, n := range members {
		ha.CheckWatchdog(ps, n.Facts, n.Name)
		pacemaker.CheckQuorumLoss(ps, n)
	}
}
