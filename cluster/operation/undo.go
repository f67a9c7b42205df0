package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
)

// A rollback goes through the acts of Step.Undo, from the last step that was begun
// back to the first. Each act is a short loop:
//
//  1. Look: ask all nodes at once what corosync reports (lookAtNodes).
//  2. Decide from that, without asking again: what is left of the act (remainingAct),
//     and whether it is safe now (checkAct). These functions are in undo_decide.go.
//  3. Carry it out. If a connection is lost, begin again with the look.
//  4. Wait until the nodes see the effect (awaitEffect).
//
// A node that does not answer is waited for, and then left out. The others are rolled
// back without it if it cannot run as a member meanwhile. In any other case that is
// not safe the rollback stops, and `op undo` continues when the nodes are back.
//
// At the end the nodes are compared with their state from before: see restored.go.

// undoing is a run that is being rolled back.
type undoing struct {
	undoState
	run   *run
	grace time.Duration // how long to wait for a node that does not answer

	restarted sync.Map // has the names of the nodes on which the current act has stopped pacemaker, to restart corosync

	mu sync.Mutex // for what the nodes of an act note in undoState at the same time
}

// undoSteps rolls back the steps from index last down to the last commit point
// (Step.Stands), and then closes the journal. It has a deadline of its own. It returns nil
// only if it has seen that the cluster is as it was.
//
// If late is not nil, the other nodes were rolled back before, and only these nodes
// get back their files. Corosync is not started on them, since the cluster may have a
// newer configuration by now.
//
// Nodes whose journal was not read take no part, because nobody knows what to roll
// back there.
func (r *run) undoSteps(ctx context.Context, last int, late []string) error {
	plan := r.entry.Plan
	first, _ := plan.FirstToUndo(last)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoLimit(plan.Steps[first:last+1], r.moreTime()))
	defer cancel()
	u := r.newUndoing(last, late)
	if err := u.keepForeignChanges(ctx, first); err != nil {
		return u.withLostNodes(err)
	}
	steps := stepsToUndo(u.plan, last)
	for i, step := range steps {
		ended := r.reportStep(wordedAsUndo(plan, step, u.describeLeftOut(step)), isLastOfPhase(steps, i))
		err := u.undoStep(ctx, step)
		ended(err)
		if err != nil {
			return u.withLostNodes(err)
		}
	}
	seen := r.askNodes(ctx, u.presentNodes())
	if err := u.checkLostNodes(seen); err != nil { // a member was not rolled back, so the journal stays open
		return u.withLostNodes(err)
	}
	u.awaitServices(ctx, steps)
	return u.finish(ctx)
}

// describeLeftOut names the nodes of a step that do not answer, as the end of its description.
func (u *undoing) describeLeftOut(step node.Step) string {
	absent := withoutNames(step.Do.Nodes, u.presentNodes())
	if len(absent) == 0 || u.late != nil {
		return ""
	}
	return " (skipped on " + problem.AndList(absent) + ": no answer)"
}

func (r *run) newUndoing(last int, late []string) *undoing {
	plan := r.entry.Plan
	state := undoState{plan: plan, last: last, logs: r.logs, late: late, leftOut: map[string]bool{}, keptInMaintenance: map[string]error{}}
	u := &undoing{run: r, grace: r.grace() + plan.TrialTime(), undoState: state}
	if r.logs != nil {
		for _, name := range r.unreadNodes() {
			u.leftOut[name] = true
		}
	}
	return u
}

// grace returns Executor.Grace, or its default.
func (r *run) grace() time.Duration { return cmp.Or(r.Grace, 30*time.Second) }

// finish compares the nodes with their state from before, and closes the journal. It closes the
// journal also if they differ: there is nothing left to undo, and an open operation would block
// the commands that repair the cluster.
func (u *undoing) finish(ctx context.Context) error {
	differences := u.findDifferences(ctx)
	if len(differences) == 0 {
		differences = u.findServicesDown(ctx)
	}
	if err := u.run.endJournal(ctx, node.Undone, u.leftOut); err != nil || len(u.lost) > 0 {
		return u.withLostNodes(node.JoinErrors(err, differences.Err()))
	}
	for _, name := range withoutNames(u.plan.NodeNames(), u.presentNodes()) {
		differences.Add(problem.CodeNotRestored, name, u.howToRollBackLater(name), "it does not answer, so it was not rolled back")
	}
	return differences.Err()
}

func (u *undoing) howToRollBackLater(name string) string {
	remedy := "when it is back: " + problem.ToolCommand("op", "undo", u.run.entry.ID)
	if was := u.plan.Seen[name]; was.Version > 0 || was.Baseline != nil && was.Baseline.IsInCluster {
		remedy += "; if it is dead for good: " + problem.ToolCommand("delnode", "--offline", name)
	}
	return remedy
}

// withLostNodes adds to err the nodes that were lost during the rollback.
func (u *undoing) withLostNodes(err error) error {
	return node.JoinErrors(append([]error{err}, u.lost...)...)
}

func (u *undoing) undoStep(ctx context.Context, step node.Step) error {
	for i, act := range step.Undo {
		what, name := "undo: "+step.What, actName(step, i)
		if act.HasOp(op.KindAwaitTasks) && u.restartsNothing(step.Undo[i+1:]) {
			continue
		}
		if err := u.guardUndrain(ctx, act); err != nil {
			return err
		}
		err := u.undoAct(ctx, what, name, act)
		if err = cmp.Or(err, u.restartPacemaker(ctx, what, name)); err != nil {
			return err
		}
	}
	return nil
}

// actName returns the name of an undo act in the journal.
func actName(step node.Step, i int) string { return fmt.Sprintf("%s/%d", step.ID, i) }

// errUndoTimeout reports that a rollback has reached its deadline: see undoLimit.
var errUndoTimeout = errors.New("the rollback has timed out")

// maxLosses is how often an act may lose connections before these nodes are left out.
const maxLosses = 3

// undoAct carries out one act of a rollback. If it fails, the rollback must stop.
func (u *undoing) undoAct(ctx context.Context, what, name string, act node.Act) error {
	deadline := time.Now() // for an act that is not safe now
	if act.Want != nil {
		deadline = deadline.Add(act.Want.Deadline + u.run.moreTime())
	}
	var done []string // nodes that have carried it out
	for losses, isPacemakerStopped := 0, false; ; {
		seen := u.lookAtNodes(ctx)
		if ctx.Err() != nil { // nodes that had no time to answer look as if nothing were left to do there
			return errUndoTimeout
		}
		left := u.remainingAct(name, act, seen)
		left.Nodes = withoutNames(left.Nodes, done)
		if stopsDeviceAlone(left) {
			if err := checkVotesWithoutDevice(u.plan, left, seen); err != nil && left.Soft {
				u.run.warnOf("warning: ", err)
				left.Ops = withoutOps(left.Ops, op.StopsDevice)
			} else if err != nil {
				return err
			}
		}
		err := u.checkAct(act, left, seen)
		expired := time.Now().After(deadline)
		switch {
		case err == nil && !isPacemakerStopped && left.StopsVoters() && actHas(left, op.RestartsUnit):
			// Pacemaker can take minutes to stop, so the votes are counted again afterwards.
			if err = u.stopPacemaker(ctx, what, name, left); err != nil {
				return err
			}
			isPacemakerStopped = true
			continue
		case err == nil:
			if err = u.run.runAct(ctx, backward{u, seen}, node.Step{ID: name, What: what, Do: left}); err == nil {
				return u.awaitEffect(ctx, left)
			}
			if len(node.NodesWhere(err, func(e *problem.NodeError) bool { return !node.MayWorkLater(e) })) > 0 {
				return err // a node answers, but cannot do it
			}
			done = append(done, withoutNames(left.Nodes, node.NamedNodes(err))...)
			if losses++; losses == maxLosses {
				u.leaveOut(err)
			}
		case expired && errors.Is(err, errNoQuorum):
			u.noQuorum = true // there is no quorum to lose
		case expired:
			return err
		}
		if !pauseFor(ctx, pollLast) {
			return cmp.Or(err, errUndoTimeout)
		}
	}
}

// pauseFor waits for a while. It returns false if ctx has ended.
func pauseFor(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// lookAtNodes asks all nodes that take part. It waits for nodes that do not answer. If they
// stay away, it leaves them out of the rollback.
func (u *undoing) lookAtNodes(ctx context.Context) sighting {
	for {
		var seen sighting
		_ = retryIfSlow(len(u.plan.Nodes), func() error { seen = u.run.askNodes(ctx, u.presentNodes()); return nil })
		silent := seen.silentNodes()
		if len(silent) == 0 || ctx.Err() != nil {
			return seen
		}
		u.leaveOut(node.Each(silent, func(name string) error {
			return node.WrapStepError(name, "undo", u.awaitAnswer(ctx, name, seen[name].err))
		}))
	}
}

// awaitAnswer waits until a node answers again. err is why it has not answered.
func (u *undoing) awaitAnswer(ctx context.Context, name string, err error) error {
	for began := time.Now(); time.Since(began) < u.grace && pauseFor(ctx, 500*time.Millisecond); {
		if node.LostConnection(err) {
			u.run.dropNode(name)
		}
		if _, err = u.run.readRuntime(ctx, name); err == nil || node.IsNotRunning(err) {
			return nil
		}
	}
	return err
}

// leaveOut leaves the nodes that err names out of the rollback.
func (u *undoing) leaveOut(err error) {
	for _, name := range node.NamedNodes(err) {
		u.run.dropNode(name)
		u.leftOut[name] = true
	}
	if err != nil {
		u.lost = append(u.lost, err)
	}
}

// awaitEffect waits until the nodes see the effect of an act. Nodes that are lost
// meanwhile or run no corosync are not waited for: they have their files, and can be
// started later.
func (u *undoing) awaitEffect(ctx context.Context, act node.Act) error {
	if act.Want == nil {
		return nil
	}
	for {
		seen := u.lookAtNodes(ctx)
		if ctx.Err() != nil { // without answers, no member would be left to wait for
			return errUndoTimeout
		}
		err := u.run.await(ctx, u.remainingWant(*act.Want, seen))
		if len(node.LostNodes(err))+len(node.StoppedNodes(err)) == 0 || ctx.Err() != nil {
			return err
		}
	}
}
