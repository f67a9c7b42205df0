package operation

import (
	"context"
	"errors"
	"maps"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/poll"
)

// A rollback waits for a node that does not answer, and then leaves it out. The others are rolled back
// without it, unless it may still run as a member. In that case the rollback stops, and op undo
// continues when the node is back.

// takeSnapshot asks all nodes that take part. It waits for those that do not answer, and leaves
// them out of the rollback if they stay silent.
func (rb *rollback) takeSnapshot(ctx context.Context) session.Snapshot {
	for {
		var seen session.Snapshot
		_ = retryIfSlow(len(rb.plan.Nodes), func() error {
			seen = rb.run.AskNodes(ctx, rb.presentNodes())
			return nil
		})

		silent := seen.SilentNodes()
		if len(silent) == 0 || ctx.Err() != nil {
			return seen
		}

		err := node.Each(silent, func(name string) error {
			return node.WrapStepError(name, "undo", rb.awaitAnswer(ctx, name, seen[name].Err))
		})
		rb.leaveOut(err)
	}
}

// awaitAnswer waits until a node answers again. err is why it has not answered.
func (rb *rollback) awaitAnswer(ctx context.Context, name string, err error) error {
	for range poll.Retries(ctx, rb.grace, poll.Every(retryPause)) {
		if node.LostConnection(err) {
			rb.run.DropNode(name)
		}

		_, err = rb.run.ReadRuntime(ctx, name)
		if err == nil || node.IsNotRunning(err) {
			return nil
		}
	}
	return err
}

// leaveOut leaves the nodes that err names out of the rollback.
func (rb *rollback) leaveOut(err error) {
	for _, name := range node.NamedNodes(err) {
		rb.run.DropNode(name)
		rb.leftOut[name] = true
	}
	if err != nil {
		rb.lost = append(rb.lost, err)
	}
}

// presentNodes returns the nodes that take part in the rollback.
func (rb *rollbackState) presentNodes() []string {
	return lists.Filter(rb.plan.NodeNames(), rb.takesPart)
}

func (rb *rollbackState) takesPart(name string) bool { return !rb.leftOut[name] }

// leftOutIDs returns the node ids of the nodes that are left out, as far as the plan
// names them.
func (rb *rollbackState) leftOutIDs() []node.ID {
	var ids []node.ID
	for _, m := range rb.plan.AwaitedMembers() {
		if rb.leftOut[m.Name] {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// withSafeStarts removes all starts from an act while a lost node may still run as a member.
func (rb *rollbackState) withSafeStarts(act node.Act, seen session.Snapshot) node.Act {
	if rb.mayLostNodeRun(seen) {
		act.Ops = op.WithoutStarts(act.Ops)
	}

	// If corosync dies on a running node after this snapshot, it must stay down. That node may have
	// been the only one that knew what became of a lost node.
	onlyStartsCorosync := slices.Equal(act.Ops, []op.Op{op.StartUnit("corosync")})
	if onlyStartsCorosync {
		act.Nodes = lists.Filter(act.Nodes, func(name string) bool { return !seen.IsRunning(name) })
	}
	return act
}

// checkLostNodes refuses to continue if a node that is left out may still run as a member.
func (rb *rollbackState) checkLostNodes(seen session.Snapshot) error {
	if !rb.mayLostNodeRun(seen) {
		return nil
	}
	names := rb.plan.NodeNames()
	lost := names[slices.IndexFunc(names, func(name string) bool { return rb.leftOut[name] })]
	remedy := howto.Join(howto.Step("Either bring the node back online or shut it down"), session.ThenUndo())
	if !seen.SeesMember(rb.leftOutIDs()) {
		remedy = adviceIfHolder(rb.plan, rb.last, lost, "undo", lostQuorumRemedy)
	}
	return (&problem.NodeError{Node: lost, Code: problem.CodeUnreachable,
		Err: errors.New("the node is unreachable, but may still be running as a member with the changes that are being rolled back"),
	}).With(remedy)
}

// lostQuorumRemedy is the remedy for a lost node that may have quorum while the others have none.
var lostQuorumRemedy = howto.Join(
	howto.Step("Bring the node back online, then retry the rollback"),
	howto.OrIf("If the node has failed permanently, the other nodes need quorum first. Start corosync on each of them",
		howto.OnEvery("systemctl start corosync")),
	howto.Step("Then check what else is needed", howto.Tool("doctor")))

// mayLostNodeRun reports whether a node that is left out may still run as a member of the cluster.
func (rb *rollbackState) mayLostNodeRun(seen session.Snapshot) bool {
	if len(rb.leftOut) == 0 {
		return false
	}
	if seen.SeesMember(rb.leftOutIDs()) {
		return true
	}

	// No node sees it, but it may be in another partition, and have quorum there.
	othersLackQuorum := rb.plan.ChangesRunningCluster() && !seen.HasQuorum(rb.presentNodes()...)
	return othersLackQuorum && rb.mayHaveQuorumElsewhere()
}

// mayHaveQuorumElsewhere reports whether the nodes that are left out could have quorum on their own,
// with any of the plan's configurations. If the plan has none, it assumes that they could.
func (rb *rollbackState) mayHaveQuorumElsewhere() bool {
	for _, s := range shiftsUpTo(rb.plan, rb.last) {
		if rb.leftOut[s.holder] {
			return true // it may have a spare vote, which no configuration shows
		}
	}

	hasConf := false
	for _, text := range rb.plan.Blobs {
		f, err := corosyncconf.Parse(node.ConfPath, text)
		if err != nil || len(f.Config().Nodes) == 0 {
			continue
		}

		hasConf = true
		withDevice := !rb.plan.StopsAll() // otherwise one dead node would keep the whole cluster stopped
		if quorumcheck.Observe(f, nil).CouldHaveQuorum(slices.Sorted(maps.Keys(rb.leftOut)), withDevice) {
			return true
		}
	}
	return !hasConf
}

// areMembersLeftOut reports whether all of these nodes are left out, while a node that answers still
// sees a left-out node as a member.
func (rb *rollbackState) areMembersLeftOut(nodes []string, seen session.Snapshot) bool {
	areAllLeftOut := len(nodes) > 0 && !slices.ContainsFunc(nodes, rb.takesPart)
	return areAllLeftOut && seen.SeesMember(rb.leftOutIDs())
}

// changesConfOrKey reports whether ops give members another configuration or key. A
// member that does not answer would not get it.
func changesConfOrKey(ops []op.Op) bool {
	return op.Means(op.InstallsConf|op.ChangesKey, ops...)
}

// withLostNodes adds to err the nodes that were lost during the rollback.
func (rb *rollback) withLostNodes(err error) error {
	return node.JoinErrors(append([]error{err}, rb.lost...)...)
}

// describeLeftOut returns a suffix for the description of a step, which names the nodes that do not answer.
func (rb *rollback) describeLeftOut(step node.Step) string {
	absent := lists.Without(step.Do.Nodes, rb.presentNodes())
	if len(absent) == 0 || rb.isLate() {
		return ""
	}
	return " (skipped on " + problem.AndList(absent) + ": unreachable)"
}

func (rb *rollback) howToRollBackLater(name string) howto.Remedy {
	remedy := howto.If("When the node is back online, finish the rollback", howto.Tool("op", "undo", rb.run.Entry.ID))
	was := rb.plan.Seen[name]
	wasMember := was.Version > 0 || was.Baseline != nil && was.Baseline.IsInCluster
	if wasMember {
		remove := howto.Tool("delnode", "--offline", name)
		remedy = howto.Join(remedy, howto.OrIf("If the node has failed permanently, remove it from the cluster", remove))
	}
	return remedy
}

// strandsLostMember reports whether an act is part of a stop of the whole cluster that would miss a
// lost member on which Pacemaker or HA runs. That member would lose quorum while it runs resources,
// and may be reset. If it was lost after Pacemaker stopped on the others, it runs all resources.
func (rb *rollbackState) strandsLostMember(act node.Act, seen session.Snapshot) bool {
	hasClusterManager := slices.ContainsFunc(rb.plan.UndoActs(), stopsClusterManager)
	isPartOfStop := stopsClusterManager(act) || hasClusterManager && op.Means(op.StopsCorosync, act.Ops...)
	return isPartOfStop && rb.plan.StopsAll() && seen.SeesMember(rb.leftOutIDs())
}

// stopsClusterManager reports whether an act stops Pacemaker or HA.
func stopsClusterManager(act node.Act) bool { return op.Means(op.StopsManager, act.Ops...) }

// failedUndoError reports that Undo has stopped. If it needs members that may never return, the
// error names a last resort, because the open operation would keep delnode from removing them.
func (r *run) failedUndoError(ctx context.Context, err error, commitPoint string) error {
	unread := r.unreadNodes()
	if isCausedByAbsence(unread, err) {
		present := lists.Without(r.Names(), unread)
		seen := r.AskNodes(ctx, present)
		if gone := goneMembers(seen, r.Entry.Plan, unread); len(gone) > 0 {
			err = node.JoinErrors(err, howToGiveUp(r.Entry.ID, gone, lists.Without(present, r.op.missing)))
		}
	}

	cause := r.work.Explain(errors.New("the operation was interrupted"))
	return r.unfinishedError(r.withSplitBrain(ctx, cause), err, commitPoint)
}

// isCausedByAbsence reports whether the absence of these nodes explains every problem in err.
func isCausedByAbsence(absent []string, err error) bool {
	for _, p := range problem.ProblemsOf(err) {
		isExplained := p.Code == problem.CodeQuorum || slices.Contains(absent, p.Node)
		if !isExplained || p.Code == problem.CodeNotRestored {
			return false
		}
	}
	return len(absent) > 0
}

// goneMembers returns the members of a plan among the absent nodes. The result is empty if
// another node still sees one of them, or does not answer.
func goneMembers(s session.Snapshot, plan *node.Plan, absent []string) []string {
	var names []string
	var ids []node.ID
	for _, m := range plan.AwaitedMembers() {
		if slices.Contains(absent, m.Name) && !slices.Contains(names, m.Name) {
			names = append(names, m.Name)
			ids = append(ids, m.ID)
		}
	}
	if s.SeesMember(ids) || len(s.SilentNodes()) > 0 {
		return nil
	}
	return names
}

// howToGiveUp returns a warning that says how to end an operation by hand.
func howToGiveUp(id string, gone, present []string) problem.Problems {
	names := problem.AndList(gone)
	remedy := howto.Join(
		howto.Step("First power off "+names+" permanently. Otherwise, a split brain can destroy data"),
		howto.Step("Then save the details of the operation", howto.Tool("op", "show")),
		howToSetAside(id, present))
	var ps problem.Problems
	ps.AddNote(problem.Harmless("it only adds a way out to a refusal"), problem.CodeUnfinished, "", remedy,
		"if %s cannot be recovered, you can abandon the incomplete operation as a last resort; "+
			"stopped services will stay stopped, and on nodes where corosync was restarted, "+
			"its current settings will stay in effect until the next restart",
		names)
	return ps
}
