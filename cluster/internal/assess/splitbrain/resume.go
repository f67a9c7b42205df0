package splitbrain

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
)

// CheckResume checks the remaining steps of an open operation that lowers the expected votes. It refuses them if another
// partition has quorum by now, or if a node has returned that was down when the plan was made.
func CheckResume(v *view.View, left *node.Plan, id string) error {
	if left.Quorum.After.Expected >= left.Quorum.Before.Expected {
		return nil
	}

	var lowering []string
	for _, act := range view.StepActs(left) {
		if act.HasOp(op.KindExpectVotes) || op.TraitsOf(act.Ops...).Has(op.SpreadsConf) {
			lowering = lists.AppendNew(lowering, act.Nodes...)
		}
	}

	isLowering := func(n *view.Node) bool { return slices.Contains(lowering, n.Name) }
	isUnforeseen := func(n *view.Node) bool {
		p := v.PartitionOf(n)
		hasOtherQuorum := p.IsQuorate() && !slices.ContainsFunc(p.Seen, isLowering)
		hasReturned := n.IsRead() && !left.Seen[n.Name].Active
		return hasOtherQuorum || hasReturned && !isLowering(n)
	}
	rivals := view.NamesOf(lists.Filter(v.NodesIn(view.Member, view.Apart), isUnforeseen))
	for _, n := range lists.Filter(v.NodesIn(view.Member, view.Apart), isLowering) {
		rivals = lists.AppendNew(rivals, unlistedMembers(v, v.PartitionOf(n))...)
	}
	if len(lowering) == 0 || len(rivals) == 0 {
		return nil
	}

	var ps problem.Problems
	ps.Add(problem.CodeSecondQuorum, "",
		howto.Join(howto.Step("Roll back the operation instead", problem.ToolCommand("op", "undo", id)),
			"Alternatively, power those nodes off, and run this command again."),
		"lowering the expected votes now could cause a split brain: the plan assumes that corosync is not running on %s",
		problem.NamesOrCount(rivals))
	return ps
}

// unlistedMembers returns the members of a partition that corosync.conf no longer lists.
func unlistedMembers(v *view.View, p *view.Partition) []string {
	var names []string
	for _, m := range p.QuorumStatus().Members {
		if v.ByID(m.NodeID) == nil {
			names = append(names, cmp.Or(m.Name, fmt.Sprint("node ", m.NodeID)))
		}
	}
	return names
}

// CheckSplitPair refuses to end an open operation on two nodes that have lost contact, if its rollback would restore two_node.
// Both would then have quorum. A resume ends in the same rollback, because the nodes cannot meet.
func CheckSplitPair(v *view.View, undo *node.Plan) error {
	before := undo.Quorum.Before
	wasPair := before.Votes == 2 && (before.Quorum == 1 || v.EffectiveConfig().Quorum.TwoNode)
	reloads := slices.ContainsFunc(view.UndoActs(undo), func(act node.Act) bool { return act.Conf != "" && len(act.Nodes) > 1 })
	isInPair := func(n *view.Node) bool { // a node that was being added is stopped first
		was := undo.Seen[n.Name].Baseline
		return was == nil || was.IsInCluster
	}
	parts := lists.Filter(view.Partitions(v), func(p *view.Partition) bool { return slices.ContainsFunc(p.Seen, isInPair) })
	if !wasPair || !reloads || len(parts) < 2 || v.QuorumState() == view.SplitBrain {
		return nil
	}

	outside := lists.Filter(parts[1].Seen, isInPair)[0]
	var ps problem.Problems
	ps.Add(problem.CodeSecondQuorum, "",
		howto.Join("Reconnect the nodes first.",
			howto.Step("Alternatively, stop corosync on "+outside.Name, view.CommandOnNode(outside, "systemctl stop corosync"))),
		"the nodes have lost contact, and a rollback would cause a split brain by restoring two_node")
	return ps
}
