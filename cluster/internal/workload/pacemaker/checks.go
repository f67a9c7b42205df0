package pacemaker

import (
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/crm"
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
func howToManage(n *view.Node) (why, remedy string) {
	switch self := n.Facts.Pacemaker.Member(n.Conf.ID); {
	case n.Facts.Maintenance:
		return "pacemaker is in maintenance mode", "end it first: " + view.CommandOnNode(n, "crm_attribute -n maintenance-mode -v false")
	case self.Maintenance:
		return "the node is in maintenance mode", "end it first: " + view.CommandOnNode(n, "crm_attribute -N $(crm_node -n) -n maintenance -D")
	}
	return "it has resources that are unmanaged or in maintenance mode",
		"let pacemaker manage them first: remove their meta attribute is-managed or maintenance (pcs resource manage, crm resource manage)"
}

// CheckQuorumLoss refuses to let a node lose quorum while Pacemaker, sbd or dlm could then have it fenced.
func CheckQuorumLoss(ps *problem.Problems, n *view.Node) {
	CheckSBDAndDLM(ps, n.Facts, n.Name)
	if n.Facts.Fencing != node.FencingOff {
		ps.Add(problem.CodeFence, n.Name, "stop pacemaker there first: "+view.CommandOnNode(n, "systemctl stop pacemaker"),
			"it would lose quorum while pacemaker runs there, and fencing may be enabled")
	}
}

// CheckStop accepts an orderly stop of Pacemaker, unless resources cannot stop.
func CheckStop(ps *problem.Problems, n *view.Node) {
	if n.Facts.Fencing == node.FencingUnknown && view.IsActive(n) {
		ps.Warn(problem.CodePacemaker, n.Name, howToAsk, "the state of pacemaker is unknown, and so is what happens to its resources")
	}
	if blocked := resourcesOn(n, func(r crm.Resource) bool { return r.Blocked && r.Failed }); len(blocked) > 0 {
		ps.Add(problem.CodeUnmanaged, n.Name, "fix the cause, then: "+view.CommandOnNode(n, "crm_resource --cleanup"),
			"pacemaker cannot stop there, because these resources have failed and are blocked: %s", resourceList(blocked))
		return
	}
	unmanaged := resourcesOn(n, isUnmanaged)
	if len(unmanaged) == 0 {
		return
	}
	why, remedy := howToManage(n)
	if n.Facts.Units["sbd"].Running() {
		ps.Add(problem.CodeFence, n.Name, remedy,
			"%s: sbd may reset the node if pacemaker stops and leaves %s running", why, resourceList(unmanaged))
		return
	}
	ps.Warn(problem.CodeUnmanaged, n.Name, "the node must run again before pacemaker manages them, or it is fenced or they run twice",
		"%s: pacemaker neither stops nor moves %s, which may keep running there", why, resourceList(unmanaged))
}

// CheckResourcesLeave refuses to remove a node on which resources would keep running. Pacemaker
// forgets them with the node, and would start them a second time.
func CheckResourcesLeave(ps *problem.Problems, v *view.View, n *view.Node, force bool) {
	if force {
		return
	}
	CheckKnown(ps, n, "add --force if you are sure that the node runs no resource")
	if on := Contact(v); n.Facts.Pacemaker == nil && on != nil { // the others remember what it has left running
		if unmanaged := resourcesOn(&view.Node{Conf: n.Conf, Facts: on.Facts}, isUnmanaged); len(unmanaged) > 0 {
			ps.Add(problem.CodeUnmanaged, n.Name, problem.ToolCommand("start", n.Name)+", and let pacemaker manage them first",
				"pacemaker has left %s running there, which could then run twice", resourceList(unmanaged))
		}
	}
	if unmanaged := resourcesOn(n, isUnmanaged); len(unmanaged) > 0 {
		why, remedy := howToManage(n)
		ps.Add(problem.CodeUnmanaged, n.Name, remedy,
			"%s: %s would keep running there, and could then run twice", why, resourceList(unmanaged))
	}
}

// WarnOfUncleanRemoval warns that the removal of a node which does not answer takes the place of its fencing.
func WarnOfUncleanRemoval(ps *problem.Problems, v *view.View, n *view.Node) {
	on := Contact(v)
	if on == nil || !on.Facts.Pacemaker.Member(n.Conf.ID).Unclean {
		return
	}
	if ids := resourcesOn(&view.Node{Conf: n.Conf, Facts: on.Facts}, func(crm.Resource) bool { return true }); len(ids) > 0 {
		ps.Warn(problem.CodeFenced, n.Name, "make sure that it is switched off, or they run twice",
			"it has not been fenced: when it is removed, pacemaker starts %s on other nodes without fencing it", resourceList(ids))
	}
}

// WarnOfStartupFencing warns that a pacemaker which starts anew with quorum fences the nodes that it has not seen.
func WarnOfStartupFencing(ps *problem.Problems, v *view.View, nodes, missing []string) {
	runs := slices.ContainsFunc(v.ReachedFacts(), Runs)
	if runs && !v.IsQuorate() || !runs && len(NodesToStart(v, nodes)) > 0 {
		warnOfUnseen(ps, v, missing)
	}
}

// WarnOfLoneRestart is WarnOfStartupFencing for the restart of the only node that runs pacemaker.
func WarnOfLoneRestart(ps *problem.Problems, v *view.View, n *view.Node) {
	if n.Facts.Fencing != node.FencingOff && len(runningMembers(v, nil)) == 1 {
		warnOfUnseen(ps, v, v.NodesWithout(v.RunningMembers(nil)))
	}
}

// WarnOfGainedQuorum is WarnOfStartupFencing for members that get quorum without the other nodes.
func WarnOfGainedQuorum(ps *problem.Problems, v *view.View, members []node.Member) {
	mayFence := func(name string) bool { return v.Node(name).Facts.Fencing != node.FencingOff }
	if slices.ContainsFunc(RunningOn(v, node.MemberNames(members)), mayFence) {
		warnOfUnseen(ps, v, v.NodesWithout(members))
	}
}

func warnOfUnseen(ps *problem.Problems, v *view.View, missing []string) {
	const fences = "if fencing is enabled, pacemaker fences %s once it has quorum, because it cannot know what runs there (startup-fencing)"
	var stopped, silent []string
	for _, name := range missing {
		if n := v.Node(name); n != nil && n.Facts != nil {
			stopped = append(stopped, name)
		} else {
			silent = append(silent, name)
		}
	}
	if len(stopped) > 0 {
		ps.Warn(problem.CodeFence, "", "to avoid that, start all nodes together: "+problem.ToolCommand("start", "--all"),
			fences, problem.AndList(stopped))
	}
	if len(silent) > 0 {
		ps.Warn(problem.CodeFence, "", "first make sure that the power is off on "+problem.AndList(silent),
			fences+"; a node that does not answer may be running, and only cut off", problem.AndList(silent))
	}
}

// CheckSkippedMember refuses a stop of all nodes that would leave out a member which cannot be reached.
// That member would get all resources, and then lose quorum.
func CheckSkippedMember(ps *problem.Problems, v *view.View, n *view.Node) {
	isCounted := slices.ContainsFunc(view.Partitions(v), func(p *view.Partition) bool { return slices.Contains(p.IDs, n.Conf.ID) })
	mayFence := func(f *node.Facts) bool { return f.Fencing != node.FencingOff || f.Units["sbd"].Running() }
	if n.Facts == nil && isCounted && slices.ContainsFunc(v.ReachedFacts(), mayFence) {
		ps.Add(problem.CodeFence, n.Name, "repair SSH to it; or run on its console first: systemctl stop pacemaker corosync",
			"it cannot be reached, but is a member: it would lose quorum while it runs resources, and may be fenced or reset")
	}
}

// howToAsk is the remedy for a pacemaker whose state is unknown.
const howToAsk = "make sure that crm_mon works there; it is in the package pacemaker-cli-utils or pacemaker-cli"

// CheckKnown refuses what is safe only if the state of pacemaker on the node is known.
func CheckKnown(ps *problem.Problems, n *view.Node, otherwise string) {
	if n.Facts.Fencing == node.FencingUnknown {
		ps.Add(problem.CodeFence, n.Name, howToAsk+"; or "+otherwise,
			"pacemaker runs there, but does not say what it runs and whether fencing is enabled")
	}
}

// CheckDisconnection refuses to disconnect a node for a moment if it could be fenced although pacemaker stops there first.
// isAllAtRisk is set if all nodes may lose quorum. It returns false if it has refused.
func CheckDisconnection(ps *problem.Problems, n *view.Node, isAllAtRisk bool) bool {
	remedy := "add a second link first; or run " + problem.ToolCommand("stop", n.Name) + " before the change, and start again after it"
	if isAllAtRisk { // net changes nothing in a cluster that is stopped
		remedy = "add a second link first; or run " + problem.ToolCommand("stop", "--all") + ", change the network by hand, and start again"
	}
	switch {
	case n.Facts.Units["sbd"].Running():
		ps.Add(problem.CodeFence, n.Name, remedy, "corosync may lose its only link there, and sbd may then reset the node")
	case isAllAtRisk && n.Facts.Fencing != node.FencingOff:
		ps.Add(problem.CodeFence, n.Name, remedy, "it may lose quorum while pacemaker runs there, and fencing may be enabled")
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
		ps.Add(problem.CodePacemaker, n.Name, "crm_mon -1 must work there", "pacemaker does not report what runs there")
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
		ps.Add(problem.CodeUnmanaged, n.Name, "end it first, on a node: crm_attribute -n maintenance-mode -D",
			"pacemaker is in maintenance mode, so standby moves nothing")
	case len(unmanaged) > 0:
		ps.Add(problem.CodeUnmanaged, n.Name, "let pacemaker manage them again, or stop them; crm_mon -1 shows them",
			"standby cannot move what is unmanaged or blocked: %s", problem.AndList(unmanaged))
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
		ps.Add(problem.CodePacemaker, "", problem.ToolCommand("doctor"), "pacemaker does not report what runs now")
		return
	}
	if lost := before.ShortfallIn(on.Facts.Pacemaker); len(lost) > 0 {
		ps.Add(problem.CodeResource, "", problem.ToolCommand("doctor")+" looks for the cause",
			"not everything runs as before: %s", resourceList(lost))
	}
}
