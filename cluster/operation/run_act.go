package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/operation/watch"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// This file leads from a step or an undo act to the shell on a node:
//
//	a step    sendStep, Watch.Send, run.sendToAll, sendToNode, doOps
//	its undo  Watch.Send, rollback.sendToAll, sendOps, doOps
//
// Every act passes through Watch.Send, also in the recovery of a service, so none of them can skip a check.

// sendStep checks that a step costs neither quorum nor the last link, and sends it to all its nodes at once.
func (r *run) sendStep(ctx context.Context, step node.Step) error {
	if step.Do.One {
		return r.sendToFirstReachable(ctx, step)
	}

	if err := r.guardAct(ctx, step); err != nil {
		return err
	}
	return r.work.Send(ctx, step, r.forward())
}

// sendToFirstReachable is sendStep for a step that one node runs for all. It tries the nodes in turn.
func (r *run) sendToFirstReachable(ctx context.Context, step node.Step) error {
	var err error
	for _, name := range step.Do.Nodes {
		if err := r.guardAct(ctx, step); err != nil { // the previous attempt may have taken a while
			return err
		}

		attempt := step
		attempt.Do.Nodes = []string{name}
		err = r.work.Send(ctx, attempt, r.forward())
		if err == nil || !node.MayWorkLater(err) {
			return err
		}
		r.DropNode(name)
	}
	return err
}

// forward is the way from a step to its nodes.
func (r *run) forward() watch.Sender { return watch.Sender{Send: r.sendToAll, Reachable: r.Names()} }

// sendToAll runs a step on all its nodes at once. The error names each node that has failed.
func (r *run) sendToAll(ctx context.Context, step node.Step) error {
	limit := op.TimeLimit(step.Do.Ops...) + r.MoreTime()
	explained := step.Do.Nodes
	if op.Means(op.AwaitsIdle, step.Do.Ops...) || op.TraitsOf(step.Do.Ops...).OutlastsCall() { // such a wait reports its own progress
		explained = nil
	}
	done, stop := r.explainStep(limit, step, explained)
	defer stop()

	return node.Each(step.Do.Nodes, func(name string) error {
		defer done(name)
		err := r.sendToNode(ctx, name, step, limit)
		return withPackageRemedy(step.Do, node.WrapStepError(name, step.What, err))
	})
}

// sendToNode runs a step on one node, and waits for the Ops that outlast the call.
func (r *run) sendToNode(ctx context.Context, name string, step node.Step, limit time.Duration) error {
	ops := step.Do.OpsFor(name)
	n, err := r.connectFor(ctx, name, ops)
	if err != nil {
		return err
	}

	note := node.Note{Phase: node.Doing, Step: step.ID}
	err = r.doOps(ctx, n, note, ops, limit)

	switch {
	case slices.ContainsFunc(ops, op.Op.ChangesNetwork):
		return r.followTrial(ctx, name, note, ops, err)
	case op.Means(op.Reboots, step.Do.Ops...):
		return r.followReboot(ctx, name, step, err)
	}
	return r.followPending(ctx, name, step, err)
}

// backward is the way from an undo act to its nodes. seen are the nodes just before the act; it may be nil unless the act
// reloads corosync.conf.
func (rb *rollback) backward(seen session.Snapshot) watch.Sender {
	send := func(ctx context.Context, step node.Step) error { return rb.sendToAll(ctx, step, seen) }
	return watch.Sender{Send: send, Reachable: rb.presentNodes(), Undoes: true}
}

// sendToAll runs an undo act on all its nodes at once. The error names each node that has failed.
func (rb *rollback) sendToAll(ctx context.Context, step node.Step, seen session.Snapshot) error {
	act := step.Do
	return node.Each(act.Nodes, func(name string) error {
		err := rb.sendOps(ctx, name, step.ID, act.OpsFor(name))

		hasReloadFailed := isPermanent(err) && act.HasOp(op.KindReloadConf)
		if hasReloadFailed && seen.IsAlone(name) {
			err = rb.restartInstead(ctx, name, step.ID, err)
		}

		if act.Soft && isPermanent(err) {
			rb.run.work.NoteFailedUndo(name, step)
			err = rb.run.WarnInstead(ctx, err)
		}
		return node.WrapStepError(name, step.What, err)
	})
}

// sendOps runs Ops on one node. id names the act in the journal.
func (rb *rollback) sendOps(ctx context.Context, name, id string, ops []op.Op) error {
	n, err := rb.run.connectFor(ctx, name, ops)
	if err != nil {
		return err
	}

	note := node.Note{Phase: node.Undoing, Step: id}
	return rb.run.doOps(ctx, n, note, ops, op.TimeLimit(ops...)+rb.run.MoreTime())
}

// restartInstead restarts corosync on a node that is alone, after a reload has failed there. The others
// may have made a change that a reload cannot apply, such as a new address for a link.
func (rb *rollback) restartInstead(ctx context.Context, name, id string, reloadErr error) error {
	err := rb.sendOps(ctx, name, id, []op.Op{op.CheckWatchdogReleased(), op.RestartUnit("corosync")})
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%w; restarting corosync also failed: %w", reloadErr, err)
	return (&problem.NodeError{Node: name, Code: problem.CodeStep, Err: err}).With(restartByHand)
}

// isPermanent reports whether err is a failure that another attempt would not fix.
func isPermanent(err error) bool { return err != nil && !node.MayWorkLater(err) }

// doOps runs Ops on a node, and reports their warning if there is one.
//
// This is where the executor leaves Go. n.Do runs the Ops in order in the node's shell, with a journal note before and
// after. Each Op is a small shell function that does what its constructor says: op.StartUnit runs systemctl start.
// The first one that fails ends the call, and its output is the error; for a unit, that is the end of its log.
// The Ops that write and restore files are in cluster/node/script/file_ops.sh.
func (r *run) doOps(ctx context.Context, n node.Node, note node.Note, ops []op.Op, limit time.Duration) error {
	ops, err := r.work.BeforeOps(ctx, n, note.Phase, ops, limit)
	if err != nil {
		return err
	}

	err = n.Do(ctx, r.Entry.ID, note, ops, limit)
	warning, isWarning := errors.AsType[op.WarningError](err)
	if !isWarning {
		return err
	}

	if warning.IsUndone {
		r.leaveUndone(problem.New(problem.CodeLeftToDo, n.Name(), howto.None, "%s", warning.Text))
	} else {
		r.Warn("warning: " + n.Name() + ": " + warning.Text)
	}
	return nil
}
