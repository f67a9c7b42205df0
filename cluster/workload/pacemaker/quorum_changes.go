package pacemaker

import (
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// ForecastFencing warns of the nodes that Pacemaker fences because of a plan. It fences those that it has not seen, when its
// partition gains quorum, and when it starts anew in one that has quorum.
func ForecastFencing(v *view.View, p *node.Plan, model *quorumcheck.Cluster, witnesses quorumcheck.Witnesses) problem.Problems {
	var ps problem.Problems
	var fenced, fencing, strays []string
	for _, w := range witnesses.Forward().Of(quorumcheck.GainsQuorum) {
		if w.NeedsUnread() {
			strays = lists.AppendNew(strays, lists.Without(w.Starting, w.Nodes)...)
		} else if mayFence(v, p, w) {
			fenced = lists.AppendNew(fenced, lists.Without(v.Names(), slices.Concat(w.Nodes, awaitedStarts(v, p, w), knownAsStopped(v, p, w.Nodes)))...)
			fencing = lists.AppendNew(fencing, w.Nodes...)
		}
	}
	warnOfUnseen(&ps, v, fenced)

	startsAtBoot := func(name string) bool { return !v.Node(name).IsRead() || v.Node(name).Facts.Units["corosync"].Enabled }
	survivors := lists.Without(fencing, fenced)
	if len(ps) > 0 && len(survivors) > 0 && model.CouldHaveQuorum(lists.Filter(fenced, startsAtBoot), true) {
		ps[len(ps)-1].Message += "; if the cluster network is still down after the reboot, " + problem.NamesOrCount(survivors) +
			" may be fenced in turn"
	} else if len(ps) > 0 && len(strays) > 0 {
		ps[len(ps)-1].Message += "; if Pacemaker is running there, it may fence " + problem.OrList(lists.SortedSet(strays)) + " instead"
	}

	warnOfLateStarters(&ps, v, witnesses.Assuming(quorumcheck.StartsApart))
	warnOfRollback(&ps, v, p)
	return ps
}

// warnOfLateStarters warns of an unclean node that starts together with others. Those may give Pacemaker quorum before the node
// has joined. CheckStartFencing covers the nodes that are fenced in any case.
func warnOfLateStarters(ps *problem.Problems, v *view.View, witnesses quorumcheck.Witnesses) {
	var late []string
	for _, w := range witnesses.Forward().Of(quorumcheck.GainsQuorum) {
		late = lists.AppendNew(late, lists.Without(w.Starting, w.Nodes)...)
	}

	for _, name := range UnseenNodes(v, late) {
		ps.AddHarm(problem.Reset, problem.CodeFenced, []string{name}, name,
			howto.Step("To avoid this, start this node first", howto.Tool("start", name)),
			"the node is unclean, so Pacemaker may fence it if the other nodes bring quorum before it has joined")
	}
}

// UnseenNodes returns those of the nodes that a Pacemaker without quorum will fence, unless they have joined when quorum returns.
func UnseenNodes(v *view.View, names []string) []string {
	on := Contact(v)
	return lists.Filter(names, func(name string) bool {
		n := v.Node(name)
		if on == nil || n == nil || v.IsQuorate() || findDueFencing(v, *n.Conf).stage != fencingNotDue {
			return false
		}
		return on.Facts.Pacemaker.Fencing && on.Facts.Pacemaker.Member(n.Conf.ID).Unclean
	})
}

// mayFence reports whether Pacemaker runs in a partition that gains quorum, or is started there, and fencing may be enabled.
func mayFence(v *view.View, p *node.Plan, w quorumcheck.Witness) bool {
	return slices.ContainsFunc(w.Nodes, func(name string) bool {
		n := v.Node(name)
		if n == nil || !n.IsRead() {
			return slices.ContainsFunc(v.ReachedFacts(), Runs)
		}
		if Runs(n.Facts) {
			return n.Facts.Fencing != node.FencingOff
		}

		starts := func(s node.Step) bool {
			return slices.Contains(s.Do.Nodes, name) && op.Means(op.StartsPacemaker, s.Do.Ops...)
		}
		return w.Assumes == quorumcheck.Certain && slices.ContainsFunc(p.Steps[w.Act:], starts)
	})
}

// FencedAfterStop returns the absent nodes that Pacemaker would fence if it stopped on these nodes and started again.
// Once it has stopped on all members, it no longer knows how the absent ones have left.
func FencedAfterStop(v *view.View, stopping []string) []string {
	running := runningMembers(v)
	stopsEverywhere := len(running) > 0 && len(lists.Without(running, stopping)) == 0
	if !stopsEverywhere || !v.IsQuorate() || v.Node(running[0]).Facts.Fencing == node.FencingOff {
		return nil
	}
	return lists.Without(v.Names(), v.NamesIn(view.Partitions(v)[0]))
}

// warnOfRollback adds the harm of a rollback that would restart Pacemaker while nodes are offline.
func warnOfRollback(ps *problem.Problems, v *view.View, p *node.Plan) {
	away := FencedAfterStop(v, nodesWith(p.StepActs(), op.StopsPacemaker))
	startsOnlyInRollback := len(nodesWith(p.UndoActs(), op.StartsPacemaker)) > 0 && len(nodesWith(p.StepActs(), op.StartsPacemaker)) == 0
	if len(away) > 0 && startsOnlyInRollback {
		ps.AddHarm(problem.Reset, problem.CodeFence, away, "", advice.HowToBringBack(v, away...),
			"if this command fails or is interrupted, its rollback starts Pacemaker again, which then fences %s (startup-fencing)",
			problem.AndList(away))
	}
}

// nodesWith returns the nodes of those acts that have an Op with this meaning.
func nodesWith(acts []node.Act, meaning op.Flag) []string {
	var names []string
	for _, act := range acts {
		if op.Means(meaning, act.Ops...) {
			names = append(names, act.Nodes...)
		}
	}
	return names
}

// awaitedStarts returns the nodes that the plan starts before Pacemaker can miss them. There are none if Pacemaker is already
// running in the partition, and the nodes do not join it.
func awaitedStarts(v *view.View, p *node.Plan, w quorumcheck.Witness) []string {
	stopped := nodesWith(p.StepActs(), op.StopsCorosync|op.RestartsUnit|op.Reboots)
	isStarted := func(name string) bool { // a rollback also starts the nodes that are running
		return v.Node(name) == nil || !v.StateOf(v.Node(name)).IsInPartition() || slices.Contains(stopped, name)
	}

	var names []string
	for _, s := range p.Steps[w.Act:] {
		if op.HasEffect(s.Do.Ops, op.BeginsCorosync) {
			names = append(names, lists.Filter(s.Do.Nodes, isStarted)...)
		}
	}

	runs := func(name string) bool {
		return v.Node(name) != nil && v.Node(name).IsRead() && Runs(v.Node(name).Facts)
	}
	if w.Assumes != quorumcheck.Certain && len(view.Partitions(v)) > 1 && slices.ContainsFunc(w.Nodes, runs) {
		return nil
	}
	return names
}

// knownAsStopped returns the stopped nodes that the DC of a partition has seen shut down. It remembers that for as long as it runs.
func knownAsStopped(v *view.View, p *node.Plan, partition []string) []string {
	dc := Contact(v)
	if dc == nil || !isDC(dc) || !slices.Contains(partition, dc.Name) || len(nodesWith(p.StepActs(), op.StopsPacemaker|op.RestartsUnit)) > 0 {
		return nil
	}
	return view.NamesOf(lists.Filter(v.NodesIn(view.Stopped), func(n *view.Node) bool {
		seen := dc.Facts.Pacemaker.Member(n.Conf.ID)
		return seen.Name != "" && !seen.Online && !seen.Unclean
	}))
}

// WarnOfRestartedManager is WarnOfStartupFencing for a rollback that starts Pacemaker again where there is quorum already.
func WarnOfRestartedManager(ps *problem.Problems, v *view.View, p *node.Plan) {
	var started []string
	for _, act := range p.StepActs() {
		if op.HasEffect(act.Ops, op.BeginsCorosync) {
			started = append(started, act.Nodes...)
		}
	}
	restarted := nodesWith(p.StepActs(), op.StartsPacemaker)
	if len(restarted) > 0 && v.IsQuorate() && !slices.ContainsFunc(v.ReachedFacts(), Runs) {
		warnOfUnseen(ps, v, lists.Without(v.Names(), slices.Concat(started, v.NamesIn(view.Partitions(v)[0]))))
	}
}
