package verdict

import (
	"cmp"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/howto"
)

// judgeRisks adds an outage for each assumption of the scheduler that is false or cannot be verified.
func (j *judge) judgeRisks() {
	forecast := j.evidence.Resources
	j.addRisks(forecast.Risks)
	for _, r := range forecast.Flaws {
		j.Warnings.AddNote(problem.Harmless("another node can run the resource, so the failed start only lengthens the pause"),
			r.Code, "", r.Remedy, "%s", r.Message)
	}
	for _, r := range forecast.Fragile {
		j.Warnings.AddNote(problem.Harmless("the service keeps running, and the admin has asked to do without these nodes"),
			r.Code, "", r.Remedy, "%s", r.Message)
	}
}

func (j *judge) addRisks(risks []risk.Risk) {
	for _, r := range risks {
		j.addRisk("", r)
	}
}

func (j *judge) addRisk(name string, r risk.Risk) {
	if r.ShowsAtStart && j.takesFailedMovesBack() {
		j.Warnings = append(j.Warnings, pacemaker.WatchedDoubt(r))
		return
	}

	p := problem.New(cmp.Or(r.AcceptCode(), problem.CodeResource), name, r.Remedy, "%s", r.Message)
	j.addHarm(nil, p.AsHarm(r.HarmKind(), r.Subject))
	if !r.IsUnknown {
		j.Outages[len(j.Outages)-1].failing = r.Resources
	}
}

// takesFailedMovesBack reports whether the executor may try a move, and bring the service back if it fails.
// A stop in a split brain has no rollback.
func (j *judge) takesFailedMovesBack() bool {
	return !j.stop.NoOutage && j.stop.Purpose != risk.Shutdown && j.v.IsQuorate() && j.v.QuorumState() != view.SplitBrain
}

// acceptedAs returns a problem as a harm that is accepted under another code than its own.
func acceptedAs(code problem.Code, subject string, p problem.Problem) problem.Problem {
	p = p.AsHarm(problem.Outage)
	p.Harm = problem.Harm(problem.AcceptWord(code, subject))
	return p
}

// asRefusal returns a problem as an error. If it is a harm, its remedy ends with the words that accept it.
func asRefusal(p problem.Problem) problem.Problem {
	return p.AsRefusal().With(risk.OfferAccept(p.Remedy, p.Harm.Words()...))
}

// applyAccepted marks the outages that the admin has accepted. --force accepts the lack of a successor, and with it the
// outage of the resources that need the promoted role. For a removal, it also accepts unmanaged resources.
func (j *judge) applyAccepted() {
	isForced := j.stop.Force && !j.evidence.IsDuringRun &&
		slices.ContainsFunc(j.Outages, func(o Outage) bool { return o.Code == problem.CodeNoSuccessor })

	for i := range j.Outages {
		o := &j.Outages[i]
		isLostRole := o.Code == problem.CodeNoSuccessor || o.needsLostRole
		isLeftRunning := o.Code == problem.CodeUnmanaged && j.stop.Purpose == risk.Leave
		isCoveredByForce := isForced && isLostRole || j.stop.Force && isLeftRunning
		o.isAccepted = j.evidence.Accepted.CoversHarm(o.Harm) || isCoveredByForce && !j.stop.NoOutage
	}
}

// warnOfLostReserve warns if nodes give up the votes that let the cluster survive the failure of another node.
func warnOfLostReserve(ps *problem.Problems, v *view.View, votes node.QuorumRange, s risk.Stop) {
	if !s.GivesUpVotes() || s.IsWholeCluster {
		return
	}
	leavesPair := len(v.RunningMembers(s.Nodes)) == 2 // the planner may have said that both are needed
	isExplained := slices.ContainsFunc(*ps, func(p problem.Problem) bool {
		return p.Code == problem.CodeTwoNode || p.Code == problem.CodeQuorum && leavesPair
	})
	if isExplained {
		return
	}

	hadReserve := survivesNodeFailure(v, votes.Before, v.RunningMembers(nil))
	if hadReserve && !survivesNodeFailure(v, votes.After, v.RunningMembers(s.Nodes)) {
		ps.AddNote(problem.Harmless("the cluster keeps quorum, and the admin has asked to do without these votes"),
			problem.CodeNotSurvived, "",
			howto.Step("Afterwards, run this to see how to restore fault tolerance", howto.Tool("whatif")),
			"without %s, the cluster will no longer tolerate a node failure", problem.AndList(s.Nodes))
	}
}

// survivesNodeFailure reports whether the members keep quorum, whichever one of them fails.
func survivesNodeFailure(v *view.View, q node.QuorumPoint, members []node.Member) bool {
	isNeeded := func(m node.Member) bool { return v.Node(m.Name).Conf.Votes > quorumcheck.SpareVotes(q) }
	return len(members) > 1 && !slices.ContainsFunc(members, isNeeded)
}

// basisOf says in one line what a yes rests on, and what was not tested.
func basisOf(v *view.View, e Evidence) string {
	var basis risk.Effects
	basis.AddChecked("votes")
	if pacemaker.Contact(v) != nil {
		basis.AddChecked("Pacemaker's scheduler")
	}
	basis.Checked = append(basis.Checked, e.Resources.Checked...)
	basis.Untested = slices.Clone(e.Resources.Untested)

	if e.Guests != nil {
		basis.AddChecked("guest settings")
		basis.AddUntested("actual migration")
	}
	basis.AddUntested("services outside the cluster")
	return basis.Basis()
}
