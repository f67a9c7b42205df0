package verdict

import (
	"context"
	"slices"

	"clusterctl/cluster/assess/splitbrain"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// CheckOpenOperation refuses to resume or undo an operation if that could cause a split brain, or lose a pmxcfs database.
// It adds warnings of the other risks to left, the plan with the remaining steps. The cluster may have changed a lot since the operation began.
func CheckOpenOperation(
	ctx context.Context, v *view.View, o *operation.Operation, undoes bool, left *node.Plan, nodes map[string]node.Node,
) error {
	if o.State == operation.StateDone && !undoes { // only the journals are closed, and some may have no blobs left
		return nil
	}

	removesVotes := !undoes && left.Quorum.After.Expected < left.Quorum.Before.Expected && left.NeedsBlobs()
	if removesVotes && v.QuorumState() == view.SplitBrain { // it would fail, and its rollback would give both sides quorum again
		return splitbrain.Find(v)
	}

	blobs, err := o.Blobs(ctx, nodes)
	if err != nil && mayHaveUsedBlobs(o, nodes) {
		return err
	}
	if err != nil && !undoes {
		refusal := problem.ProblemsOf(err)
		refusal[0].SetRemedy(howto.Step("Roll back the operation instead", howto.Tool("op", "undo", o.ID)))
		return refusal
	}

	rollback := possibleRollback(o, undoes, left)
	rollback.Blobs, left.Blobs = blobs, blobs
	undoActs := rollback.UndoActs()
	acts := undoActs
	var found problem.Problems
	if undoes {
		found = slices.Concat(splitbrain.CheckUndo(ctx, v, asSteps(rollback, nodes), nodes), pve.CheckRejoin(ctx, v, left, undoActs, nodes))
	} else {
		acts = append(left.StepActs(), undoActs...)
		found = slices.Concat(splitbrain.CheckReturnedNodes(v, left, o.ID), splitbrain.CheckPlan(ctx, v, withBegunSteps(left, o), nodes),
			pve.CheckRejoin(ctx, v, left, left.StepActs(), nodes))
	}
	if err := found.Err(); err != nil {
		return err
	}

	left.Notes = append(left.Notes, found...)
	splitbrain.WarnOfRepair(v, left, undoActs)
	warnOfEditedStarts(&left.Notes, v, rollback, acts)
	if undoes {
		warnOfEarlyMembers(&left.Notes, v, rollback, undoActs)
		warnOfUnreadVotes(&left.Notes, v, rollback, undoActs, "the rollback will")
		pacemaker.WarnOfRestartedManager(&left.Notes, v, asSteps(rollback, nodes))
		warnOfStrandedResources(ctx, &left.Notes, v, rollback, nodes)
	} else {
		warnOfUnreadVotes(&left.Notes, v, rollback, acts, "the remaining steps, or their rollback, will")
	}
	return nil
}

// asSteps returns a plan whose steps are the undo acts of a rollback, on the nodes that are connected.
func asSteps(rollback *node.Plan, nodes map[string]node.Node) *node.Plan {
	p := *rollback
	p.Steps, p.Stops = nil, nil
	for _, s := range rollback.Steps {
		for _, act := range s.Undo {
			act.Nodes = lists.Filter(act.Nodes, func(name string) bool { return nodes[name] != nil })
			p.Steps = append(p.Steps, node.Step{ID: s.ID, What: s.What, Do: act})
		}
	}
	return &p
}

// withBegunSteps returns the remaining steps of an operation. Their rollback also undoes the steps before them.
func withBegunSteps(left *node.Plan, o *operation.Operation) *node.Plan {
	p := *left
	if len(p.Steps) > 0 && !p.Pauses {
		p.Steps = slices.Clone(p.Steps)
		p.Steps[0].Undo = slices.Concat(p.Steps[0].Undo, o.Left(true).UndoActs())
	}
	return &p
}

// mayHaveUsedBlobs reports whether a step with new file contents may have begun. A node that does not answer may be ahead.
func mayHaveUsedBlobs(o *operation.Operation, nodes map[string]node.Node) bool {
	if slices.ContainsFunc(o.Nodes, func(name string) bool { return nodes[name] == nil }) {
		return o.Left(true).NeedsBlobs()
	}

	steps := o.Plan().Steps
	last := slices.IndexFunc(steps, func(s node.Step) bool { return s.ID == o.Step })
	begun := node.Plan{Steps: steps[:last+1]}
	return begun.NeedsBlobs()
}

// warnOfEditedStarts warns if corosync may start with a file that somebody has given a higher config_version since. A member
// that has been alone since its own start exits when it meets that node.
func warnOfEditedStarts(ps *problem.Problems, v *view.View, p *node.Plan, acts []node.Act) {
	members := v.NodesIn(view.Member)
	if len(members) != 1 || !members[0].IsRead() {
		return
	}

	for _, n := range v.NodesIn(view.Stopped) {
		conf := n.Facts.Conf
		isAhead := conf.File != nil && p.Blobs[conf.Hash] == nil && conf.File.ConfigVersion() > members[0].Facts.SeenState().Version
		starts := func(act node.Act) bool {
			return slices.Contains(act.Nodes, n.Name) && op.Means(op.StartsUnit|op.OnlyIfItRan, act.OpsFor(n.Name)...)
		}
		if isAhead && slices.ContainsFunc(acts, starts) {
			ps.AddHarm(problem.Outage, problem.CodeQuorum, []string{members[0].Name}, n.Name, howto.Step("To avoid this, revert the edit first"),
				"corosync.conf was edited and has a higher config_version; if the node starts with it, corosync may exit on %s", members[0].Name)
			if pacemaker.Runs(members[0].Facts) {
				ps.AddHarm(problem.Reset, problem.CodeFence, []string{members[0].Name}, members[0].Name, howto.None,
					"if corosync exits while Pacemaker is running, the node may be fenced or reset")
			}
		}
	}
}

// warnOfStrandedResources adds the harms of a rollback that stops Pacemaker on nodes which have got resources in the meantime.
func warnOfStrandedResources(ctx context.Context, ps *problem.Problems, v *view.View, p *node.Plan, nodes map[string]node.Node) {
	stop := risk.Stop{Purpose: risk.StayOff}
	for _, n := range v.NodesIn(view.Member, view.Apart) {
		was := p.Seen[n.Name].Baseline
		stops := func(act node.Act) bool {
			ops := act.OpsFor(n.Name)
			return slices.Contains(act.Nodes, n.Name) && (op.Means(op.StopsPacemaker, ops...) || slices.Contains(ops, op.ResetUnit(pacemaker.Unit)))
		}
		isNew := was != nil && !slices.Contains(was.Running, pacemaker.Unit)
		if isNew && n.IsRead() && pacemaker.Runs(n.Facts) && slices.ContainsFunc(p.UndoActs(), stops) {
			stop.Nodes = append(stop.Nodes, n.Name)
		}
	}

	hasServices := func(name string) bool { return len(pacemaker.ServicesOn(v.Node(name))) > 0 }
	if !slices.ContainsFunc(stop.Nodes, hasServices) {
		return
	}

	j := judge{v: v, stop: stop, evidence: Evidence{Resources: pacemaker.ForecastStops(ctx, v, []risk.Stop{stop}, nodes)[0]}}
	j.judgeResources()
	for _, o := range j.Outages {
		*ps = append(*ps, o.Problem)
	}
}

// warnOfEarlyMembers warns if somebody has started a new node before its add did. The rollback then takes it off the nodelist
// while it is running.
func warnOfEarlyMembers(ps *problem.Problems, v *view.View, p *node.Plan, acts []node.Act) {
	for _, n := range v.NodesIn(view.Member) {
		if !p.IsNew(n.Name) {
			continue
		}

		unlisting := slices.IndexFunc(acts, func(act node.Act) bool {
			conf, err := p.ConfigOf(act.Conf)
			return act.Conf != "" && err == nil && !view.HasNodeID(conf.Nodes, n.Conf.ID)
		})
		if unlisting >= 0 && len(stoppedBy([]*view.Node{n}, p, acts[:unlisting])) == 0 {
			ps.AddNote(problem.Harmless("the node was never added completely, and the admin has asked to take it out again"),
				problem.CodeQuorum, n.Name, howto.If("If you want to keep the node, resume the operation instead"),
				"corosync was started after the operation was interrupted; the node will lose quorum during the rollback")
		}
	}
}

// possibleRollback returns a plan with the steps that may have to be undone while an operation is ended.
func possibleRollback(o *operation.Operation, undoes bool, left *node.Plan) *node.Plan {
	rollback := o.Left(true)
	switch {
	case undoes:
	case left.Pauses || len(left.Steps) == 0:
		rollback.Steps = nil
	default: // any of the remaining steps may fail
		rollback.Steps = slices.Concat(left.Steps, rollback.Steps)
	}
	return rollback
}

// reloadedBy returns those of the nodes on which the acts make corosync load a file.
func reloadedBy(nodes []*view.Node, acts []node.Act) []*view.Node {
	return lists.Filter(nodes, func(n *view.Node) bool {
		return slices.ContainsFunc(acts, func(act node.Act) bool {
			return slices.Contains(act.Nodes, n.Name) && op.Means(op.SpreadsConf, act.OpsFor(n.Name)...)
		})
	})
}

// warnOfUnreadVotes warns if ending an open operation may take quorum from nodes whose votes the checker does not know.
func warnOfUnreadVotes(ps *problem.Problems, v *view.View, p *node.Plan, acts []node.Act, what string) {
	warn := func(losers []*view.Node, format string, args ...any) {
		if serving := lists.Filter(losers, func(n *view.Node) bool { return mayBeServing(v, p, n) }); len(serving) > 0 {
			ps.AddHarm(problem.Outage, problem.CodeQuorum, view.NamesOf(serving), "", howto.None, format, args...)
			return
		}
		ps.AddNote(problem.Harmless("these nodes are only being added, or their corosync is still starting, so they carry no work"),
			problem.CodeQuorum, "", howto.If("To check their state first, run", howto.Tool("status")), format, args...)
	}

	stopping := stoppedBy(v.NodesIn(view.Member, view.Apart), p, acts)
	if unreadable := stoppedBy(v.NodesIn(view.Unreadable), p, acts); len(unreadable) > 0 {
		warn(unreadable, "%s stop corosync on %s, where it may have quorum", what, problem.NamesOrCount(view.NamesOf(unreadable)))
	} else if unread := unreadBeside(v, stopping); len(unread) > 0 {
		warn(unread, "%s stop corosync on %s, and %s may depend on that for quorum",
			what, problem.NamesOrCount(view.NamesOf(stopping)), problem.NamesOrCount(view.NamesOf(unread)))
	} else if reloaded := reloadedBy(v.NodesIn(view.Unreadable), acts); len(reloaded) > 0 {
		warn(reloaded, "%s reload corosync on %s, where the votes cannot be read, so quorum may be lost",
			what, problem.NamesOrCount(view.NamesOf(reloaded)))
	}
}

// mayBeServing is false for a node that the operation is adding, and if the corosync that does not answer is still starting.
func mayBeServing(v *view.View, p *node.Plan, n *view.Node) bool {
	isStarting := v.StateOf(n) == view.Unreadable && !v.HasUnreadableNode()
	return !p.IsNew(n.Name) && !isStarting
}

// unreadBeside returns the nodes that do not answer, and that share a partition without quorum with some of these. They have
// quorum nevertheless if they expect fewer votes.
func unreadBeside(v *view.View, nodes []*view.Node) []*view.Node {
	var unread []*view.Node
	for _, p := range view.Partitions(v) {
		if !p.IsQuorate() && slices.ContainsFunc(nodes, p.Has) {
			isUnread := func(n *view.Node) bool { return p.Has(n) && !slices.Contains(p.Seen, n) }
			unread = append(unread, lists.Filter(v.NodesIn(view.Member, view.Apart), isUnread)...)
		}
	}
	return unread
}

// stoppedBy returns those of the nodes on which the acts stop corosync.
func stoppedBy(nodes []*view.Node, p *node.Plan, acts []node.Act) []*view.Node {
	var stopping []*view.Node
	for _, n := range nodes {
		stopsNode := func(act node.Act) bool {
			ops := act.OpsFor(n.Name)
			stops := op.Means(op.StopsCorosync, ops...) || slices.Contains(ops, op.ResetUnit("corosync")) && !view.RanCorosync(p.Seen[n.Name])
			return stops && slices.Contains(act.Nodes, n.Name)
		}
		if slices.ContainsFunc(acts, stopsNode) {
			stopping = append(stopping, n)
		}
	}
	return stopping
}
