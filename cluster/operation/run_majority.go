package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// This file supports plans that give one of two nodes a spare vote while the other one is down.

// shift is a step that shifts the majority to one node, the holder, by giving it a spare vote.
type shift struct {
	op.SpareVote
	step          node.Step
	holder, other string
	isOver        bool // the step that takes the vote away has begun
}

// shiftsUpTo returns the shifts among the steps up to the one with index last.
func shiftsUpTo(plan *node.Plan, last int) []shift {
	var shifts []shift
	for _, step := range plan.Steps[:last+1] {
		others := lists.Without(plan.NodeNames(), step.Do.Nodes)
		isOneOfTwo := len(step.Do.Nodes) == 1 && len(others) == 1
		switch {
		case step.Do.HasOp(op.KindAddSpareVote) && isOneOfTwo:
			shifts = append(shifts, shift{
				SpareVote: op.SpareVoteOf(step.Do.Ops[0]),
				step:      step,
				holder:    step.Do.Nodes[0],
				other:     others[0],
			})
		case step.Do.HasOp(op.KindDropSpareVote) && len(shifts) > 0:
			shifts[len(shifts)-1].isOver = true
		}
	}
	return shifts
}

// currentShift returns the shift of the turn to which the step with this index belongs.
func currentShift(plan *node.Plan, i int) (shift, bool) {
	shifts := shiftsUpTo(plan, i)
	if len(shifts) == 0 || shifts[len(shifts)-1].isOver {
		return shift{}, false
	}
	return shifts[len(shifts)-1], true
}

// renewSpareVote repeats the shift of a turn that is resumed, because a restart or a reload may have
// ended the vote since.
func (r *run) renewSpareVote(ctx context.Context, last int) {
	if s, isShifted := currentShift(r.Entry.Plan, last); isShifted {
		err := r.sendStep(ctx, s.step)
		r.WarnOf("warning: ", err) // without the vote, the guards refuse to take the other node down
	}
}

// howToContinue is the remedy for the loss of the holder. verb ends the operation when it is back: resume or undo.
func (s shift) howToContinue(verb string) howto.Remedy {
	return howto.Join(
		howto.Step(fmt.Sprintf("Bring %s back online, then run", s.holder), howto.Tool("op", verb)),
		howto.OrIf(fmt.Sprintf("If %s has failed permanently, make sure that it stays powered off, then run this on %s", s.holder, s.other),
			howto.On(s.other, fmt.Sprintf("systemctl start corosync && corosync-quorumtool -e %d", s.Votes))),
		howto.Step("After that, roll back the operation", howto.Tool("op", "undo")))
}

// adviceIfHolder returns howToContinue if the lost node holds the spare vote at the step with index last.
// Otherwise it returns usual.
func adviceIfHolder(plan *node.Plan, last int, lost, verb string, usual howto.Remedy) howto.Remedy {
	if s, isShifted := currentShift(plan, last); isShifted && s.holder == lost {
		return s.howToContinue(verb)
	}
	return usual
}

// explainLostMajority adds to the cause of a pause what has become of the spare vote.
func (r *run) explainLostMajority(ctx context.Context, failed int, cause error) error {
	s, isShifted := currentShift(r.Entry.Plan, failed)
	if !isShifted || ctx.Err() != nil {
		return cause
	}
	seen := r.AskNodes(ctx, r.Names())
	lost := &problem.NodeError{Node: s.holder, Code: problem.CodeNotQuorate}
	switch {
	case seen.HasQuorum(s.holder):
		r.WarnWithRemedy(fmt.Sprintf("warning: %s has a temporary extra vote and may need it for quorum", s.holder),
			howto.Step(fmt.Sprintf("Do not reload or restart corosync on %s", s.holder)))
		return cause
	case seen.IsAlone(s.holder):
		lost.Err = errors.New("the node has no extra vote, so it cannot reach quorum on its own")
		lost = lost.With(howto.Join(
			howto.Step(fmt.Sprintf("Bring %s back online, then run", s.other), howto.Tool("op", "resume")),
			howto.Or(fmt.Sprintf("Alternatively, make sure that %s is powered off and stays off. Only then, run this on %s", s.other, s.holder),
				howto.On(s.holder, fmt.Sprintf("corosync-quorumtool -e %d", s.Votes)))))
	case seen.IsRunning(s.holder) || seen.HasQuorum(s.other):
		return cause
	case seen.IsStopped(s.holder):
		lost.Err = fmt.Errorf("corosync has stopped on this node, which held the majority of votes; %s cannot reach quorum alone", s.other)
		lost = lost.With(howto.Join(howto.Step("Start corosync on the node", howto.Shell("systemctl start corosync")), session.ThenResume()))
	default:
		lost.Err = fmt.Errorf("this node holds the majority of votes but is unreachable; %s cannot reach quorum alone", s.other)
		lost = lost.With(s.howToContinue("resume"))
	}
	return node.JoinErrors(cause, lost)
}

// errStaleMembership is why a spare vote has to stay for now. Its holder would give it up, and then find itself alone.
var errStaleMembership = errors.New("corosync has stopped, but the other node still counts this one as a member")

func countsStoppedNode(seen session.Snapshot, pair []string) bool {
	countsBoth := func(name string) bool { return len(seen.QuorumStatus(name).Members) > 1 }
	return slices.ContainsFunc(pair, seen.IsStopped) && slices.ContainsFunc(pair, countsBoth)
}

// checkShifts refuses an act of a rollback that is not safe while a node may have a spare vote.
func (rb *rollbackState) checkShifts(act node.Act, seen session.Snapshot) error {
	if act.HasOp(op.KindDropSpareVote) && seen.SeesMember(rb.leftOutIDs()) {
		return rb.checkLostNodes(seen) // sshd stops early in a shutdown, so that member may be about to leave
	}
	if act.HasOp(op.KindDropSpareVote) && countsStoppedNode(seen, act.Nodes) {
		stale := &problem.NodeError{Node: lists.Filter(act.Nodes, seen.IsStopped)[0], Code: problem.CodeQuorum, Err: errStaleMembership}
		return stale.With(howto.Join(howto.Step("Wait for the membership to change"), session.ThenUndo()))
	}
	if act.HasOp(op.KindReloadConf) {
		return rb.checkSpareVoteReload(act, seen)
	}
	i := slices.IndexFunc(act.Ops, func(o op.Op) bool { return op.Means(op.InstallsConf, o) })
	shifts := shiftsUpTo(rb.plan, rb.last)
	if i < 0 || len(shifts) == 0 {
		return nil
	}
	conf, err := rb.plan.ConfigOf(act.Ops[i].Blob)
	if err != nil {
		return err
	}
	for _, s := range shifts {
		hasFewerVotes := func(n corosyncconf.Node) bool { return n.ID == s.Holder && n.Votes < s.Votes }
		if slices.ContainsFunc(conf.Nodes, hasFewerVotes) && !rb.mayRestoreVotes(s, seen) {
			remedy := howto.Join(howto.Step("Bring both nodes back into the cluster"), session.ThenUndo())
			if seen.IsStopped(s.other) {
				remedy = howToStartAndUndo()
			}
			return (&problem.NodeError{Node: s.other, Code: problem.CodeQuorum,
				Err: fmt.Errorf("this node cannot regain the majority of votes until both nodes are in the cluster; each node currently has %s",
					problem.CountOf(s.Votes, "vote"))}).With(remedy)
		}
	}
	return nil
}

// withSafeLateRestart skips the restart of a late node if it needs a spare vote. The other node has finished its
// rollback and will not be given a spare vote again, so the restart would be refused forever. The admin can use
// clusterctl restart once the operation is closed.
func (rb *rollback) withSafeLateRestart(whole, remaining node.Act, seen session.Snapshot) node.Act {
	if !rb.isLate() || !restartsVoters(whole) || rb.checkVoterStop(whole, remaining, seen) == nil {
		return remaining
	}

	for _, s := range shiftsUpTo(rb.plan, len(rb.plan.Steps)-1) {
		if slices.Contains(remaining.Nodes, s.other) && !rb.isLateNode(s.holder) {
			rb.run.WarnWithRemedy(
				fmt.Sprintf("warning: %s: not restarting corosync because that could cause a loss of quorum; "+
					"the node may still be using the settings that were rolled back", s.other),
				howto.If("When the rollback has finished and both nodes are online, restart corosync",
					howto.Tool("restart", s.other)))
			remaining.Nodes = nil
		}
	}
	return remaining
}

// checkSpareVoteReload refuses a reload that would end the spare vote of a node that is alone, and with it its quorum.
func (rb *rollbackState) checkSpareVoteReload(act node.Act, seen session.Snapshot) error {
	for _, s := range shiftsUpTo(rb.plan, len(rb.plan.Steps)-1) { // a rollback that restarts nodes gives such votes too
		members := seen.QuorumStatus(s.holder).Members
		isOutOfReach := rb.isLate() && !slices.Contains(act.Nodes, s.holder) // only late nodes reload
		if len(members) != 1 || members[0].Votes <= s.Votes || isOutOfReach {
			continue
		}
		act.Nodes = []string{s.holder}
		return rb.checkReloadQuorum(act, seen)
	}
	return nil
}

// mayRestoreVotes reports whether the other node of a shift may get its majority back in corosync.conf. If the holder
// still had its spare vote, both would have quorum alone.
func (rb *rollbackState) mayRestoreVotes(s shift, seen session.Snapshot) bool {
	switch {
	case rb.leftOut[s.holder]:
		return seen.HasQuorum(s.other)
	case rb.leftOut[s.other]:
		return false
	}
	hasEndedVote := func(m quorum.Member) bool { return m.NodeID == s.Holder && m.Votes <= s.Votes }
	return seen.IsStopped(s.holder) || slices.ContainsFunc(seen.QuorumStatus(s.holder).Members, hasEndedVote)
}
