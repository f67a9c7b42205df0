package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/advice"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
)

// A rollback raises the config_version, so a node that misses it is outdated like one that misses a change. No plan can
// foresee which node that will be.

// isRolledBack reports whether an operation has failed, and its rollback has at least begun.
func isRolledBack(err error) bool {
	_, isUndone := errors.AsType[*operation.UndoneError](err)
	unfinished, isUnfinished := errors.AsType[*operation.UnfinishedOpError](err)
	return isUndone || isUnfinished && unfinished.Undo != nil
}

// mayLeaveNodesBehind reports whether a task was rolled back, and a node may have been absent from that.
func mayLeaveNodesBehind(t *Task, err error) bool {
	if _, isComplete := errors.AsType[*operation.UndoneError](err); !isComplete {
		return isRolledBack(err)
	}
	return t.View != nil && slices.ContainsFunc(t.View.Nodes, func(n view.Node) bool { return n.Conf != nil && !n.IsRead() })
}

// warnOfLeftBehind names the nodes that have missed the rollback of a plan. It also runs after Ctrl-C, as the rollback does.
func (c *Client) warnOfLeftBehind(ctx context.Context, failed *node.Plan) {
	raisesVersion := slices.ContainsFunc(failed.UndoActs(), func(a node.Act) bool { return op.Means(op.InstallsConf, a.Ops...) })
	if !raisesVersion || c.Execute != nil {
		return
	}

	v, nodes, err := c.Connector.ReadClusterWithin(context.WithoutCancel(ctx), failed.Nodes, lookTime)
	connect.CloseAll(nodes)
	if err != nil { // the rollback has reported these nodes
		return
	}
	for _, p := range slices.Concat(advice.OutdatedProblems(v), planner.LeftBehindBy(failed, v)) {
		c.warn(p.AsUndone())
	}
}

// withLateRollback runs a task that brings back outdated nodes. If one of them has missed a rollback, its journal is still
// open and refuses the task. The rollback is then finished there, and the task runs again.
func (c *Client) withLateRollback(ctx context.Context, seeds []node.PlanNode, run func() (*Task, error)) (*Task, error) {
	t, err := run()
	if t == nil || t.View == nil || t.attempt.IsPlanned {
		return t, err
	}

	v, id := t.View, ""
	for _, n := range v.Outdated() {
		if problem.ProblemsOf(err).HasCode(problem.CodeUnfinished, n.Name) {
			id = cmp.Or(id, v.MissedRollback(n))
		}
	}
	if id == "" {
		return t, err
	}

	undo := &Task{Undoes: true, precedesReturn: true}
	undoErr := c.findAndEnd(ctx, undo, seeds, id)
	switch closed, _ := errors.AsType[*operation.UnfinishedOpError](undoErr); {
	case closed != nil && closed.NotRestored: // the node is not a member again yet
	case undoErr != nil:
		return t, undoErr
	case !undo.Done: // it was not approved
		return t, err
	}
	return run()
}
