package pacemaker

import (
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker/fencing"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// Diagnose finds a pacemaker that has failed, has not joined, cannot fence or knows a former node,
// and resources that are not running. While all of them run, standby,
// maintenance mode and disabled fencing are the admin's choice.
func Diagnose(ps *problem.Findings, v *view.View) {
	isUsed, isOutage := len(runningMembers(v)) > 0, IsAnsweringNowhere(v)
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Conf != nil && view.IsActive(n) && !v.IsNewMachine(n) {
			diagnoseDaemon(ps, v, n, isUsed || isOutage, isOutage)
		}
	}
	if on := Contact(v); on != nil && HasJoined(on) {
		diagnoseFormerNodes(ps, v, on)
		diagnoseFencing(ps, on)
		diagnoseResources(ps, on)
		diagnoseWork(ps, v, on)
		diagnosePromotions(ps, v, on)
	}
}

// diagnoseDaemon examines pacemaker on a node that runs corosync. isUsed is set if it runs on some member, or has
// resources. isOutage is set if it answers on no node.
func diagnoseDaemon(ps *problem.Findings, v *view.View, n *view.Node, isUsed, isOutage bool) {
	f, start := n.Facts, howto.Tool("start", n.Name)
	if isOutage { // a Pacemaker that starts alone fences the others
		start = howto.Tool(append([]string{"start"}, view.NamesOf(v.NodesIn(view.Member))...)...)
	}
	log := view.CommandOnNode(n, "journalctl -u pacemaker -n 50")
	down := func(remedy howto.Remedy, message string) {
		ps.Report(problem.WarningIf(!isOutage), problem.New(problem.CodePacemaker, n.Name, remedy, "%s", message))
	}
	switch unit := f.Units["pacemaker"]; {
	case unit.Active == "failed":
		ps.Add(problem.CodePacemaker, n.Name,
			howto.Join(howto.Step("To find the cause, run", howto.Tool("doctor")), howto.Step("Start Pacemaker again", start)), "Pacemaker has failed")
	case f.Holder != nil: // an operation may be restarting it
	case unit.Active == "activating":
		ps.Warn(problem.CodePacemaker, n.Name, howto.If("If this persists, check the log", log),
			"Pacemaker is still starting or is stuck in a restart loop")
	case !unit.Running():
		if unit.Loaded && (isUsed && f.CIB || unit.Enabled) {
			down(howto.Step("Start Pacemaker", start), "Pacemaker is not running, so the node cannot host resources")
		}
	case f.IsPacemakerSilent:
		down(howto.Join(howto.Step("Fix the errors in Pacemaker's log", log), howto.Step("Then restart the node's services", howto.Tool("restart", n.Name))),
			"Pacemaker's unit is active, but its daemons do not answer")
	case f.PacemakerErr != nil:
		ps.Warn(problem.CodePacemaker, n.Name,
			howto.Step("Check that the Pacemaker command-line tools are installed and working", view.CommandOnNode(n, "crm_mon -1")),
			"cannot get Pacemaker status: %v", f.PacemakerErr)
	case f.Pacemaker != nil && !HasJoined(n):
		ps.Warn(problem.CodePacemaker, n.Name,
			howto.Step("Wait for Pacemaker to join, which takes about 20 seconds after startup", howto.Tool("start", "--wait", n.Name)),
			"Pacemaker is running but has not joined the cluster")
	}
}

// diagnoseFormerNodes finds nodes that were removed from corosync.conf but not from the CIB. A new DC fences them,
// and starts no resource before that has succeeded.
func diagnoseFormerNodes(ps *problem.Findings, v *view.View, on *view.Node) {
	if !on.Facts.Pacemaker.Fencing || on.Facts.Holder != nil { // an operation may be removing them
		return
	}
	for _, n := range on.Facts.Pacemaker.Nodes {
		id, err := strconv.ParseUint(n.ID, 10, 32)
		if err == nil && n.Type == "member" && !n.Online && !view.HasNodeID(v.Conf.Config().Nodes, node.ID(id)) {
			ps.Warn(problem.CodePacemaker, "", howToForget(on, n),
				"node id %d (%s) is not in corosync.conf, but Pacemaker still lists it and may fence it", id, n.Name)
		}
	}
}

// howToForget is the remedy for a former node. crm_node reports success even if a busy controller has missed its message.
func howToForget(on *view.Node, former crm.Node) howto.Remedy {
	return howto.Join(
		howto.OrIf("If that node has been permanently removed and is not running any resources, delete it from Pacemaker",
			view.CommandOnNode(on, "crm_node --force -R "+former.ID)),
		howto.Step("Repeat the command until crm_node -l no longer lists the node"))
}

func diagnoseFencing(ps *problem.Findings, on *view.Node) {
	s := on.Facts.Pacemaker
	if !s.Fencing {
		return
	}
	for _, n := range s.Nodes {
		hasFailed := func(e crm.FenceEvent) bool { return e.Target == n.Name && e.Status == "failed" }
		if n.Unclean && slices.ContainsFunc(s.FenceEvents, hasFailed) {
			ps.Add(problem.CodeCannotFence, "",
				howto.Join(howto.Step("Fix the fence device"),
					howto.Or("Alternatively, power off "+n.Name+" manually"),
					howto.If("Only after the node is powered off, confirm the fencing from a cluster member",
						howto.OnAny(ssh.Quote("stonith_admin", "--confirm", n.Name)))),
				"Pacemaker failed to fence %s and will not recover its resources until fencing succeeds", n.Name)
		} else if n.Unclean {
			ps.Warn(problem.CodeFenced, "", howto.None,
				"%s is unclean; Pacemaker will not recover its resources until it has been fenced", n.Name)
		}
	}
	isService := func(r crm.Resource) bool { return !r.IsFenceDevice() }
	if !slices.ContainsFunc(s.Resources, isService) || hasFenceDevice(s) {
		return
	}
	remedy := howto.Step("Configure a fence device, or fix the existing one, using pcs stonith or crm configure")
	if on.Facts.NoWatchdogFencing {
		remedy = howto.Join(remedy,
			howto.Or("Alternatively, use sbd for fencing by setting the cluster property "+WatchdogProperty(on.Facts)+" to twice SBD_WATCHDOG_TIMEOUT"))
	} else if runsSBD(on.Facts) {
		return
	}
	ps.Add(problem.CodeCannotFence, "", remedy,
		"fencing (STONITH) is enabled, but there is no working fence device; resources will not be recovered if a node fails")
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

func diagnoseResources(ps *problem.Findings, on *view.Node) {
	s := on.Facts.Pacemaker
	for _, id := range s.IDsWhere(func(r crm.Resource) bool { return isDown(s, r) }) {
		i := slices.IndexFunc(s.Failures, func(f crm.Failure) bool { return f.Resource == id })
		if i >= 0 { // otherwise its node is unclean
			ps.Add(problem.CodeResource, "", howToCleanUp(on), "resource %s has not recovered: %s", id, s.Failures[i])
		}
	}
}
