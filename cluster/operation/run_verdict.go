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

// recheckStop asks whether the nodes of a step may still go out of service. A run asks once in each turn: at its first
// step, or at the one with which it is resumed. It also asks before a power-off, whose script checks nothing.
func (r *run) recheckStop(ctx context.Context, step node.Step) error {
	if step.Asks == nil || slices.Equal(step.Asks.Nodes, r.askedAbout) && !step.Do.HasOp(op.KindPowerOff) {
		return nil
	}
	r.askedAbout = step.Asks.Nodes
	// A reboot may be over by now, and an update must be finished. Their scripts check that the node is still drained.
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

// recheck calls Executor.Recheck until that has no objection. A node that has just come back needs a moment. The standby of
// a promoted resource may need much longer, and has a limit of its own.
func (r *run) recheck(ctx context.Context, step node.Step) error {
	if r.Recheck == nil {
		return nil
	}
	began, explain := time.Now(), r.explainChanges()
	patience := 2 * r.grace()
	if w := step.Compares; w != nil && w.RollsBack && len(w.Guests) == 0 && len(r.entry.Plan.Stops) == 0 {
		patience = r.grace() / 3 // Pacemaker is idle, and nothing has restarted
	}
	for graceBegan := began; ; {
		err := r.Recheck(ctx, r.entry.Plan, step, r.connectedNodes(ctx, r.names()...))
		waited := time.Since(began)
		switch lagging, isLagging := errors.AsType[*risk.NoSuccessorError](err); {
		case isLagging && waited >= cmp.Or(step.Asks.PromoteTimeout, risk.DefaultPromoteTimeout):
			return lagging.Err
		case isLagging:
			graceBegan = time.Now()
			explain("until " + lagging.Until)
		case err == nil || time.Since(graceBegan) >= patience:
			return withoutWarnings(err)
		default:
			explain("for this to pass: " + problem.ProblemsOf(err)[0].Message)
		}
		for _, name := range node.LostNodes(err) {
			r.dropNode(name)
		}
		if !pauseFor(ctx, min(retryPause+waited/2, 10*time.Second)) {
			return ctx.Err()
		}
	}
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
