package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/operation/watch"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// This file finishes or rolls back an interrupted operation, from its journals.

// Resume continues an interrupted operation. It first takes the locks of the nodes,
// and then decides by what their journals say. It can be repeated.
func (x *Executor) Resume(ctx context.Context, o *Operation, nodes map[string]node.Node) error {
	r, o, err := x.reopen(ctx, o, nodes)
	if err != nil {
		return err
	}
	defer r.Close()

	if o.State == StateDone {
		return r.recordSuccess(ctx)
	}
	if err := r.checkJournalsAllowResume(o); err != nil {
		return err
	}
	if isDrill(r.Entry.Plan) {
		return r.endDrill(ctx)
	}

	o.found, err = watch.ReadFoundState(ctx, r.Session)
	if err != nil {
		return err
	}
	refusal := o.CheckResume()
	changed := r.checkNotBegunNodes(ctx)
	if err := cmp.Or(refusal, changed); err != nil {
		return err
	}

	if err := r.loadBlobs(ctx); err != nil {
		return err
	}
	if err := r.begin(ctx); err != nil { // on the nodes where it has not begun
		return err
	}
	if err := r.resumeWithForeignChanges(ctx, o.firstOpen(), o.lastBegun()); err != nil {
		return err
	}

	if o.interrupted().CanceledDrain() >= 0 || o.interrupted().CountStaleGuards() > 0 {
		r.repeatsUpTo = o.lastBegun()
	}
	r.renewSpareVote(ctx, o.lastBegun())
	return r.runSteps(ctx, o.firstOpen(), o.interrupted().SkipsStep)
}

// CheckResume returns the reason why the operation can only be undone, or nil.
func (o *Operation) CheckResume() error {
	var reason string
	switch {
	// Only a plan that pauses checks again whether the other nodes can run the services.
	case !o.entry.Plan.Pauses && o.State == StateInterrupted && o.interrupted().CanceledDrain() >= 0:
		reason = "cannot resume: the drain was canceled because a service failed while being moved"
	case o.State != StateDone && o.interrupted().IsPartlyPoweredOff():
		reason = "cannot resume: not all nodes were powered off, and corosync has since been restarted"
	default:
		return nil
	}
	return problem.Problems{problem.New(problem.CodeChanged, "", howToStartOver(o.ID), "%s", reason)}
}

func howToStartOver(id string) howto.Remedy {
	return howto.Join(howto.Step("Roll back the operation", howto.Tool("op", "undo", id)), howto.Say(session.ThenRunAgain))
}

// checkJournalsAllowResume refuses if a rollback has begun, or if any node cannot show the operation.
func (r *run) checkJournalsAllowResume(o *Operation) error {
	if o.State == StateUndoing {
		return problem.Problems{problem.New(problem.CodeUnfinished, "",
			howto.Step("Finish the rollback", howto.Tool("op", "undo", o.ID)),
			"cannot resume operation %s because a rollback has already started", o.ID)}
	}

	if unread := r.unreadNodes(); len(unread) > 0 {
		name := unread[0]
		remedy := howto.Join(howto.Step("Bring the node back online and try again"),
			howto.Or("Alternatively, roll back the operation", howto.Tool("op", "undo", o.ID)))
		err := &problem.NodeError{Node: name, Code: problem.CodeUnreachable, Err: errors.New("cannot read the node's journal")}
		return err.With(adviceIfHolder(r.Entry.Plan, o.lastMaybeBegun(), name, "resume", remedy))
	}

	if len(o.missing) > 0 { // one node alone must not decide what is done on the others
		slices.Sort(o.missing)
		return problem.Problems{problem.New(problem.CodeJournal, "",
			howToStartOver(o.ID),
			"operation %s is missing from the journal on %s: either it was interrupted before being recorded, or the journal was lost",
			o.ID, problem.AndList(o.missing))}
	}
	return nil
}

// checkNotBegunNodes refuses if a node on which the operation has not begun no longer has the files that
// the plan was made from. The cluster may have been changed since the interruption.
func (r *run) checkNotBegunNodes(ctx context.Context) error {
	var ps problem.Problems
	for _, name := range r.Names() {
		was, isKnown := r.Entry.Plan.Seen[name]
		if len(r.Logs[name]) > 0 || !isKnown {
			continue
		}

		f, err := r.Connection(name).Preconditions(ctx)
		if err != nil {
			return node.WrapError(name, err)
		}

		files := node.Seen{Conf: was.Conf, Key: was.Key} // only these are compared
		if what := files.WhatChanged(node.Seen{Conf: f.Conf.Hash, Key: f.Key.Hash}); what != "" {
			ps.Add(problem.CodeChanged, name, howto.Step("Roll back the operation", howto.Tool("op", "undo", r.Entry.ID)),
				"%s has changed since the operation was interrupted", what)
		}
	}
	return ps.Err()
}

// Undo rolls back an interrupted operation. It first takes the locks of the nodes,
// and then decides by what their journals say. It can be repeated.
//
// Problems with CodeFinished mean that the operation was already complete. Undo has
// then only closed its journal. With *UnfinishedOpError, the cluster is not as it was.
func (x *Executor) Undo(ctx context.Context, o *Operation, nodes map[string]node.Node) error {
	r, o, err := x.reopen(ctx, o, nodes)
	if err != nil {
		return err
	}
	defer r.Close()

	if o.State == StateDone {
		r.endJournal(ctx, node.Done, nil)
		return problem.Problems{problem.New(problem.CodeFinished, "", howto.None,
			"operation %s had already completed, so it was not rolled back; its journal is now closed", o.ID)}
	}

	r.work.BeginUndo(ctx, r.planned.Steps[:o.lastBegun()+1])

	earlier := o.findEarlierRollback()
	isRolledBackEverywhere := earlier.hasFinished && len(earlier.lateNodes) == 0
	if isRolledBackEverywhere { // only the journal is still open
		if err := r.newRollback(o.lastBegun(), earlier).verifyAndClose(ctx); err != nil {
			return r.failedUndoError(ctx, err, o.CommitPoint())
		}
		return nil
	}

	if err := r.loadBlobs(ctx); err != nil && o.Left(true).NeedsBlobs() { // nodes that have done nothing may have discarded theirs
		return err
	}
	last := o.lastMaybeBegun()
	_, commitPoint := o.entry.Plan.FirstToUndo(last)
	if err := r.checkUnreadNodes(ctx, o, last); err != nil {
		return r.failedUndoError(ctx, err, "")
	}

	if err := r.rollBack(ctx, last, earlier); err != nil {
		if refusal, ok := errors.AsType[conflictError](err); ok { // nothing was changed
			return r.work.Explain(refusal.Problems)
		}
		return r.failedUndoError(ctx, err, commitPoint)
	}

	r.work.WarnOfOutages()
	return nil
}

// checkUnreadNodes refuses a rollback if a node whose journal was not read may have passed a commit
// point, may be ahead of the others and have quorum, or may have recorded the success. last is the last step
// that it may have begun.
func (r *run) checkUnreadNodes(ctx context.Context, o *Operation, last int) error {
	if o.hasUnrecordedCommitPoint(last) {
		_, commitPoint := o.entry.Plan.FirstToUndo(last)
		return &problem.NodeError{Node: r.unreadNodes()[0], Code: problem.CodeUnreachable,
			Err:    fmt.Errorf("this node's journal is needed to determine whether the operation passed a commit point (%s)", commitPoint),
			Remedy: howto.Step("Bring the node back online, then retry the rollback")}
	}

	mayBeAhead := last > o.lastBegun() && r.Entry.Plan.WasQuorate()
	if mayBeAhead && r.mayBeMinority(ctx) {
		lost := r.unreadNodes()[0]
		err := &problem.NodeError{Node: lost, Code: problem.CodeUnreachable,
			Err: errors.New("this node may be further along in the operation, and the other nodes have no quorum")}
		return err.With(adviceIfHolder(r.Entry.Plan, last, lost, "undo", lostQuorumRemedy))
	}
	return r.checkNotReportedDone(o)
}

// mayBeMinority reports whether the nodes whose journals were read may be cut off
// from the rest of the cluster. That is possible if corosync runs on some of them,
// but none of them has quorum.
func (r *run) mayBeMinority(ctx context.Context) bool {
	read := slices.Collect(maps.Keys(r.Logs))
	seen := r.AskNodes(ctx, read)
	return slices.ContainsFunc(read, seen.IsRunning) && !seen.HasQuorum(read...)
}

// reopen takes the locks of the nodes for an interrupted operation, and reads their journals
// again. The caller closes the run.
func (x *Executor) reopen(ctx context.Context, o *Operation, nodes map[string]node.Node) (*run, *Operation, error) {
	if err := o.Check(); err != nil {
		return nil, nil, err
	}
	r := x.newRun(o.entry, nodes)
	r.op = o
	o, err := r.rereadJournals(ctx, o)
	if err != nil {
		r.Close()
		return nil, nil, err
	}
	// The caller had only the open entries. A closed one may show a commit point, which CommitPoint must name.
	maps.Copy(r.op.logs, o.logs)
	return r, o, nil
}

// rereadJournals takes the locks and reads the journals again. The interrupted run may
// have continued for a while since they were last read.
func (r *run) rereadJournals(ctx context.Context, op *Operation) (*Operation, error) {
	if err := r.lockAfter(ctx, op); err != nil {
		return nil, err
	}
	now := &Operation{ID: op.ID, Command: op.Command, entry: op.entry, logs: map[string][]node.Note{}}
	var mu sync.Mutex
	err := node.Each(r.Names(), func(name string) error {
		n := r.Connection(name)
		if n == nil {
			return nil
		}
		e, err := n.Journal(ctx, op.ID)
		if err != nil {
			return node.WrapError(name, err)
		}
		mu.Lock()
		defer mu.Unlock()
		if e != nil {
			now.logs[name] = e.Log
		} else {
			now.logs[name] = nil
			now.missing = append(now.missing, name)
		}
		return nil
	})
	now.State, now.Step = now.judgeState(false)
	r.Logs = now.logs
	return now, err
}

// unreadNodes returns the nodes whose journal was not read.
func (r *run) unreadNodes() []string {
	return lists.Filter(r.Names(), func(name string) bool {
		_, isRead := r.Logs[name]
		return !isRead
	})
}

func isDrill(plan *node.Plan) bool {
	return len(plan.Steps) == 1 && plan.Steps[0].Do.HasOp(op.KindBlockTraffic)
}

// unblockStep returns the step that takes the place of an interrupted drill.
func unblockStep(drill *node.Plan) node.Step {
	step := drill.Steps[0]
	step.What = "end the drill"
	step.Class = node.ClassStart
	step.Do = node.ActOn(step.Do.Nodes, op.UnblockTraffic())
	return step
}

// endDrill is Resume for a drill. It does not start the fault, because the forecast may be out of date
// and nobody would be watching.
func (r *run) endDrill(ctx context.Context) error {
	step := unblockStep(r.Entry.Plan)
	ended := r.ReportStep(step, true)
	err := r.sendStep(ctx, step)
	ended(err)
	if err != nil {
		return r.unfinishedError(err, nil, "")
	}
	r.WarnWithRemedy("warning: the interrupted drill was ended instead of being repeated",
		howto.If("If the drill left any nodes stopped, start them", howto.Tool("start", "--all")))
	return r.recordSuccess(ctx)
}
