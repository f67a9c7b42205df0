package verdict

import (
	"fmt"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// quorumWithout returns the votes that are left once the nodes have stopped. loss describes the loss of quorum, and is
// empty if there is none. For loss, unreachable members count as gone, because corosync takes a while to notice that
// a member has died.
func quorumWithout(v *view.View, nodes []*view.Node) (after quorum.Tally, loss string) {
	remaining := v.RemainingPartition(view.NamesOf(nodes))
	if remaining == nil {
		return view.TallyWith(v.EffectiveConfig(), nil), ""
	}

	after, loss = partitionWithout(v, remaining, nodes)
	for _, p := range view.QuoratePartitions(view.Partitions(v)) { // in a split brain, the other sides stop entirely or keep quorum
		isAffected := slices.ContainsFunc(nodes, p.Has)
		if loss == "" && isAffected && len(lists.Without(v.NamesIn(p), view.NamesOf(nodes))) > 0 {
			_, loss = partitionWithout(v, p, nodes)
		}
	}
	return after, loss
}

// partitionWithout is quorumWithout for one partition.
func partitionWithout(v *view.View, p *view.Partition, nodes []*view.Node) (after quorum.Tally, loss string) {
	model := v.QuorumModel()
	members, stopping := model.NamesOf(p.IDs), view.NamesOf(nodes)
	after = model.TallyWithout(members, stopping)

	worstCase, loss := after, "the cluster would lose quorum"
	if unreachable := lists.Filter(v.NamesIn(p), func(name string) bool { return !v.Node(name).IsRead() }); len(unreachable) > 0 {
		worstCase = model.TallyWithout(members, slices.Concat(stopping, unreachable))
		loss = fmt.Sprintf("the cluster could lose quorum, because %s cannot be reached", problem.AndList(unreachable))
	}
	if !p.IsQuorate() || worstCase.Quorate {
		return after, ""
	}
	return after, fmt.Sprintf("%s (%d of %d votes left, %d required)", loss, worstCase.Votes, worstCase.Expected, worstCase.Quorum)
}

// howToRegainDeviceVote returns the remedy if the nodes that stay lack only the vote of the quorum device, and else "".
func howToRegainDeviceVote(v *view.View, stopping []*view.Node) howto.Remedy {
	if !v.HasDevice() {
		return howto.None
	}

	staying := v.RunningMembers(view.NamesOf(stopping))
	if !v.QuorumModel().CouldHaveQuorum(node.MemberNames(staying), true) {
		return howto.None
	}

	var stopped, voteless []string
	for _, m := range staying {
		f := v.Node(m.Name).Facts
		isQuorumKnown := f != nil && f.Runtime != nil && f.Runtime.Err == nil
		if !isQuorumKnown || node.HasDeviceVote(f.Runtime.Quorum) {
			continue
		}

		if f.Units["corosync-qdevice"].Running() {
			voteless = append(voteless, m.Name)
		} else {
			stopped = append(stopped, m.Name)
		}
	}

	switch {
	case len(stopped) > 0:
		return howto.Step("First start corosync-qdevice, which is not running on "+problem.NamesOrCount(stopped),
			howto.Tool(append([]string{"start"}, stopped...)...))
	case len(voteless) > 0:
		return howto.Step("Find out why corosync-qdevice is not voting on "+problem.NamesOrCount(voteless),
			howto.Tool("qdevice", "status"))
	}
	return howto.None
}

// awaitedAfterFullStop returns the offline nodes if the members have quorum now, but could not regain it without those
// nodes after a cold start. At a cold start, wait_for_all and the expected votes of corosync.conf apply again.
func awaitedAfterFullStop(v *view.View) []string {
	members := v.RunningMembers(nil)
	for _, n := range v.NodesIn(view.Member, view.Apart) {
		if !n.IsRead() { // it is not stopped, so it is there when the others start
			members = append(members, node.Member{Name: n.Name, ID: n.Conf.ID})
		}
	}
	offline := v.NodesWithout(members)
	if len(offline) == 0 || !v.IsQuorate() || v.QuorumModel().HasQuorumAfterColdStart(node.MemberNames(members), v.HasDeviceVotes()) {
		return nil
	}
	return offline
}

// WarnOfUnlistedMembers warns if a stop takes votes from removed nodes that are still members. They count the votes by their own
// file, and may have quorum even if the rest of their partition has none. That is no reason to refuse the stop.
func WarnOfUnlistedMembers(ps *problem.Problems, v *view.View, stopping []string) {
	for _, p := range view.Partitions(v) {
		listed := v.NamesIn(p)
		staying := lists.Without(listed, stopping)
		isCounted := p.IsQuorate() && len(staying) > 0 // see quorumWithout
		if len(staying) < len(listed) && len(listed) < len(p.IDs) && !isCounted {
			ps.AddNote(problem.Harmless("these machines were removed from the cluster, and are not meant to have quorum"),
				problem.CodeQuorum, "", howto.Step("Stop the cluster services on the removed nodes too"),
				"members that are not in the nodelist may lose quorum when corosync stops on %s",
				problem.NamesOrCount(lists.Without(listed, staying)))
		}
	}
}
