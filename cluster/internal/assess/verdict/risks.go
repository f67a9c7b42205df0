package verdict

import (
	"cmp"
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/risk"
)

// judgeRisks adds an outage for each assumption of the scheduler that is false or cannot be verified.
func (j *judge) judgeRisks() {
	j.addRisks(j.evidence.Resources.Risks)
	for _, r := range slices.Concat(j.evidence.Resources.Flaws, j.evidence.Resources.Fragile) {
		j.Warnings.WarnWith(r.Code, "", r.Remedy, "%s", r.Message)
	}
}

func (j *judge) addRisks(risks []risk.Risk) {
	for _, r := range risks {
		p := problem.NewWith(problem.Error, cmp.Or(r.AcceptCode(), problem.CodeResource), "", r.Remedy, "%s", r.Message)
		j.Outages = append(j.Outages, Outage{Problem: p, risk: &r})
	}
}

// subjects returns what --accept has to cover for an outage. There are none if it cannot be accepted.
func (o Outage) subjects() []string {
	if o.risk != nil {
		if o.risk.Code == "" {
			return nil
		}
		return []string{o.risk.Subject}
	}

	switch o.Names[0] {
	case risk.UnknownResources, risk.WholeCluster, risk.OldPacemaker, risk.UnjoinedPacemaker, risk.LackOfMemory:
		return nil
	}
	return o.Names
}

// acceptCode returns the code that whatif and doctor offer for the same cause.
func (o Outage) acceptCode() problem.Code {
	if o.isFault {
		return risk.Risk{Code: o.Code, IsFault: true}.AcceptCode()
	}
	return o.Code
}

func (o Outage) acceptWords() []string {
	var words []string
	for _, subject := range o.subjects() {
		words = append(words, problem.AcceptWord(o.acceptCode(), subject))
	}
	return words
}

// failing returns the resources that are expected to fail where they move.
func (o Outage) failing() []string {
	if o.risk == nil || o.risk.IsUnknown {
		return nil
	}
	return o.risk.Resources
}

// applyAccepted marks the outages that --accept covers. It never covers a refusal.
func (j *judge) applyAccepted() {
	for i := range j.Outages {
		o := &j.Outages[i]
		if o.isCoveredBy(j.evidence.Accepted) {
			o.isAccepted = true
			o.Message += " (accepted)"
			o.SetRemedy("")
		}
	}
}

// isCoveredBy reports whether the outage can be accepted, and --accept covers all its subjects.
func (o Outage) isCoveredBy(accepted *risk.Accepted) bool {
	subjects := o.subjects()

	// Covers marks a word as used, so the loop must not end early.
	covered := 0
	for _, subject := range subjects {
		// Earlier releases offered the word for o.Code, so that still works.
		if accepted.Covers(o.acceptCode(), subject) || accepted.Covers(o.Code, subject) {
			covered++
		}
	}
	return covered > 0 && covered == len(subjects)
}

// warnOfLostReserve warns if nodes give up the votes that let the cluster survive the failure of another node.
func warnOfLostReserve(ps *problem.Problems, v *view.View, votes node.QuorumRange, s risk.Stop) {
	if !s.GivesUpVotes() || s.IsWholeCluster {
		return
	}
	isExplained := slices.ContainsFunc(*ps, func(p problem.Problem) bool { return p.Code == problem.CodeTwoNode })
	if isExplained {
		return
	}

	hadReserve := survivesNodeFailure(v, votes.Before, v.RunningMembers(nil))
	if hadReserve && !survivesNodeFailure(v, votes.After, v.RunningMembers(s.Nodes)) {
		ps.WarnWith(problem.CodeNotSurvived, "",
			howto.Step("Afterwards, run this to see how to restore fault tolerance", howto.Tool("whatif")),
			"without %s, the cluster will no longer tolerate a node failure", problem.AndList(s.Nodes))
	}
}

// survivesNodeFailure reports whether the members keep quorum, whichever one of them fails.
func survivesNodeFailure(v *view.View, q node.QuorumPoint, members []node.Member) bool {
	isNeeded := func(m node.Member) bool { return q.Votes-v.Node(m.Name).Conf.Votes < q.Quorum }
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
