package planner

import (
	"cmp"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// This file chooses the order in which a reload changes votes and expected votes.
//
// A reload changes both, but each member hears of the two at different moments. Where that would cost quorum, the one that
// helps is changed at runtime first. Those Ops belong to the act that reloads, so a resume repeats them. Any reload ends
// their effect, so a rollback needs no Op to undo them.

// order has the Ops that come right before the reload of a change, and before that of its rollback.
type order struct {
	forward, back []op.Op
	losses        quorumcheck.Witnesses // if no order is safe, those of the usual one
}

// chooseOrder returns the first order in which the members can load conf as the next step.
//
// The usual order is taken even if its rollback is not safe: quorum may rest on expected votes that an admin has lowered.
func (r *rollout) chooseOrder(conf *corosyncconf.File) order {
	from, to := r.conf.Config(), conf.Config()
	usual := order{forward: expectFewerDeviceVotes(from, to), back: usualRollbackOps(to, from)}
	if r.commitPoint != "" {
		usual.back = usual.forward
	}
	if !r.quorate || len(r.members) == 0 {
		return usual
	}

	plain := r.tryReload(r.forecast(), conf, usual.forward)
	usual.losses = plain.losses
	if len(plain.losses) == 0 {
		usual.back, _ = r.chooseRollback(plain, to, usual.forward)
		return usual
	}

	for _, ops := range r.runtimeChanges(r.forecast(), from, to) {
		if forward := r.tryReload(r.forecast(), conf, ops); r.isSafe(forward) {
			if back, isSafe := r.chooseRollback(forward, to, ops); isSafe {
				return order{forward: ops, back: back}
			}
		}
	}
	return usual
}

// chooseRollback returns the Ops that come before the reload of a rollback. They must be safe wherever the forward act was
// interrupted. If none are, it returns the usual ones. At a commit point, the rollback finishes the change.
func (r *rollout) chooseRollback(forward trial, loaded corosyncconf.Config, forwardOps []op.Op) (ops []op.Op, isSafe bool) {
	if r.commitPoint != "" {
		return forwardOps, true
	}

	target := r.rollbackTarget(loaded)
	old := target.Config()
	usual := usualRollbackOps(loaded, old)
	states := votequorum.Distinct(slices.Concat(forward.before, forward.during, forward.after))
	back := r.tryReload(states, target, usual)
	if len(back.losses) == 0 && (len(forwardOps) == 0 || r.isSafe(back)) {
		return usual, true
	}

	for _, ops := range r.runtimeChanges(forward.after, loaded, old) {
		if r.isSafe(r.tryReload(states, target, ops)) {
			return ops, true
		}
	}
	return usual, false
}

// runtimeChanges lists what can be done before a reload: give members their new votes, expect fewer votes, or both. corosync
// refuses to expect fewer votes than are present, so that number is tried too.
func (r *rollout) runtimeChanges(states []votequorum.State, from, to corosyncconf.Config) [][]op.Op {
	var changes [][]op.Op
	gains := giveGainedVotes(from, to)
	if len(gains) > 0 {
		changes = append(changes, gains)
	}

	now := lowestTally(states, r.members)
	if fewer := max(to.ExpectedVotes(), now.Votes); fewer < now.Expected {
		expect := []op.Op{op.TryExpectVotes(fewer)}
		changes = append(changes, expect)
		if len(gains) > 0 {
			changes = append(changes, slices.Concat(expect, gains))
		}
	}
	return changes
}

// usualRollbackOps returns the Ops that a rollback runs whether or not the forecast needs them. A member may have died by then.
func usualRollbackOps(from, to corosyncconf.Config) []op.Op {
	return append(giveGainedVotes(from, to), expectFewerDeviceVotes(from, to)...)
}

// giveGainedVotes returns the Ops that raise the votes of members. Without them, each member expects these votes a moment
// before it counts them.
func giveGainedVotes(from, to corosyncconf.Config) []op.Op {
	had := votesByID(from)
	var ops []op.Op
	for _, n := range to.Nodes {
		if votes, wasListed := had[n.ID]; wasListed && n.Votes > votes {
			ops = append(ops, op.GiveVotes(n.ID, n.Votes))
		}
	}
	return ops
}

func votesByID(conf corosyncconf.Config) map[node.ID]int {
	votes := map[node.ID]int{}
	for _, n := range conf.Nodes {
		votes[n.ID] = n.Votes
	}
	return votes
}

// expectFewerDeviceVotes returns the Op that lowers the expected votes if the quorum device loses some of its votes. Each member
// stops counting those as soon as it has read the file. corosync refuses the Op if all votes are present, and then they suffice.
func expectFewerDeviceVotes(from, to corosyncconf.Config) []op.Op {
	if to.DeviceVotes() == 0 || to.DeviceVotes() >= from.DeviceVotes() {
		return nil
	}
	return []op.Op{op.TryExpectVotes(to.ExpectedVotes())}
}

// trial is a reload as the model plays it.
type trial struct {
	before, after []votequorum.State
	during        []votequorum.State // after each of the Ops that come before the reload
	losses        quorumcheck.Witnesses
}

// tryReload plays that the nodes get conf, and that a member runs ops and reloads. It leaves the plan alone.
func (r *rollout) tryReload(states []votequorum.State, conf *corosyncconf.File, ops []op.Op) trial {
	scratch := &node.Plan{}
	t := trial{before: states}
	play := func(act node.Act) {
		var found quorumcheck.Witnesses
		states, found = r.model.Continue(scratch, states, act)
		t.losses = append(t.losses, found.Of(quorumcheck.LosesQuorum)...)
	}

	file := scratch.ConfFile(conf)
	play(node.ActOn(r.nodes, file.Put()))
	for _, o := range ops {
		play(node.ActOn(node.MemberNames(r.members), o))
		t.during = append(t.during, states...)
	}
	play(r.reloadAct(r.members, file.Hash, nil))
	t.after = states

	// The tie breaker decides by the previous membership, which corosync does not show. So a new tie counts as lost.
	if after := lowestTally(t.after, r.members); votequorum.RestsOnTie(after) && !votequorum.RestsOnTie(lowestTally(t.before, r.members)) {
		t.losses = append(t.losses, quorumcheck.Witness{Kind: quorumcheck.LosesQuorum, Tally: after})
	}
	return t
}

// isSafe reports whether a reload keeps quorum, and whether the changes before it are safe from a failure and from a split.
func (r *rollout) isSafe(t trial) bool {
	return len(t.losses) == 0 && !quorumcheck.IsFragile(r.model.IDsOf(node.MemberNames(r.members)), t.before, t.during, t.after)
}

// keepsQuorumAtOnce reports whether the members can load conf in the usual order. That leaves the most room for a failure.
func (r *rollout) keepsQuorumAtOnce(conf *corosyncconf.File) bool {
	usual := expectFewerDeviceVotes(r.conf.Config(), conf.Config())
	return !r.quorate || len(r.members) == 0 || len(r.tryReload(r.forecast(), conf, usual).losses) == 0
}

// forecast returns the states that the steps so far can lead to.
func (r *rollout) forecast() []votequorum.State {
	if r.model == nil {
		r.model = r.view.QuorumModel()
		r.states = []votequorum.State{r.model.State}
	}
	r.states, _ = r.model.Continue(r.plan, r.states, r.plan.StepActs()[r.played:]...)
	r.played = len(r.plan.Steps)
	return r.states
}

// tallyWithout returns the votes that the other members count if nodes stop as the next step.
func (r *rollout) tallyWithout(ids ...node.ID) quorum.Tally {
	return r.tallyAfterStop(r.forecast(), ids...)
}

func (r *rollout) tallyAfterStop(states []votequorum.State, ids ...node.ID) quorum.Tally {
	staying := lists.Filter(r.members, func(m node.Member) bool { return !slices.Contains(ids, m.ID) })
	if len(staying) == 0 {
		return r.tallyWith(r.conf.Config(), nil)
	}
	return lowestTally(votequorum.Then(states, func(s votequorum.State) []votequorum.State { return s.Stop(ids...) }), staying)
}

// lowestTally returns the votes that members count in the worst of the states.
func lowestTally(states []votequorum.State, members []node.Member) quorum.Tally {
	ids := make([]node.ID, len(members))
	for i, m := range members {
		ids[i] = m.ID
	}
	return quorumcheck.WorstTally(states, ids)
}

// isLastSpareVote reports whether the only member loses its spare vote, which costs quorum for a moment in any order. That is
// the only way to remove the other node of a pair if it died during a restart.
func (r *rollout) isLastSpareVote(losses quorumcheck.Witnesses) bool {
	isAvoidable := func(w quorumcheck.Witness) bool { return !w.IsUnavoidable || w.Tally.Votes < w.Tally.Expected }
	holder := r.members[0].ID
	return !slices.ContainsFunc(losses, isAvoidable) && r.model.State.VotesOf(holder) > votesByID(r.conf.Config())[holder]
}

// checkOrder refuses a change that has no safe order, unless it is forced. what describes the change.
func (r *rollout) checkOrder(what string, o order) error {
	if len(o.losses) == 0 {
		return nil
	}

	loss := o.losses[0]
	if r.force || r.isLastSpareVote(o.losses) {
		view.NoteLowest(r.plan, loss.Tally)
		if loss.IsBrief {
			r.plan.Notes.AddHarm(problem.Outage, problem.CodeQuorum, loss.Nodes, "", howto.None,
				"a node will lose quorum for a moment, until corosync has lowered the expected votes")
		}
		return nil
	}

	var ps problem.Problems
	what = cmp.Or(what, "change corosync.conf")
	remedy := howto.Join(howToRegainVotes(r.view), r.howToRemoveDeadFirst())
	switch version, waits := findWaitForAll(r.view); {
	case waits && votequorum.HasEnoughVotes(loss.Tally):
		ps.Add(problem.CodeQuorum, "", r.howToEndWaiting(),
			"cannot %s without losing quorum: with wait_for_all, corosync %s requires all votes after a reload (%d of %d present)",
			what, version, loss.Tally.Votes, loss.Tally.Expected)
	case loss.IsBrief:
		ps.Add(problem.CodeQuorum, "", remedy,
			"cannot %s: the cluster could lose quorum during the reload (%d of %d votes, %d required)",
			what, loss.Tally.Votes, loss.Tally.Expected, loss.Tally.Quorum)
	default:
		ps.Add(problem.CodeQuorum, "", remedy, "cannot %s: the cluster would lose quorum (%d of %d votes, %d required)",
			what, loss.Tally.Votes, loss.Tally.Expected, loss.Tally.Quorum)
	}
	return ps
}

// howToRemoveDeadFirst returns the way that does without the missing nodes, or "" if none of them may be dead.
func (r *rollout) howToRemoveDeadFirst() howto.Remedy {
	remove := howToRemoveDead(r.view, lists.Without(r.view.MissingNodes(), r.leaving)...)
	if remove == howto.None {
		return remove
	}
	return howto.Join(remove, howto.Say("Then run the original command again."))
}

func (r *rollout) howToEndWaiting() howto.Remedy {
	if len(r.members) < len(r.conf.Config().Nodes) {
		return howto.Step("Bring the offline nodes back online, remove them from the cluster, or upgrade corosync")
	}
	return howto.Join( // it is the quorum device that does not vote yet
		howto.Step("Upgrade corosync"),
		howto.Or("Alternatively, disable wait_for_all first", howto.Tool("conf", "set", "quorum.wait_for_all", "0", "--restart")),
	)
}
