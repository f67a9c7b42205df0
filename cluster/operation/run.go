package operation

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/progress"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/operation/watch"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// This file is the main path of an operation, from top to bottom: Run, the loop over the steps, and
// what happens when a step fails. It continues in rollback.go.

// Executor runs plans, and rolls them back if a step fails.
type Executor struct {
	// Connect connects to a node again after its connection was lost.
	Connect func(ctx context.Context, n node.PlanNode) (node.Node, error)
	// Report receives progress and warnings. If it is nil, nothing is reported.
	Report progress.Reporter
	// Complete completes the commands in warnings. It may be nil.
	Complete howto.CompleteCommand
	// User and Host are the person and the machine that run clusterctl. The lock
	// and the journal name them.
	User, Host string
	// Grace is how long a rollback waits for a lost node, and at its end for members, links
	// and quorum to return. The start of Pacemaker waits as long for its node to join. 0 means 30 s.
	Grace time.Duration
	// Hook runs the admin's own check for a node, at the moment that Step.Hook names. It may be nil.
	Hook func(ctx context.Context, moment, node string) error
	// Recheck judges the cluster again for a step with StopToRecheck or Compares, or for one that migrates
	// guests back. An error fails the step, and warnings only delay it. It may be nil.
	Recheck func(ctx context.Context, p *node.Plan, s node.Step, nodes map[string]node.Node) error
	// LookAround reads the whole cluster again, and returns the facts of the nodes that answer. The Executor
	// calls it if an act could cause a split brain with nodes that take no part in the plan. It may be nil.
	LookAround func(ctx context.Context, p *node.Plan) []*node.Facts
	// LeftUndone is called if the operation goes on although a step has failed that is a part of its job. It may be nil.
	LeftUndone func(problem.Problems)
	// Accept has words of --accept, in addition to those of the plan, for the harms that show only during the run.
	Accept []string
	// Overwrite lets Resume and Undo overwrite other people's changes that cannot be merged. The
	// nodes keep copies.
	Overwrite bool
}

// run is one execution or rollback of an operation.
type run struct {
	*session.Session // its connections and reports
	executor         *Executor
	work             *watch.Watch // everything that concerns resources, guests and storage; without them, it only passes acts on

	planned *node.Plan // the plan in the journal; Entry.Plan may also contain other people's changes

	// Set only when an interrupted operation is resumed or undone.
	op          *Operation
	repeatsUpTo int // if a drain or a wait is repeated: the last step that an earlier run began

	ended           map[string]node.Phase // other operations that are over, although some journals do not say so
	hasChangedVotes bool                  // this run has sent a step that changes votes or membership
	startedCorosync time.Time             // when this run has last started corosync; zero: never
	hasJustFailed   bool                  // the nodes reported a failure of a step that no earlier run had sent

	undoneLock sync.Mutex
}

// Run executes plan on nodes, which must contain every node of the plan. If it returns nil, every
// step was executed and verified.
//
// With *UndoneError, the operation failed and was rolled back, and the nodes were verified to be
// as before. With *UnfinishedOpError, it could not be rolled back everywhere, the rollback has
// not restored the cluster, or too few journals record the success. With any other error nothing was
// changed, unless the error says that another clusterctl has ended the operation.
func (x *Executor) Run(ctx context.Context, plan *node.Plan, nodes map[string]node.Node) error {
	r := x.newRun(x.newEntry(plan), nodes)
	defer r.Close()
	plan.OperationID = r.Entry.ID

	if err := r.lock(ctx); err != nil {
		return err
	}
	if err := r.checkUnchanged(ctx); err != nil {
		return err
	}
	if err := r.getCertificates(ctx); err != nil {
		return err
	}
	if err := r.begin(ctx); err != nil {
		r.retireEntries(ctx)
		return err
	}

	return r.runSteps(ctx, 0, nil)
}

func (x *Executor) newRun(e node.Entry, nodes map[string]node.Node) *run {
	r := &run{executor: x, planned: e.Plan}
	r.Session = session.New(e, nodes, session.Options{
		Connect:     x.Connect,
		IsMachineOf: r.isMachineOf,
		Report:      x.Report,
		Complete:    x.Complete,
		User:        x.User,
		Host:        x.Host,
		Grace:       x.Grace,
	})
	r.work = watch.New(r.Session, x.Recheck, r.sendStep)
	return r
}

// isMachineOf reports whether a machine is the node that the plan means by name.
func (r *run) isMachineOf(name string, f *node.Facts) bool {
	if r.op != nil {
		return r.op.IsMachineOf(name, f)
	}
	return r.Entry.IsMachineOf(name, f)
}

// runSteps runs the steps from index first on, and then closes the journal. skips may be nil.
func (r *run) runSteps(ctx context.Context, first int, skips func(node.Step) bool) error {
	for i := first; i < len(r.Entry.Plan.Steps); i++ {
		step := r.Entry.Plan.Steps[i]
		if skips != nil && skips(step) {
			continue
		}

		ended := r.ReportStep(withTitle(step), isLastOfPhase(r.Entry.Plan.Steps, i))
		r.noteWaitAfterCommit(ctx, i)
		err := r.runStep(ctx, i)
		ended(err)

		if err != nil {
			return r.endAfterFailure(ctx, i, err)
		}
	}

	return r.recordSuccess(ctx)
}

// runStep sends the step with this index to its nodes, and waits for its effect.
func (r *run) runStep(ctx context.Context, i int) error {
	step := r.Entry.Plan.Steps[i]
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := r.work.BeforeStep(ctx, i); err != nil {
		return err
	}

	endWatch := r.work.DuringStep(ctx, step)
	err := r.sendStep(ctx, step)
	err = endWatch(err)
	if op.HasEffect(step.Do.Ops, op.BeginsCorosync) {
		r.startedCorosync = time.Now()
	}
	if step.Do.Soft {
		err = r.goOnDespite(ctx, step, err)
	}
	if err != nil {
		return err
	}

	if err := r.work.AfterStep(ctx, i); err != nil {
		return err
	}
	if err := r.runHook(ctx, step); err != nil {
		return err
	}
	if err := r.work.CompareWork(ctx, step); err != nil {
		return err
	}
	return r.awaitPostcondition(ctx, step)
}

// goOnDespite turns the failure of a soft step into a warning. Unless the step only waits for other people's tasks, the job is
// then incomplete.
func (r *run) goOnDespite(ctx context.Context, step node.Step, failure error) error {
	if failure == nil || ctx.Err() != nil || step.Do.HasOp(op.KindAwaitTasks) {
		return r.WarnInstead(ctx, failure)
	}

	for _, p := range problem.ProblemsOf(failure) {
		if op.Means(op.RevokesAccess, step.Do.Ops...) {
			p.Code = problem.CodeLeftover
			p.SetRemedy(howto.Join(p.Remedy, howto.Step("Finish the step by hand", howto.Tool("help", string(problem.CodeLeftover)))))
		}
		r.leaveUndone(p)
	}
	return nil
}

// leaveUndone reports a part of the job that could not be done. Nodes may do that at the same time.
func (r *run) leaveUndone(p problem.Problem) {
	r.undoneLock.Lock()
	defer r.undoneLock.Unlock()

	undone := problem.Problems{p.AsUndone()}
	r.WarnOf("warning: ", undone)
	if r.executor.LeftUndone != nil {
		r.executor.LeftUndone(undone)
	}
}

// awaitPostcondition waits until the members see the state that the step is meant to produce.
func (r *run) awaitPostcondition(ctx context.Context, step node.Step) error {
	post := step.Do.Postcondition
	switch {
	case post == nil:
		return nil
	case post.Steady > 0:
		return r.awaitSteady(ctx, *post)
	case post.Most:
		return r.awaitMost(ctx, *post)
	}

	answers, err := r.awaitMembers(ctx, *post, r.watchedDuring(step.Do))
	if err != nil {
		return err
	}
	if !r.needsSecondReload(ctx, step.Do, answers) {
		return nil
	}

	if err := r.sendStep(ctx, step); err != nil {
		return err
	}
	return r.await(ctx, *post)
}

// endAfterFailure ends a run after the step with index failed has returned cause. It first restores
// the services that are down. Then it rolls the operation back, except in two cases that leave it open
// for the admin: a pause, and a rollback that is too dangerous after a fencing.
func (r *run) endAfterFailure(ctx context.Context, failed int, cause error) error {
	if ctx.Err() != nil {
		cause = context.Cause(ctx)
	}
	if errors.Is(cause, node.ErrOver) {
		return r.endedByOther()
	}

	step := r.Entry.Plan.Steps[failed]
	last := max(failed, r.repeatsUpTo) // the last step that any run has begun
	isFirstRun := r.op == nil
	r.hasJustFailed = isFirstRun && ctx.Err() == nil && !node.MayWorkLater(cause)

	keepsNodeDrained := r.work.Recover(ctx, failed, cause, r.pausesAt(failed))
	if keepsNodeDrained || r.pausesForResume(failed, last) {
		cause = r.work.Explain(cause)
		cause = r.explainLostMajority(ctx, failed, cause)
		return r.pausedError(step, r.withSplitBrain(ctx, cause))
	}
	if ctx.Err() != nil {
		r.awaitInterrupted(ctx, step)
	}

	_, commitPoint := r.Entry.Plan.FirstToUndo(last)
	if r.wouldStopNodesAfterFencing(last) {
		return r.unfinishedError(r.withSplitBrain(ctx, r.work.Explain(cause)), nil, commitPoint)
	}

	rollbackErr := r.rollBack(ctx, last, earlierRollback{})
	if errors.Is(rollbackErr, node.ErrOver) {
		return r.endedByOther()
	}

	cause = r.withSplitBrain(ctx, r.work.Explain(cause))
	if rollbackErr != nil {
		return r.unfinishedError(cause, rollbackErr, commitPoint)
	}
	return &UndoneError{Cause: cause, CommitPoint: commitPoint}
}

// pausesForResume reports whether a failure pauses the operation instead of rolling it back.
// failed is below last if a resumed run has failed in a step that it repeats.
func (r *run) pausesForResume(failed, last int) bool {
	repeatsForPausedStep := watch.GuardsNextStep(r.Entry.Plan.Steps[failed]) && r.pausesAt(last)
	return r.pausesAt(failed) || repeatsForPausedStep
}

// pausesAt reports whether a failure of the step with this index leaves the operation open.
func (r *run) pausesAt(i int) bool {
	plan := r.Entry.Plan
	step := plan.Steps[i]

	// A failed power-off cannot be rolled back, and no rollback brings back a resource that is missing
	// at the end.
	isFinalComparison := step.Compares != nil && !step.Compares.RollsBack
	if op.Means(op.StaysOpen, step.Do.Ops...) || isFinalComparison {
		return true
	}

	// Until a step with an undo has begun, nothing is lost by ending the operation.
	return plan.Pauses && slices.ContainsFunc(plan.Steps[:i+1], func(s node.Step) bool { return len(s.Undo) > 0 })
}

// wouldStopNodesAfterFencing reports whether a node was fenced, and a rollback from this step would stop more nodes.
func (r *run) wouldStopNodesAfterFencing(last int) bool {
	if !r.work.HasFenced() {
		return false
	}

	stopsNodes := func(a node.Act) bool { return op.Means(op.RestartsUnit|op.StopsUnit, a.Ops...) }
	return slices.ContainsFunc(stepsToUndo(r.Entry.Plan, last), func(s node.Step) bool {
		return slices.ContainsFunc(s.Undo, stopsNodes)
	})
}

// joinTime is how long a rollback gives a corosync that has just started to join the others.
const joinTime = 10 * time.Second

// awaitInterrupted waits for an interrupted step that must end before the rollback begins. No
// file may change during a reload, and a package manager can take longer than a rollback may.
func (r *run) awaitInterrupted(ctx context.Context, step node.Step) {
	switch {
	case step.Class == node.ClassReload:
		r.awaitLastCommand(ctx, step, 20*time.Second)
	case op.Means(op.RunsPackageManager, step.Do.Ops...):
		ended := r.Report("wait for the package manager to finish")
		r.awaitLastCommand(ctx, step, op.TimeLimit(step.Do.Ops...))
		ended(nil)
	case step.Class == node.ClassStart && step.Do.Postcondition != nil && slices.ContainsFunc(step.Undo, node.Act.StopsVoters):
		// If the node joined while the rollback was stopping it, it would leave the others expecting its vote.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), joinTime)
		defer cancel()
		_ = r.await(ctx, node.Postcondition{Members: step.Do.Postcondition.Members, Deadline: joinTime}) // the rollback counts the votes either way
	}
}

// awaitLastCommand waits until a step has ended on its nodes. It relies on node.Node answering
// ReadRuntime only after its previous command has ended.
func (r *run) awaitLastCommand(ctx context.Context, step node.Step, limit time.Duration) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	_ = node.Each(step.Do.Nodes, func(name string) error { // the rollback finds out what is wrong with the node
		_, err := r.ReadRuntime(ctx, name)
		return err
	})
}
