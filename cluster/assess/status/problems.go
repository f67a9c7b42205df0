package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/assess/splitbrain"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// findCorosyncFaults leaves out the faults that another one explains: if a node is down, its links are down too.
func findCorosyncFaults(v *view.View, s *Status, conf corosyncconf.Config, names map[node.ID]string, parts []*view.Partition) []finding.Finding {
	ps := problem.Findings{Problems: splitbrain.Find(v)}
	diagnoseOperations(&ps, v.AfterMissedRollbacks()) // it blocks every other repair
	diagnoseQuorum(&ps, v, s, parts)
	if len(parts) > 1 {
		diagnoseSplit(&ps, v, s, parts)
	}
	if !advice.CheckNodelist(&ps.Problems, v) {
		return finding.OfAll(append(ps.Problems, advice.WhyUnknown(v)...))
	}
	for i := range v.Nodes {
		if n := &v.Nodes[i]; view.IsActive(n) && n.Facts.Runtime.Err != nil && view.LacksProvider(n) {
			continue // corosync-quorumtool has nothing to print
		}
		diagnoseNode(&ps, v, &v.Nodes[i], s.Nodes[i])
		if v.Nodes[i].Facts == nil {
			advice.HintAtPmxcfs(v, &ps.Problems[len(ps.Problems)-1])
		}
	}
	diagnoseMembers(&ps, v, s, names, parts)
	diagnoseConfig(&ps, v, s, conf)

	all := slices.Concat(finding.OfAll(advice.MergeNotRoot(v, ps.Problems)), findDownLinks(v, s), findSilentDevices(v))
	return withHalfAdded(withOutdated(all, v), v)
}

// runDoctor returns the remedy for a problem whose cause status does not look for.
func runDoctor() howto.Remedy { return howto.Step("To find the cause, run", howto.Tool("doctor")) }

// diagnoseQuorum finds that corosync runs nowhere, or that quorum is lost.
func diagnoseQuorum(ps *problem.Findings, v *view.View, s *Status, parts []*view.Partition) {
	runs := slices.ContainsFunc(v.Nodes, func(n view.Node) bool { return view.IsActive(&n) })
	switch {
	case len(parts) == 0 && v.HasUnreadableNode(): // diagnoseNode names the nodes that did not answer
	case len(parts) == 0 && !advice.CheckProvider(&ps.Problems, v): // CheckProvider has added the problem
	case len(parts) == 0 && runs:
		ps.Add(problem.CodeNotQuorate, "", runDoctor(), "corosync is running, but no node reports a membership")
	case len(parts) == 0 && !v.AsIfUpdated().HaveOneFile():
		ps.Add(problem.CodeNotQuorate, "", advice.WhoseFile(v),
			"corosync is not running on any reachable node, and corosync.conf differs between the nodes")
	case len(parts) == 0:
		ps.Add(problem.CodeNotQuorate, "", advice.HowToStartAll(v), "corosync is not running on any reachable node")
	case s.Quorum.Unknown:
		ps.Add(problem.CodeNotQuorate, "", howto.Step("Fix the errors on the other nodes first"),
			"the partition with %s has no quorum, and the other nodes could not be queried", problem.AndList(s.Partitions[0]))
	case !parts[0].IsQuorate():
		q := s.Quorum
		message := fmt.Sprintf("no quorum: %d of %d votes present, %d required", q.TotalVotes, q.ExpectedVotes, q.Quorum)
		if votequorum.WaitsForAll(parts[0].QuorumStatus()) {
			message = fmt.Sprintf("no quorum: %d of %d votes present, but wait_for_all requires all nodes", q.TotalVotes, q.ExpectedVotes)
		}
		ps.Add(problem.CodeNotQuorate, "", notQuorateRemedy(v), "%s%s%s",
			message, text.OrNothing("; missing: ", view.AbsentFrom(parts[0], v)), text.OrNothing("; ", v.ReadOnly()))
	}
}

// findSilentDevices finds nodes on which the quorum device does not vote.
func findSilentDevices(v *view.View) []finding.Finding {
	var silent []string
	for _, n := range v.Nodes {
		if v.HasDevice() && view.IsActive(&n) && n.Conf != nil && n.Facts.Runtime.Err == nil && !node.HasDeviceVote(n.Facts.Runtime.Quorum) {
			silent = append(silent, n.Name)
		}
	}
	if len(silent) == 0 {
		return nil
	}
	return []finding.Finding{{
		Check: finding.Device, Code: problem.CodeDeviceSilent, Severity: problem.Warning, Nodes: silent,
		Message: "the quorum device is not voting on " + problem.AndList(silent),
		Remedy:  howto.Step("To find the cause, run", howto.Tool("qdevice", "status")),
	}}
}

// diagnoseSplit reports a split: the nodes that answer have more than one membership.
func diagnoseSplit(ps *problem.Findings, v *view.View, s *Status, parts []*view.Partition) {
	remedy := cmp.Or(advice.HowToRejoin(v), advice.HowToStopAhead(v), howto.Join(howto.Step("Check the network between the partitions"), runDoctor()))
	if gone := unlistedPartitions(parts); len(gone) == len(parts)-1 {
		var commands []howto.Command
		for _, n := range gone {
			commands = append(commands, view.CommandOnNode(n, "systemctl disable --now corosync"))
		}
		names := problem.AndList(view.NamesOf(gone))
		remedy = howto.Step("Stop and disable corosync on the nodes that are not in the cluster's nodelist ("+names+")", commands...)
	}
	if slices.ContainsFunc(findDisturbers(v), pacemaker.StopMayHang) { // only doctor can end it without a clean stop
		remedy = howto.Step("To see the repair, run", howto.Tool("doctor"))
	}
	if s.Quorum.QuoratePartitions > 1 {
		remedy = howto.Join(howto.Step("End the split brain first"), remedy)
	}
	ps.Add(problem.CodePartition, "", remedy, "the cluster is split: %s", splitText(s))
}

// diagnoseOperations finds operations that are running, and those that were interrupted.
func diagnoseOperations(ps *problem.Findings, v *view.View) {
	for _, op := range v.Operations() {
		user, host, started := op.By()
		by := fmt.Sprintf("started by %s@%s at %s: %s", user, host, started.Format("2006-01-02T15:04:05Z"), op.Command)
		if op.State == operation.StateRunning {
			ps.Warn(problem.CodeRunning, "", op.Remedy, "operation %s is in progress (%s)", op.ID, by)
		} else if op.State == operation.StateDone {
			ps.Warn(problem.CodeUnfinished, "", op.Remedy,
				"operation %s completed, but is still marked as open on some nodes (%s)", op.ID, by)
		} else if op.State != operation.StateBegun && op.Step == "" {
			ps.Add(problem.CodeUnfinished, "", op.Remedy, "operation %s was interrupted (%s)", op.ID, by)
		} else if op.State != operation.StateBegun {
			ps.Add(problem.CodeUnfinished, "", op.Remedy, "operation %s %s at step %s (%s)", op.ID, view.HowItStopped(op.Plan()), op.Step, by)
		}
	}
}

// unlistedPartitions returns the nodes that are a partition of their own and are not in the
// configuration of the first partition.
func unlistedPartitions(parts []*view.Partition) []*view.Node {
	var nodes []*view.Node
	for _, p := range parts[1:] {
		if len(p.IDs) == 1 && len(p.Seen) == 1 && p.Seen[0].Conf == nil {
			nodes = append(nodes, p.Seen[0])
		}
	}
	return nodes
}

func notQuorateRemedy(v *view.View) howto.Remedy {
	down := view.NamesOf(slices.DeleteFunc(v.AsIfUpdated().NodesIn(view.Stopped), v.IsNewMachine))
	if len(down) > 0 {
		return howto.Step("Start corosync on "+problem.AndList(down), howto.Tool(append([]string{"start"}, down...)...))
	}
	if len(v.NodesIn(view.Apart, view.Unreadable)) > 0 {
		return advice.HowToBringBack(v, view.NamesOf(v.NodesIn(view.Apart, view.Unreadable, view.Unreachable))...)
	}
	const bringBack = "Bring the missing nodes back online."
	if v.HasDevice() {
		return howto.Join(howto.Say(bringBack), howto.OrIf("If the quorum device host has failed permanently, remove the device",
			howto.Tool("qdevice", "remove", "--host-gone")))
	}
	return howto.Join(howto.Say(bringBack),
		howto.OrIf("If that is not possible, find out how to continue without them", howto.Tool("doctor")))
}

// withMembership adds what the other nodes say about a node that could not be queried to its message.
func withMembership(message string, isMember bool) string {
	if isMember {
		return fmt.Sprintf("%s (the other nodes still see it as a member)", message)
	}
	return fmt.Sprintf("%s (the reachable nodes do not see it as a member)", message)
}

func diagnoseNode(ps *problem.Findings, v *view.View, n *view.Node, s Node) {
	unread := n.Facts.Unread()
	ps.Append(unread...)

	switch f := n.Facts; {
	case f == nil:
		ps.Append(unreachedProblem(v, n))
	case f.UID != 0, n.Conf == nil && len(unread) > 0: // too little is known to say more
	case f.IsUnmanaged:
		ps.Append(machine.Unmanaged(n))
	case n.Conf == nil:
		ps.Report(problem.Warning, advice.NotListed(v, n))
	case s.Reinstalled:
		ps.Append(v.NewMachine(n))
	case f.Corosync.Major == 0 && f.Knows(node.PartVersion):
		ps.Add(problem.CodeNotInstalled, n.Name,
			howto.Step("Install corosync on the node", howto.Shell(machine.InstallHint(f.OS, "corosync"))),
			"corosync is not installed")
	case f.NoAnswer() != nil:
		p := *f.NoAnswer()
		if s.Member {
			p.Message = withMembership(p.Message, true)
		} else if len(view.Partitions(v)) > 0 {
			p.Message = withMembership(p.Message, false)
			p.SetRemedy(howto.Step("To find out why the node left the cluster, run", howto.Tool("doctor")))
		}
		ps.Append(p)
	case s.Corosync == "inactive" && view.IsDetached(f):
		ps.Add(problem.CodePmxcfs, n.Name, runDoctor(), "corosync is not running, and pmxcfs is running in local mode")
	case s.Corosync == "failed":
		ps.Add(problem.CodeCorosync, n.Name,
			howto.Join(startAgain(v, n), howto.If("If corosync fails again, diagnose the failure", howto.Tool("doctor"))),
			"the corosync service has failed")
	case s.Corosync == "inactive":
		ps.Add(problem.CodeInactive, n.Name, startAgain(v, n), "corosync is not running")
	case f.Runtime == nil:
		ps.Add(problem.CodeCorosync, n.Name,
			howto.Step("Wait a few seconds. If corosync is still starting, diagnose the problem", howto.Tool("doctor")),
			"corosync is starting")
	}
}

// unreachedProblem returns the one problem of a node without facts, with what the other nodes say about it.
func unreachedProblem(v *view.View, n *view.Node) problem.Problem {
	p := problem.OfNode(n.Name, n.Err)
	if n.Conf == nil || len(view.Partitions(v)) == 0 {
		return p
	}

	switch v.StateOf(n) {
	case view.Member, view.Apart:
		p.Message = withMembership(p.Message, true)
	case view.Stopped, view.Unreadable:
		p.Message = withMembership(p.Message, false)
	case view.Unreachable:
		if p.Code != problem.CodeUnreachable {
			p.Message = withMembership(p.Message, false)
			break
		}
		p.Message = "offline and unreachable: " + p.Message
		remove := "If the node has failed permanently, remove it"
		if !v.IsQuorate() {
			remove = "If the node has failed permanently, make sure that the cluster has quorum, and then remove the node"
		}
		if v.IsQuorate() && guest.AnyUnmanagedOn(v, n.Name) {
			p.SetRemedy(howto.Join(p.Remedy, guest.HowToRecover(n.Name)))
		}
		p.SetRemedy(howto.Join(p.Remedy, howto.OrIf(remove, howto.Tool("delnode", "--offline", n.Name))))
	}
	return p
}

// startAgain returns the remedy that starts a node. If the node's file is not the
// cluster's, it first fetches that.
func startAgain(v *view.View, n *view.Node) howto.Remedy {
	start := howto.Tool("start", n.Name)
	if !v.IsQuorate() || v.HasClusterFile(n.Facts) {
		return howto.Step("Start corosync", start)
	}
	update := advice.SyncCommand(v)
	if n.Facts.MayRunCorosync() {
		return howto.Step("Stop corosync, update its configuration, and start it again", howto.Tool("stop", n.Name), update, start)
	}
	return howto.Step("Update the node's configuration, then start corosync", update, start)
}

// diagnoseMembers finds offline nodes that have missed a change, and members that
// corosync.conf does not list.
func diagnoseMembers(ps *problem.Findings, v *view.View, s *Status, names map[node.ID]string, parts []*view.Partition) {
	if len(parts) == 0 {
		return
	}
	for _, n := range s.Nodes {
		switch last := v.LastVersion(n.ID); {
		case n.ID == 0 || n.Member || n.Reachable || last == 0 || last >= s.Cluster.ConfigVersion:
		case v.LocksOut(last):
			ps.Warn(problem.CodeOwed, n.Name, advice.HowToUpdateLater(n.Name),
				"the node missed a configuration change and is locked out, so it can boot without disturbing the cluster")
		default:
			danger, remedy := v.OldFileDanger(), advice.SyncFirst(n.Name)
			if danger == "" && !pacemaker.MembersRunSBD(v) { // only the plan knew what has changed
				remedy = howto.Join(advice.HowToUpdateLater(n.Name),
					howto.If("If nodes or addresses have changed since, first boot it with the kernel parameter nocluster, so that it cannot stall the others"))
			}
			ps.Warn(problem.CodeOwed, n.Name, remedy, "the node last ran with corosync.conf version %d, but the cluster is now at version %d%s",
				last, s.Cluster.ConfigVersion, text.OrNothing("; ", danger))
		}
	}
	for _, p := range parts {
		for _, id := range p.IDs {
			if names[id] == "" {
				ps.Add(problem.CodeUnknownMember, "", howto.Step("Stop corosync on that node, or add the node to corosync.conf"),
					"node id %d is a cluster member but is not listed in corosync.conf", id)
			}
		}
	}
	highest := parts[0].HighestExpected()
	if q := s.Quorum; q.Quorate && q.ExpectedVotes < highest && !differByDeviceOnly(v, parts[0]) {
		ps.Warn(problem.CodeExpected, "", runDoctor(),
			"the nodes disagree on the number of expected votes (%d and %d)", q.ExpectedVotes, highest)
	}
}

// NamesWithOddKey returns the nodes whose authkey is not that of the majority. Nodes that have missed
// a change, or that have no usable key, do not count for a majority.
func NamesWithOddKey(v *view.View) []string {
	v = v.AsIfUpdated()
	keys := v.NamesByKey()
	if len(keys) < 2 {
		return nil
	}
	outdated := view.NamesOf(view.OutdatedApart(view.Partitions(v)))
	counts, total := map[string]int{}, 0
	for hash, names := range keys {
		for _, name := range names {
			if !slices.Contains(outdated, name) && hasUsableKey(v.Node(name).Facts) {
				counts[hash]++
				total++
			}
		}
	}
	var odd []string
	for _, hash := range slices.Sorted(maps.Keys(keys)) {
		if 2*counts[hash] <= total {
			odd = append(odd, keys[hash]...)
		}
	}
	return odd
}

// hasUsableKey is false for a key that is missing, or is known to be too short.
func hasUsableKey(f *node.Facts) bool {
	isTooShort := f.Symptoms != nil && f.Symptoms.KeyMode != "" && f.Symptoms.KeySize < node.MinKeySize
	return f.Key.Exists && !isTooShort
}

// diagnoseConfig finds files that differ between nodes, and files that differ from the
// running configuration.
func diagnoseConfig(ps *problem.Findings, v *view.View, s *Status, conf corosyncconf.Config) {
	files := advice.NewFileChecker(v)
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Facts == nil || n.Conf == nil || s.Nodes[i].Reinstalled {
			continue
		}
		if n.Facts.Holder == nil || files.Verdict(n.Facts) != view.FileDiffers { // the operation that holds the node may be changing the file
			files.CheckLoaded(&ps.Problems, n)
		}
		if !n.Facts.Knows(node.PartPmxcfs) {
			continue
		}
		ha.Resets(ps, n.Facts, n.Name)
		if n.Facts.PVE != nil && view.IsActive(n) {
			diagnosePmxcfs(ps, v, n)
		}
	}
	advice.DiagnoseUnloaded(ps, v)
	diagnoseVersions(ps, v, s)
	if v.NeedsKeyFile(v.Conf) && !v.IsPVE() {
		remedy := sync.OnceValue(func() howto.Remedy { return advice.HowToSyncKey(v) })
		for _, name := range NamesWithOddKey(v) {
			ps.Add(problem.CodeKeyDrift, name, remedy(), "the authkey does not match the key on the other nodes")
		}
	}
	if gone := view.NodesWithOldKey(v); len(gone) > 0 {
		ps.Warn(problem.CodeKeyOwed, "", advice.HowToReplaceKey(v),
			"the authkey has not been rotated since %s left the cluster", problem.AndList(gone))
	}
	if exposed := view.NodesWithExposedKey(v); len(exposed) > 0 {
		ps.Warn(problem.CodeKeyOwed, "", advice.HowToReplaceKey(v),
			"the authkey has not been rotated since it was readable by users other than root on %s", problem.AndList(exposed))
	}
	if risk, isAtRisk := advice.ReloadRisk(v); isAtRisk {
		ps.Report(problem.Warning, risk)
	} else if parts := view.Partitions(v); len(parts) > 0 && conf.ExpectedVotes() > 0 {
		q := parts[0].QuorumStatus()
		if least, most := view.ExpectedRange(conf, q); q.Expected < least || q.Expected > most {
			ps.Warn(problem.CodeExpected, "", howto.Step("The next reload will restore the value from corosync.conf"),
				"corosync currently expects %s, but corosync.conf specifies %d", problem.CountOf(q.Expected, "vote"), conf.ExpectedVotes())
		}
	}
	isBusy := func(f *node.Facts) bool { return len(f.Ops) > 0 }
	if pair, isPair := v.Pair(); isPair && !slices.ContainsFunc(v.ReachedFacts(), isBusy) {
		ps.Report(problem.Warning, advice.FindSpareVotes(pair)...)
	}
}

// diagnosePmxcfs finds what is wrong with Proxmox VE on a node where corosync runs.
func diagnosePmxcfs(ps *problem.Findings, v *view.View, n *view.Node) {
	p := n.Facts.PVE
	switch {
	case !pve.CheckConf(v, &ps.Problems, n):
	case ha.IsOff(v, n.Facts) && n.Facts.Holder == nil:
		remedy := howto.Step("Start the HA services", howto.Tool("start", n.Name))
		if !n.Facts.Units[ha.LrmUnit].Enabled || !n.Facts.Units[ha.CrmUnit].Enabled {
			remedy = howto.Step("Enable and start the HA services", view.CommandOnNode(n, "systemctl enable --now pve-ha-crm pve-ha-lrm"))
		}
		ps.Warn(problem.CodeHAOff, n.Name, remedy, "the HA services are not running, so HA is not monitoring the guests on this node")
	case !p.Writable && n.Facts.Runtime.Err == nil && n.Facts.Runtime.Quorum.Quorate:
		remedy := howto.Step("Wait a few seconds. If the problem persists, restart pmxcfs",
			view.CommandOnNode(n, "systemctl restart pve-cluster"))
		ps.Add(problem.CodePmxcfs, n.Name, remedy, "/etc/pve is read-only even though corosync has quorum")
	}
}

// diagnoseVersions finds nodes that run different versions of corosync.conf or of corosync.
func diagnoseVersions(ps *problem.Findings, v *view.View, s *Status) {
	running, corosyncs := map[uint64][]string{}, map[string][]string{}
	for i, n := range v.Nodes {
		if n.Facts == nil || n.Conf == nil || s.Nodes[i].Reinstalled {
			continue
		}
		if seen := n.Facts.SeenState(); seen.Active {
			running[seen.Version] = append(running[seen.Version], n.Name)
		}
		if version := s.Nodes[i].Version; version != "" {
			corosyncs[version] = append(corosyncs[version], n.Name)
		}
	}
	if len(running) > 1 {
		ps.Add(problem.CodeVersionDrift, "", howto.Step("Apply the same configuration on all nodes", advice.SyncCommand(v)),
			"the nodes are running different configuration versions: %s", nodesByVersion(running))
	}
	if len(corosyncs) > 1 {
		ps.Warn(problem.CodeVersionMix, "", howto.Step("Install the same version of corosync on all nodes"),
			"corosync versions differ: %s", nodesByVersion(corosyncs))
	}
}

// nodesByVersion lists versions and the nodes that have them: "4 on n1 and n2, 5 on n3".
func nodesByVersion[V cmp.Ordered](nodes map[V][]string) string {
	var texts []string
	for _, version := range slices.Sorted(maps.Keys(nodes)) {
		texts = append(texts, fmt.Sprintf("%v on %s", version, problem.AndList(nodes[version])))
	}
	return strings.Join(texts, ", ")
}

// differByDeviceOnly reports whether the members' expected votes differ as they normally do with a quorum device. A node that
// starts while another one is down does not count the device's votes on top of the absent node's. Quorum follows the highest value.
func differByDeviceOnly(v *view.View, part *view.Partition) bool {
	q := part.QuorumStatus()
	least, most := view.ExpectedRange(v.EffectiveConfig(), q)
	return v.HasDevice() && q.Expected >= least && q.Highest <= most
}
