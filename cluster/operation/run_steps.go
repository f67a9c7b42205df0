package operation

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
)

// This file is the executor's main path, from top to bottom. For each step it checks the guards, has the nodes carry out
// its act (run_act.go), and waits for the effect. run_failure.go takes over if a step fails.

// runSteps carries out the steps from index first on.
func (r *run) runSteps(ctx context.Context, first int, skips func(node.Step) bool) error {
	for i := first; i < len(r.entry.Plan.Steps); i++ {
		step := r.entry.Plan.Steps[i]
		if skips != nil && skips(step) {
			continue
		}
		ended := r.reportStep(withTitle(step), isLastOfPhase(r.entry.Plan.Steps, i))
		r.noteWaitAfterCommit(ctx, i)
		err := r.runStep(ctx, i)
		ended(err)
		if err == nil {
			continue
		}
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		if errors.Is(err, node.ErrOver) {
			return r.endedByOther()
		}
		return r.endAfterFailure(ctx, i, err)
	}
	return r.endJournal(ctx, node.Done, nil)
}

// runStep carries out the step with this index, and waits for its effect.
func (r *run) runStep(ctx context.Context, i int) error {
	step := r.entry.Plan.Steps[i]
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := r.askAgain(ctx, step); err != nil {
		return err
	}
	r.watchBefore(ctx, i)
	endWatch := r.watchStop(ctx, step)
	err := endWatch(r.carryOut(ctx, step))
	if step.Do.Soft {
		err = r.warnInstead(ctx, err)
	}
	if err == nil {
		err = r.awaitGuests(ctx, step)
	}
	if err == nil {
		err = r.awaitArrival(ctx, i)
	}
	if err == nil {
		err = r.runHook(ctx, step)
	}
	if err == nil {
		err = r.compareWork(ctx, step)
	}
	if err != nil || step.Do.Want == nil {
		return err
	}
	if step.Do.Want.Steady > 0 {
		return r.awaitSteady(ctx, *step.Do.Want)
	}
	if step.Do.Want.Most {
		return r.awaitMost(ctx, *step.Do.Want)
	}
	said, err := r.awaitMembers(ctx, *step.Do.Want)
	if err != nil || !r.needsSecondReload(ctx, step.Do, said) {
		return err
	}
	if err := r.carryOut(ctx, step); err != nil {
		return err
	}
	return r.await(ctx, *step.Do.Want)
}

// carryOut has all nodes of a step carry it out at once. If one node is enough
// (Act.One), it asks one node after the other, until it has reached one.
func (r *run) carryOut(ctx context.Context, step node.Step) error {
	if !step.Do.One {
		if err := r.guardAct(ctx, step.Do); err != nil {
			return err
		}
		return r.runAct(ctx, forward{r}, step)
	}
	var err error
	for _, name := range step.Do.Nodes {
		if err := r.guardAct(ctx, step.Do); err != nil { // checked again for each node that is tried
			return err
		}
		attempt := step
		attempt.Do.Nodes = []string{name}
		if err = r.runAct(ctx, forward{r}, attempt); err == nil || !node.MayWorkLater(err) {
			return err
		}
		r.dropNode(name)
	}
	return err
}

// noteWaitAfterCommit notes the step with this index in the journals if it waits for pacemaker right after a
// commit point. A wait is otherwise noted only when it is over, and op undo would not know of the commit point.
func (r *run) noteWaitAfterCommit(ctx context.Context, i int) {
	steps := r.entry.Plan.Steps
	if i == 0 || steps[i-1].Stands == "" || !actHas(steps[i].Do, op.WaitsForPacemaker) {
		return
	}
	_ = node.Each(steps[i].Do.Nodes, func(name string) error { // the step finds out what is wrong with a node
		n, err := r.node(ctx, name)
		if err != nil {
			return err
		}
		return n.Do(ctx, r.entry.ID, node.Note{Phase: node.Doing, Step: steps[i].ID}, nil, stepTimeout)
	})
}

// warnInstead reports err as a warning and returns nil. If ctx has ended, it
// returns err.
func (r *run) warnInstead(ctx context.Context, err error) error {
	if err == nil || ctx.Err() != nil {
		return err
	}
	r.warnOf("warning: ", err)
	return nil
}

// endJournal closes the journal. First every node notes that the operation is over.
// Then every node removes it from its open operations.
//
// If a node is offline, none of them does the second part. So that node can find
// out later how the operation ended. without are nodes on which the operation is
// not over.
func (r *run) endJournal(ctx context.Context, phase node.Phase, without map[string]bool) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
	defer cancel()
	var mu sync.Mutex
	away := len(without) > 0
	err := node.Each(r.names(), func(name string) error {
		if without[name] {
			return nil
		}
		n, err := r.node(ctx, name)
		if err == nil {
			err = n.End(ctx, r.entry.ID, phase)
		}
		if err == nil {
			return nil
		}
		mu.Lock()
		defer mu.Unlock()
		away = true
		return node.WrapError(name, err)
	})
	for _, p := range problem.ProblemsOf(err) {
		r.warn(fmt.Sprintf("%s: does not know yet that the operation is over (%s); later: %s",
			p.Node, p.Message, problem.ToolCommand("-H", p.Node, "op", "resume", r.entry.ID)))
	}
	if away {
		return nil
	}
	err = node.Each(r.names(), func(name string) error { return node.WrapError(name, r.nodes[name].Retire(ctx, r.entry.ID)) })
	r.warnOf("", err)
	return nil
}
