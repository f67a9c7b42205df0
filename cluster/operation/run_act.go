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

// Every act reaches the nodes through runAct, whether it belongs to a step, a rollback or the recovery
// of a service, so none of them can skip a check. Steps go forward, and rollbacks backward.

// direction is what differs between an act that goes forward and one that rolls back.
type direction interface {
	// skipReturn is called instead of an act that would bring back guests which must stay away, or could
	// not be checked.
	skipReturn(act node.Act, reason error) error
	// guardFor returns the guard that holds back the start of Pacemaker in an act.
	guardFor(act node.Act) pacemakerGuard
	// skipPacemaker deals with the nodes that the guard has refused. rest has the Ops that they have missed.
	skipPacemaker(ctx context.Context, rest node.Step, refusals error) error
	// send runs step.Do on its nodes. step.ID is its name in their journals.
	send(ctx context.Context, step node.Step) error
}

// runAct runs step.Do. Guests return only to nodes that can run them, and Pacemaker starts only on
// nodes that have joined the others.
func (r *run) runAct(ctx context.Context, dir direction, step node.Step) error {
	act, err := r.withSafeReturns(ctx, step.Do)
	if err != nil {
		return dir.skipReturn(step.Do, err)
	}

	send := func(part node.Act) error { return dir.send(ctx, withAct(step, part)) }
	rest, refusals, err := dir.guardFor(act).sendAct(ctx, act, send)
	if refusals == nil {
		return err
	}

	skipErr := dir.skipPacemaker(ctx, withAct(step, rest), refusals)
	return node.JoinErrors(err, skipErr)
}

func withAct(step node.Step, act node.Act) node.Step {
	step.Do = act
	return step
}

// forward is the direction of a plan's steps, in which every refusal fails the act. The recovery of a
// service also goes forward, because an operation cannot be resumed once its journal shows a rollback.
type forward struct{ *run }

func (forward) skipReturn(_ node.Act, reason error) error { return reason }

func (f forward) guardFor(node.Act) pacemakerGuard {
	guard := pacemakerGuard{run: f.run, reachable: f.names(), pauses: f.entry.Plan.Pauses}
	guard.next = func(string) string {
		if guard.pauses {
			return problem.ToolCommand("op", "resume")
		}
		return "run the command again"
	}
	return guard
}

func (forward) skipPacemaker(_ context.Context, _ node.Step, refusals error) error { return refusals }

func (f forward) send(ctx context.Context, step node.Step) error {
	limit := op.TimeLimit(step.Do.Ops...) + f.moreTime()
	explained := step.Do.Nodes
	if actHas(step.Do, op.WaitsForPacemaker) || outlastsCall(step.Do) { // such a wait reports its own progress
		explained = nil
	}
	done, stop := f.explainNodes(limit, explained)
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
	err = fmt.Errorf("%w; and it cannot be restarted: %w", reloadErr, err)
	return (&problem.NodeError{Node: name, Code: problem.CodeStep, Err: err}).Advise(restartByHand)
}

// isPermanent reports whether err is a failure that another attempt would not fix.
func isPermanent(err error) bool { return err != nil && !node.MayWorkLater(err) }

// doOps runs Ops on a node, and reports their warning if there is one.
//
// This is where the executor leaves Go. Over SSH, n.Do calls the shell function op_KIND of internal/script for each Op,
// such as op_start for "start corosync". If one fails, its output is the error: for a unit, the end of its journal.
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
