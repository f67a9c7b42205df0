package splitbrain

import (
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/votes/quorumcheck"
)

// A node that starts knows only its corosync.conf. Until it meets the quorate partition, it counts its votes with whoever
// it meets first. That matters only where a partition has quorum with less than a majority, as after expected.

// MustStartInTurn reports whether stopped nodes have to start one at a time, and each has to join the main partition before
// the next. That is so wherever a partition expects fewer votes than corosync.conf says.
func MustStartInTurn(v *view.View, stopped []node.Member) bool {
	lowest := v.QuorumModel().State.LowestExpected()
	return lowest > 0 && lowest < v.EffectiveConfig().ExpectedVotesWith(0) || CouldFormOwnQuorum(v, stopped)
}

// CouldFormOwnQuorum reports whether several stopped nodes could cause a split brain if they started at the same time.
func CouldFormOwnQuorum(v *view.View, stopped []node.Member) bool {
	start := node.ActOn(node.MemberNames(stopped), op.StartUnit("corosync"))
	return len(stopped) > 1 && len(view.Partitions(v)) > 0 && len(v.QuorumModel().Check(&node.Plan{}, start).Needing(quorumcheck.Refuse)) > 0
}
