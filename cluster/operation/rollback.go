package operation

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/operation/verify"
	"clusterctl/cluster/operation/watch"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/internal/lists"
	"clusterctl/internal/poll"
)

// This file is the main loop of a rollback, from top to bottom. rollBack goes through the steps in
// reverse, undoStep through the acts of Step.Undo, and undoAct runs one act when it is safe. An act
// that stays unsafe stops the rollback; op undo continues it later. The path ends in verifyAndClose.
//
// The special cases are single calls here. The package comment lists their files.

// rollback is the rollback of one run.
type rollback struct {
	rollbackState
	run   *run
	grace time.Duration // how long to wait for a node that does not answer

	joinDeadline time.Time // until then, a node that the operation has started may still join others

	isRingBroken bool // the last wait for a steady ring has timed out, so the next one is short
}

// rollbackState is what a rollback knows apart from the nodes' answers. Its methods decide from that
// and from a snapshot. They never call a node.
type rollbackState struct {
	plan     *node.Plan
	last     int                    // index of the step that is undone first
	logs     map[string][]node.Note // the journals from before this rollback, by node
	earlier  earlierRollback        // if one has finished, only its late nodes are rolled back
	leftOut  map[string]bool        // the nodes that are lost, or whose journal was not read
	lost     []error                // why nodes were left out during this rollback
	noQuorum bool                   // a wait for quorum has timed out, because no node has it
}

// rollBack undoes the steps from index last back to the last commit point, verifies the result and
// closes the journal. It has its own deadline, so it also runs after Ctrl-C. It returns nil only if
// it has verified that the cluster is as it was.
//
// earlier is the zero value, unless op undo finds that a rollback has finished on some nodes.
func (r *run) rollBack(ctx context.Context, last int, earlier earlierRollback) error {
	plan := r.Entry.Plan
	first, _ := plan.FirstToUndo(last)
	limit := rollbackLimit(plan.Steps[first:last+1], r.MoreTime())
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()

	rb := r.newRollback(last, earlier)
	if err := rb.keepForeignChanges(ctx, first); err != nil {
		return rb.withLostNodes(err)
	}

	steps := stepsToUndo(rb.plan, last)
	if r.op != nil {
		steps = r.op.strays.withStopFirst(steps)
	}
	for i, step := range steps {
		if !slices.ContainsFunc(steps[i+1:], undoAwaitsSteadyRing) {
			rb.isRingBroken = false // this undo is the last one that can mend the ring, so it gets the full wait
		}

		ended := r.ReportStep(wordedAsUndo(plan, step, rb.describeLeftOut(step)), isLastOfPhase(steps, i))
		err := rb.undoStep(ctx, step)
		ended(err)
		if err != nil {
			return rb.withLostNodes(err)
		}
	}

	seen := r.AskNodes(ctx, rb.presentNodes())
	if err := rb.checkLostNodes(seen); err != nil { // a member was not rolled back, so the journal stays open
		return rb.withLostNodes(err)
	}

	if len(steps) > 0 && !rb.isLate() {
		r.work.AwaitRecovery(ctx, steps[len(steps)-1], rb.backward(nil))
	}
	return rb.verifyAndClose(ctx)
}

func (r *run) newRollback(last int, earlier earlierRollback) *rollback {
	plan := r.Entry.Plan
	rb := &rollback{
		run:          r,
		grace:        r.Grace() + plan.TrialTime(),
		joinDeadline: cmp.Or(r.startedCorosync, time.Now()).Add(joinTime + r.MoreTime()),
		rollbackState: rollbackState{
			plan:    plan,
			last:    last,
			logs:    r.Logs,
			earlier: earlier,
			leftOut: map[string]bool{},
		},
	}

	// Without a node's journal, nobody knows what to roll back there.
	if r.Logs != nil {
		for _, name := range r.unreadNodes() {
			rb.leftOut[name] = true
		}
	}
	return rb
}

// stepsToUndo returns the steps that a rollback has to undo, in its order. last is the index of the
// last step that was begun.
func stepsToUndo(plan *node.Plan, last int) []node.Step {
	first, _ := plan.FirstToUndo(last)
	steps := lists.Filter(plan.Steps[first:last+1], func(s node.Step) bool { return len(s.Undo) != 0 })
	slices.Reverse(steps)
	return steps
}

// undoStep runs the undo acts of a step in order.
func (rb *rollback) undoStep(ctx context.Context, step node.Step) error {
	what := "undo: " + step.What
	for i, act := range step.Undo {
		if watch.IsNeedlessUndo(act, step.Undo[i+1:], rb.isAfterLastStep) {
			continue
		}
		if err := rb.run.work.CheckUndo(ctx, act, rb.presentNodes()); err != nil {
			return err
		}

		id := session.ActID(step, i)
		err := rb.undoAct(ctx, what, id, act)
		if restartID, restart := rb.run.work.ManagerRestart(id); len(restart.Nodes) > 0 { // also if the act has failed
			err = cmp.Or(err, rb.undoAct(ctx, what, restartID, restart))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// errRollbackTimeout reports that a rollback has reached its deadline: see rollbackLimit.
var errRollbackTimeout = errors.New("timed out waiting for the rollback to finish")

// maxLosses is how often an act may lose connections before these nodes are left out.
const maxLosses = 3

// undoAct runs one act of a rollback. what describes it, and id names it in the journal. If it
// fails, the rollback must stop.
func (rb *rollback) undoAct(ctx context.Context, what, id string, act node.Act) error {
	deadline := time.Now() // until then, an unsafe act may wait to become safe
	if act.Postcondition != nil {
		deadline = deadline.Add(act.Postcondition.Deadline + rb.run.MoreTime())
	}

	var done []string // the nodes that have run the act
	losses := 0
	isManagerStopped := false
	guard := &quorumGuard{run: rb.run}

	for {
		// 1. Read the nodes.
		seen := rb.takeSnapshot(ctx)
		if ctx.Err() != nil { // without answers, it would seem that nothing is left to do
			return errRollbackTimeout
		}

		// 2. Work out what remains to be done.
		remaining := rb.remainingAct(id, act, seen)
		remaining.Nodes = lists.Without(remaining.Nodes, done)
		if time.Now().Before(rb.joinDeadline) && rb.mayJoinUnread(remaining, seen) {
			poll.Sleep(ctx, session.PollPause)
			continue
		}
		remaining = rb.withSafeLateRestart(act, remaining, seen)
		isUnconfirmed := rb.run.IsReopened() && time.Now().After(deadline) && rb.checkVoterStop(act, remaining, seen) != nil
		remaining = rb.withoutNeededVoters(remaining, seen, isUnconfirmed)
		remaining, err := rb.withSafeDeviceStop(remaining, seen)
		if err != nil {
			return err
		}

		// 3. Wait until that is safe.
		var now forecast
		reason := rb.checkAct(act, remaining, seen)
		remaining, isPartial := rb.losersFirst(remaining, seen)
		if quorumcheck.ChangesVotes(remaining) {
			now = guard.forecast(ctx, remaining, seen)
			reason = cmp.Or(rb.run.checkSecondQuorum(ctx, now), reason, rb.checkConsent(now))
		}
		if reason != nil && isPrecaution(act) {
			return nil
		}
		if reason != nil {
			if err := rb.pauseWhileUnsafe(ctx, reason, deadline); err != nil {
				return err
			}
			continue
		}
		step := node.Step{ID: id, What: what, Do: remaining}
		if restartsVoters(remaining) && !isManagerStopped {
			if err := rb.run.work.StopManager(ctx, step, rb.backward(nil)); err != nil {
				return err
			}
			isManagerStopped = true
			continue // that can take minutes, so the votes are counted again
		}

		// 4. Send it, and wait for its effect.
		err = rb.run.work.Send(ctx, step, rb.backward(seen))
		if err == nil && isPartial {
			if err := rb.awaitEachSide(ctx, remaining, seen); err != nil {
				return err
			}
			done = append(done, remaining.Nodes...)
			continue
		}
		if err == nil && rb.endsSplitBrain(now) {
			return rb.awaitEachSide(ctx, remaining, seen)
		}
		if err == nil {
			return rb.awaitEffect(ctx, remaining)
		}
		if hasPermanentFailure(err) {
			return rb.withStoppedVoters(err, act, seen)
		}

		// 5. Connections were lost. Try again on those nodes.
		done = append(done, lists.Without(remaining.Nodes, node.NamedNodes(err))...)
		losses++
		if losses == maxLosses {
			rb.leaveOut(err)
		}
		if !poll.Sleep(ctx, session.PollPause) {
			return err
		}
	}
}

// isPrecaution reports whether an act is a reload that the rollback can do without, because a later one has the same effect.
func isPrecaution(act node.Act) bool { return act.Soft && act.HasOp(op.KindReloadConf) }

// remainingAct returns what remains to be done of the act with this id.
func (rb *rollbackState) remainingAct(id string, act node.Act, seen session.Snapshot) node.Act {
	act.Nodes = lists.Filter(act.Nodes, rb.takesPart)
	act = rb.afterEarlierRollback(id, act, seen)
	act = rb.withSafeStarts(act, seen)
	act.Nodes = rb.nodesToRestart(id, act)
	act = watch.AdaptUndo(act, seen)

	if act.One {
		act.Nodes = onePerMembership(act, seen)
	}
	if stopsNewVoters(act) {
		post := *act.Postcondition
		post.Quorate = false // with wait_for_all, quorum may return only when the nodes are off the nodelist
		act.Postcondition = &post
	}
	if len(act.Ops) == 0 {
		act.Nodes = nil // the journal gets no note, because the act is still to be done
	}
	return act
}

// onePerMembership chooses the nodes for an act that one node runs for all. A reload reaches only
// one membership, and a node that came back with a different file may be alone.
func onePerMembership(act node.Act, seen session.Snapshot) []string {
	var nodes []string
	for _, membership := range seen.GroupByMembership(act.Nodes) {
		nodes = append(nodes, membership[0])
	}
	return nodes
}

// checkAct returns why the remaining part of an act is not safe now, or nil.
func (rb *rollbackState) checkAct(whole, remaining node.Act, seen session.Snapshot) error {
	if len(remaining.Nodes) == 0 {
		return rb.checkSkippedAct(whole, seen)
	}
	if err := rb.checkClusterChange(remaining, seen); err != nil {
		return err
	}
	if err := rb.checkVoterStop(whole, remaining, seen); err != nil {
		return err
	}
	if len(remaining.Carry) > 0 && remaining.Postcondition != nil {
		return checkLinkLoss(seen, remaining.Carry, remaining.Postcondition.Members)
	}
	return nil
}

// checkSkippedAct returns why the rollback must not continue past an act that no node can run, or nil.
func (rb *rollbackState) checkSkippedAct(act node.Act, seen session.Snapshot) error {
	if rb.isLate() {
		return nil
	}
	if err := watch.CheckSkippedUndo(act); err != nil {
		return err
	}
	if changesConfOrKey(act.Ops) && rb.areMembersLeftOut(act.Nodes, seen) {
		return rb.checkLostNodes(seen) // the next act may stop a node that these members still count on
	}
	return nil
}

// checkClusterChange refuses an act that would leave a lost member behind, or whose change of votes
// or configuration would cost quorum. The acts of late nodes do not affect the cluster, except that a
// reload ends a spare vote.
func (rb *rollbackState) checkClusterChange(act node.Act, seen session.Snapshot) error {
	if rb.isLate() && act.HasOp(op.KindReloadConf) {
		return rb.checkSpareVoteReload(act, seen)
	}
	if rb.isLate() {
		return nil
	}

	needsAllMembers := act.Conf != "" || changesConfOrKey(act.Ops) || rb.strandsLostMember(act, seen)
	if needsAllMembers {
		if err := rb.checkLostNodes(seen); err != nil {
			return err
		}
	}
	if err := rb.checkShifts(act, seen); err != nil {
		return err
	}
	if act.NeedsQuorum() {
		return rb.checkReload(act, seen)
	}
	return nil
}

// pauseWhileUnsafe pauses before an unsafe act is checked again. It returns reason if the rollback
// has to stop instead.
func (rb *rollback) pauseWhileUnsafe(ctx context.Context, reason error, deadline time.Time) error {
	if errors.Is(reason, errStaleMembership) {
		deadline = deadline.Add(rb.grace + rb.run.MoreTime())
	}
	if time.Now().After(deadline) {
		if !errors.Is(reason, errNoQuorum) {
			return reason
		}
		rb.noQuorum = true // there is no quorum to lose, so the act may run
	}

	if !poll.Sleep(ctx, session.PollPause) {
		return reason
	}
	return nil
}

// hasPermanentFailure reports whether err names a node that answered, but could not run the act.
func hasPermanentFailure(err error) bool {
	failed := node.NodesWhere(err, func(e *problem.NodeError) bool { return !node.MayWorkLater(e) })
	return len(failed) > 0
}

// awaitEffect waits until the nodes see the effect of an act. It does not wait for nodes that are
// lost meanwhile or run no corosync: they have their files, and can be started later.
func (rb *rollback) awaitEffect(ctx context.Context, act node.Act) error {
	if act.Postcondition == nil {
		return nil
	}
	if act.AwaitsSteadyRing() {
		rb.awaitSteadyRing(ctx, *act.Postcondition)
		return nil
	}

	for {
		seen := rb.takeSnapshot(ctx)
		if ctx.Err() != nil { // without answers, no member would be left to wait for
			return errRollbackTimeout
		}

		post := rb.remainingPostcondition(*act.Postcondition, seen)
		err := rb.run.await(ctx, post, rb.run.watchedDuring(act)...)
		if err != nil && post.Quorate && rb.run.IsReopened() && rb.lacksOnlyQuorum(ctx, post) {
			// Quorum may return only with a later act. Each act has its own guards, and the verification reports a lasting loss.
			rb.noQuorum = true
			return nil
		}

		if !hasLostMember(err) || ctx.Err() != nil {
			return err
		}
	}
}

func hasLostMember(err error) bool {
	return len(node.LostNodes(err)) > 0 || len(node.StoppedNodes(err)) > 0
}

func undoAwaitsSteadyRing(step node.Step) bool {
	return slices.ContainsFunc(step.Undo, node.Act.AwaitsSteadyRing)
}

// awaitSteadyRing gives the membership time to settle. A failure does not stop the rollback, because a step that is
// still to be undone may be its cause. The verification reports a split that lasts.
func (rb *rollback) awaitSteadyRing(ctx context.Context, whole node.Postcondition) {
	whole.Device = false // like a link, it may have caused the rollback
	if rb.isRingBroken {
		whole.Deadline = time.Second
	}

	for range maxLosses {
		err := rb.run.awaitSteady(ctx, rb.remainingPostcondition(whole, rb.takeSnapshot(ctx)))
		if !hasLostMember(err) {
			rb.isRingBroken = err != nil
			return
		}
	}
}

func (rb *rollback) lacksOnlyQuorum(ctx context.Context, post node.Postcondition) bool {
	post.Quorate, post.Deadline = false, time.Second
	return rb.run.await(ctx, post) == nil
}

// remainingPostcondition returns the part of post that a rollback can wait for. It ignores links, because a link
// that is down may have caused the rollback. It requires quorum only if all members run.
func (rb *rollbackState) remainingPostcondition(post node.Postcondition, seen session.Snapshot) node.Postcondition {
	running := lists.Filter(post.Members, func(m node.Member) bool { return seen.IsRunning(m.Name) })
	canHaveQuorum := len(running) == len(post.Members) && !rb.noQuorum

	post.Members = running
	post.Quorate = post.Quorate && canHaveQuorum
	post.Later = true
	post.Links = nil
	return post
}

// verifyAndClose compares the nodes with their state from before, and closes the journal. It closes
// the journal even if they differ: nothing is left to undo, and an open operation would block the
// commands that repair the cluster.
func (rb *rollback) verifyAndClose(ctx context.Context) error {
	done := verify.Rollback{
		Plan:         rb.plan,
		Planned:      rb.run.planned,
		ID:           rb.run.Entry.ID,
		Last:         rb.last,
		LeftOut:      rb.leftOut,
		IsLate:       rb.isLate(),
		LateNodes:    rb.earlier.lateNodes,
		Unjoined:     rb.run.work.Unjoined(),
		HadSpareVote: len(shiftsUpTo(rb.plan, rb.last)) > 0,
	}
	differences := done.FindDifferences(ctx, rb.run.Session, rb.run.work.Verify)
	if len(differences) == 0 {
		differences = rb.run.work.FindServicesDown(ctx)
	}

	rb.run.endJournal(ctx, node.Undone, rb.leftOut)
	if len(rb.lost) > 0 {
		return rb.withLostNodes(differences.Err())
	}

	for _, name := range lists.Without(rb.plan.NodeNames(), rb.presentNodes()) {
		differences.Add(problem.CodeNotRestored, name, rb.howToRollBackLater(name),
			"the node is unreachable and was not rolled back")
	}
	return differences.Err()
}

// rollbackTimeout is the limit for a whole rollback, without its slow acts: see rollbackLimit.
const rollbackTimeout = 5 * time.Minute

var (
	stepTimeout    = op.TimeLimit() // of a step that has no slow operation
	restartTimeout = op.TimeLimit(op.RestartAfter("", "corosync"))
)

// rollbackLimit returns how long the rollback of steps may take. extraWait is how much
// longer than usual each wait for corosync may take.
func rollbackLimit(steps []node.Step, extraWait time.Duration) time.Duration {
	limit := rollbackTimeout
	for _, s := range steps {
		for _, act := range s.Undo {
			limit += extraWait
			if l := op.TimeLimit(act.Ops...); l > stepTimeout {
				limit += l
			}
			if op.Means(op.JoinsFirst|op.RestartsUnit, act.Ops...) { // the node must join first
				limit += stepTimeout
			}
			if act.AwaitsSteadyRing() {
				limit += act.Postcondition.Steady + act.Postcondition.Deadline
			}
			if len(act.Carry) > 0 { // corosync may have to be restarted
				limit += restartTimeout
			}
		}
	}
	return limit
}
