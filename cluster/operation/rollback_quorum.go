package operation

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// This file has the checks that keep a rollback from costing quorum. run_majority.go has those for spare votes.

// errNoQuorum is why an act has to wait although there is no quorum to lose.
var errNoQuorum = errors.New("no node has quorum")

// endsSplitBrain reports whether there is a split brain that the rest of the rollback would end, as by disabling two_node again.
func (rb *rollbackState) endsSplitBrain(now forecast) bool {
	if now.Cluster == nil || len(now.QuoratePartitions()) < 2 {
		return false
	}

	var acts []node.Act
	for _, step := range stepsToUndo(rb.plan, rb.last) {
		acts = append(acts, step.Undo...)
	}
	return !slices.ContainsFunc(now.After(rb.plan, acts...), votequorum.State.HasTwoQuorums)
}

// awaitEachSide is awaitEffect for partitions that stay apart. Waiting for the sides to join would end the rollback too early.
func (rb *rollback) awaitEachSide(ctx context.Context, act node.Act, seen session.Snapshot) error {
	if act.Postcondition == nil {
		return nil
	}

	for _, side := range seen.GroupByMembership(node.MemberNames(act.Postcondition.Members)) {
		post := *act.Postcondition
		post.Members = lists.Filter(post.Members, func(m node.Member) bool { return slices.Contains(side, m.Name) })
		post.Quorate = false
		if err := rb.awaitEffect(ctx, node.Act{Postcondition: &post}); err != nil {
			return err
		}
	}
	return nil
}

// losersFirst limits an act that reaches several partitions to those that it leaves without quorum, if it gives another one quorum.
// Otherwise both could have it for a moment. isPartial is set if the others have yet to follow.
func (rb *rollbackState) losersFirst(act node.Act, seen session.Snapshot) (first node.Act, isPartial bool) {
	if !act.One || len(act.Nodes) < 2 || !quorumcheck.ChangesVotes(act) {
		return act, false
	}

	f := forecastOf(rb.plan, act, seen, nil)
	gaining := f.witnesses().Assuming(quorumcheck.Certain).Of(quorumcheck.GainsQuorum).Nodes()
	first = act
	first.Nodes = lists.Without(act.Nodes, gaining)
	if len(first.Nodes) == 0 || len(first.Nodes) == len(act.Nodes) || slices.ContainsFunc(f.After(rb.plan, act), votequorum.State.HasTwoQuorums) {
		return act, false
	}

	if act.Postcondition != nil {
		post := *act.Postcondition
		post.Members = lists.Filter(post.Members, func(m node.Member) bool { return !slices.Contains(gaining, m.Name) })
		first.Postcondition = &post
	}
	return first, true
}

// checkReload returns the reason why an act must not reload now, or nil.
func (rb *rollbackState) checkReload(act node.Act, seen session.Snapshot) error {
	if err := rb.checkReloadQuorum(act, seen); err != nil {
		return err
	}
	if seen.HasQuorum(act.Nodes...) {
		return nil
	}
	if err := seen.CheckAnswered(act.Nodes); err != nil { // such a node may have quorum to lose
		return err
	}
	if !rb.noQuorum { // nodes that were started a moment ago may still join
		return errNoQuorum
	}
	return nil
}

// checkVoterStop refuses to stop nodes whose votes are needed for quorum. It judges the whole act,
// because the remaining one may have lost its Postcondition.
func (rb *rollbackState) checkVoterStop(whole, remaining node.Act, seen session.Snapshot) error {
	if !whole.StopsVoters() || rb.rejoinsStoppedNodes(remaining, seen) {
		return nil
	}

	// New nodes may stop if that costs nothing. Quorum may return only with the rest of the rollback.
	costsVotes := slices.ContainsFunc(remaining.Nodes, seen.IsRunning) && seen.HasQuorum(rb.presentNodes()...)
	if stopsNewVoters(whole) && !costsVotes {
		return nil
	}
	return rb.checkQuorumKept(whole, seen)
}

// checkQuorumKept is the check that a step gets before it stops corosync or corosync-qdevice.
func (rb *rollbackState) checkQuorumKept(act node.Act, seen session.Snapshot) error {
	return cmp.Or(checkKeepersAnswer(act, seen), forecastOf(rb.plan, act, seen, nil).checkQuorumKept())
}

// stopsNewVoters reports whether an act stops voters for good, as the rollback of an add does.
func stopsNewVoters(act node.Act) bool {
	return act.StopsVoters() && !op.Means(op.RestartsUnit, act.Ops...)
}

// rejoinsStoppedNodes reports whether an act restarts only stopped nodes, while another node runs.
// That costs no vote, and the other node may need them for quorum.
func (rb *rollbackState) rejoinsStoppedNodes(act node.Act, seen session.Snapshot) bool {
	mayRun := func(name string) bool { return !seen.IsStopped(name) }
	if !op.Means(op.RestartsUnit, act.Ops...) || slices.ContainsFunc(act.Nodes, mayRun) {
		return false
	}
	return slices.ContainsFunc(rb.presentNodes(), seen.IsRunning)
}

// undoesStart reports whether an act stops corosync again where the operation has started it.
func undoesStart(act node.Act) bool { return slices.Equal(act.Ops, []op.Op{op.ResetUnit("corosync")}) }

// mayJoinUnread reports whether an act stops started nodes that may be about to join unread ones, which may have the only quorum.
// The stop would then take it away. withoutNeededVoters can only protect the members that it sees.
func (rb *rollbackState) mayJoinUnread(act node.Act, seen session.Snapshot) bool {
	if !undoesStart(act) || rb.plan.WasQuorate() || createsCluster(rb.plan) || !slices.ContainsFunc(act.Nodes, seen.IsRunning) {
		return false
	}
	return len(forecastOf(rb.plan, act, seen, nil).Unread()) > 0
}

// withoutNeededVoters leaves corosync running on the nodes that the operation has started, if other members have come to depend
// on them for quorum. A node that joins can raise the expected votes, or become the tie breaker.
//
// isUnconfirmed is set if the rollback has waited in vain for the votes that make the stop safe. Members that the plan does
// not know cannot be asked, so a later op undo would fare no better.
func (rb *rollback) withoutNeededVoters(act node.Act, seen session.Snapshot, isUnconfirmed bool) node.Act {
	if !undoesStart(act) {
		return act
	}

	f := forecastOf(rb.plan, node.ActOn(act.Nodes, op.StopUnit("corosync")), seen, nil)
	var vital []string // the members of the partitions that depend on the nodes
	for _, id := range f.IDsOf(rb.endangeredBy(f)) {
		vital = lists.AppendNew(vital, f.NamesOf(f.State.Members(id))...)
	}

	hasUnknownNodes := len(lists.Without(f.Unread(), rb.plan.NodeNames())) > 0
	needed := lists.Filter(act.Nodes, func(name string) bool {
		mayHaveJoinedThem := hasUnknownNodes && seen.CheckAnswered([]string{name}) != nil
		return isUnconfirmed || mayHaveJoinedThem || slices.Contains(vital, name)
	})
	if len(needed) > 0 {
		var ps problem.Problems
		ps.AddUndone(problem.CodeQuorum, "", howto.None,
			"leaving corosync running on %s, because a stop could cause a loss of quorum or a reset",
			problem.NamesOrCount(needed))
		rb.run.WarnOf("warning: ", ps)
	}
	act.Nodes = lists.Without(act.Nodes, needed)
	return act
}

// endangeredBy returns the nodes that the rollback of a start would harm. A node that has got quorum only through the start may
// lose it again, unless a watchdog would then reset it, or the cluster has since had time to rely on it.
func (rb *rollback) endangeredBy(stop forecast) []string {
	keepers := lists.Filter(lists.Without(stop.Running(), stop.act.Nodes), func(name string) bool {
		mayHaveHadQuorum := len(stop.seen.QuorumStatus(name).Members) == 0 && !rb.plan.WasQuorate()
		return rb.plan.Seen[name].Quorate || mayHaveHadQuorum || rb.run.IsReopened() || rb.run.work.IsResetWithoutQuorum(name)
	})

	isResetWhenAlone := func(name string) bool { return rb.run.work.IsResetWhenAlone(name, stop.seen) }
	endangered := slices.Concat(stop.losses(keepers).Nodes(), lists.Filter(stop.witnesses().Of(quorumcheck.IsLeftAlone).Nodes(), isResetWhenAlone))
	if len(stop.QuoratePartitions()) < 2 { // HA outlasts corosync, and arms its watchdog as soon as a started node has quorum
		isArmed := func(name string) bool { return stop.seen.HasQuorum(name) && rb.run.work.IsResetWithoutQuorum(name) }
		endangered = append(endangered, lists.Filter(stop.act.Nodes, isArmed)...)
	}
	if len(stop.act.Nodes) == 1 {
		return endangered
	}

	// If quorum rests on a tie, a started node may yet join, and become the tie breaker.
	after := stop.After(rb.plan, stop.act)[0]
	restsOnTie := func(id node.ID) bool { return votequorum.RestsOnTie(after.Tally(id)) }
	if slices.ContainsFunc(stop.IDsOf(keepers), restsOnTie) {
		return append(endangered, stop.act.Nodes...)
	}
	return endangered
}

// withSafeDeviceStop refuses to stop corosync-qdevice while quorum needs its vote. If the act is
// optional, it warns instead, and returns the act without the stop.
func (rb *rollback) withSafeDeviceStop(act node.Act, seen session.Snapshot) (node.Act, error) {
	if !quorumcheck.StopsDeviceAlone(act) {
		return act, nil
	}

	err := rb.checkQuorumKept(act, seen)
	if err == nil || !act.Soft {
		return act, err
	}

	rb.run.WarnOf("warning: ", err)
	act.Ops = op.Without(act.Ops, op.StopsDevice)
	return act, nil
}

// checkReloadQuorum returns why a reload would cost quorum now, or nil. A partition may lose quorum if another one has it:
// each half of a two_node cluster does, for example. It is better that both lose it than that the split brain lasts.
// The arbiter may also give its vote to another partition that reloads, which no waiting would change.
func (rb *rollbackState) checkReloadQuorum(act node.Act, seen session.Snapshot) error {
	f := forecastOf(rb.plan, act, seen, nil)
	isArbitersChoice := func(w quorumcheck.Witness) bool {
		heirs := lists.Filter(lists.Without(act.Nodes, w.Nodes), func(name string) bool { return slices.Contains(w.Others, name) })
		return slices.ContainsFunc(f.IDsOf(heirs), func(id node.ID) bool { return f.State.RunsDevice(id) && !f.State.IsQuorate(id) })
	}
	if losses := slices.DeleteFunc(f.losses(act.Nodes), isArbitersChoice); len(losses) > 0 && len(f.QuoratePartitions()) < 2 {
		return f.lossRefusal(losses[0].Nodes[0], losses[0].Tally)
	}
	return nil
}

// checkLinkLoss returns why a rollback must not remove the links other than stay, or nil. Members that
// run no corosync or are alone have no link to lose.
//
// A member that was cut off during an earlier reload may run none of the links that stay. No reload
// gives it one, so corosync must be restarted there.
func checkLinkLoss(s session.Snapshot, stay []int, members []node.Member) error {
	members = lists.Filter(members, func(m node.Member) bool { return s.IsRunning(m.Name) && !s.IsAlone(m.Name) })
	stays := func(l quorum.Link) bool { return slices.Contains(stay, l.Number) }

	for _, m := range members {
		rt := s[m.Name].Runtime
		reportsLinks := rt.Err == nil && len(rt.Links.Links) > 0
		if reportsLinks && !slices.ContainsFunc(rt.Links.Links, stays) {
			return (&problem.NodeError{Node: m.Name, Code: problem.CodeLinkDown,
				Err: errors.New("corosync is not using any of the links that will remain after the rollback")}).With(restartByHand)
		}
	}
	return checkLinkRemoval(stay, members, s)
}

// withStoppedVoters names the nodes whose votes are missing, if an act that needs quorum has failed without it.
func (rb *rollbackState) withStoppedVoters(err error, act node.Act, seen session.Snapshot) error {
	if !op.Means(op.NeedsQuorum, act.Ops...) || seen.HasQuorum(act.Nodes...) || seen.CheckAnswered(act.Nodes) != nil {
		return err
	}

	isMissing := func(name string) bool { return seen.IsStopped(name) && rb.plan.Seen[name].Quorate }
	for _, name := range lists.Filter(act.Nodes, isMissing) {
		stopped := &problem.NodeError{Node: name, Code: problem.CodeNotQuorate,
			Err: errors.New("corosync is not running, and the rollback needs quorum")}
		err = node.JoinErrors(err, stopped.With(howToStartAndUndo()))
	}
	return err
}

func howToStartAndUndo() howto.Remedy {
	return howto.Join(howto.Step("Start corosync on the node", howto.Shell("systemctl start corosync")), session.ThenUndo())
}

// restartByHand is the remedy for a node on which a rollback cannot restart corosync itself.
var restartByHand = howto.Join(
	howto.Step("Make sure that the node will not be fenced, then restart corosync on it", howto.Shell("systemctl restart corosync")),
	session.ThenUndo())

// restartsVoters reports whether an act restarts corosync on members. The cluster manager must stop there first.
func restartsVoters(act node.Act) bool {
	return act.StopsVoters() && op.Means(op.RestartsUnit, act.Ops...)
}
