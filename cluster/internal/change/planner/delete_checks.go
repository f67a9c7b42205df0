package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/internal/assess/verdict"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/companion"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/risk"
)

// findLeaving returns the nodes that are to leave, and reports what prevents that.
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
		checkOfflineFlag(v, ps, n, s.Offline)
	}

	if len(leaving) > 0 {
		checkSomeNodeStays(v, ps, leaving)
	}
	return leaving
}

// checkOfflineFlag checks that --offline is given if, and only if, the leaving node is dead.
func checkOfflineFlag(v *view.View, ps *problem.Problems, n *view.Node, offline bool) {
	isMember := isInAnyPartition(view.Partitions(v), n)

	switch {
	case n.Facts == nil && !offline:
		p := view.NodeProblem(n.Name, n.Err)
		removeOffline := problem.ToolCommand("delnode", "--offline", n.Name)
		switch {
		case isMember:
			p.Message += " (the other nodes count it as a member)"
		case view.IsUnreadable(n):
			p.SetRemedy(p.Advice() + "; or switch it off, and run: " + removeOffline)
		default:
			p.SetRemedy("bring it back, or, if it is dead: " + removeOffline)
		}
		*ps = append(*ps, p)
	case n.Facts == nil && isMember:
		ps.Add(problem.CodeLiveMember, n.Name, "stop it, or cut it off, first",
			"it cannot be reached, but the other nodes count it as a member: it is not dead")
	case view.IsUnreadable(n):
		ps.Warn(problem.CodeOnline, n.Name, "switch it off", "it is up, and corosync may still be running there")
	case n.Facts != nil && offline:
		ps.Add(problem.CodeOnline, n.Name, "leave out --offline",
			"it answers: it can be stopped and locked out properly")
	}
}

// checkSomeNodeStays checks that at least one reachable node stays in the cluster.
func checkSomeNodeStays(v *view.View, ps *problem.Problems, leaving []*view.Node) {
	staysAndAnswers := func(n view.Node) bool { return n.Conf != nil && n.Facts != nil && !hasID(leaving, n.Conf.ID) }

	switch {
	case len(leaving) == len(v.Names()):
		destroy := problem.ToolCommand("destroy", v.Conf.Config().Totem.ClusterName)
		ps.Add(problem.CodeLast, "", "to end the whole cluster: "+destroy, "a cluster cannot lose its last node")
	case !slices.ContainsFunc(v.Nodes, staysAndAnswers):
		ps.Add(problem.CodeLast, "", "bring one of those that stay back first",
			"no node that stays can be reached, and would hear of it")
	}
}

// isInAnyPartition reports whether some partition counts the node as a member.
func isInAnyPartition(parts []*view.Partition, n *view.Node) bool {
	return n.Conf != nil && slices.ContainsFunc(parts, func(p *view.Partition) bool {
		return slices.Contains(p.IDs, n.Conf.ID)
	})
}

// checkReadyWithout is CheckReadyForChange for a removal. Leaving nodes that do not run corosync
// are exempt from most checks.
func checkReadyWithout(v *view.View, ps *problem.Problems, s DeleteSpec, leaving []*view.Node, purpose risk.Purpose) {
	parts := view.Partitions(v)

	rest := &view.View{Conf: v.Conf}
	for _, n := range v.Nodes {
		leaves := n.Conf != nil && hasID(leaving, n.Conf.ID)
		switch {
		case leaves && n.Facts == nil: // findLeaving has reported it already
		case leaves && !isInAnyPartition(parts, &n) && isCorosyncIdle(&n):
			view.CheckUsable(&n, ps)
		default:
			rest.Nodes = append(rest.Nodes, n)
		}
	}

	var found problem.Problems
	CheckReadyForChange(rest, &found, s.Force)
	for _, p := range found {
		switch {
		case p.Code == problem.CodePmxcfs && view.IsAmong(leaving, p.Node) && canLeaveWithoutPmxcfs(v.Node(p.Node).Facts):
			continue
		case p.Code == problem.CodeNotQuorate && len(parts) > 0 && purpose != risk.Park: // the --force of park does not override quorum
			p.SetRemedy(p.Advice() + "; --force continues without quorum")
		case p.Code == problem.CodePartition && areAllLeaving(parts[1:], leaving):
			p.SetRemedy("fix the network between them, or stop corosync on the nodes that leave: " +
				problem.ToolCommand(append([]string{"stop"}, view.NamesOf(leaving)...)...))
		}
		*ps = append(*ps, p)
	}

	companion.CheckDeviceLeave(v, ps, leaving)
}

// isCorosyncIdle reports whether a node runs no corosync, or is parked and runs the default configuration.
func isCorosyncIdle(n *view.Node) bool {
	isParked := n.Conf.Index < 0
	return !n.Facts.Units["corosync"].Running() || isParked && n.Facts.RunsDefault()
}

// areAllLeaving reports whether the partitions consist only of leaving nodes.
func areAllLeaving(parts []*view.Partition, leaving []*view.Node) bool {
	for _, p := range parts {
		for _, id := range p.IDs {
			if !hasID(leaving, id) {
				return false
			}
		}
	}
	return true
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
				remedy = "before it is connected to this network again, on it: " + commands +
					"; before its next boot, remove the guests that the cluster has on other nodes from its /etc/pve/local"
			}
			ps.Warn(problem.CodeOffline, n.Name, remedy,
				"it is removed from the nodelist without being stopped; it must not come back with its old files")
			pacemaker.WarnOfUncleanRemoval(ps, v, n)
		}
	}
}

// checkRemoval checks that the nodes can leave. It returns them, and the warnings.
func checkRemoval(s DeleteSpec, v *view.View) ([]*view.Node, problem.Problems, error) {
	var ps problem.Problems
	if s.Purge && !v.IsPVE() {
		ps.Add(problem.CodeBadOption, "", "leave it out",
			"--purge has nothing to remove: no service of this cluster remembers nodes that have left")
	}

	leaving := findLeaving(v, &ps, s)
	verdict.Check(&ps, v, s.stopOf(leaving))
	checkReadyWithout(v, &ps, s, leaving, risk.Leave)
	return leaving, ps, ps.Err()
}

// warnOfRemoval warns of what a removal leaves behind. It returns the nodes' data in /etc/pve, or nil.
func warnOfRemoval(
	ps *problem.Problems, s DeleteSpec, v *view.View, leaving []*view.Node, separates bool,
) *pve.Leftovers {
	if separates {
		pve.WarnOfSharedStorage(ps, leaving[0])
	}

	warnNotStopped(v, ps, leaving)

	remains := pve.FindLeftovers(v, view.NamesOf(leaving))
	if remains == nil {
		return nil
	}

	remains.WarnOfRemains(ps, s.Purge)
	if !separates {
		remains.WarnOfStranded(ps, v)
	}
	return remains
}

// stayingMembers returns the nodes that run corosync and do not leave.
func stayingMembers(v *view.View, leaving []*view.Node) []*view.Node {
	var staying []*view.Node
	for _, m := range v.RunningMembers(view.NamesOf(leaving)) {
		staying = append(staying, v.Node(m.Name))
	}
	return staying
}
