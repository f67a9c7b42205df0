package pacemaker

import (
	"slices"
	"strings"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// resourcesOn returns the ids of the resources on a node for which is returns true. Fence devices
// are left out: they are no service, and any node can use them.
func resourcesOn(n *view.Node, is func(crm.Resource) bool) []string {
	if n.Conf == nil || n.Facts.Pacemaker == nil {
		return nil
	}
	name := pacemakerName(n)
	return n.Facts.Pacemaker.IDsWhere(func(r crm.Resource) bool { return r.RunsOn(name) && !r.IsFenceDevice() && is(r) })
}

// ServicesOn returns the resources that run on a node, by that node's own Pacemaker.
func ServicesOn(n *view.Node) []string {
	return resourcesOn(n, func(crm.Resource) bool { return true })
}

// MayHaveUnlistedServices reports whether Pacemaker may be in charge of resources on a node, or start some at any moment,
// although it lists none. A Pacemaker that has not joined has not probed what an earlier one has left running.
func MayHaveUnlistedServices(v *view.View, n *view.Node) bool {
	own := n.Facts.Pacemaker
	if own == nil || n.Conf == nil {
		return Runs(n.Facts) || IsStopping(n.Facts)
	}

	remembersServices := func(peer *node.Facts) bool { return len(ServicesOn(&view.Node{Conf: n.Conf, Facts: peer})) > 0 }
	return own.ActsWithoutQuorum || slices.ContainsFunc(v.ReachedFacts(), remembersServices)
}

func isUnmanaged(r crm.Resource) bool { return !r.Managed }

// resourceList names the first resources, and counts the others.
func resourceList(ids []string) string {
	const most = 10
	if len(ids) > most {
		return strings.Join(ids[:most], ", ") + " and " + problem.CountOf(len(ids)-most, "other resource")
	}
	return problem.AndList(ids)
}

// howToManage returns why resources on a node are unmanaged, and how to end that.
func howToManage(n *view.Node) (why string, remedy howto.Remedy) {
	switch self := n.Facts.Pacemaker.Member(n.Conf.ID); {
	case n.Facts.Maintenance:
		return "the cluster is in maintenance mode",
			howto.Step("Turn off maintenance mode first", view.CommandOnNode(n, "crm_attribute -n maintenance-mode -v false"))
	case self.Maintenance:
		return "the node is in maintenance mode",
			howto.Step("Take the node out of maintenance mode first", view.CommandOnNode(n, "crm_attribute -N $(crm_node -n) -n maintenance -D"))
	}
	return "some resources on the node are unmanaged or in maintenance mode",
		howto.Step("First remove the is-managed or maintenance meta-attribute from these resources, using pcs resource manage or crm resource manage")
}

// CheckQuorumLoss refuses to let a node lose quorum while Pacemaker, sbd or dlm could then have it fenced.
func CheckQuorumLoss(ps *problem.Problems, n *view.Node) {
	CheckSBDAndDLM(ps, n.Facts, n.Name)
	if n.Facts.Fencing != node.FencingOff {
		ps.Add(problem.CodeFence, n.Name,
			howto.Step("Stop Pacemaker on the node first", view.CommandOnNode(n, "systemctl stop pacemaker")),
			"the node would lose quorum while Pacemaker is running, and fencing may be enabled")
	}
}

// WarnOfLostCorosync adds a harm for a node that starts without quorum, if corosync has died there under Pacemaker.
// Its resources have kept running, and nobody can list them.
func WarnOfLostCorosync(ps *problem.Problems, n *view.Node) {
	if Runs(n.Facts) || n.Facts.HasLeftResources && n.Facts.HasStoredResources {
		ps.AddHarm(problem.Outage, problem.CodePacemaker, []string{n.Name}, n.Name,
			howto.If("To keep the resources running, start all nodes together", howto.Tool("start", "--all")),
			"Pacemaker has lost corosync, so resources may still be running on the node; a start without quorum would stop them")
	}
}

// CheckStop accepts an orderly stop of Pacemaker, unless resources cannot stop.
func CheckStop(ps *problem.Problems, n *view.Node, stop risk.Stop) {
	if n.Facts.Fencing == node.FencingUnknown && view.IsActive(n) {
		ps.AddHarm(problem.Outage, problem.CodePacemaker, []string{n.Name}, n.Name, howto.Say(howToAsk),
			"cannot get Pacemaker status, so the effect on the node's resources is unknown")
	}
	if blocked := resourcesOn(n, func(r crm.Resource) bool { return r.Blocked && r.Failed }); len(blocked) > 0 {
		ps.Add(problem.CodeUnmanaged, n.Name, howToCleanUp(n),
			"Pacemaker cannot shut down because the following resources have failed and are blocked: %s", resourceList(blocked))
		return
	}
	unmanaged := resourcesOn(n, isUnmanaged)
	if len(unmanaged) == 0 {
		return
	}
	why, remedy := howToManage(n)
	if n.Facts.Units["sbd"].Running() {
		ps.Add(problem.CodeFence, n.Name, remedy,
			"%s; sbd may reset the node if Pacemaker shuts down with %s still running", why, resourceList(unmanaged))
		return
	}

	left := problem.New(problem.CodeUnmanaged, n.Name, remedy,
		"%s; Pacemaker will not stop or move %s", why, resourceList(unmanaged))

	switch {
	case stop.KeepsResources: // the admin has asked for exactly this
	case stop.ComesBack():
		left.SetRemedy(howto.Step("Leave these resources unmanaged until the command has finished"))
		*ps = append(*ps, left.AsNote(problem.Harmless("Pacemaker starts no second copy of an unmanaged resource, and the node returns")))
	case stop.IsWholeCluster && (stop.Purpose == risk.PowerOff || stop.Purpose == risk.Leave):
		*ps = append(*ps, left.AsNote(problem.Harmless("either the machines go down too, or no Pacemaker is left to start a second copy")))
	case stop.IsWholeCluster && n.Facts.Pacemaker.Fencing:
		*ps = append(*ps, left.AsNote(problem.Harmless("no Pacemaker keeps running, and a start without this node needs consent to its fencing")))
	default:
		ps.AddHarm(problem.RunsTwice, problem.CodeUnmanaged, unmanaged, n.Name, remedy,
			"%s, so %s would keep running on this node; while the node is out of the cluster, "+
				"Pacemaker could start a second copy or fence the node", why, resourceList(unmanaged))
	}
}

// WarnOfUnseenResources adds the harm of a removal if resources may be running that the node itself does not report.
// Pacemaker forgets them with the node, and would start them a second time. CheckStop covers those that it reports.
func WarnOfUnseenResources(ps *problem.Problems, v *view.View, n *view.Node) {
	if n.Facts.Fencing == node.FencingUnknown {
		ps.AddHarm(problem.RunsTwice, problem.CodeUnmanaged, []string{n.Name}, n.Name, howto.Say(howToAsk),
			"Pacemaker is not reporting its status, so unmanaged resources may keep running on this node; "+
				"after the removal, a second copy could start on another node")
	}

	on := Contact(v)
	if n.Facts.Pacemaker != nil || on == nil {
		return
	}
	if unmanaged := resourcesOn(&view.Node{Conf: n.Conf, Facts: on.Facts}, isUnmanaged); len(unmanaged) > 0 {
		ps.AddHarm(problem.RunsTwice, problem.CodeUnmanaged, unmanaged, n.Name,
			howto.Join(howto.Step("Start the cluster services on the node", howto.Tool("start", n.Name)),
				howto.Step("Then put the resources back under Pacemaker's control before you remove the node")),
			"Pacemaker left %s running on this node; after the removal, a second copy could start on another node", resourceList(unmanaged))
	}
}

// WarnOfUncleanRemoval warns that the removal of a node which does not answer takes the place of its fencing.
// --offline accepts that harm.
func WarnOfUncleanRemoval(ps *problem.Problems, v *view.View, n *view.Node) {
	on := Contact(v)
	if on == nil || !on.Facts.Pacemaker.Member(n.Conf.ID).Unclean {
		return
	}
	if ids := ServicesOn(&view.Node{Conf: n.Conf, Facts: on.Facts}); len(ids) > 0 {
		ps.AddHarm(problem.RunsTwice, problem.CodeFence, []string{n.Name}, n.Name,
			howto.Step("Make sure that the node is powered off, or its resources will run on two nodes at once"),
			"the node has not been fenced; once it is removed, Pacemaker will start %s on other nodes without fencing it", resourceList(ids))
	}
}

// WarnOfStartupFencing warns that a pacemaker which starts anew with quorum fences the nodes that it has not seen.
func WarnOfStartupFencing(ps *problem.Problems, v *view.View, nodes, missing []string) {
	runs := slices.ContainsFunc(v.ReachedFacts(), Runs)
	if v.IsQuorate() { // a Pacemaker that is cut off knows nothing that the new one would learn
		runs = len(RunningOn(v, view.NamesOf(view.Partitions(v)[0].Seen))) > 0
	}
	if runs && !v.IsQuorate() || !runs && len(NodesToStart(v, nodes)) > 0 {
		warnOfUnseen(ps, v, missing)
	}
}

// WarnOfLoneRestart is WarnOfStartupFencing for the restart of the only node that runs pacemaker.
func WarnOfLoneRestart(ps *problem.Problems, v *view.View, n *view.Node) {
	if n.Facts.Fencing != node.FencingOff && len(runningMembers(v)) == 1 {
		warnOfUnseen(ps, v, v.NodesWithout(v.RunningMembers(nil)))
	}
}

// WarnOfGainedQuorum is WarnOfStartupFencing for members that get quorum without the other nodes.
func WarnOfGainedQuorum(p *node.Plan, v *view.View, members []node.Member) {
	mayFence := func(name string) bool { return v.Node(name).Facts.Fencing != node.FencingOff }
	if names := node.MemberNames(members); slices.ContainsFunc(RunningOn(v, names), mayFence) {
		warnOfUnseen(&p.Notes, v, lists.Without(v.NodesWithout(members), knownAsStopped(v, p, names)))
	}
}

func warnOfUnseen(ps *problem.Problems, v *view.View, missing []string) {
	if node.IsFencingDisabled(v.ReachedFacts()) {
		return
	}

	var stopped, up, silent []string
	for _, name := range missing {
		state := view.Unreachable
		if n := v.Node(name); n != nil {
			state = v.StateOf(n)
		}

		switch state {
		case view.Stopped:
			stopped = append(stopped, name)
		case view.Member, view.Apart, view.Unreadable:
			up = append(up, name)
		case view.Unreachable:
			silent = append(silent, name)
		}
	}
	if len(up) > 0 {
		ps.AddHarm(problem.Reset, problem.CodeFence, up, "", advice.HowToBringBack(v, up...),
			"if fencing is enabled, Pacemaker will fence %s as soon as it has quorum, unless Pacemaker there has joined by then "+
				"(startup-fencing); resources may still be running there",
			problem.AndList(up))
	}
	if len(stopped) > 0 {
		ps.AddHarm(problem.Reset, problem.CodeFence, stopped, "",
			howto.If("To avoid this, start all nodes together", howto.Tool("start", "--all")),
			"if fencing is enabled, Pacemaker will fence %s as soon as it has quorum, because it cannot tell what is running on "+
				"a node that has not joined (startup-fencing)",
			problem.AndList(stopped))
	}
	if len(silent) > 0 {
		ps.AddHarm(problem.Reset, problem.CodeFence, silent, "",
			howto.Step("Before you continue, make sure that you have powered off "+problem.AndList(silent)),
			"if fencing is enabled, Pacemaker will fence %s as soon as it has quorum (startup-fencing); "+
				"a node that is unreachable over the network may still be running",
			problem.AndList(silent))
	}
}

// CheckSkippedMember refuses a stop of all nodes that would leave out a member which cannot be reached.
// That member would get all resources, and then lose quorum.
func CheckSkippedMember(ps *problem.Problems, v *view.View, n *view.Node) {
	mayFence := func(f *node.Facts) bool { return f.Fencing != node.FencingOff || f.Units["sbd"].Running() }
	if !n.IsRead() && v.StateOf(n).IsInPartition() && slices.ContainsFunc(v.ReachedFacts(), mayFence) {
		ps.Add(problem.CodeFence, n.Name,
			howto.Join(howto.Step("Restore SSH access to the node"),
				howto.Or("Alternatively, stop the cluster services from the node's console first",
					howto.Shell("systemctl stop pacemaker corosync"))),
			"the node is unreachable but still a cluster member; it would lose quorum with resources running, and could be fenced or reset")
	}
}

// howToAsk is the remedy for a pacemaker whose state is unknown.
const howToAsk = "Make sure that crm_mon works on the node (it is provided by the pacemaker-cli-utils or pacemaker-cli package)."

// howToCleanUp is the remedy for resources that have failed.
func howToCleanUp(on *view.Node) howto.Remedy {
	return howto.Step("Fix the cause, then clear the failures", view.CommandOnNode(on, "crm_resource --cleanup"))
}

// CheckKnown refuses what is safe only if the state of pacemaker on the node is known. otherwise is an alternative remedy.
func CheckKnown(ps *problem.Problems, n *view.Node, otherwise string) {
	if n.Facts.Fencing == node.FencingUnknown {
		ps.Add(problem.CodeFence, n.Name, howto.Join(howto.Say(howToAsk), howto.Say(otherwise).AsAlternative("")),
			"Pacemaker is running but not reporting its status; cannot tell which resources are active or whether fencing is enabled")
	}
}

// CheckDisconnection refuses to disconnect a node for a moment if it could be fenced although pacemaker stops there first.
// isAllAtRisk is set if all nodes may lose quorum. It returns false if it has refused.
func CheckDisconnection(ps *problem.Problems, n *view.Node, isAllAtRisk bool) bool {
	const addLink = "Add a second corosync link first."
	remedy := howto.Join(howto.Say(addLink), howto.Or("Alternatively, stop the node before the change, and start it again afterwards",
		howto.Tool("stop", n.Name)))
	if isAllAtRisk { // net changes nothing in a cluster that is stopped
		remedy = howto.Join(howto.Say(addLink),
			howto.Or("Alternatively, stop the cluster, change the network manually, and start the cluster again",
				howto.Tool("stop", "--all")))
	}
	switch {
	case n.Facts.Units["sbd"].Running():
		ps.Add(problem.CodeFence, n.Name, remedy, "corosync may lose its only link, which could cause sbd to reset the node")
	case isAllAtRisk && n.Facts.Fencing != node.FencingOff:
		ps.Add(problem.CodeFence, n.Name, remedy, "the node may lose quorum while Pacemaker is running, and fencing may be enabled")
	default:
		return true
	}
	return false
}

// CheckDrain refuses a node whose resources standby would not move.
func CheckDrain(ps *problem.Problems, n *view.Node) {
	if !Runs(n.Facts) {
		return
	}
	state := n.Facts.Pacemaker
	if state == nil {
		ps.Add(problem.CodePacemaker, n.Name, howto.Step("Check that crm_mon works on the node", howto.Shell("crm_mon -1")),
			"cannot get resource status from Pacemaker")
		return
	}
	var unmanaged []string
	for _, r := range state.Resources {
		if r.RunsOn(state.Member(n.Conf.ID).Name) && (!r.Managed || r.Blocked) {
			unmanaged = append(unmanaged, r.ID)
		}
	}
	switch {
	case state.Maintenance:
		ps.Add(problem.CodeUnmanaged, n.Name,
			howto.Step("First turn off maintenance mode by running this on any node", howto.OnAny("crm_attribute -n maintenance-mode -D")),
			"the cluster is in maintenance mode, so putting the node in standby would not move any resources")
	case len(unmanaged) > 0:
		ps.Add(problem.CodeUnmanaged, n.Name, howto.Step("Put these resources back under Pacemaker's control, or stop them. See crm_mon -1 for details"),
			"standby mode cannot move unmanaged or blocked resources: %s", problem.AndList(unmanaged))
	}
}

// WarnOfStoppedSince warns of resources that ran in the baseline, and that an admin has disabled. CheckRunsAsBefore accepts them.
func WarnOfStoppedSince(ps *problem.Problems, v *view.View, before *crm.Baseline) {
	on := Contact(v)
	if before == nil || on == nil || !HasJoined(on) {
		return
	}
	isOff := func(r crm.Resource) bool { return r.Disabled && !r.IsActive() && before.Running[r.ID] > 0 }
	if off := on.Facts.Pacemaker.IDsWhere(isOff); len(off) > 0 {
		ps.AddNote(problem.Harmless("an admin has stopped them, and not this operation"),
			problem.CodeResource, "", howto.Step("To start them again, use pcs resource enable or crm resource start"),
			"some resources were disabled during the operation, and are still stopped: %s", resourceList(off))
	}
}

// CheckRunsAsBefore finds resources that ran in the baseline, and have fewer instances now or no promoted one.
// It leaves out those that were disabled or deleted since, unless they have failed.
func CheckRunsAsBefore(ps *problem.Problems, v *view.View, before *crm.Baseline) {
	if before == nil {
		return
	}
	on := Contact(v)
	if on == nil || !HasJoined(on) {
		ps.Add(problem.CodePacemaker, "", howToDiagnose(), "cannot get the current resource status from Pacemaker")
		return
	}

	// A fence device stops with its node's Pacemaker, and stays stopped while it is unmanaged. It can be used all the same.
	idleDevices := on.Facts.Pacemaker.IDsWhere(func(r crm.Resource) bool { return r.IsFenceDevice() && !r.Managed && !r.Failed })
	if lost := lists.Without(before.ShortfallIn(on.Facts.Pacemaker), idleDevices); len(lost) > 0 {
		ps.Add(problem.CodeResource, "", howToDiagnose(), "some resources have not fully recovered: %s", resourceList(lost))
	}
}

func howToDiagnose() howto.Remedy {
	return howto.Step("To find the cause, run", howto.Tool("doctor"))
}
