package planner

import (
	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/cluster/workload/pve"
	"clusterctl/internal/howto"
)

// CheckReadyForChange makes the checks of CheckReadyIgnoringAddresses, and checks that the ring
// addresses are still right. Changes of links do without the second part,
// because they can fix such addresses.
func CheckReadyForChange(v *view.View, ps *problem.Problems, force bool) {
	var found problem.Problems
	CheckReadyIgnoringAddresses(v, &found, force)
	if found.HasCode(problem.CodePartition, "") { // lost addresses may explain the partition, and come with a remedy
		found = append(found, lostAddresses(v)...)
	}
	advice.CheckRingNames(&found, v)
	*ps = append(*ps, found...)
}

// CheckReadyIgnoringAddresses checks that the cluster can take a new configuration. Every
// member must be reachable, and all must have the same configuration now.
func CheckReadyIgnoringAddresses(v *view.View, ps *problem.Problems, force bool) {
	if !checkAnswers(ps, v) || !advice.CheckProvider(ps, v) {
		return
	}

	// All else that is wrong with outdated nodes follows from that.
	*ps = append(*ps, advice.OutdatedProblems(v)...)
	hasOutdated := len(v.Outdated()) > 0
	v = v.AsIfUpdated()

	parts := view.Partitions(v)
	isWhole := advice.CheckOnePartition(v, ps, parts)
	if isWhole && !parts[0].IsQuorate() && !force && !hasOutdated {
		ps.Add(problem.CodeNotQuorate, "", howToRegainVotes(v), "the cluster is not quorate")
	}

	if !advice.CheckNodelist(ps, v) {
		return
	}

	pve.CheckWritable(ps, v)
	advice.CheckNodeIDs(ps, v)

	files := advice.NewFileChecker(v)
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Conf == nil {
			continue
		}
		if n.Facts == nil {
			advice.CheckAway(ps, v, n)
			continue
		}

		isUsable := advice.CheckUsable(n, ps)
		if isUsable && n.Facts.UID == 0 {
			checkInSync(v, ps, n, files)
		}
	}
	advice.CheckSameKey(ps, v, v.Conf)
}

// checkAnswers runs the first two checks of most commands, and reports whether both have passed.
func checkAnswers(ps *problem.Problems, v *view.View) bool {
	return advice.CheckAsked(ps, v) && advice.CheckAnswered(ps, v)
}

// checkInSync checks that the node has the configuration of the cluster, and runs it if
// corosync runs there.
func checkInSync(v *view.View, ps *problem.Problems, n *view.Node, files advice.FileChecker) {
	if v.IsNewMachine(n) {
		*ps = append(*ps, v.NewMachine(n))
		return
	}

	machine.CheckCorosync(ps, n.Facts, n.Name)
	*ps = append(*ps, n.Facts.Unread(node.PartAddresses, node.PartNames)...)

	isInTransition := !view.IsActive(n) && (n.Facts.Units["corosync"].Running() || v.CountsMember(n.Conf.ID))
	if isInTransition {
		ps.Add(problem.CodeCorosync, n.Name, howto.Step("Wait for corosync to finish starting, or stop it"),
			"corosync is neither fully started nor fully stopped")
	}
	if p := n.Facts.NoAnswer(); p != nil {
		*ps = append(*ps, *p)
		return
	}
	files.CheckLoaded(ps, n)
}

// checkNewNode checks that a machine can become a node of a cluster.
func checkNewNode(ps *problem.Problems, f *node.Facts, name string, join *view.Joining) {
	machine.CheckMachine(ps, f, name)
	if f.IsParked {
		ps.Add(problem.CodeParked, name,
			howto.If("If the node was removed from its old cluster, or that cluster no longer exists, run this command on the node",
				howto.Shell("rm /etc/systemd/system/*.d/clusterctl-parked.conf")),
			"the node is parked, which prevents corosync from starting")
	}
	if !join.Dissolves(f) { // the plan stops HA first
		companion.CheckDefaultStop(ps, f, name)
	}
	advice.CheckIdle(ps, f, name)
}
