package cluster

import (
	"fmt"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// PlanRestart plans a restart of corosync on one node after the other, and of
// its companions there. Each node is a member again before the next one
// is stopped. Nodes on which corosync does not run are left alone. A plan
// without steps means that it runs on none of them.
func PlanRestart(s ServiceSpec, v *View) (*Plan, error) {
	var ps Problems
	conf := v.effectiveConfig()
	files := v.newFileJudge()
	var chosen []*ViewNode
	for _, n := range s.chooseNodes(&ps, v, "restart") {
		if s.skipOffline(&ps, n) || !n.checkUsable(&ps) || !n.isActive() {
			continue
		}
		v.checkFencingAtStop(&ps, n)
		files.check(&ps, n)
		chosen = append(chosen, n)
	}
	v.checkSameKey(&ps, conf)
	v.checkNothingPending(&ps)
	checkStartBeside(&ps, v, viewNames(chosen))
	p := v.plan()
	p.Quorum = v.unchangedQuorum(conf)
	before, after := aroundHA(v, viewNames(chosen))
	p.Steps = slices.Concat(before, v.planRollingRestart(&ps, &p.Quorum, chosen), after)
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p.Notes = ps
	return p, nil
}

// planRollingRestart returns the steps that restart nodes one after the other.
// It lowers q.Lowest to the lowest point on the way.
func (v *View) planRollingRestart(ps *Problems, q *QuorumRange, nodes []*ViewNode) []Step {
	conf := v.effectiveConfig()
	quorate := v.isQuorate()
	members := v.runningMembers(nil)
	var steps []Step
	for i, n := range nodes {
		away, loss := v.quorumAfterStop(n.Conf.ID)
		alone := len(members) == 1 && away.Votes == 0
		if loss != "" && !alone {
			ps.Add(CodeQuorum, n.Name, "bring nodes that are offline back first; "+problem.ToolCommand("stop", "--all")+" and "+problem.ToolCommand("start", "--all")+" restart the whole cluster",
				"without it the cluster %s", loss)
		}
		if away.Votes-away.Quorum < q.Lowest.Votes-q.Lowest.Quorum {
			q.Lowest = quorumPoint(away)
		}
		rest := v.runningMembers([]string{n.Name})
		one := []string{n.Name}
		before, after := v.aroundStop(serviceStop{nodes: one, id: fmt.Sprint(i + 1), quorate: quorate})
		stop, start := unitStep(fmt.Sprintf("stop-%d", i+1), OpStop, "corosync", one), unitStep(fmt.Sprintf("start-%d", i+1), OpStart, "corosync", one)
		v.checkBeforeStop(&stop)
		stop.Do.Leave = []ID{n.Conf.ID}
		stop.Do.Want = &Want{Members: rest, Gone: stop.Do.Leave, Quorate: quorate && away.Quorate, Deadline: formTime(len(conf.Nodes))}
		start.Do.Want = &Want{Members: members, Quorate: quorate, Links: v.connectedLinks(members), Deadline: formTime(len(conf.Nodes))}
		start.Undo = nil         // the undo of stop starts corosync again
		stop.Undo[0].Soft = true // if corosync does not start, that is only a warning: nothing else has to be undone
		steps = slices.Concat(steps, before, []Step{stop, start}, after)
	}
	return steps
}

// PlanEnable plans that corosync starts at boot, or no longer does. The same
// goes for its companions that are installed. A plan without steps means that
// nothing has to change.
func PlanEnable(s ServiceSpec, v *View, enable bool) (*Plan, error) {
	var ps Problems
	verb, kind, class := "enable", OpEnable, ClassPrepare
	if !enable {
		verb, kind = "disable", OpDisable
	}
	units, byUnit := append([]string{"corosync"}, v.companionUnits()...), map[string][]string{}
	for _, n := range s.chooseNodes(&ps, v, verb) {
		if s.skipOffline(&ps, n) || !n.checkUsable(&ps) {
			continue
		}
		for _, unit := range units {
			if u := n.Facts.Units[unit]; u.Loaded && u.Enabled != enable {
				byUnit[unit] = append(byUnit[unit], n.Name)
			}
		}
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p := v.plan()
	p.Notes = ps
	p.Quorum = v.unchangedQuorum(v.Conf.Config())
	for _, unit := range units {
		if nodes := byUnit[unit]; len(nodes) > 0 {
			p.Steps = append(p.Steps, Step{
				ID: verb + "-" + unit, What: fmt.Sprintf("%s %s on %s", verb, unit, problem.AndList(nodes)), Class: class,
				Do:   Act{Nodes: nodes, Ops: []Op{{Kind: kind, Unit: unit}}},
				Undo: []Act{node.ActOn(nodes, node.ResetBoot(unit))},
			})
		}
	}
	return p, nil
}

// unitStep returns the step that starts or stops a unit on nodes.
func unitStep(id string, kind OpKind, unit string, nodes []string) Step {
	class, undo := ClassStart, OpReset
	if kind == OpStop {
		class, undo = ClassStop, OpRevive
	}
	return Step{
		ID: id, What: fmt.Sprintf("%s %s on %s", kind, unit, problem.AndList(nodes)), Class: class,
		Do:   Act{Nodes: nodes, Ops: []Op{{Kind: kind, Unit: unit}}},
		Undo: []Act{{Nodes: nodes, Ops: []Op{{Kind: undo, Unit: unit}}}},
	}
}

// runningMembers returns the listed nodes on which corosync runs, except those
// in but.
func (v *View) runningMembers(but []string) []Member {
	var members []Member
	for _, n := range v.Nodes {
		if n.isActive() && n.Conf != nil && !slices.Contains(but, n.Name) {
			members = append(members, Member{Name: n.Name, ID: n.Conf.ID})
		}
	}
	return members
}
