package planner

import (
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// NotStarted returns an error for each node that a start of all nodes leaves out. The plan cannot fail for these nodes,
// because it does not reach them, and may have no step at all. A node that the others count as a member needs no start.
func NotStarted(v *view.View) problem.Problems {
	var running []string
	var left []*view.Node
	for i := range v.Nodes {
		switch n := &v.Nodes[i]; {
		case n.Conf == nil:
		case v.IsNewMachine(n), !n.IsRead() && !v.StateOf(n).IsInPartition():
			left = append(left, n)
		default:
			running = append(running, n.Name)
		}
	}

	kept := "corosync is not running on any reachable node"
	if len(running) > 0 {
		kept = "corosync remains running on " + problem.NamesOrCount(running)
	}

	var ps problem.Problems
	for _, n := range left {
		if !n.IsRead() {
			startLater := howto.If("Once the node is reachable, start it", howto.Tool("start", "--all"))
			ps.AddWith(problem.CodeAbsent, n.Name, howto.Join(v.HowToReach(n, howto.Step("Bring the node back online")), startLater),
				"not started because the node is unreachable; %s", kept)
		} else {
			ps.AddWith(problem.CodeReinstalled, n.Name, v.NewMachine(n).HowTo(),
				"not started because the node has no cluster configuration; %s", kept)
		}
	}
	return ps
}

// awaitQuorum returns the step with which a start of all nodes waits for quorum if corosync runs
// everywhere already, but has none. That is so right after the nodes have booted, and in a split.
func awaitQuorum(s ServiceSpec, v *view.View) []node.Step {
	members := v.RunningMembers(nil)
	if !s.All || v.IsQuorate() || len(v.NodesWithout(members)) > 0 {
		return nil
	}
	return []node.Step{{
		ID: "quorum", What: "wait for the cluster to become quorate", Class: node.ClassStart,
		Do: node.Act{
			Nodes: node.MemberNames(members),
			Want:  &node.Want{Members: members, Quorate: true, Deadline: view.FormTime(len(members))},
		},
	}}
}
