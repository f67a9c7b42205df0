package splitbrain

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// This file checks a plan that has had to wait, for an answer or for op resume. The cluster may have changed a lot since.

// CheckReturnedNodes refuses to resume an operation that takes votes or nodes out of corosync.conf, if a node has returned that was
// down when the plan was made.
func CheckReturnedNodes(v *view.View, left *node.Plan, id string) problem.Problems {
	var reloading []string
	var loaded []corosyncconf.Config
	for _, act := range left.StepActs() {
		if op.Means(op.SpreadsConf, act.Ops...) {
			reloading = lists.AppendNew(reloading, act.Nodes...)
		}
		if conf, err := left.ConfigOf(act.Conf); act.Conf != "" && err == nil {
			loaded = append(loaded, conf)
		}
	}

	isRemoved := func(n *view.Node) bool {
		return slices.ContainsFunc(loaded, func(conf corosyncconf.Config) bool { return !view.ListsNode(conf, *n.Conf) })
	}
	lowersVotes := left.Quorum.After.Expected < left.Quorum.Before.Expected
	if len(reloading) == 0 || !lowersVotes && !slices.ContainsFunc(v.NodesIn(view.Member, view.Apart), isRemoved) {
		return nil
	}

	var returned []string
	for _, n := range v.NodesIn(view.Member, view.Apart) {
		if slices.Contains(reloading, n.Name) {
			returned = lists.AppendNew(returned, unlistedMembers(v, v.PartitionOf(n))...)
		} else if (n.IsRead() || isRemoved(n)) && !left.Seen[n.Name].Active { // no plan removes a member that it cannot reach
			returned = append(returned, n.Name)
		}
	}
	if len(returned) == 0 {
		return nil
	}

	return problem.Refusal(problem.CodeSecondQuorum, "",
		howto.Join(howto.Step("Roll back the operation instead", howto.Tool("op", "undo", id)),
			howto.Or("Alternatively, power those nodes off, and run this command again")),
		"lowering the expected votes now could cause a split brain: the plan assumes that corosync is not running on %s",
		problem.NamesOrCount(returned))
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

// CheckStillAbsent refuses a plan that was made without the unread nodes, if the facts show that corosync runs on one of them.
func CheckStillAbsent(unread []string, now []*node.Facts) error {
	var ps problem.Problems
	for _, f := range now {
		if slices.Contains(unread, f.Node) && !quorumcheck.IsStopped(f) && f.Runtime != nil && f.Runtime.Err == nil {
			ps.Add(problem.CodeSecondQuorum, f.Node, howto.Step("Run the command again"),
				"the node has returned since the plan was made, so the plan could cause a split brain")
		}
	}
	return ps.Err()
}
