package splitbrain

import (
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// A node that starts knows only its corosync.conf. Until it meets the quorate partition, it counts its votes with whoever
// it meets first: other nodes that start, and partitions without quorum. That matters only where a partition has quorum
// with less than a majority, as after `expected`. This file assumes the worst about who reaches whom.

// ballot is the votes of a cluster while nodes start.
type ballot struct {
	conf       corosyncconf.Config
	partitions []side
	unplaced   []node.ID // corosync runs there, in an unknown partition
}

// side is a partition.
type side struct {
	ids      []node.ID
	votes    int // without those of the quorum device
	expected int
	missing  int // the votes that it lacks for a quorum that does not depend on the device
}

func newBallot(v *view.View, conf corosyncconf.Config) *ballot {
	b := &ballot{conf: conf}
	for _, p := range view.Partitions(v) {
		q := p.QuorumStatus()
		s := side{ids: slices.Clone(p.IDs), votes: view.MemberVotes(q), expected: q.Expected}
		if !q.Quorate || node.HasDeviceVote(q) {
			s.missing = max(0, q.Quorum-s.votes)
		}
		b.partitions = append(b.partitions, s)
	}

	for _, n := range lists.Filter(v.NodesIn(view.Unreadable), (*view.Node).IsRead) {
		b.unplaced = append(b.unplaced, n.Conf.ID)
	}
	return b
}

// allowsTwoQuorums reports whether two partitions could have quorum if these nodes ran too. One of the two grows out of a
// present partition, and takes as few of the other votes as it needs.
func (b *ballot) allowsTwoQuorums(starting []node.ID) bool {
	for i, own := range b.partitions {
		others := slices.Concat(starting, b.unplaced)
		expected := b.conf.ExpectedVotes()
		for j, s := range b.partitions {
			if j != i {
				others = append(others, s.ids...)
				expected = min(expected, s.expected)
			}
		}

		others = lists.Without(others, own.ids)
		if b.isEnough(others, b.votesOf(others)+b.conf.DeviceVotes()-own.missing, expected) {
			return true
		}
	}
	return false
}

// hasQuorumAlone reports whether a node has quorum as soon as it starts, before it has met any other.
func (b *ballot) hasQuorumAlone(id node.ID) bool {
	return len(b.conf.Nodes) > 1 && b.isEnough([]node.ID{id}, b.votesOf([]node.ID{id}), b.conf.ExpectedVotes())
}

// isEnough reports whether nodes that have had no quorum so far can get it with so many votes.
func (b *ballot) isEnough(ids []node.ID, votes, expected int) bool {
	q := b.conf.Quorum
	switch {
	case len(ids) == 0 || votes <= 0:
		return false
	case q.WaitForAll:
		return votes >= expected
	case q.AutoTieBreaker && 2*votes == expected:
		return b.mayWinTie(ids)
	}
	return votes >= quorum.Needed(expected, votes, len(ids), q.TwoNode && !q.AutoTieBreaker)
}

// mayWinTie reports whether auto_tie_breaker may decide for these nodes. The lowest and the highest id are those of the
// last quorate membership, which only a running node remembers.
func (b *ballot) mayWinTie(ids []node.ID) bool {
	switch listed := b.conf.Quorum.AutoTieBreakerNode; listed {
	case "", "lowest", "highest":
		hasRunningNode := func(s side) bool { return len(lists.Without(ids, s.ids)) < len(ids) }
		return len(ids) > 1 && slices.ContainsFunc(b.partitions, hasRunningNode)
	default:
		isListed := func(id node.ID) bool { return slices.Contains(strings.Fields(listed), strconv.Itoa(int(id))) }
		return slices.ContainsFunc(ids, isListed)
	}
}

func (b *ballot) votesOf(ids []node.ID) int {
	votes := 0
	for _, n := range b.conf.Nodes {
		if slices.Contains(ids, n.ID) {
			votes += n.Votes
		}
	}
	return votes
}

// join notes that nodes have started, and have joined the main partition.
func (b *ballot) join(ids []node.ID) {
	if len(b.partitions) == 0 {
		return
	}
	main, votes := &b.partitions[0], b.votesOf(ids)
	main.ids = append(main.ids, ids...)
	main.votes += votes
	main.missing = max(0, main.missing-votes)
}

// IsEnoughToExpect reports whether a partition has enough votes for quorum if it expects so many. It does not count on
// wait_for_all, and assumes that the partition wins a tie.
func IsEnoughToExpect(conf corosyncconf.Config, q quorum.Status, expected int) bool {
	return q.Total > expected/2 || mayWinTie(conf, q.Total, expected)
}

// mayWinTie reports whether auto_tie_breaker decides about the quorum of a partition with so many votes.
func mayWinTie(conf corosyncconf.Config, votes, expected int) bool {
	return conf.Quorum.AutoTieBreaker && votes == expected/2 // corosync rounds down
}

// MustStartInTurn reports whether stopped nodes have to start one at a time, and each has to join the main partition before
// the next. That is so wherever a partition expects fewer votes than corosync.conf says.
func MustStartInTurn(v *view.View, stopped []node.Member) bool {
	b := newBallot(v, v.EffectiveConfig())
	isLowered := func(s side) bool { return s.expected < b.conf.ExpectedVotesWith(0) }
	return slices.ContainsFunc(b.partitions, isLowered) || CouldFormOwnQuorum(v, stopped)
}

// CouldFormOwnQuorum reports whether several stopped nodes could cause a split brain if they started at the same time.
func CouldFormOwnQuorum(v *view.View, stopped []node.Member) bool {
	return len(stopped) > 1 && newBallot(v, v.EffectiveConfig()).allowsTwoQuorums(idsOf(stopped))
}

func idsOf(members []node.Member) []node.ID {
	ids := make([]node.ID, len(members))
	for i, m := range members {
		ids[i] = m.ID
	}
	return ids
}
