package advice

import (
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// RefuseUnknownNode reports that the cluster has no node of that name.
func RefuseUnknownNode(ps *problem.Problems, v *view.View, name string) {
	if v.FindParked(name) != nil {
		RefuseParked(ps, name)
		return
	}
	if len(v.NodesWithAddress(name)) > 1 {
		ps.Add(problem.CodeNoSuchNode, name, howto.Step("Specify the node by name or id"), "more than one node has this link address")
		return
	}
	ps.Add(problem.CodeNoSuchNode, name, howto.Say("Check the node name. The cluster consists of "+problem.AndList(v.Names())+"."),
		"no such node")
}

// RefuseParked reports that a command is not for a parked node.
func RefuseParked(ps *problem.Problems, name string) {
	remedy := howto.Join(howto.If("If the node is needed again, return it to service first", howto.Tool("start", name)),
		howto.Or("Alternatively, remove it permanently", howto.Tool("delnode", name)))
	ps.Add(problem.CodeParked, name, remedy, "the node is parked")
}

// NotListed is the warning for a machine that was read and is not in the nodelist. Whoever removed it meant to,
// so the remedy completes the removal.
func NotListed(v *view.View, n *view.Node) problem.Problem {
	remedy := howto.Step("To manage the cluster, connect to one of its members")
	switch {
	case v.HasLeftCleanly(n.Facts):
	case n.Facts.PVE != nil:
		remedy = howto.Step("To see how to complete the node's removal, run", howto.Tool("doctor"))
	case v.HasSettledNodelist() || len(view.Partitions(v)) > 1:
		remedy = howto.If("If the node was removed from the cluster, keep it from running its old configuration",
			view.CommandOnNode(n, "systemctl disable --now corosync"))
	default:
		remedy = howto.Step("Fix the cluster's other problems first. Until then, its nodelist may be outdated")
	}
	return problem.New(problem.CodeEditedConfig, n.Name, remedy,
		"the machine is reachable, but is not in the cluster's nodelist")
}
