package watch

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/poll"
)

// The steps of a rolling run ask for the verdict again (Step.StopToRecheck), and its last step compares the work (Step.Compares).

// recheckStop asks again whether the nodes of a step may go out of service. A run asks once in each
// turn: at its first step, or at the one where it is resumed. It also asks before a power-off, whose
// script checks nothing.
func (w *Watch) recheckStop(ctx context.Context, step node.Step) error {
	if step.StopToRecheck == nil {
		return nil
	}
	isSameTurn := slices.Equal(step.StopToRecheck.Nodes, w.rechecked)
	if isSameTurn && !step.Do.HasOp(op.KindPowerOff) {
		return nil
	}
	w.rechecked = step.StopToRecheck.Nodes

	// A reboot that has begun may be over by now, and an update must be finished. Their scripts check
	// that the node is still drained.
	hasBegun := func(name string) bool {
		return slices.Contains(w.Logs[name], node.Note{Phase: node.Doing, Step: step.ID})
	}
	if op.TraitsOf(step.Do.Ops...).OutlastsCall() && slices.ContainsFunc(step.Do.Nodes, hasBegun) {
		return nil
	}
	return w.recheck(ctx, step)
}

// recheck calls Executor.Recheck until it has no objection. A node that has just returned needs a
// moment. The standby of a promoted resource may need much longer, and has its own time limit.
func (w *Watch) recheck(ctx context.Context, step node.Step) error {
	if w.judge == nil {
		return nil
	}

	began := time.Now()
	graceBegan := began
	patience := w.recheckPatience(step)
	explain := w.ExplainChanges()

	pause := func(waited time.Duration) time.Duration { return min(500*time.Millisecond+waited/2, 10*time.Second) }
	for range poll.Attempts(ctx, poll.NoLimit, pause) {
		nodes := w.ConnectedNodes(ctx, w.Names()...)
		err := w.judge(ctx, w.Entry.Plan, step, nodes)
		waited := time.Since(began)

		lagging, isLagging := errors.AsType[*risk.NoSuccessorError](err)
		switch {
		case isLagging && waited >= cmp.Or(step.StopToRecheck.PromoteTimeout, risk.DefaultPromoteTimeout):
			return lagging.Err
		case isLagging:
			graceBegan = time.Now()
			explain("until " + lagging.Until)
		case err == nil || time.Since(graceBegan) >= patience:
			return withoutWarnings(err)
		default:
			explain("for a problem to clear: " + problem.ProblemsOf(err)[0].Message)
		}

		w.DropLost(err)
	}
	return ctx.Err()
}

// recheckPatience returns how long recheck waits for an objection to go away.
func (w *Watch) recheckPatience(step node.Step) time.Duration {
	work := step.Compares
	comparesOnlyResources := work != nil && work.RollsBack && len(work.Guests) == 0
	if comparesOnlyResources && len(w.Entry.Plan.Stops) == 0 {
		return w.Grace() / 3 // Pacemaker is idle, and nothing has restarted
	}
	return 2 * w.Grace()
}

// withoutWarnings returns nil for an error that has only warnings.
func withoutWarnings(err error) error {
	if problem.ProblemsOf(err).Err() == nil {
		return nil
	}
	return err
}
