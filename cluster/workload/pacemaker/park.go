package pacemaker

import (
	"slices"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// After a start of the whole cluster, Pacemaker fences the nodes of its CIB that it has not seen, and runs no resource until that has
// succeeded. It spares remote nodes that have no resource. So a parked node has that type in the CIB. To delete it
// there would lose its attributes.

// joinedMembers returns the members on which Pacemaker has joined, except some.
func joinedMembers(v *view.View, except []string) []string {
	return slices.DeleteFunc(lists.Without(runningMembers(v), except), func(name string) bool { return !HasJoined(v.Node(name)) })
}

// CanChangeCIB reports whether Pacemaker has joined on a member that is not among the nodes.
func CanChangeCIB(v *view.View, nodes []string) bool {
	return Contact(v) != nil && len(joinedMembers(v, nodes)) > 0
}

// CheckPark refuses nodes that Pacemaker has yet to fence, or on which it has left resources. It warns if no member can change the CIB.
func CheckPark(ps *problem.Problems, v *view.View, nodes []*view.Node) {
	names := view.NamesOf(nodes)
	if !CanChangeCIB(v, names) {
		if slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool { return f.CIB }) && !node.IsFencingDisabled(v.ReachedFacts()) {
			ps.AddHarm(problem.Reset, problem.CodeFence, names, "",
				howto.If("To avoid this, start the cluster first", howto.Tool("start", "--all", "--wait")),
				"cannot update the CIB because Pacemaker is not running on any other node; "+
					"if fencing is enabled, Pacemaker will fence %s on startup",
				problem.AndList(names))
		}
		return
	}
	on := Contact(v)
	for _, n := range lists.Filter(nodes, (*view.Node).IsRead) { // park refuses the others
		left := resourcesOn(&view.Node{Conf: n.Conf, Facts: on.Facts}, func(crm.Resource) bool { return !Runs(n.Facts) })
		if on.Facts.Pacemaker.Member(n.Conf.ID).Unclean || len(left) > 0 {
			ps.Add(problem.CodeFence, n.Name,
				howto.Step("Start the cluster services on the node first", howto.Tool("start", "--wait", n.Name)),
				"Pacemaker did not shut down cleanly, so resources may still be running on this node")
		}
	}
}

// SetTypeAct returns the act in which a member gives nodes a type in the CIB. The nodes in
// except do not carry it out. The act has no nodes if Pacemaker runs on no other member.
func SetTypeAct(v *view.View, cibType op.NodeType, ids []node.ID, except []string) node.Act {
	act := node.Act{Nodes: joinedMembers(v, except), One: true}
	for _, id := range ids {
		act.Ops = append(act.Ops, op.SetNodeType(id, cibType))
	}
	return act
}

// RestoreTypeAct is SetTypeAct for a rollback. The member that carries it out may have rebooted, and be without Pacemaker.
func RestoreTypeAct(v *view.View, cibType op.NodeType, ids []node.ID, except []string) node.Act {
	act := SetTypeAct(v, cibType, ids, except)
	act.Ops = slices.Insert(act.Ops, 0, op.StartUnitIfItRan(Unit), op.AwaitPacemaker())
	return act
}
