// Package watch looks after the work that runs on a cluster while an operation changes it: Pacemaker's resources,
// the guests of Proxmox VE, and Ceph. It is all that the executor knows of them.
//
// No forecast is complete, so a [Watch] sees what becomes of the services in each step. It fails a step that causes an
// outage which the plan has not announced, and brings the services back. On a cluster without workloads, and in
// a step that does not concern them, it only passes the step on.
//
// This file has what the executor calls, in the order of a run that fails and is rolled back. workload.go has the
// interfaces behind it, and the files that are named after a workload implement them.
package watch

import (
	"context"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/operation/verify"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Recheck is operation.Executor.Recheck.
type Recheck func(ctx context.Context, p *node.Plan, s node.Step, nodes map[string]node.Node) error

// SendFunc runs step.Do on its nodes. step.ID is its name in their journals.
type SendFunc func(ctx context.Context, step node.Step) error

// Sender is the way from an act to its nodes.
type Sender struct {
	Send      SendFunc
	Reachable []string // the nodes that may be asked; the others count as silent
	// Undoes is set in a rollback, which skips what a workload refuses, because later acts may have services to start.
	// Verify then reports what is missing. In a step, every refusal fails the act.
	Undoes bool
}

// Watch watches the workloads during one run of an operation.
type Watch struct {
	*session.Session
	judge    Recheck // may be nil
	sendStep SendFunc

	pacemaker *pacemaker
	pve       *pve
	workloads []workload
	manager   manager // the workload that moves services in this cluster

	rechecked []string   // the nodes of the turn for which this run has called judge
	move      *move      // the latest one
	recovery  *recovery  // nil until a step fails, or op undo begins
	undoMu    sync.Mutex // several nodes may fail an undo act at once
}

// New returns the Watch of a run. sendStep must check that a step costs no quorum, and pass it through [Watch.Send].
func New(s *session.Session, recheck Recheck, sendStep SendFunc) *Watch {
	w := &Watch{Session: s, judge: recheck, sendStep: sendStep, move: newMove(s.Entry.Plan)}
	w.pacemaker = &pacemaker{Watch: w, services: newResources(w.move)}
	w.pve = &pve{Watch: w, migratedAt: time.Now(), heldInMaintenance: map[string]error{}}
	w.workloads = []workload{w.pacemaker, w.pve, &ceph{}}

	w.manager = w.pve
	if s.Entry.Plan.Pacemaker != nil {
		w.manager = w.pacemaker
	}
	return w
}

// BeforeStep refuses the step with this index if its nodes may no longer go out of service. If the step moves services, it
// records where they run.
func (w *Watch) BeforeStep(ctx context.Context, i int) error {
	step := w.Entry.Plan.Steps[i]
	if err := w.recheckStop(ctx, step); err != nil {
		return err
	}
	w.pve.noteMigration(step)
	return w.watchBefore(ctx, i)
}

// DuringStep watches for a fencing while a step stops the cluster manager. Pass the step's error to end, which returns it
// unchanged unless a node was lost or fenced in such a step.
func (w *Watch) DuringStep(ctx context.Context, step node.Step) (end func(error) error) {
	return w.pacemaker.watchStop(ctx, step)
}

// Send passes a step or an undo act through all workloads to via.Send. Guests return only to nodes that can run them, and
// Pacemaker starts only on nodes that have joined the others. Any other act passes unchanged.
func (w *Watch) Send(ctx context.Context, step node.Step, via Sender) error {
	for _, work := range w.workloads { // each wraps those before it, so the last one sees the act first
		next := via
		via.Send = func(ctx context.Context, step node.Step) error { return work.send(ctx, step, next) }
	}
	return via.Send(ctx, step)
}

// BeforeOps returns those of the Ops that a node may run. It first waits for the cluster manager, if they ask for that.
// Only a rollback leaves any out: it starts nothing on a fenced node, and no Pacemaker on one that has not joined.
func (w *Watch) BeforeOps(ctx context.Context, n node.Node, phase node.Phase, ops []op.Op, limit time.Duration) ([]op.Op, error) {
	p := w.pacemaker
	if phase == node.Undoing {
		ops = p.withoutForbiddenStarts(n.Name(), ops)
		p.notePacemakerRestart(ctx, n.Name(), ops)
	}
	return ops, p.adviseIfUnjoined(n.Name(), p.awaitPacemakerFor(ctx, n, ops, limit))
}

// AfterStep waits until the services that the step with this index has moved are running, and fails if they stay down.
func (w *Watch) AfterStep(ctx context.Context, i int) error { return w.manager.awaitMoves(ctx, i) }

// CompareWork fails if something that ran before the plan does not run at its end.
func (w *Watch) CompareWork(ctx context.Context, step node.Step) error {
	if step.Compares == nil {
		return nil
	}
	return w.recheck(ctx, step)
}

// Recover brings back the services that are down after the step with index failed has returned cause. pauses is set if
// no rollback will follow. If one does, and no services were being moved, Recover leaves everything to it.
//
// It reports whether a node must stay drained, which rules out a rollback.
func (w *Watch) Recover(ctx context.Context, failed int, cause error, pauses bool) (keepsNodeDrained bool) {
	w.recovery = w.newRecovery(ctx)
	w.recovery.restoreServices(ctx, failed, cause, pauses)
	return w.recovery.keepsNodeDrained
}

// BeginUndo takes the place of Recover in op undo. begun are the steps that earlier runs have begun.
func (w *Watch) BeginUndo(ctx context.Context, begun []node.Step) {
	w.recovery = w.newRecovery(ctx)
	w.move.hasMoved = slices.ContainsFunc(begun, func(s node.Step) bool { return op.Means(op.MovesWork|op.AdmitsWork, s.Do.Ops...) })
}

// HasFenced reports whether a node of the plan was fenced during this run.
func (w *Watch) HasFenced() bool { return slices.ContainsFunc(w.Names(), w.pacemaker.isFenced) }

// NoteStopped records for Explain that a refused rollback leaves these members stopped.
func (w *Watch) NoteStopped(names []string) {
	if len(names) > 0 && w.recovery != nil {
		w.recovery.lost.Add(problem.CodeInactive, "", howto.None,
			"cluster services will stay down on %s until the rollback can continue", problem.NamesOrCount(names))
	}
}

// CheckUndo refuses an undo act that would lose data by ending a drain. present are the nodes that take part in the rollback.
func (w *Watch) CheckUndo(ctx context.Context, act node.Act, present []string) error {
	return w.pacemaker.guardUndrain(ctx, act, present)
}

// StopManager stops the cluster manager on the nodes of an undo act that is about to restart corosync.
func (w *Watch) StopManager(ctx context.Context, restart node.Step, via Sender) error {
	return w.pacemaker.stopPacemaker(ctx, restart, via)
}

// ManagerRestart returns the act that starts the cluster manager again wherever the undo act with this id has stopped it.
// Usually it has no nodes.
func (w *Watch) ManagerRestart(id string) (restartID string, restart node.Act) {
	return pacemakerActID(id), w.pacemaker.takeRestart()
}

// NoteFailedUndo records for Verify that an optional undo act has failed on a node.
func (w *Watch) NoteFailedUndo(name string, step node.Step) {
	w.undoMu.Lock()
	defer w.undoMu.Unlock()
	for _, work := range w.workloads {
		work.noteFailedUndo(name, step)
	}
}

// AwaitRecovery waits at the end of a rollback if services are down, because the nodes that it has brought back may still be
// starting them. last is the last step that was undone.
func (w *Watch) AwaitRecovery(ctx context.Context, last node.Step, via Sender) {
	w.recovery.awaitServices(context.WithoutCancel(ctx), "", func(act node.Act, what string) {
		repair := node.Step{ID: last.ID + cancelDrainSuffix, What: what, Do: act}
		w.WarnOf("warning: ", w.Send(ctx, repair, via))
	})
}

// Unjoined returns the nodes on which the rollback has not started the cluster manager, because they had not joined.
func (w *Watch) Unjoined() []string { return w.pacemaker.unjoined }

// Verify adds to a comparison what the rollback has left different in the workloads.
func (w *Watch) Verify(ctx context.Context, c *verify.Comparison) {
	for _, work := range w.workloads {
		work.compare(ctx, c)
	}
}

// FindServicesDown finds the services that the operation has moved and that are still down, even if no action has failed.
func (w *Watch) FindServicesDown(ctx context.Context) (ps problem.Problems) {
	if len(w.move.stillDown()) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), op.TimeLimit())
	defer cancel()
	w.readAndTrack(ctx, status{}) // it may have returned during the comparison

	down := w.move.stillDown()
	isResponsible := w.move.hasMoved && !w.Entry.Plan.Pauses
	if len(down) > 0 && isResponsible {
		ps.Add(problem.CodeNotRestored, "", session.HowToFindCause(), "%s", verify.NoLongerRunning(down))
	}
	return ps
}

// WarnOfOutages warns of the services that are still down at the end of op undo.
func (w *Watch) WarnOfOutages() { w.WarnOf("warning: ", w.recovery.downProblems()) }

// leaveUndone warns of a part of the job that the run has to skip. It adds that to the plan's notes, where the caller
// of the executor finds it after a success.
func (w *Watch) leaveUndone(ps problem.Problems) {
	undone := problem.Problems(lists.Map(ps, problem.Problem.AsUndone))
	w.WarnOf("warning: ", undone)
	w.Entry.Plan.Notes = lists.AppendNew(w.Entry.Plan.Notes, undone...)
}

// Explain adds the outages of this run, if there were any, to the cause of its failure.
func (w *Watch) Explain(cause error) error { return w.recovery.explain(cause) }
