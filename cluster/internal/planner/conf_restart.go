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
	"clusterctl/corosyncconf"
)

// planRollingConf plans a configuration that needs a restart of each node. All nodes
// have the file, and its version runs, before the first node is restarted.
func (r *rollout) planRollingConf(what string, conf *corosyncconf.File) error {
	// HA stops before the first node, and stays stopped during an undo, too.
	before, after := pve.AroundHA(r.view, node.MemberNames(r.members))
	c, err := r.beginChange(what, conf)
	if err != nil {
		return err
	}
	var ps problem.Problems
	var nodes []*view.Node
	for i := range r.view.Nodes {
		n := &r.view.Nodes[i]
		if view.IsActive(n) && n.Conf != nil {
			companion.CheckFencingAtStop(r.view, &ps, n)
			nodes = append(nodes, n)
		}
	}
	steps := planRollingRestart(r.view, &ps, &r.plan.Quorum, nodes, r.values)
	if err := ps.Err(); err != nil {
		return err
	}
	r.plan.Notes, r.restarted = append(r.plan.Notes, ps...), view.NamesOf(nodes)
	// An undo must restart the nodes that already run with the new file once
	// more. Whatever was stopped is started only when the old file is back. So
	// all of this is undone together with the swap.
	// Beside pacemaker the node that was stopped last goes first, and runs resources again before the next one stops.
	var revive, restarts []node.Act
	hasResources := pacemaker.Contact(r.view) != nil
	for i := range steps {
		s := &steps[i]
		undo := s.Undo
		s.Undo = nil
		if len(s.Do.Leave) == 0 { // this step is of a companion
			revive = appendActs(revive, undo)
			continue
		}
		want := r.wantAfter(conf)
		want.Version = 0
		again := node.Act{Nodes: s.Do.Nodes, Ops: []node.Op{node.RestartAfter(s.ID, "corosync")}, Want: want, Leave: s.Do.Leave}
		quiet, _ := pve.HAStopOps(r.view, again.Nodes) // the node may have restarted meanwhile
		again.Ops = append(quiet, again.Ops...)
		if hasResources {
			restarts = slices.Concat([]node.Act{again}, revive, restarts)
			revive = nil
		} else {
			restarts = append(restarts, again)
		}
	}
	c.undoLast = slices.Concat(c.undoLast, restarts, revive)
	r.addSteps(before...)
	r.planChange(c)
	r.addSteps(steps...)
	r.addSteps(after...)
	return nil
}

// appendActs appends acts. Nodes that do the same do it at the same time.
func appendActs(acts, more []node.Act) []node.Act {
	for _, a := range more {
		if last := len(acts) - 1; last >= 0 && slices.Equal(acts[last].Ops, a.Ops) {
			acts[last].Nodes = slices.Concat(acts[last].Nodes, a.Nodes)
		} else {
			acts = append(acts, a)
		}
	}
	return acts
}

// planFullRestart plans a configuration that cannot run beside the old one.
// corosync is stopped on all nodes, and then started with it on all.
// wasApart is set if the nodes were no cluster before, so that a rollback cannot make them one.
func (r *rollout) planFullRestart(what string, conf *corosyncconf.File, wasApart bool) error {
	v := r.view
	var ps problem.Problems
	var nodes []*view.Node
	for i := range v.Nodes {
		n := &v.Nodes[i]
		switch {
		case n.Conf == nil:
			continue
		case n.Facts == nil:
			p := view.NodeProblem(n.Name, n.Err)
			p.Message = "it must take part, since it could not join the others afterwards: " + p.Message
			ps = append(ps, p)
			continue
		case !view.IsActive(n):
			ps.Add(problem.CodeNoRunning, n.Name, "start it first, or remove it from the cluster",
				"corosync does not run there, and every node must take part")
		}
		companion.CheckFencingAtFullStop(v, &ps, n)
		nodes = append(nodes, n)
	}
	pacemaker.WarnOfIdleSBD(&ps, nodes)
	if err := ps.Err(); err != nil {
		return err
	}
	c, err := r.nextConf(what, conf)
	if err != nil {
		return err
	}
	p := r.plan
	p.Notes = append(p.Notes, ps...)
	now, _ := v.VotingNow(c.old.Config())
	p.Quorum.Lowest = node.QuorumPoint{Votes: 0, Expected: now.Expected, Quorum: now.Quorum}
	names := node.MemberNames(r.members)
	want := r.wantAfter(c.conf)
	want.Links, want.Quorate = view.MonitoredLinks(c.conf.Config()), true
	back := *want
	back.Links, back.Version = r.linksBefore, c.old.ConfigVersion()
	want.Cmap = r.values
	stage, swap := r.stageStep(c), r.swapStep(c)
	p.Steps = append(p.Steps, view.InPhase("test the new corosync.conf", stage)...)
	if name := c.conf.Config().Totem.ClusterName; name != c.old.Config().Totem.ClusterName {
		p.Steps = append(p.Steps, companion.RecertifyDevice(v, r.nodes, name)...)
	}
	first, last := pve.AroundHA(v, names)
	// publishSteps waits for the quorum that a companion needs
	before, after := companion.AroundStop(v, companion.CorosyncStop{Nodes: names, ID: fmt.Sprint(r.count)})
	p.Steps = slices.Concat(p.Steps, first, before)
	stop := view.UnitStep(r.stepID("stop"), node.OpStop, "corosync", names)
	start := view.UnitStep(r.stepID("start"), node.OpStart, "corosync", names)
	stop.What += " (the whole cluster is down)"
	companion.CheckBeforeStop(v, &stop)
	if wasApart {
		want.Soft = true // other links may be down
	} else {
		stop.Undo[0].Want = &back
		stop.Undo = append(stop.Undo, r.publishActs(c.back.Hash)...)
	}
	start.Do.Want = want
	start.Undo = []node.Act{node.ActOn(names, node.StopUnit("corosync"))}
	// A node that restarted meanwhile runs the new version. It is stopped, so that the
	// others do not join it.
	swap.Undo = []node.Act{node.ActOn(names,
		append(companion.OnUnits(v, node.StopUnit), node.StopUnit("corosync"), c.back.Put(), v.RememberIDs(c.old, r.top))...)}
	start.Undo, swap.Undo = companion.StopBefore(v, start.Undo), companion.StopBefore(v, swap.Undo)
	started := view.InPhase(start.What, append([]node.Step{start}, r.publishSteps(c.is.Hash, c.was.Hash)...)...)
	p.Steps = slices.Concat(p.Steps, []node.Step{stop, swap}, started, after, last)
	r.conf, r.restarted = c.conf, names
	return nil
}
