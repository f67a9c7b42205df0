package operation

import (
	"cmp"
	"errors"
	"slices"

	"clusterctl/cluster/internal/execute/session"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/internal/reload"
	"clusterctl/quorum"
)

// This file has the checks that keep a rollback from costing quorum. run_majority.go has those for spare votes.

// errNoQuorum is why an act has to wait although there is no quorum to lose.
var errNoQuorum = errors.New("no node has quorum")

// checkReload returns the reason why an act must not reload now, or nil.
func (rb *rollbackState) checkReload(act node.Act, seen session.Snapshot) error {
	conf, err := rb.plan.ConfigOf(act.Conf)
	if err != nil {
		return err
	}
	if err := checkReloadQuorum(seen, conf, act.Waits, act.Nodes, rb.leftOutIDs()); err != nil {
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
// because the remaining one may have lost its Want.
func (rb *rollbackState) checkVoterStop(whole, remaining node.Act, seen session.Snapshot) error {
	if !whole.StopsVoters() || rb.rejoinsStoppedNodes(remaining, seen) {
		return nil
	}

	// New nodes may stop if that costs nothing. Quorum may return only with the rest of the rollback.
	costsVotes := slices.ContainsFunc(remaining.Nodes, seen.IsRunning) && seen.HasQuorum(rb.presentNodes()...)
	if stopsNewVoters(whole) && !costsVotes {
		return nil
	}
	return checkVotesWithout(whole, seen)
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

// withoutNeededVoters leaves corosync running on the nodes that the operation has started, if other members have come to depend
// on them for quorum. A node that joins can raise the expected votes, or become the tie breaker.
//
// isUnconfirmed is set if the rollback has waited in vain for the votes that make the stop safe. Members that the plan does
// not know cannot be asked, so a later op undo would fare no better.
func (rb *rollback) withoutNeededVoters(act node.Act, seen session.Snapshot, isUnconfirmed bool) node.Act {
	if !slices.Equal(act.Ops, []node.Op{op.ResetUnit("corosync")}) {
		return act
	}

	ids := map[string]node.ID{}
	for _, m := range rb.plan.AwaitedMembers() { // a node whose tools fail cannot tell its id
		ids[m.Name] = m.ID
	}

	var stopping, known, wereQuorate []node.ID
	for name := range seen {
		id := seen.QuorumStatus(name).NodeID
		known, ids[name] = append(known, id), cmp.Or(id, ids[name])
		if slices.Contains(act.Nodes, name) {
			stopping = append(stopping, ids[name])
		} else if rb.plan.Seen[name].Quorate {
			wereQuorate = append(wereQuorate, ids[name])
		}
	}

	// If no known node had quorum, then one that clusterctl cannot read may have had it.
	mustKeepQuorum := func(m quorum.Member) bool {
		isUnknown := !slices.Contains(known, m.NodeID) && !slices.Contains(stopping, m.NodeID)
		return slices.Contains(wereQuorate, m.NodeID) || len(wereQuorate) == 0 && isUnknown
	}
	var vital []node.ID // the members of the partitions that would lose quorum
	for name, state := range seen {
		status := seen.QuorumStatus(name)
		if !status.Quorate || !slices.ContainsFunc(status.Members, mustKeepQuorum) {
			continue
		}

		left := state.Runtime.QuorumWithout(stopping...)
		mayLoseTie := left.Votes < left.Quorum && len(stopping) > 1 // another started node may yet join, and become the tie breaker
		if !left.Quorate || mayLoseTie {
			for _, m := range status.Members {
				vital = append(vital, m.NodeID)
			}
		}
	}

	// Where one vote is enough, that warning is about the started node itself.
	hasUnknownNodes := rb.plan.Notes.HasCode(problem.CodeSecondQuorum, "") && rb.plan.Quorum.After.Quorum > 1
	needed := lists.Filter(act.Nodes, func(name string) bool {
		mayHaveJoinedThem := hasUnknownNodes && seen.CheckAnswered([]string{name}) != nil
		return isUnconfirmed || mayHaveJoinedThem || slices.Contains(vital, ids[name])
	})
	if len(needed) > 0 {
		var ps problem.Problems
		ps.Warn(problem.CodeQuorum, "", "", "leaving corosync running on %s, because the other members could otherwise lose quorum",
			problem.NamesOrCount(needed))
		rb.run.WarnOf("warning: ", ps)
	}
	act.Nodes = lists.Without(act.Nodes, needed)
	return act
}

// withSafeDeviceStop refuses to stop corosync-qdevice while quorum needs its vote. If the act is
// optional, it warns instead, and returns the act without the stop.
func (rb *rollback) withSafeDeviceStop(act node.Act, seen session.Snapshot) (node.Act, error) {
	if !stopsDeviceAlone(act) {
		return act, nil
	}

	err := checkVotesWithoutDevice(rb.plan, act, seen)
	if err == nil || !act.Soft {
		return act, err
	}

	rb.run.WarnOf("warning: ", err)
	act.Ops = op.Without(act.Ops, op.StopsDevice)
	return act, nil
}

// checkReloadQuorum returns the reason why a reload of conf would cost quorum now, or nil.
// nodes are those that could be asked for the reload, and away are members that keep
// their old file.
//
// A membership may lose quorum only if another one keeps it: each half of a two_node
// cluster has quorum, for example.
func checkReloadQuorum(s session.Snapshot, conf corosyncconf.Config, waits bool, nodes []string, away []node.ID) error {
	var keepers [][]quorum.Member // memberships that keep quorum
	refusals := map[string]error{}
	for _, name := range nodes {
		status := s.QuorumStatus(name)
		if !status.Quorate {
			continue // it has no quorum to lose
		}
		votes := reload.Count(status, conf, waits, func(m quorum.Member, planned int) int {
			if slices.Contains(away, m.NodeID) {
				return min(m.Votes, planned)
			}
			return planned // a rollback returns votes before it raises the expected votes
		})
		running, _ := s[name].Runtime.Cmap.Uint("totem.config_version")
		changesNothing := running == conf.Totem.ConfigVersion && status.Expected >= conf.ExpectedVotesWith(0)
		if changesNothing || votes.KeepsQuorum() {
			keepers = append(keepers, status.Members)
		} else {
			refusals[name] = reloadRefusal(name, votes)
		}
	}
	for _, name := range nodes {
		own := s.QuorumStatus(name).Members
		isOtherPartition := func(others []quorum.Member) bool { return !haveCommonMember(own, others) }
		if refusals[name] != nil && !slices.ContainsFunc(keepers, isOtherPartition) {
			return refusals[name]
		}
	}
	return nil
}

func haveCommonMember(a, b []quorum.Member) bool {
	return slices.ContainsFunc(a, func(m quorum.Member) bool {
		return slices.ContainsFunc(b, func(o quorum.Member) bool { return o.NodeID == m.NodeID })
	})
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
