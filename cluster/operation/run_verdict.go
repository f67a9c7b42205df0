package operation

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
	"clusterctl/internal/risk"
)

// recheckStop asks again whether the nodes of a step may go out of service. A run asks once in each
// turn: at its first step, or at the one where it is resumed. It also asks before a power-off, whose
// script checks nothing.
func (r *run) recheckStop(ctx context.Context, step node.Step) error {
	if step.Asks == nil {
		return nil
	}
	isSameTurn := slices.Equal(step.Asks.Nodes, r.askedAbout)
	if isSameTurn && !step.Do.HasOp(op.KindPowerOff) {
		return nil
	}
	r.askedAbout = step.Asks.Nodes

	// A reboot that has begun may be over by now, and an update must be finished. Their scripts check
	// that the node is still drained.
	hasBegun := func(name string) bool {
		return slices.Contains(r.logs[name], node.Note{Phase: node.Doing, Step: step.ID})
	}
	if outlastsCall(step.Do) && slices.ContainsFunc(step.Do.Nodes, hasBegun) {
		return nil
	}
	return r.recheck(ctx, step)
}

// compareWork fails if something that ran before the plan does not run at its end.
func (r *run) compareWork(ctx context.Context, step node.Step) error {
	if step.Compares == nil {
		return nil
	}
	return r.recheck(ctx, step)
}

// recheck calls Executor.Recheck until it has no objection. A node that has just returned needs a
// moment. The standby of a promoted resource may need much longer, and has its own time limit.
func (r *run) recheck(ctx context.Context, step node.Step) error {
	if r.Recheck == nil {
		return nil
	}

	began := time.Now()
	graceBegan := began
	patience := r.recheckPatience(step)
	explain := r.explainChanges()

	for {
		nodes := r.connectedNodes(ctx, r.names()...)
		err := r.Recheck(ctx, r.entry.Plan, step, nodes)
		waited := time.Since(began)

		lagging, isLagging := errors.AsType[*risk.NoSuccessorError](err)
		switch {
		case isLagging && waited >= cmp.Or(step.Asks.PromoteTimeout, risk.DefaultPromoteTimeout):
			return lagging.Err
		case isLagging:
			graceBegan = time.Now()
			explain("until " + lagging.Until)
		case err == nil || time.Since(graceBegan) >= patience:
			return withoutWarnings(err)
		default:
			explain("for a problem to clear: " + problem.ProblemsOf(err)[0].Message)
		}

		for _, name := range node.LostNodes(err) {
			r.dropNode(name)
		}
		if !pauseFor(ctx, min(retryPause+waited/2, 10*time.Second)) {
			return ctx.Err()
		}
	}
}

// recheckPatience returns how long recheck waits for an objection to go away.
func (r *run) recheckPatience(step node.Step) time.Duration {
	work := step.Compares
	comparesOnlyResources := work != nil && work.RollsBack && len(work.Guests) == 0
	if comparesOnlyResources && len(r.entry.Plan.Stops) == 0 {
		return r.grace() / 3 // Pacemaker is idle, and nothing has restarted
	}
	return 2 * r.grace()
}

// connectedNodes returns those of the nodes that are connected, or can be connected again.
func (r *run) connectedNodes(ctx context.Context, names ...string) map[string]node.Node {
	var mu sync.Mutex
	nodes := map[string]node.Node{}
	_ = node.Each(names, func(name string) error { // the verdict does not count on a node that is missing
		n, err := r.node(ctx, name)
		if err == nil {
			mu.Lock()
			defer mu.Unlock()
			nodes[name] = n
		}
		return err
	})
	return nodes
}

// withoutWarnings returns nil for an error that has only warnings.
func withoutWarnings(err error) error {
	if problem.ProblemsOf(err).Err() == nil {
		return nil
	}
	return err
}
