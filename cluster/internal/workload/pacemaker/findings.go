package pacemaker

import (
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker/fencing"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/crm"
)

// Diagnose finds a pacemaker that has failed, has not joined, cannot fence or knows a former node,
// and resources that have failed or find all nodes in standby. Otherwise standby,
// maintenance mode and disabled fencing are the admin's choice.
func Diagnose(ps *problem.Problems, v *view.View) {
	isUsed := len(runningMembers(v, nil)) > 0
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Conf != nil && view.IsActive(n) && !v.IsNewMachine(n) {
			diagnoseDaemon(ps, n, isUsed)
		}
	}
	if on := Contact(v); on != nil && HasJoined(on) {
		diagnoseFormerNodes(ps, v, on)
		diagnoseFencing(ps, on)
		diagnoseResources(ps, on)
		diagnoseStandstill(ps, v, on)
	}
}

// diagnoseDaemon examines pacemaker on a node that runs corosync. isUsed is set if it runs on some member.
func diagnoseDaemon(ps *problem.Problems, n *view.Node, isUsed bool) {
	f, start := n.Facts, problem.ToolCommand("start", n.Name)
	log := view.CommandOnNode(n, "journalctl -u pacemaker -n 50")
	switch unit := f.Units["pacemaker"]; {
	case unit.Active == "failed":
		ps.Add(problem.CodePacemaker, n.Name, "fix the cause, then: "+start, "pacemaker has failed%s", logEnd(f))
	case f.Holder != nil: // an operation may be restarting it
	case unit.Active == "activating":
		ps.Warn(problem.CodePacemaker, n.Name, "if that lasts: "+log, "pacemaker is starting, or fails again and again%s", logEnd(f))
	case !unit.Running():
		if unit.Loaded && (isUsed && f.CIB || unit.Enabled) {
			ps.Warn(problem.CodePacemaker, n.Name, start, "pacemaker does not run, so the node takes no resources")
		}
	case f.PacemakerErr != nil:
		ps.Warn(problem.CodePacemaker, n.Name, "check that Pacemaker's tools are installed and work: "+view.CommandOnNode(n, "crm_mon -1"),
			"cannot read the state of Pacemaker: %v", f.PacemakerErr)
	case f.Pacemaker != nil && !HasJoined(n):
		ps.Warn(problem.CodePacemaker, n.Name, "after a start that takes some 20 s; wait for it: "+problem.ToolCommand("start", "--wait", n.Name),
			"pacemaker runs, but has not joined the cluster")
	}
}

func logEnd(f *node.Facts) string {
	if f.PacemakerLog == "" {
		return ""
	}
	return "; its log ends:\n" + strings.TrimSpace(f.PacemakerLog)
}

// diagnoseFormerNodes finds nodes that were removed from corosync.conf but not from the CIB. A new DC fences them,
// and starts no resource before that has succeeded.
func diagnoseFormerNodes(ps *problem.Problems, v *view.View, on *view.Node) {
	if !on.Facts.Pacemaker.Fencing || on.Facts.Holder != nil { // an operation may be removing them
		return
	}
	for _, n := range on.Facts.Pacemaker.Nodes {
		id, err := strconv.ParseUint(n.ID, 10, 32)
		if err == nil && n.Type == "member" && !n.Online && !view.HasNodeID(v.Conf.Config().Nodes, node.ID(id)) {
			ps.Warn(problem.CodePacemaker, "", "if it has left for good and runs no resources, "+howToForget(on, n),
				"pacemaker still knows node id %d (%s), which corosync.conf does not list, and may fence it", id, n.Name)
		}
	}
}

// howToForget is the remedy for a former node. crm_node reports success even if a busy controller has missed its message.
func howToForget(on *view.Node, former crm.Node) string {
	return "repeat this until crm_node -l no longer lists it: " + view.CommandOnNode(on, "crm_node --force -R "+former.ID)
}

func diagnoseFencing(ps *problem.Problems, on *view.Node) {
	s := on.Facts.Pacemaker
	if !s.Fencing {
		return
	}
	for _, n := range s.Nodes {
		hasFailed := func(e crm.FenceEvent) bool { return e.Target == n.Name && e.Status == "failed" }
		if n.Unclean && slices.ContainsFunc(s.FenceEvents, hasFailed) {
			ps.Add(problem.CodeCannotFence, "",
				"repair the fence device; or switch the node off, and only then run on a member: stonith_admin --confirm NODE",
				"pacemaker has failed to fence %s, and recovers none of its resources until it has", n.Name)
		} else if n.Unclean {
			ps.Warn(problem.CodeFenced, "", "", "%s is unclean: pacemaker waits for its fencing before it recovers its resources", n.Name)
		}
	}
	isService := func(r crm.Resource) bool { return !r.IsFenceDevice() }
	if !slices.ContainsFunc(s.Resources, isService) || hasFenceDevice(s) {
		return
	}
	remedy := "set up or repair a fence device, with pcs stonith or crm configure"
	if on.Facts.NoWatchdogFencing {
		remedy += "; or let pacemaker rely on sbd: set its property " + WatchdogProperty(on.Facts) + " to twice SBD_WATCHDOG_TIMEOUT"
	} else if runsSBD(on.Facts) {
		return
	}
	ps.Add(problem.CodeCannotFence, "", remedy,
		"fencing (STONITH) is enabled, but there is no working fence device: after a node failure no resource is recovered")
}

// hasFenceDevice reports whether some device that can fence is neither disabled nor down.
func hasFenceDevice(s *crm.State) bool {
	return slices.ContainsFunc(s.Resources, func(r crm.Resource) bool {
		return r.IsFenceDevice() && !fencing.IsOnlyAnAid(strings.TrimPrefix(r.Agent, "stonith:")) && !r.Disabled && !isDown(s, r)
	})
}

// isDown reports whether a resource has failed, and has not recovered on any node.
func isDown(s *crm.State, r crm.Resource) bool {
	hasFailed := slices.ContainsFunc(s.Failures, func(f crm.Failure) bool { return f.Resource == r.ID })
	runs := func(other crm.Resource) bool { return other.ID == r.ID && other.IsActive() }
	return r.Failed || hasFailed && !r.Disabled && !slices.ContainsFunc(s.Resources, runs)
}

func diagnoseResources(ps *problem.Problems, on *view.Node) {
	s := on.Facts.Pacemaker
	for _, id := range s.IDsWhere(func(r crm.Resource) bool { return isDown(s, r) }) {
		i := slices.IndexFunc(s.Failures, func(f crm.Failure) bool { return f.Resource == id })
		if i >= 0 { // otherwise its node is unclean
			ps.Add(problem.CodeResource, "", "fix the cause, then: "+view.CommandOnNode(on, "crm_resource --cleanup"),
				"the resource %s has not recovered: %s", id, s.Failures[i])
		}
	}
}
