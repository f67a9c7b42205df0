package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
)

// This file leads from a step or an undo act to the shell on a node:
//
//	a step    sendStep, runAct, forward.send, sendToNode, doOps
//	its undo  runAct, backward.send, sendOps, doOps
//
// Every act passes through runAct, also in the recovery of a service, so none of them can skip a check.

// sendStep checks that a step costs neither quorum nor the last link, and sends it to all its nodes at once.
func (r *run) sendStep(ctx context.Context, step node.Step) error {
	if step.Do.One {
		return r.sendToFirstReachable(ctx, step)
	}

	if err := r.guardAct(ctx, step.Do); err != nil {
		return err
	}
	return r.runAct(ctx, forward{r}, step)
}

// sendToFirstReachable is sendStep for a step that one node runs for all. It tries the nodes in turn.
func (r *run) sendToFirstReachable(ctx context.Context, step node.Step) error {
	var err error
	for _, name := range step.Do.Nodes {
		if err := r.guardAct(ctx, step.Do); err != nil { // the previous attempt may have taken a while
			return err
		}

		attempt := step
		attempt.Do.Nodes = []string{name}
		err = r.runAct(ctx, forward{r}, attempt)
		if err == nil || !node.MayWorkLater(err) {
			return err
		}
		r.dropNode(name)
	}
	return err
}

// runAct runs step.Do. Guests return only to nodes that can run them, and Pacemaker starts only on
// nodes that have joined the others. Any other act goes straight to dir.send.
func (r *run) runAct(ctx context.Context, dir direction, step node.Step) error {
	act, err := r.withSafeReturns(ctx, step.Do)
	if err != nil {
		return dir.skipReturn(step.Do, err)
	}
	step.Do = act

	if actHas(act, op.StartsPacemaker) {
		return sendPacemakerStart(ctx, dir, step)
	}
	return dir.send(ctx, step)
}

// direction is what differs between an act that goes forward and one that rolls back.
type direction interface {
	// skipReturn is called instead of an act that would bring back guests which must stay away, or could
	// not be checked.
	skipReturn(act node.Act, reason error) error
	// guardFor returns the guard for an act that starts Pacemaker.
	guardFor(act node.Act) pacemakerGuard
	// skipPacemaker deals with the nodes that the guard has refused. rest has the Ops that they have missed.
	skipPacemaker(ctx context.Context, rest node.Step, refusals error) error
	// send runs step.Do on its nodes. step.ID is its name in their journals.
	send(ctx context.Context, step node.Step) error
}

// forward is the direction of a plan's steps, in which every refusal fails the act. The recovery of a
// service also goes forward, because an operation cannot be resumed once its journal shows a rollback.
type forward struct{ *run }

func (forward) skipReturn(_ node.Act, reason error) error { return reason }

// send runs a step on all its nodes at once. The error names each node that has failed.
func (f forward) send(ctx context.Context, step node.Step) error {
	limit := op.TimeLimit(step.Do.Ops...) + f.moreTime()
	explained := step.Do.Nodes
	if actHas(step.Do, op.WaitsForPacemaker) || outlastsCall(step.Do) { // such a wait reports its own progress
		explained = nil
	}
	done, stop := f.explainStep(limit, step, explained)
	defer stop()

	return node.Each(step.Do.Nodes, func(name string) error {
		defer done(name)
		err := f.sendToNode(ctx, name, step, limit)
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
	case slices.ContainsFunc(ops, node.Op.ChangesNetwork):
		return r.followTrial(ctx, name, note, ops, err)
	case actHas(step.Do, op.Reboots):
		return r.followReboot(ctx, name, step, err)
	}
	return r.followPending(ctx, name, step, err)
}

// backward is the direction of a rollback. It skips what is refused and continues, because later acts
// may have services to start. The verification at the end of the rollback reports what is missing.
type backward struct {
	*rollback
	seen snapshot // the nodes just before the act; it may be nil unless the act reloads corosync.conf
}

// send runs an undo act on all its nodes at once. The error names each node that has failed.
func (b backward) send(ctx context.Context, step node.Step) error {
	act := step.Do
	return node.Each(act.Nodes, func(name string) error {
		err := b.sendOps(ctx, name, step.ID, act.OpsFor(name))

		hasReloadFailed := isPermanent(err) && act.HasOp(op.KindReloadConf)
		if hasReloadFailed && b.seen.isAlone(name) {
			err = b.restartInstead(ctx, name, step.ID, err)
		}
		err = b.adviseIfUnjoined(name, err)

		if act.Soft && isPermanent(err) {
			b.noteStandbyFailure(name, act)
			b.noteNooutFailure(step)
			err = b.run.warnInstead(ctx, err)
		}
		return node.WrapStepError(name, step.What, err)
	})
}

// sendOps runs Ops on one node, except those that must not run there. id names the act in the journal.
func (b backward) sendOps(ctx context.Context, name, id string, ops []node.Op) error {
	n, err := b.run.connectFor(ctx, name, ops)
	if err != nil {
		return err
	}

	ops = b.withoutForbiddenStarts(name, ops)
	b.notePacemakerRestart(ctx, name, ops)

	note := node.Note{Phase: node.Undoing, Step: id}
	return b.run.doOps(ctx, n, note, ops, op.TimeLimit(ops...)+b.run.moreTime())
}

// restartInstead restarts corosync on a node that is alone, after a reload has failed there. The others
// may have made a change that a reload cannot apply, such as a new address for a link.
func (b backward) restartInstead(ctx context.Context, name, id string, reloadErr error) error {
	err := b.sendOps(ctx, name, id, []node.Op{op.CheckWatchdogReleased(), op.RestartUnit("corosync")})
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
func (r *run) doOps(ctx context.Context, n node.Node, note node.Note, ops []node.Op, limit time.Duration) error {
	if err := r.awaitPacemakerFor(ctx, n, ops, limit); err != nil {
		return err
	}

	err := n.Do(ctx, r.entry.ID, note, ops, limit)
	warning, isWarning := errors.AsType[op.WarningError](err)
	if !isWarning {
		return err
	}

	if r.Report != nil {
		r.Report.Warn("warning: " + n.Name() + ": " + warning.Text)
	}
	return nil
}
