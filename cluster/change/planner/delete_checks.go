package planner

import (
	"fmt"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// findLeaving returns the nodes that are to leave, and reports what prevents that.
func findLeaving(v *view.View, ps *problem.Problems, s DeleteSpec) []*view.Node {
	var leaving []*view.Node
	for _, name := range s.Nodes {
		if len(pve.FormerNodes(v, []string{name})) > 0 {
			remedy := howto.If("To delete the node's leftover data from the cluster, run", howto.Tool("delnode", "--purge", name))
			ps.Add(problem.CodeNoSuchNode, name, remedy, "no such node (already removed from the cluster)")
			continue
		}

		i := v.FindNode(name)
		if i < 0 {
			advice.RefuseUnknownNode(ps, v, name)
			continue
		}

		n := &v.Nodes[i]
		if slices.Contains(leaving, n) {
			ps.Add(problem.CodeDuplicate, name, howto.Step("Specify each node only once"), "node specified more than once")
			continue
		}

		leaving = append(leaving, n)
	}
	for _, n := range leaving {
		checkOfflineFlag(v, ps, n, leaving, s)
	}

	if s.Offline {
		checkNoRivalLeft(v, ps, leaving, s)
	}
	if len(leaving) > 0 {
		checkSomeNodeStays(v, ps, leaving)
	}
	return leaving
}

// checkNoRivalLeft objects if one of the nodes that are removed as dead is up, and they could have quorum on their own.
// No later command would see that split brain. A machine with another host key has been reinstalled, and is harmless.
func checkNoRivalLeft(v *view.View, ps *problem.Problems, leaving []*view.Node, s DeleteSpec) {
	unread := lists.Filter(leaving, func(n *view.Node) bool { return !n.IsRead() })
	for _, n := range unread {
		isUp := v.StateOf(n) == view.Unreadable && !n.ShowsOtherHostKey()
		remedy := howto.Step("Power off the node first")
		const message = "the node is up, and could keep running as a second cluster with a quorum of its own"
		switch {
		case !isUp || !v.QuorumModel().CouldHaveQuorum(view.NamesOf(unread), false):
		case s.mayRiskQuorum(): // not under CodeSecondQuorum, which --offline accepts
			ps.AddHarm(problem.SecondQuorum, problem.CodeOnline, []string{n.Name}, n.Name, remedy, message)
		default:
			ps.Add(problem.CodeSecondQuorum, n.Name, remedy, message)
		}
	}
}

// hasWrongOfflineFlag reports whether all leaving nodes need the opposite of s.Offline.
func hasWrongOfflineFlag(s DeleteSpec, v *view.View) bool {
	return !slices.ContainsFunc(s.Nodes, func(name string) bool {
		i := v.FindNode(name)
		return i < 0 || s.Offline && !v.Nodes[i].IsRead() || !s.Offline && v.StateOf(&v.Nodes[i]) != view.Unreachable
	})
}

// howToRemoveCleanly is the remedy for --offline with a reachable node. The other leaving nodes may need the flag.
func howToRemoveCleanly(leaving []*view.Node) howto.Remedy {
	reached := view.NamesOf(lists.Filter(leaving, (*view.Node).IsRead))
	dead := lists.Without(view.NamesOf(leaving), reached)
	if len(dead) == 0 {
		return howto.Step("Omit --offline")
	}
	return howto.Step("Remove the unreachable nodes first, and then the others",
		howto.Tool(append([]string{"delnode", "--offline"}, dead...)...),
		howto.Tool(append([]string{"delnode"}, reached...)...))
}

// checkOfflineFlag checks that --offline is given if, and only if, the leaving node is dead.
func checkOfflineFlag(v *view.View, ps *problem.Problems, n *view.Node, leaving []*view.Node, s DeleteSpec) {
	if n.IsRead() {
		if s.Offline {
			ps.Add(problem.CodeOnline, n.Name, howToRemoveCleanly(leaving),
				"the node is reachable, so it can be stopped and removed cleanly")
		}
		return
	}

	p := problem.OfNode(n.Name, n.Err)
	switch v.StateOf(n) {
	case view.Member, view.Apart:
		if s.Offline {
			refuseUnreachableMember(ps, n.Name, "Otherwise, stop corosync on the node or disconnect it from the network first.")
			return
		}
		p.Message += " (the other nodes still see it as a member)"
	case view.Unreadable:
		if s.Offline {
			warnOfRunningMachine(v, ps, n)
			return
		}
		p.SetRemedy(howto.Join(p.Remedy, howto.OrIf("If you cannot fix this, power off the node and then remove it")))
	case view.Stopped, view.Unreachable:
		if s.Offline {
			return
		}
		p.SetRemedy(howToBringBack(v, n.Name))
	}
	*ps = append(*ps, p)
}

// warnOfRunningMachine warns that a node which is said to be dead is up. That is a harm if it may be running resources or
// guests, which would then run twice, or if it is only slow and could be stopped cleanly.
// A machine with another host key has been reinstalled.
func warnOfRunningMachine(v *view.View, ps *problem.Problems, n *view.Node) {
	p := problem.New(problem.CodeOnline, n.Name, howto.Step("Power off the node"),
		"the node is up, and corosync may still be running on it")
	hasWorkload := v.IsPVE() || slices.ContainsFunc(v.ReachedFacts(), pacemaker.Runs)
	isSlow := node.IsMachineUp(n.Err)
	if isSlow {
		p.SetRemedy(howto.Join(p.Remedy, howto.OrIf("If it is only slow, omit --offline and add --connect-timeout 1m")))
	}
	if isSlow || hasWorkload && !n.ShowsOtherHostKey() {
		p = p.AsHarm(problem.RunsTwice, n.Name)
	} else {
		p = p.AsNote(problem.Harmless("the machine has no resources or guests of this cluster, and a quorum of its own is a separate harm"))
	}
	*ps = append(*ps, p)
}

// checkSomeNodeStays checks that at least one reachable node, and at least one vote, stay in the cluster.
func checkSomeNodeStays(v *view.View, ps *problem.Problems, leaving []*view.Node) {
	staysAndAnswers := func(n view.Node) bool { return n.Conf != nil && n.Facts != nil && !hasID(leaving, n.Conf.ID) }
	staysAndVotes := func(n view.Node) bool { return n.Conf != nil && n.Conf.Votes > 0 && !hasID(leaving, n.Conf.ID) }

	switch {
	case len(leaving) == len(v.Names()):
		destroy := howto.Tool("destroy", v.Conf.Config().Totem.ClusterName)
		ps.Add(problem.CodeLast, "", howto.If("To destroy the whole cluster, run", destroy),
			"cannot remove the last node of a cluster")
	case !slices.ContainsFunc(v.Nodes, staysAndAnswers):
		ps.Add(problem.CodeLast, "", howto.Step("Restore access to at least one of the remaining nodes first"),
			"none of the remaining nodes is reachable")
	case !slices.ContainsFunc(v.Nodes, staysAndVotes):
		staying := v.Nodes[slices.IndexFunc(v.Nodes, staysAndAnswers)]
		giveVote := howto.Tool("conf", "set", "nodelist.node["+staying.Name+"].quorum_votes", "1")
		ps.Add(problem.CodeLast, "", howto.Step("First give one of them a vote", giveVote),
			"none of the remaining nodes has a vote, so the cluster could never have quorum")
	}
}

// checkReadyWithout is CheckReadyForChange for a removal. Leaving nodes that do not run corosync
// are exempt from most checks.
func checkReadyWithout(v *view.View, ps *problem.Problems, s DeleteSpec, leaving []*view.Node) {
	parts := view.Partitions(v)

	rest := &view.View{Conf: v.Conf}
	for _, n := range v.Nodes {
		leaves := n.Conf != nil && hasID(leaving, n.Conf.ID)
		switch {
		case leaves && n.Facts == nil: // findLeaving has reported it already
		case leaves && !v.CountsMember(n.Conf.ID) && isCorosyncIdle(&n):
			advice.CheckUsable(&n, ps)
		default:
			rest.Nodes = append(rest.Nodes, n)
		}
	}

	var found problem.Problems
	CheckReadyForChange(rest, &found, false)
	found = slices.DeleteFunc(found, func(p problem.Problem) bool {
		return p.Code == problem.CodePmxcfs && view.IsAmong(leaving, p.Node) && canLeaveWithoutPmxcfs(v.Node(p.Node).Facts)
	})
	for _, p := range found {
		switch {
		case p.Code == problem.CodeNotQuorate && len(parts) > 0 && s.mayRiskQuorum():
			p = problem.New(problem.CodeNotQuorate, "", p.Remedy,
				"the cluster is not quorate, and the nodes that miss this change may have a quorum of their own").AsHarm(problem.SecondQuorum)
		case p.Code == problem.CodePartition && areAllLeaving(parts[1:], leaving):
			p.SetRemedy(howto.Join(
				howto.Step("Restore the network connection between the partitions"),
				howto.Or("Alternatively, stop corosync on the nodes that are leaving",
					howto.Tool(append([]string{"stop"}, view.NamesOf(leaving)...)...)),
			))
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
			remedy := howto.Step(fmt.Sprintf("Delete %s and %s on the node before reconnecting it to this network", node.ConfPath, node.KeyPath))
			if commands := pmxcfs.HowToLeaveByHand(v); commands != "" {
				remedy = howto.Join(
					howto.Step("Before reconnecting the node to this network, run these commands on it", howto.Shell(commands)),
					howto.Step("Before the node's next boot, remove any guests that now belong to other nodes from its /etc/pve/local directory"),
				)
			}
			ps.AddNote(problem.Harmless("--offline asks for this, and a node that is seen to be up is a separate harm"),
				problem.CodeOffline, n.Name, remedy,
				"the node will be removed from the nodelist without being stopped, and must not come back online with its old cluster files")
			pacemaker.WarnOfUncleanRemoval(ps, v, n)
		}
	}
}

// checkRemoval checks that the nodes can leave. It returns them, and the warnings.
func checkRemoval(s DeleteSpec, v *view.View) ([]*view.Node, problem.Problems, error) {
	var ps problem.Problems
	if s.Purge && !v.IsPVE() {
		ps.Add(problem.CodeBadOption, "", howto.Step("Omit --purge"),
			"--purge only applies to Proxmox VE clusters")
	}

	leaving := findLeaving(v, &ps, s)
	verdict.Check(&ps, v, s.stopOf(leaving))
	checkReadyWithout(v, &ps, s, leaving)
	return leaving, ps, ps.Err()
}

// warnOfRemoval warns of what a removal leaves behind. It returns the nodes' data in /etc/pve, or nil.
func warnOfRemoval(ps *problem.Problems, s DeleteSpec, v *view.View, leaving []*view.Node, sides pve.Sides) *pve.Leftovers {
	sides.WarnOfDuplicates(ps)
	warnNotStopped(v, ps, leaving)

	remains := pve.FindLeftovers(v, view.NamesOf(leaving))
	if remains != nil {
		remains.WarnOfRemains(ps, s.Purge)
		remains.WarnOfStranded(ps, v)
	}
	return remains
}

// warnOfSeparation is warnOfRemoval for a node that takes its guests along.
func warnOfSeparation(ps *problem.Problems, s DeleteSpec, v *view.View, n *view.Node, sides pve.Sides) *pve.Leftovers {
	sides.WarnOfDuplicates(ps)
	warnNotStopped(v, ps, []*view.Node{n})

	remains := pve.FindLeftovers(v, []string{n.Name})
	switch {
	case remains == nil:
	case len(sides.ClusterSteps()) == 0:
		remains.WarnOfRemains(ps, s.Purge)
	case s.Purge:
		remains.LimitToKeys()
		remains.WarnOfRemains(ps, true)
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

// refuseUnreachableMember refuses to treat a node as dead while the other nodes see it as a member. They need a few seconds to
// notice a failure. otherwise is the remedy for a node that really is running.
func refuseUnreachableMember(ps *problem.Problems, name, otherwise string) {
	ps.Add(problem.CodeLiveMember, name,
		howto.Join(howto.If("If the node has only just gone down, wait until the other nodes have noticed, and try again"),
			howto.Say(otherwise).AsAlternative("")),
		"the node is unreachable, but may still be running: the other nodes see it as a member")
}
