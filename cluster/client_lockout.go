package cluster

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/advice"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/text"
)

// A rollback raises the config_version, so a node that misses it is as dangerous as one that misses a change. No plan can
// foresee which node that will be. So it is locked out by an operation of its own, right after the rollback.

// lockOutTime is how long that operation may take. It also runs after Ctrl-C, as the rollback does.
const lockOutTime = 3 * time.Minute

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

// lockOutAfterRollback locks out the nodes that have missed the rollback of a plan, and reports whether it has changed the key.
// Either way, a warning names each of them. locked are the connections of the failed operation, which still hold its locks.
func (c *Client) lockOutAfterRollback(ctx context.Context, failed *node.Plan, locked map[string]node.Node) (hasLockedOut bool) {
	raisesVersion := slices.ContainsFunc(failed.UndoActs(), func(a node.Act) bool { return op.Means(op.InstallsConf, a.Ops...) })
	if !raisesVersion || c.Execute != nil { // Execute gets only the plans that were approved
		return false
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lockOutTime)
	defer cancel()
	v, nodes, err := c.Connector.ReadClusterWithin(ctx, failed.Nodes, lookTime)
	defer connect.CloseAll(nodes)
	if err != nil { // the rollback has reported these nodes
		return false
	}

	for _, n := range v.LockedOut() { // a late rollback has not brought it back
		p := advice.LockedOutProblem(v, n)
		p.Severity = problem.Warning
		c.warn(p)
	}

	behind := planner.LeftBehindBy(failed, v)
	if len(behind) == 0 {
		return false
	}

	through := maps.Clone(nodes)
	for _, n := range v.Nodes {
		if n.IsRead() && n.Facts.Holder != nil && locked[n.Name] != nil { // the Executor refuses if the lock is someone else's
			n.Facts.Holder, through[n.Name] = nil, locked[n.Name]
		}
	}

	p, err := planner.LockOutAfter(failed, v)
	if err == nil {
		err = c.runPlan(ctx, p, through)
	}
	for _, name := range behind {
		c.warn(leftBehindProblem(v, name, err))
	}
	return err == nil
}

// leftBehindProblem describes a node that has missed a rollback. err is why it could not be locked out, or nil.
func leftBehindProblem(v *view.View, name string, err error) problem.Problem {
	if err == nil {
		return problem.New(problem.Warning, problem.CodeOwed, name, advice.HowToLetInLater(name),
			"the node missed the rollback, so it has been locked out with a new authkey")
	}

	ps := problem.ProblemsOf(err)
	reason := slices.Concat(ps.Errors(), ps)[0].Message
	return problem.New(problem.Warning, problem.CodeOwed, name, advice.SyncFirst(name),
		"the node missed the rollback, which raised the config_version, and could not be locked out (%s)%s",
		reason, text.OrNothing("; ", v.OldFileDanger()))
}

// withLateRollback runs a task that brings back locked-out nodes. If one of them has missed a rollback, its journal is still
// open and refuses the task. The rollback is then finished there, and the task runs again.
func (c *Client) withLateRollback(ctx context.Context, seeds []node.PlanNode, run func() (*Task, error)) (*Task, error) {
	t, err := run()
	if t == nil || t.View == nil || t.attempt.IsPlanned {
		return t, err
	}

	v, id := t.View, ""
	for _, n := range v.LockedOut() {
		if problem.ProblemsOf(err).HasCode(problem.CodeUnfinished, n.Name) {
			id = cmp.Or(id, v.MissedRollback(n))
		}
	}
	if id == "" {
		return t, err
	}

	undo := &Task{Undoes: true, precedesReturn: true}
	switch undoErr := c.findAndEnd(ctx, undo, seeds, id); {
	case undoErr != nil:
		return t, undoErr
	case !undo.Done: // it was not approved
		return t, err
	}
	return run()
}
