package view

import (
	"cmp"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/quorum"
)

// VotingRules returns the votes and voting rules of conf, with no node present.
func VotingRules(conf corosyncconf.Config) quorum.Votes {
	v := quorum.Votes{TwoNode: conf.Quorum.TwoNode, WaitForAll: conf.Quorum.WaitForAll, LastManStanding: conf.Quorum.LastManStanding}
	if conf.Quorum.AutoTieBreaker {
		v.AutoTieBreaker = cmp.Or(conf.Quorum.AutoTieBreakerNode, "lowest")
	}
	v.Device = conf.DeviceVotes()
	for _, n := range conf.Nodes {
		v.Nodes = append(v.Nodes, quorum.Voter{ID: n.ID, Votes: n.Votes})
	}
	return v
}

// VotesAfter returns the votes right after conf takes effect, if members are present and
// quorate.
func VotesAfter(conf corosyncconf.Config, members []node.Member) quorum.Votes {
	v := VotingRules(conf)
	present := 0
	for i, n := range v.Nodes {
		if slices.ContainsFunc(members, func(m node.Member) bool { return m.ID == n.ID }) {
			v.Nodes[i].Present = true
			present += n.Votes
		}
	}
	v.Expected, v.Quorate = conf.ExpectedVotesWith(present), true
	return v
}

// VotesOf returns the votes as a node reports them, with the voting rules of conf.
func VotesOf(conf corosyncconf.Config, q quorum.Status) quorum.Votes {
	v := VotingRules(conf)
	v.Expected, v.Quorate = q.Expected, q.Quorate
	for _, m := range q.Members {
		i := slices.IndexFunc(v.Nodes, func(n quorum.Voter) bool { return n.ID == m.NodeID })
		if i < 0 {
			v.Nodes = append(v.Nodes, quorum.Voter{ID: m.NodeID})
			i = len(v.Nodes) - 1
		}
		v.Nodes[i].Present, v.Nodes[i].Votes = true, m.Votes
		v.Nodes[i].Device = strings.HasPrefix(m.Qdevice, "A,V")
	}
	return v
}

// ExpectedRange returns the expected votes that agree with conf while the members in q are present. most is the value with
// all nodes, and the one to return to. least differs only with a quorum device: corosync adds its votes to those of the
// members, so a node that starts or reloads while another one is down expects fewer votes than one that has seen it fail.
//
// Source: recalculate_quorum in exec/votequorum.c.
func ExpectedRange(conf corosyncconf.Config, q quorum.Status) (least, most int) {
	least = max(conf.ExpectedVotesWith(MemberVotes(q)), q.Total)
	return least, max(least, conf.ExpectedVotes())
}

// VotingNow returns the votes of the main partition: first as figures, then as
// a value to calculate with. Without any partition, no votes are present.
func (v *View) VotingNow(conf corosyncconf.Config) (node.QuorumPoint, quorum.Votes) {
	parts := Partitions(v)
	if len(parts) == 0 {
		votes := VotesOf(conf, quorum.Status{})
		return node.QuorumPoint{Expected: conf.ExpectedVotes()}, votes
	}
	votes := VotesOf(conf, parts[0].QuorumStatus())
	return QuorumPoint(votes.Tally()), votes
}

// UnchangedQuorum returns the quorum range of a plan that changes no votes.
func (v *View) UnchangedQuorum(conf corosyncconf.Config) node.QuorumRange {
	now, _ := v.VotingNow(conf)
	return node.QuorumRange{Before: now, Lowest: now, After: now}
}

// QuorumPoint returns a tally in the form that a plan has.
func QuorumPoint(t quorum.Tally) node.QuorumPoint {
	return node.QuorumPoint{Votes: t.Votes, Expected: t.Expected, Quorum: t.Quorum}
}

// WholeQuorum returns the quorum of a cluster in which every node is present.
func WholeQuorum(c corosyncconf.Config) node.QuorumPoint {
	votes := 0
	for _, n := range c.Nodes {
		votes += n.Votes
	}
	return node.QuorumPoint{Votes: votes, Expected: c.ExpectedVotes(),
		Quorum: quorum.Needed(c.ExpectedVotes(), votes, len(c.Nodes), c.Quorum.TwoNode)}
}

// CountSurvivable returns how many nodes may fail one after the other before the rest
// loses quorum. The quorum device stays as it is.
func CountSurvivable(v quorum.Votes) int {
	failures := -1
	for v.Tally().Quorate {
		failures++
		i := slices.IndexFunc(v.Nodes, func(n quorum.Voter) bool { return n.Present && n.Votes > 0 })
		if i < 0 {
			break
		}
		v = v.Without(v.Nodes[i].ID)
	}
	return max(0, failures)
}

// NeedsEqualVotes reports whether nodes must come and go with their votes. Neither
// last_man_standing nor a quorum device works while a node has no vote.
func NeedsEqualVotes(conf corosyncconf.Config) bool {
	return conf.Quorum.LastManStanding || conf.Quorum.Device != nil
}

// CountVoters counts the nodes that have votes.
func CountVoters(conf corosyncconf.Config) int {
	n := 0
	for _, node := range conf.Nodes {
		if node.Votes > 0 {
			n++
		}
	}
	return n
}

// NoteLowest notes the votes of a moment in the plan if they are closer to a loss of quorum than all before.
func NoteLowest(p *node.Plan, now quorum.Tally) {
	if low := p.Quorum.Lowest; now.Votes-now.Quorum < low.Votes-low.Quorum {
		p.Quorum.Lowest = QuorumPoint(now)
	}
}

// MemberVotes returns the votes of a partition's members, without those of the quorum device.
func MemberVotes(q quorum.Status) int {
	votes := 0
	for _, m := range q.Members {
		votes += m.Votes
	}
	return votes
}

// NeedsDeviceVotes reports whether members may lack quorum without the quorum device. A node that has just started then
// gets quorum only once its own corosync-qdevice runs.
func NeedsDeviceVotes(conf corosyncconf.Config, members []node.Member) bool {
	votes := VotesAfter(conf, members)
	votes.Expected = conf.ExpectedVotes()
	return conf.DeviceVotes() > 0 && !votes.Tally().Quorate
}
