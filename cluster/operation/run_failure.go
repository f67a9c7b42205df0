package operation

import (
	"context"
	"errors"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
)

// endAfterFailure brings back the services that are down, and then pauses or rolls back. The step with index failed has
// ended with cause.
func (r *run) endAfterFailure(ctx context.Context, failed int, cause error) error {
	step, last := r.entry.Plan.Steps[failed], max(failed, r.repeatsUpTo)
	r.hasJustFailed = r.op == nil && ctx.Err() == nil && !node.MayWorkLater(cause)
	r.recovery = r.newRecovery(ctx)
	r.recovery.giveBack(ctx, failed, cause)
	if r.pausesAt(failed) || isGuard(step) && r.pausesAt(last) || r.recovery.isUnsafe {
		return r.pausedError(step, r.explainLostMajority(ctx, failed, r.recovery.explain(cause)))
	}
	if ctx.Err() != nil {
		r.awaitInterrupted(ctx, step)
	}
	_, stood := r.entry.Plan.FirstToUndo(last)
	if r.mustStayOpen(last) {
		return r.unfinishedError(r.recovery.explain(cause), nil, stood)
	}
	undoErr := r.undoSteps(ctx, last, nil)
	if errors.Is(undoErr, node.ErrOver) {
		return r.endedByOther()
	}
	if cause = r.recovery.explain(cause); undoErr != nil {
		return r.unfinishedError(cause, undoErr, stood)
	}
	return &UndoneError{cause, stood}
}

// awaitInterrupted waits for an interrupted step that must end before the rollback begins. No
// file may change during a reload, and a package manager can take longer than a rollback may.
func (r *run) awaitInterrupted(ctx context.Context, step node.Step) {
	switch {
	case step.Class == node.ClassReload:
		r.awaitLastCommand(ctx, step, 20*time.Second)
	case actHas(step.Do, op.RunsPackageManager):
		ended := r.report("wait for the package manager to end")
		r.awaitLastCommand(ctx, step, op.TimeLimit(step.Do.Ops...))
		ended(nil)
	}
}

// awaitLastCommand waits until a step has ended on its nodes. A node answers readRuntime
// only when its last command has ended: see node.Node.
func (r *run) awaitLastCommand(ctx context.Context, step node.Step, limit time.Duration) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	_ = node.Each(step.Do.Nodes, func(name string) error { // the rollback finds out what is wrong with the node
		_, err := r.readRuntime(ctx, name)
		return err
	})
}

// endedByOther returns the error of a run whose operation another clusterctl has
// ended. That clusterctl has already reported the outcome.
func (r *run) endedByOther() error {
	return problem.Problems{problem.New(problem.Error, problem.CodeChanged, "", problem.ToolCommand("status")+" shows what there is now",
		"operation %s was ended by another clusterctl, while this one was held up", r.entry.ID)}
}
