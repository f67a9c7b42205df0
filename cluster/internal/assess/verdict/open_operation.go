package verdict

import (
	"context"
	"slices"

	"clusterctl/cluster/internal/assess/splitbrain"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/companion"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/quorum"
)

// CheckOpenOperation refuses to resume or undo an operation if that could cause a split brain. It adds warnings of the other
// risks to left, the plan with the remaining steps. The cluster may have changed a lot since the operation began.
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
		refusal[0].SetHowTo(howto.Step("Roll back the operation instead", howto.Tool("op", "undo", o.ID)))
		return refusal
	}

	rollback := possibleRollback(o, undoes, left)
	rollback.Blobs = blobs
	undoActs := view.UndoActs(rollback)
	acts := undoActs
	found := splitbrain.CheckPlan(ctx, v, rollback, undoActs, nodes)
	if !undoes {
		left.Blobs = blobs
		acts = append(view.StepActs(left), undoActs...)
		found = slices.Concat(splitbrain.CheckReturnedNodes(v, left, o.ID), found.Errors(),
			splitbrain.CheckPlan(ctx, v, left, view.StepActs(left), nodes))
	}
	found = append(found, splitbrain.CheckOpenActs(v, rollback, acts)...)
	if err := found.Err(); err != nil {
		return err
	}

	left.Notes = append(left.Notes, found...)
	splitbrain.WarnOfRepair(v, left, undoActs)
	v.WarnOfRollbackReload(&left.Notes, rollback)
	if !undoes && v.ReloadEndsQuorum(left, view.StepActs(left)) {
		left.Notes.Warn(problem.CodeQuorum, "", "", "the remaining steps will reset the expected votes, which may cause a loss of quorum")
	}
	warnOfLostVotes(&left.Notes, v, o, undoes)
	warnOfEditedStarts(&left.Notes, v, rollback, acts)
	if undoes {
		warnOfEarlyMembers(&left.Notes, v, rollback, undoActs)
	}
	return nil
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
	if len(members) != 1 || !members[0].IsRead() || !v.IsQuorate() {
		return
	}

	for _, n := range v.NodesIn(view.Stopped) {
		conf := n.Facts.Conf
		isAhead := conf.File != nil && p.Blobs[conf.Hash] == nil && conf.File.ConfigVersion() > members[0].Facts.SeenState().Version
		starts := func(act node.Act) bool {
			return slices.Contains(act.Nodes, n.Name) && op.Means(op.StartsUnit|op.OnlyIfItRan, act.OpsFor(n.Name)...)
		}
		if isAhead && slices.ContainsFunc(acts, starts) {
			ps.Warn(problem.CodeQuorum, n.Name, "To avoid this, revert the edit first.",
				"corosync.conf was edited and has a higher config_version; if the node starts with it, corosync may exit on %s", members[0].Name)
		}
	}
}

// warnOfEarlyMembers warns if somebody has started a new node before its add did. The rollback then takes it off the nodelist
// while it is running.
func warnOfEarlyMembers(ps *problem.Problems, v *view.View, p *node.Plan, acts []node.Act) {
	for _, n := range v.NodesIn(view.Member) {
		if was := p.Seen[n.Name].Baseline; was == nil || was.IsInCluster {
			continue
		}

		unlisting := slices.IndexFunc(acts, func(act node.Act) bool {
			conf, err := p.ConfigOf(act.Conf)
			return act.Conf != "" && err == nil && !view.HasNodeID(conf.Nodes, n.Conf.ID)
		})
		if unlisting >= 0 && len(stoppedBy([]*view.Node{n}, p, acts[:unlisting])) == 0 {
			ps.Warn(problem.CodeQuorum, n.Name, "",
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

// warnOfLostVotes warns if ending an open operation takes away votes that quorum depends on by now.
func warnOfLostVotes(ps *problem.Problems, v *view.View, o *operation.Operation, undoes bool) {
	warn := func(acts []node.Act, remedy howto.Remedy, what string) {
		unguarded := slices.DeleteFunc(slices.Clone(acts), func(act node.Act) bool { return isGuarded(v, act) })
		stopping := stoppedBy(v.NodesIn(view.Member, view.Apart), o.Plan(), unguarded)
		all := stoppedBy(v.NodesIn(view.Member, view.Apart), o.Plan(), acts)
		unreadable := stoppedBy(v.NodesIn(view.Unreadable), o.Plan(), acts)
		if _, loss := quorumWithout(v, stopping); len(stopping) > 0 && loss != "" {
			ps.WarnWith(problem.CodeQuorum, "", remedy,
				"%s stop corosync on %s, and %s", what, problem.NamesOrCount(view.NamesOf(stopping)), loss)
		} else if len(unreadable) > 0 {
			ps.WarnWith(problem.CodeQuorum, "", remedy, "%s stop corosync on %s, where it may have quorum",
				what, problem.NamesOrCount(view.NamesOf(unreadable)))
		} else if unread := unreadBeside(v, all); len(unread) > 0 {
			ps.WarnWith(problem.CodeQuorum, "", remedy, "%s stop corosync on %s, and %s may depend on that for quorum",
				what, problem.NamesOrCount(view.NamesOf(all)), problem.NamesOrCount(view.NamesOf(unread)))
		} else if losers := losingDeviceVote(v, acts); len(losers) > 0 {
			ps.WarnWith(problem.CodeQuorum, "", remedy, "%s stop corosync-qdevice on %s, where quorum depends on its vote",
				what, problem.NamesOrCount(view.NamesOf(losers)))
		} else if raisesVotesTooFar(v, acts) {
			ps.WarnWith(problem.CodeQuorum, "", remedy, "%s raise the expected votes, which causes a loss of quorum", what)
		} else if reloaded := reloadedBy(v.NodesIn(view.Unreadable), acts); len(reloaded) > 0 {
			ps.WarnWith(problem.CodeQuorum, "", remedy, "%s reload corosync on %s, where the votes cannot be read, so quorum may be lost",
				what, problem.NamesOrCount(view.NamesOf(reloaded)))
		}
	}

	rollback := o.Left(true)
	if undoes {
		warn(view.UndoActs(rollback), howto.Or("Alternatively, finish the operation", howto.Tool("op", "resume", o.ID)),
			"the rollback will")
		return
	}
	warn(view.StepActs(o.Left(false)), howto.Or("Alternatively, roll back the operation", howto.Tool("op", "undo", o.ID)),
		"the remaining steps will")
	if !o.Plan().Pauses {
		warn(view.UndoActs(rollback), howto.None, "if a step fails, the rollback will")
	}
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

// isGuarded reports whether the executor counts the votes before an act stops nodes. It asks only the members that the
// plan expected to stay.
func isGuarded(v *view.View, act node.Act) bool {
	staysMember := func(m node.Member) bool {
		n := v.ByID(m.ID)
		return n != nil && v.StateOf(n) == view.Member && !slices.Contains(act.Leave, m.ID)
	}
	return act.StopsVoters() && len(view.Partitions(v)) < 2 && slices.ContainsFunc(act.Want.Members, staysMember)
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

// raisesVotesTooFar reports whether an act makes a quorate partition expect more votes than it can have quorum with.
func raisesVotesTooFar(v *view.View, acts []node.Act) bool {
	for _, p := range view.QuoratePartitions(view.Partitions(v)) {
		isTooMany := func(o node.Op) bool { return o.Kind == op.KindExpectVotes && p.QuorumStatus().Total <= int(o.N)/2 }
		for _, act := range acts {
			isAffected := slices.ContainsFunc(v.NamesIn(p), func(name string) bool { return slices.Contains(act.Nodes, name) })
			if isAffected && slices.ContainsFunc(act.Ops, isTooMany) {
				return true
			}
		}
	}
	return false
}

// losingDeviceVote returns the nodes on which the acts stop corosync-qdevice, although they have no quorum without it.
func losingDeviceVote(v *view.View, acts []node.Act) []*view.Node {
	return lists.Filter(v.NodesIn(view.Member), func(n *view.Node) bool {
		stopsDevice := func(act node.Act) bool {
			ops := act.OpsFor(n.Name)
			stops := slices.Contains(ops, op.ResetUnit(companion.QdeviceUnit)) || slices.Contains(ops, op.StopUnit(companion.QdeviceUnit))
			return stops && slices.Contains(act.Nodes, n.Name)
		}
		return view.IsActive(n) && needsDeviceVote(n.Facts.Runtime.Quorum) && slices.ContainsFunc(acts, stopsDevice)
	})
}

// needsDeviceVote reports whether a node has quorum, and the votes of the members alone would not be enough.
func needsDeviceVote(q quorum.Status) bool {
	return q.Quorate && node.HasDeviceVote(q) && view.MemberVotes(q) < q.Quorum
}
