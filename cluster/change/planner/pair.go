package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// Majority says how a rolling run keeps quorum on two nodes.
type Majority struct {
	Shifts        bool        // in each turn, the node that stays up gets a spare vote
	Before, After []node.Step // make unequal votes equal before the first turn, and restore them after the last
}

// PlanMajority plans that the nodes of a view.Pair can take turns. For any other cluster it returns the zero value.
//
// A spare vote is not enough if one node has more votes in corosync.conf: it would boot with quorum,
// before it meets the other one. So both get that number first. To lower its votes instead could cost
// quorum for a moment during the reload.
func PlanMajority(ps *problem.Problems, v *view.View, p *node.Plan, stopping []*view.Node) Majority {
	pair, isPair := v.Pair()
	if !isPair || !pair.NeedsAny(stopping) {
		return Majority{}
	}

	*ps = append(*ps, advice.FindSpareVotes(pair)...)
	isArmed := slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool { return f.PVE != nil && f.PVE.Watchdog })
	if isArmed {
		ps.AddNote(problem.Harmless("the plan reloads nothing while a node has the spare vote"),
			problem.CodeQuorum, "", howto.Step("Do not change corosync.conf while this operation is running"),
			"the node that stays up needs a temporary spare vote for quorum and HA, and a corosync reload would remove that vote")
	}

	m := Majority{Shifts: true}
	light := pair[0]
	if light.Conf.Votes == pair.EqualVotes() {
		light = pair[1]
	}
	if light.Conf.Votes == pair.EqualVotes() || ps.Err() != nil {
		return m
	}

	v = v.WithNodeIDs()
	expectCommonFile(v, p)
	CheckReadyForChange(v, ps, false)
	if ps.Err() != nil {
		return m
	}
	if err := m.planEqualVotes(v, p, light, pair.EqualVotes()); err != nil {
		*ps = append(*ps, problem.ProblemsOf(err)...)
	}

	heavy := pair.Other(light.Name).Name
	remedy := howto.If("To avoid this, add a quorum device first", howto.Tool("qdevice", "add", "HOST", "--prepare"))
	if isArmed {
		ps.AddHarm(problem.Reset, problem.CodeFence, []string{heavy}, heavy, remedy,
			"until this operation finishes, the node can lose quorum and be reset by HA if %s fails", light.Name)
	} else {
		ps.AddNote(problem.Harmless("as in any rolling restart, quorum is lost only if another node fails meanwhile, and no watchdog is armed"),
			problem.CodeQuorum, heavy, remedy, "until this operation finishes, the node needs the vote of %s for quorum", light.Name)
	}
	return m
}

// planEqualVotes plans the two rollouts that raise the votes of a node, and lower them again. It leaves
// the steps of p alone.
func (m *Majority) planEqualVotes(v *view.View, p *node.Plan, light *view.Node, votes int) error {
	steps := p.Steps
	defer func() { p.Steps = steps }()

	r := newRollout(v, p, 2)
	p.Steps = nil
	what := fmt.Sprintf("raise the vote count of %s to %d to match the other node", light.Name, votes)
	err := r.planEdit(what, func(f *corosyncconf.File) error { return ChangeVotes(f, light.Conf.ID, votes) })
	if err != nil {
		return err
	}

	m.Before = slices.Clone(p.Steps)
	err = r.planReplacement(fmt.Sprintf("reset the vote count of %s to %d", light.Name, light.Conf.Votes), v.Conf.Clone())
	m.After = p.Steps[len(m.Before):]
	return err
}
