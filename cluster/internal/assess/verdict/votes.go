package verdict

import (
	"fmt"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/quorum"
)

// quorumWithout returns the votes that are left when nodes have stopped. loss is empty if they may stop, and otherwise
// says what happens to quorum. Members that cannot be reached do not count as present, because corosync takes a while to
// notice that one has died.
func quorumWithout(v *view.View, nodes []*view.Node) (after quorum.Tally, loss string) {
	parts := view.Partitions(v)
	if len(parts) == 0 {
		return view.VotingRules(v.EffectiveConfig()).Tally(), ""
	}
	var stopped, gone []node.ID
	var unseen []string
	for _, n := range nodes {
		stopped = append(stopped, n.Conf.ID)
	}
	for _, n := range v.Nodes {
		if n.Facts == nil && n.Conf != nil && v.CountsMember(n.Conf.ID) {
			gone, unseen = append(gone, n.Conf.ID), append(unseen, n.Name)
		}
	}
	runtime := parts[0].Seen[0].Facts.Runtime
	after, sure := runtime.QuorumWithout(stopped...), runtime.QuorumWithout(append(gone, stopped...)...)
	if sure.Quorate || !runtime.Quorum.Quorate {
		return after, ""
	}
	loss = "loses quorum"
	if len(unseen) > 0 {
		loss = "could lose quorum, since " + problem.AndList(unseen) + " cannot be reached"
	}
	return after, fmt.Sprintf("%s: %d of %d votes are left, %d are needed", loss, sure.Votes, sure.Expected, sure.Quorum)
}

// howToRegainDeviceVote returns the remedy if the nodes that stay lack only the vote of the quorum device, and else "".
func howToRegainDeviceVote(v *view.View, stopping []*view.Node) string {
	if !v.HasDevice() {
		return ""
	}

	staying := v.RunningMembers(view.NamesOf(stopping))
	votes := view.VotesAfter(v.EffectiveConfig(), staying)
	for i := range votes.Nodes {
		votes.Nodes[i].Device = true
	}
	if len(staying) == 0 || !votes.Tally().Quorate {
		return ""
	}

	var stopped, voteless []string
	for _, m := range staying {
		switch f := v.Node(m.Name).Facts; {
		case f == nil || f.Runtime == nil || f.Runtime.Err != nil || node.HasDeviceVote(f.Runtime.Quorum):
		case f.Units["corosync-qdevice"].Running():
			voteless = append(voteless, m.Name)
		default:
			stopped = append(stopped, m.Name)
		}
	}

	switch {
	case len(stopped) > 0:
		return "corosync-qdevice is not running on " + problem.NamesOrCount(stopped) + "; start it first: " +
			problem.ToolCommand(append([]string{"start"}, stopped...)...)
	case len(voteless) > 0:
		return "corosync-qdevice casts no vote on " + problem.NamesOrCount(voteless) + "; see why: " + problem.ToolCommand("qdevice", "status")
	}
	return ""
}

// awaitedAfterFullStop returns the nodes that are offline, if the members have quorum now and would have none without
// them after a cold start. wait_for_all then applies again, and so do the expected votes of corosync.conf.
func awaitedAfterFullStop(v *view.View) []string {
	members := v.RunningMembers(nil)
	offline := v.NodesWithout(members)
	if len(offline) == 0 || !v.IsQuorate() {
		return nil
	}
	conf := v.EffectiveConfig()
	votes := view.VotesAfter(conf, members)
	votes.Quorate = false
	for i := range votes.Nodes {
		votes.Nodes[i].Device = v.HasDeviceVotes()
	}
	if votes.Tally().Quorate {
		return nil
	}
	return offline
}
