package planner

import (
	"slices"

	"clusterctl/cluster/internal/change/outofservice"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/internal/op"
)

// stopActs returns the acts that undo the start of nodes that are no members yet. They wait until the
// nodes have left: a rollback must not unlist a member.
func (a *adding) stopActs(nodes []corosyncconf.Node) []node.Act {
	names := view.LabelsOf(nodes)
	gone := a.roll.wantAfter(a.roll.conf)
	gone.Version, gone.Gone = 0, idsOf(nodes)
	return []node.Act{{Nodes: names, Ops: append(pve.StopFirstOps(a.join, names), outofservice.StopUnitsOps(a.v)...), Want: gone}}
}

// guardedStop returns stop for nodes that have votes, as with last_man_standing. The rollback starts
// members that have stopped, and waits while quorum needs the votes of the new nodes. Lowering the
// expected votes instead could give quorum to both sides of a split.
func (a *adding) guardedStop(nodes []corosyncconf.Node, stop []node.Act) []node.Act {
	acts := []node.Act{node.ActOn(node.MemberNames(a.roll.before), op.StartUnit("corosync"))}
	for _, act := range stop {
		act.Leave = idsOf(nodes)
		acts = append(acts, act)
	}
	return acts
}

// unlistBeforeStop makes the rollback of c unlist new nodes before it stops them. Until they are
// unlisted, a single member that is left may need their votes. After the reload, the members and
// the new nodes are separate partitions. But the members may still expect the votes of the new
// nodes, until an operation corrects that.
func (a *adding) unlistBeforeStop(c confChange, nodes []corosyncconf.Node, stop []node.Act) confChange {
	c.reloadBack.Want.Gone = idsOf(nodes)
	// Reload from the last member. That delays the exchange of expected votes until the new nodes have left.
	slices.Reverse(c.reloadBack.Nodes)
	expect := op.TryExpectVotes(a.v.Conf.Config().ExpectedVotes())
	c.undoAfterReload = []node.Act{{Nodes: node.MemberNames(a.roll.before), One: true, Ops: []node.Op{expect}}}
	c.undoLast = stop
	return c
}

func idsOf(nodes []corosyncconf.Node) []node.ID {
	var ids []node.ID
	for _, n := range nodes {
		ids = append(ids, n.ID)
	}
	return ids
}
