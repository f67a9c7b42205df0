// Package reload counts the votes of a membership while it loads a new corosync.conf. The planners and the executor
// must agree on that, or a change would be refused halfway.
package reload

import (
	"cmp"
	"slices"
	"strings"

	"clusterctl/corosyncconf"
	"clusterctl/quorum"
)

// Votes are the votes of a membership while it loads a configuration.
type Votes struct{ Present, Expected, Needed int }

// KeepsQuorum reports whether enough votes are present.
func (v Votes) KeepsQuorum() bool { return v.Present >= v.Needed }

// Fewest is the votesOf for a plan's own reload. The others learn of a member's new votes at different moments.
func Fewest(m quorum.Member, planned int) int { return min(m.Votes, planned) }

// Count counts the votes of a node's membership while it loads conf. votesOf
// returns the votes that a member has meanwhile; planned are those in conf.
//
// The expected votes are those before or after the reload, whichever are more. Those
// before it count only if the node sees another member, which still has them. If the
// reload makes corosync wait for all nodes (waits), all votes must be present.
func Count(
	seen quorum.Status, conf corosyncconf.Config, waits bool, votesOf func(m quorum.Member, planned int) int,
) Votes {
	planned := map[uint32]int{}
	for _, n := range conf.Nodes {
		planned[n.ID] = n.Votes
	}
	present, after := 0, 0
	for _, m := range seen.Members {
		votes := m.Votes
		if later, listed := planned[m.NodeID]; listed {
			votes = votesOf(m, later)
			after += later
		}
		present += votes
	}

	all := conf.ExpectedVotes()
	if waits && after < all {
		return Votes{after, all, all}
	}

	expected := conf.ExpectedVotesWith(present)
	voters := len(seen.Members)
	if voters > 1 {
		expected = max(expected, seen.Expected)
	}
	device := conf.DeviceVotes()
	isOwnRowVoting := func(m quorum.Member) bool { return m.NodeID == seen.NodeID && strings.HasPrefix(m.Qdevice, "A,V") }
	if device > 0 && slices.ContainsFunc(seen.Members, isOwnRowVoting) && keepsDeviceVote(conf, len(seen.Members)) {
		present += device
		voters++
	}
	twoNode := conf.Quorum.TwoNode && !conf.Quorum.AutoTieBreaker
	return Votes{present, expected, quorum.Needed(expected, present, voters, twoNode)}
}

// keepsDeviceVote reports whether the arbiter keeps voting for so many members once they have loaded conf. With ffsplit,
// they must be at least half of its nodes.
func keepsDeviceVote(conf corosyncconf.Config, members int) bool {
	return cmp.Or(conf.Quorum.Device.Algorithm, "ffsplit") != "ffsplit" || 2*members >= len(conf.Nodes)
}
