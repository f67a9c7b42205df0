package planner

import (
	"cmp"
	"slices"

	"clusterctl/cluster/internal/change/outofservice"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
)

// thenEndSpareVote appends the removal of a leftover spare vote to the steps of a start, if both nodes are members by then.
// It follows a commit point: a rollback would stop the other node, and the holder would no longer have quorum alone.
func thenEndSpareVote(v *view.View, steps []node.Step, starting []node.Member) []node.Step {
	holder := cmp.Or(v.SpareVoteHolder(), v.SpareVoteExpecter())
	_, areBothMembers := v.Pair()
	if holder == nil || !areBothMembers && len(starting) == 0 {
		return steps
	}

	members := slices.Concat(v.RunningMembers(nil), starting)
	return append(view.ThenCommit("the started services keep running", steps...), outofservice.EndSpareVote(holder, members))
}
