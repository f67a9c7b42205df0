package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/internal/companion"
	"clusterctl/cluster/internal/pacemaker"
	"clusterctl/cluster/internal/pve"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// Restart plans a restart of corosync on one node after the other, and of
// its companions there. Each node is a member again before the next one
// is stopped. Nodes on which corosync does not run are left alone. A plan
// without steps means that it runs on none of them.
func Restart(s ServiceSpec, v *view.View) (*node.Plan, error) {
	var ps problem.Problems
	conf := v.EffectiveConfig()
	files := v.NewFileJudge()
	var chosen []*view.Node
	for _, n := range ChooseNodes(s, &ps, v, "restart") {
		if s.skipOffline(&ps, n) || !view.CheckUsable(n, &ps) || !view.IsActive(n) {
			continue
		}
		companion.CheckFencingAtStop(v, &ps, n)
		files.Check(&ps, n)
		chosen = append(chosen, n)
	}
	v.CheckSameKey(&ps, conf)
	v.CheckNothingPending(&ps)
	view.CheckStartBeside(&ps, v, view.NamesOf(chosen))
	p := v.NewPlan()
	p.Quorum = v.UnchangedQuorum(conf)
	before, after := pve.AroundHA(v, view.NamesOf(chosen))
	p.Steps = slices.Concat(before, planRollingRestart(v, &ps, &p.Quorum, chosen, nil), after)
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p.Notes = ps
	if s.KeepResources {
		kept, err := pacemaker.KeepResources(v, &p.Notes, view.NamesOf(chosen))
		if err != nil {
			return nil, err
		}
		p.Steps = slices.Concat(kept.Before, p.Steps, kept.After) // a rolling restart waits by itself until pacemaker is idle
	}
	return p, nil
}

// planRollingRestart returns the steps that restart nodes one after the other.
// It lowers q.Lowest to the lowest point on the way. The members must run with values.
func planRollingRestart(
	v *view.View, ps *problem.Problems, q *node.QuorumRange, nodes []*view.Node, values []node.CmapValue,
) []node.Step {
	if len(nodes) == 0 {
		return nil
	}
	quorate, judge := v.IsQuorate(), newStopJudge(v)
	members := v.RunningMembers(nil)
	links, deadline := v.ConnectedLinks(members), view.FormTime(len(v.EffectiveConfig().Nodes))
	pacemaker.WarnOfIdleSBD(ps, nodes)
	steps := pacemaker.BeforeRollingRestart(v)
	for i, n := range pacemaker.WithDCLast(nodes) {
		away, loss := judge.quorumWithout(n.Conf.ID)
		alone := len(members) == 1 && away.Votes == 0
		if loss != "" && !alone {
			ps.Add(problem.CodeQuorum, n.Name, "bring nodes that are offline back first; "+
				problem.ToolCommand("stop", "--all")+" and "+problem.ToolCommand("start", "--all")+" restart the whole cluster",
				"without it the cluster %s", loss)
		}
		if away.Votes-away.Quorum < q.Lowest.Votes-q.Lowest.Quorum {
			q.Lowest = view.QuorumPoint(away)
		}
		pacemaker.WarnOfLoneRestart(ps, v, n)
		if len(nodes) > 1 {
			pacemaker.CheckKnown(ps, n, "restart one node at a time")
		}
		rest := v.RunningMembers([]string{n.Name})
		one := []string{n.Name}
		before, after := companion.AroundStop(v, companion.CorosyncStop{Nodes: one, ID: fmt.Sprint(i + 1), Quorate: quorate})
		stop := view.UnitStep(fmt.Sprintf("stop-%d", i+1), node.OpStop, "corosync", one)
		start := view.UnitStep(fmt.Sprintf("start-%d", i+1), node.OpStart, "corosync", one)
		companion.CheckBeforeStop(v, &stop)
		stop.Do.Leave = []node.ID{n.Conf.ID}
		stop.Do.Want = &node.Want{Members: rest, Gone: stop.Do.Leave, Quorate: quorate && away.Quorate, Cmap: values, Deadline: deadline}
		start.Do.Want = &node.Want{Members: members, Quorate: quorate, Links: links, Cmap: values, Deadline: deadline}
		pacemaker.StartPacemakerEarly(v, &start)
		start.Undo = nil         // the undo of stop starts corosync again
		stop.Undo[0].Soft = true // if corosync does not start, that is only a warning: nothing else has to be undone
		turn := view.InPhase(restartPhase(n), slices.Concat(before, []node.Step{stop, start}, after)...)
		steps = append(steps, view.InTurn(i+1, len(nodes), turn...)...)
	}
	return steps
}

func restartPhase(n *view.Node) string {
	if n.Facts.Units["pacemaker"].Running() {
		return "restart corosync and pacemaker on " + n.Name
	}
	return "restart corosync on " + n.Name
}

// Enable plans that corosync starts at boot, or no longer does. The same
// goes for its companions that are installed. A plan without steps means that
// nothing has to change.
func Enable(s ServiceSpec, v *view.View, enable bool) (*node.Plan, error) {
	var ps problem.Problems
	verb, kind, class := "enable", node.OpEnable, node.ClassPrepare
	if !enable {
		verb, kind = "disable", node.OpDisable
	}
	units, byUnit := append([]string{"corosync"}, companion.Units(v)...), map[string][]string{}
	for _, n := range ChooseNodes(s, &ps, v, verb) {
		if s.skipOffline(&ps, n) || !view.CheckUsable(n, &ps) {
			continue
		}
		if !enable {
			pve.WarnOfDisable(&ps, n)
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
	p := v.NewPlan()
	p.Notes = ps
	p.Quorum = v.UnchangedQuorum(v.Conf.Config())
	for _, unit := range units {
		if nodes := byUnit[unit]; len(nodes) > 0 {
			p.Steps = append(p.Steps, node.Step{
				ID: verb + "-" + unit, What: fmt.Sprintf("%s %s on %s", verb, unit, problem.AndList(nodes)), Class: class,
				Do:   node.Act{Nodes: nodes, Ops: []node.Op{{Kind: kind, Unit: unit}}},
				Undo: []node.Act{node.ActOn(nodes, node.ResetBoot(unit))},
			})
		}
	}
	return p, nil
}
