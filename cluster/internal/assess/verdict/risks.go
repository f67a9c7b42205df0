package verdict

import (
	"cmp"
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
	"clusterctl/internal/risk"
)

// judgeRisks makes an outage of what the scheduler takes for granted, and is false or not known.
func (j *judge) judgeRisks() {
	j.addRisks(j.evidence.Resources.Risks)
	for _, r := range slices.Concat(j.evidence.Resources.Flaws, j.evidence.Resources.Fragile) {
		j.Warnings.Warn(r.Code, "", r.Remedy, "%s", r.Message)
	}
}

func (j *judge) addRisks(risks []risk.Risk) {
	for _, r := range risks {
		p := problem.New(problem.Error, cmp.Or(r.AcceptCode(), problem.CodeResource), "", r.Remedy, "%s", r.Message)
		j.Outages = append(j.Outages, Outage{Problem: p, risk: &r})
	}
}

// subjects returns what --accept has to cover for an outage. There are none if it cannot be accepted.
func (o Outage) subjects() []string {
	switch {
	case o.risk != nil && o.risk.Code != "":
		return []string{o.risk.Subject}
	case o.risk != nil || slices.Contains([]string{unknownResources, wholeCluster, oldPacemaker, unjoinedPacemaker, lackOfMemory}, o.Names[0]):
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
		words = append(words, risk.AcceptWord(o.acceptCode(), subject))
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
		subjects := o.subjects()
		open := lists.Filter(subjects, func(subject string) bool {
			return !j.evidence.Accepted.Covers(o.acceptCode(), subject) && !j.evidence.Accepted.Covers(o.Code, subject) // the released word
		})
		if len(subjects) > 0 && len(open) == 0 {
			o.isAccepted, o.Message = true, o.Message+" (accepted)"
			o.SetRemedy("")
		}
	}
}

// warnOfLostReserve says when nodes give up the votes with which the cluster survives the failure of another one.
func warnOfLostReserve(ps *problem.Problems, v *view.View, votes node.QuorumRange, s risk.Stop) {
	isExplained := slices.ContainsFunc(*ps, func(p problem.Problem) bool { return p.Code == problem.CodeTwoNode })
	if !s.GivesUpVotes() || s.IsWholeCluster || isExplained {
		return
	}
	hasReserve := func(q node.QuorumPoint, members []node.Member) bool {
		isNeeded := func(m node.Member) bool { return q.Votes-v.Node(m.Name).Conf.Votes < q.Quorum }
		return len(members) > 1 && !slices.ContainsFunc(members, isNeeded)
	}
	if hasReserve(votes.Before, v.RunningMembers(nil)) && !hasReserve(votes.After, v.RunningMembers(s.Nodes)) {
		ps.Warn(problem.CodeNotSurvived, "", "afterwards, "+problem.ToolCommand("whatif")+" shows what helps",
			"without %s, the cluster no longer survives the failure of a node", problem.AndList(s.Nodes))
	}
}

// basisOf says in one line what a yes rests on, and what was not tested.
func basisOf(v *view.View, e Evidence) string {
	var basis risk.Effects
	basis.AddChecked("votes")
	if pacemaker.Contact(v) != nil {
		basis.AddChecked("Pacemaker's scheduler")
	}
	basis.Checked, basis.Untested = append(basis.Checked, e.Resources.Checked...), slices.Clone(e.Resources.Untested)
	if e.Guests != nil {
		basis.AddChecked("the guests' settings")
		basis.AddUntested("a real migration")
	}
	basis.AddUntested("services outside the cluster")
	return basis.Basis()
}
