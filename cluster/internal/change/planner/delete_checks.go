package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/companion"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// findLeaving returns the nodes that are to leave, and reports what prevents
// it.
func findLeaving(v *view.View, ps *problem.Problems, s DeleteSpec) []*view.Node {
	var leaving []*view.Node
	for _, name := range s.Nodes {
		if len(pve.FormerNodes(v, []string{name})) > 0 {
			remedy := "it has left; what the cluster still has of it goes with: " + problem.ToolCommand("delnode", "--purge", name)
			ps.Add(problem.CodeNoSuchNode, name, remedy, "no such node")
			continue
		}
		i := v.FindNode(name)
		if i < 0 {
			v.RefuseUnknownNode(ps, name)
			continue
		}
		n := &v.Nodes[i]
		if slices.Contains(leaving, n) {
			ps.Add(problem.CodeDuplicate, name, "name each node once", "given twice")
			continue
		}
		leaving = append(leaving, n)
		isMember := slices.ContainsFunc(view.Partitions(v), func(p *view.Partition) bool { return slices.Contains(p.IDs, n.Conf.ID) })
		switch {
		case n.Facts == nil && !s.Offline:
			p := view.NodeProblem(n.Name, n.Err)
			if isMember {
				p.Message += " (the other nodes count it as a member)"
			} else if view.IsUnreadable(n) {
				p.SetRemedy(p.Advice() + "; or switch it off, and run: " + problem.ToolCommand("delnode", "--offline", n.Name))
			} else {
				p.SetRemedy("bring it back, or, if it is dead: " + problem.ToolCommand("delnode", "--offline", n.Name))
			}
			*ps = append(*ps, p)
		case n.Facts == nil && isMember:
			ps.Add(problem.CodeLiveMember, n.Name, "stop it, or cut it off, first",
				"it cannot be reached, but the other nodes count it as a member: it is not dead")
		case view.IsUnreadable(n):
			ps.Warn(problem.CodeOnline, n.Name, "switch it off", "it is up, and corosync may still be running there")
		case n.Facts != nil && s.Offline:
			ps.Add(problem.CodeOnline, n.Name, "leave out --offline", "it answers: it can be stopped and locked out properly")
		}
	}
	switch {
	case len(leaving) == 0:
	case len(leaving) == len(v.Names()):
		ps.Add(problem.CodeLast, "", "to end the whole cluster: "+problem.ToolCommand("destroy", v.Conf.Config().Totem.ClusterName),
			"a cluster cannot lose its last node")
	case !slices.ContainsFunc(v.Nodes, func(n view.Node) bool { return n.Conf != nil && n.Facts != nil && !hasID(leaving, n.Conf.ID) }):
		ps.Add(problem.CodeLast, "", "bring one of those that stay back first", "no node that stays can be reached, and would hear of it")
	}
	return leaving
}

// checkReadyWithout makes the checks of CheckReadyForChange, except for leaving nodes
// that run no corosync. Those need not be in order.
func checkReadyWithout(v *view.View, ps *problem.Problems, s DeleteSpec, leaving []*view.Node) {
	rest := &view.View{Conf: v.Conf}
	parts := view.Partitions(v)
	for _, n := range v.Nodes {
		leaves := n.Conf != nil && hasID(leaving, n.Conf.ID)
		isParked := leaves && n.Conf.Index < 0
		counted := slices.ContainsFunc(parts, func(p *view.Partition) bool { return n.Conf != nil && slices.Contains(p.IDs, n.Conf.ID) })
		switch {
		case leaves && n.Facts == nil: // findLeaving has reported it already
		case leaves && !counted && (!n.Facts.Units["corosync"].Running() || isParked && n.Facts.RunsDefault()):
			view.CheckUsable(&n, ps)
		default:
			rest.Nodes = append(rest.Nodes, n)
		}
	}
	leave := func(p *view.Partition) bool {
		return !slices.ContainsFunc(p.IDs, func(id node.ID) bool { return !hasID(leaving, id) })
	}
	var found problem.Problems
	CheckReadyForChange(rest, &found, s.Force)
	for _, p := range found {
		switch {
		case p.Code == problem.CodePmxcfs && view.IsAmong(leaving, p.Node) && canLeaveWithoutPmxcfs(v.Node(p.Node).Facts):
			continue
		case p.Code == problem.CodeNotQuorate && len(parts) > 0:
			p.SetRemedy(p.Advice() + "; --force continues without quorum")
		case p.Code == problem.CodePartition && !slices.ContainsFunc(parts[1:], func(p *view.Partition) bool { return !leave(p) }):
			p.SetRemedy("fix the network between them, or stop corosync on the nodes that leave: " +
				problem.ToolCommand(append([]string{"stop"}, view.NamesOf(leaving)...)...))
		}
		*ps = append(*ps, p)
	}
	companion.CheckDeviceLeave(v, ps, leaving)
}

// canLeaveWithoutPmxcfs reports whether pmxcfs was stopped or detached on purpose, as in a separation by hand.
func canLeaveWithoutPmxcfs(f *node.Facts) bool {
	return view.IsDetached(f) || f.Units["pve-cluster"].Active == "inactive"
}

// warnNotStopped warns of leaving nodes that cannot be reached, and so are not stopped.
func warnNotStopped(v *view.View, ps *problem.Problems, leaving []*view.Node) {
	for _, n := range leaving {
		if n.Facts == nil {
			remedy := fmt.Sprintf("remove %s and %s on it before it is connected to this network again", node.ConfPath, node.KeyPath)
			if commands := pve.HowToLeaveByHand(v); commands != "" {
				remedy = "before it is connected to this network again, on it: " + commands
			}
			ps.Warn(problem.CodeOffline, n.Name, remedy, "it is removed from the nodelist without being stopped; it must not come back with its old files")
			pacemaker.WarnOfUncleanRemoval(ps, v, n)
		}
	}
}
