package ha

import (
	"maps"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// The states of pve-ha-lrm, and the modes that it is heading for (LRM.pm).
const (
	lrmIdle        = "wait_for_agent_lock" // it holds no watchdog
	lrmActive      = "active"
	lrmMaintenance = "maintenance"
	lrmLost        = "lost_agent_lock"
	lrmDisarm      = "disarm"
)

// isLRMWaitingForQuorum reports whether pve-ha-lrm is idle, whatever lrm_status says. It cannot write that file without
// quorum, so the state there may be from before the boot. Such a daemon exits on request, and its guests are not frozen.
func isLRMWaitingForQuorum(p *node.PVE) bool {
	return p.LRM != "" && !p.Writable && !p.Watchdog
}

// CanWatchdogReset reports whether HA's watchdog may reset a node that loses quorum. An idle pve-ha-lrm proves nothing:
// it takes the watchdog in its next round with quorum if HA has a guest for the node by then.
func CanWatchdogReset(f *node.Facts, name string) bool {
	p, lrm := f.PVE, f.Units[LrmUnit]
	switch {
	case p != nil && p.Watchdog:
		return true
	case !lrm.Running() && !lrm.Stopping():
		return false
	case p == nil || p.LRM == "" && p.Homes == nil:
		return true
	}

	switch ha := StateOf(p); {
	case ha.Err != nil, !slices.Contains([]string{"", lrmIdle, lrmMaintenance}, p.LRM):
		return true
	case ha.Disarm != "" && !ha.IsChanging:
		return false
	case p.LRM == lrmMaintenance: // it keeps only stopped guests, and gets no others
		return len(ha.activeOn(name)) > 0
	default:
		mayArrive := func(g Guest) bool { return g.Involves(name) || ha.needsNode(g) }
		return len(RequestedOn(p, name)) > 0 || slices.ContainsFunc(ha.Guests, mayArrive)
	}
}

// CheckWatchdog refuses an action that takes quorum from a node, if HA's watchdog may then reset it.
func CheckWatchdog(ps *problem.Problems, f *node.Facts, name string) {
	if CanWatchdogReset(f, name) {
		ps.Add(problem.CodeFence, name,
			howto.Step("Stop HA on the node first, and start it again afterwards", howto.Shell("systemctl stop "+LrmUnit+" && systemctl stop "+CrmUnit)),
			"HA is running, so its watchdog would reset the node")
	}
}

// CheckStop refuses to stop corosync if HA cannot be stopped before, as op_quiet in
// script/ha.sh does. pve-ha-lrm exits only when all its guests are frozen or have moved away.
func CheckStop(v *view.View, ps *problem.Problems, n *view.Node) {
	f, p := n.Facts, n.Facts.PVE
	if p == nil {
		CheckWatchdog(ps, f, n.Name)
		return
	}
	ha := StateOf(p)
	if !checkLRMCanStop(ps, n, ha) {
		return
	}
	needsMaster := p.LRM == lrmActive && !isLRMWaitingForQuorum(p) || p.Writable && len(ha.activeOn(n.Name)) > 0
	hasMaster := slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool {
		return f.Units[CrmUnit].Running() && f.Runtime != nil
	})
	switch {
	case !needsMaster:
	case !p.Writable && view.IsActive(n) && f.SeenState().Quorate && hasMaster:
		ps.Add(problem.CodeFence, n.Name, howto.Join(
			howto.Step("Wait a few seconds and try again"),
			howto.If("If the problem persists, restart pmxcfs on the node", howto.Shell("systemctl restart pve-cluster"))),
			"pve-ha-lrm cannot release the watchdog because /etc/pve is read-only: pmxcfs has not yet detected that corosync has quorum")
	case !p.Writable || !v.IsQuorate() || !hasMaster:
		ps.Add(problem.CodeFence, n.Name, howto.Step("Restore quorum, and make sure that pve-ha-crm is running on at least one node"),
			"pve-ha-lrm cannot release the watchdog unless the cluster has quorum and pve-ha-crm is running to freeze the guests")
	}
}

// checkLRMCanStop refuses a node whose pve-ha-lrm would not exit, even with quorum and a master. It
// returns true if pve-ha-lrm has to stop, and can.
func checkLRMCanStop(ps *problem.Problems, n *view.Node, ha State) bool {
	f, p := n.Facts, n.Facts.PVE
	switch pinned := ha.Pinned(n.Name); {
	case f.Units[LrmUnit].Stopping():
		message, remedy := describeStuckLRM(n, ha)
		ps.Add(problem.CodeFence, n.Name, remedy, "%s", message)
	case !f.Units[LrmUnit].Running():
		if crm := f.Units[CrmUnit]; p.Watchdog && !crm.Running() && !crm.Stopping() {
			ps.Add(problem.CodeFence, n.Name,
				howto.Step("On the node, find out which process holds the watchdog", howto.Shell("journalctl -u watchdog-mux")),
				"a process other than HA holds the watchdog (/run/watchdog-mux.active), so the node would be reset")
		}
	case ha.Err != nil:
		ps.Add(problem.CodeFence, n.Name, howto.Step("On the node, check the HA status", howto.Shell("ha-manager status")),
			"pve-ha-lrm is running, but the HA status is unknown: %v", ha.Err)
	case p.LRM == "" && p.Homes != nil && !p.Watchdog && len(ha.activeOn(n.Name)) == 0:
		return true // the node has just joined; the idle pve-ha-lrm writes its first lrm_status after a few seconds of quorum
	case p.LRM == "":
		ps.Add(problem.CodeFence, n.Name, howto.Step("On the node, check the HA status", howto.Shell("ha-manager status")),
			"pve-ha-lrm is running, but its state is unknown; the watchdog may reset the node")
	case isLRMWaitingForQuorum(p):
		return true
	case p.LRM == lrmLost:
		ps.Add(problem.CodeFence, n.Name, howto.Step("Wait until pve-ha-lrm regains its lock or the node has been reset (see ha-manager status)"),
			"pve-ha-lrm has lost its lock; the watchdog is about to reset the node")
	case ha.IgnoresGuestsOf(n.Name) && !ha.IsChanging:
	case len(pinned) > 0:
		ps.Add(problem.CodeFence, n.Name, howToUnpin(n, pinned[0]),
			"pve-ha-lrm cannot stop in maintenance mode until all guests have left the node, and HA has found no target node for %s",
			problem.AndList(GuestIDs(pinned)))
	case p.LRM != lrmIdle && !isOnCourse(p):
		ps.Add(problem.CodeFence, n.Name, howto.Step("Wait for the state change to finish (see ha-manager status)"),
			"pve-ha-lrm is in transition (state: %s, mode: %s)", p.LRM, p.LRMMode)
	default:
		return true
	}
	return false
}

// isOnCourse reports whether pve-ha-lrm works, and is not restarting or shutting down.
func isOnCourse(p *node.PVE) bool {
	return (p.LRM == lrmActive || p.LRM == lrmMaintenance) &&
		slices.Contains([]string{"", lrmActive, lrmMaintenance, lrmDisarm}, p.LRMMode)
}

func howToUnpin(n *view.Node, g Guest) howto.Remedy {
	return howto.Join(
		howto.Step("Change the guest's HA rules so that it can run on another node"),
		howto.Or("Alternatively, stop the guest", view.CommandOnNode(n, "ha-manager set "+g.ID+" --state stopped")),
		howto.Step("You can also disable maintenance mode", howToEndMaintenance(n, n.Name)))
}

// howToEndMaintenance returns the command that ends maintenance mode of a node. It runs on the node on.
func howToEndMaintenance(on *view.Node, name string) howto.Command {
	return view.CommandOnNode(on, ssh.Quote("ha-manager", "crm-command", "node-maintenance", "disable", name))
}

// CheckJoin refuses new nodes on which HA is in use and cannot stop. It warns a new cluster of HA that is off.
func CheckJoin(ps *problem.Problems, j *view.Joining) {
	for _, name := range nodesWithHA(j) {
		n := j.All.Node(name)
		if checkLRMCanStop(ps, n, StateOf(n.Facts.PVE)) && n.Facts.PVE.LRM == lrmActive && !n.Facts.Units[CrmUnit].Running() {
			ps.Add(problem.CodeFence, name, howto.Step("On the node, start pve-ha-crm", howto.Shell("systemctl start pve-ha-crm")),
				"pve-ha-lrm cannot release the watchdog unless pve-ha-crm is running to freeze the guests")
		}
	}
	if j.Members != nil {
		return
	}
	for _, f := range j.Facts {
		if lrm := f.Units[LrmUnit]; f.PVE != nil && lrm.Loaded && !lrm.Enabled && !lrm.Masked {
			ps.AddNote(problem.Harmless("HA was off on the machine before, and stays as it is"),
				problem.CodeHAOff, f.Node,
				howto.Join(
					howto.Step("Make sure that /etc/pve/ha/resources.cfg does not list any guests from a previous cluster"),
					howto.Step("Then enable HA on the node", howto.Shell(EnableCommand))),
				"HA is disabled (usually because the node has left a cluster) and will remain disabled")
		}
	}
}

// Parts of remedies.
const (
	EnableCommand = "systemctl enable --now pve-ha-crm pve-ha-lrm"
	SeeStatus     = "See ha-manager status for details."
)

// HowToArmFirst is the remedy for a change that needs HA to be armed.
func HowToArmFirst() howto.Remedy {
	return howto.Step("On any cluster node, arm HA first", howto.OnAny("ha-manager crm-command arm-ha"))
}

func howToCheckHA(on *view.Node) howto.Remedy {
	return howto.Step("Check the HA status", view.CommandOnNode(on, "ha-manager status"))
}

// CheckNoGuests refuses to remove a node that has guests of HA, or is about to get one. No other
// node would take them over, and on the removed node they would continue to run, even if pve-ha-lrm
// was stopped there. Guests that are moving away are waited for. If /etc/pve of the node may be
// out of date, another node is asked if possible.
func CheckNoGuests(ps *problem.Problems, v *view.View, n *view.Node) {
	p := n.Facts.PVE
	if p == nil {
		return
	}
	for _, name := range v.WritableMembers() {
		if o := v.Node(name).Facts.PVE; !p.Writable && o.Writable && o.Homes != nil {
			p = o
		}
	}
	if p.Homes == nil {
		ps.Add(problem.CodeFence, n.Name,
			howto.Step("On the node, find out why pmxcfs is unavailable, and fix that first", howto.Shell("systemctl status pve-cluster")),
			"cannot read /etc/pve to check whether the node has HA guests")
		return
	}
	ha := StateOf(p)
	for _, g := range ha.Moving(n.Name) {
		if g.Target == n.Name {
			ps.Add(problem.CodeFence, n.Name,
				howto.Join(
					howto.Step("Wait for the migration to finish"),
					howto.Step("On any cluster node, migrate the guest to another node", howto.OnAny("ha-manager migrate "+g.ID+" NODE"))),
				"HA is migrating %s to this node", g.ID)
		}
	}
	for _, id := range RequestedOn(p, n.Name) {
		remedy := howto.Join(
			howto.Step("On any cluster node, migrate the guest to another node", howto.OnAny("ha-manager migrate "+id+" NODE")),
			howto.Or("Alternatively, remove the guest from HA", howto.OnAny("ha-manager remove "+id)))
		switch i := ha.FindGuest(id); {
		case ha.Disarm != "":
			remedy = howto.Join(HowToArmFirst(), remedy)
		case i < 0:
		case ha.Guests[i].IsFrozen():
			remedy = howto.Join(howto.Step("First start the node, because HA cannot move a frozen guest", howto.Tool("start", n.Name)),
				remedy)
		case ha.isLeaving(ha.Guests[i]) && n.Facts.Units[LrmUnit].Running() && view.IsActive(n):
			continue
		}
		ps.Add(problem.CodeFence, n.Name, remedy, "HA guest %s is still on this node", id)
	}
}

// RequestedOn returns the IDs of the guests of a node that resources.cfg asks HA to watch over.
func RequestedOn(p *node.PVE, name string) []string {
	var ids []string
	for _, e := range pveconf.ParseEntries(p.Files[pveconf.HAResourcesFile]) {
		id := e.Kind + ":" + e.ID
		isHere := slices.ContainsFunc(p.Homes[name], func(file string) bool { return pveconf.GuestIDOf(file) == id })
		if state := e.Text("state"); isHere && state != "ignored" && state != "disabled" {
			ids = append(ids, id)
		}
	}
	return ids
}

// RequestedState returns the state that resources.cfg asks for a guest: started, stopped, disabled or ignored.
func RequestedState(p *node.PVE, id string) string {
	for _, e := range pveconf.ParseEntries(p.Files[pveconf.HAResourcesFile]) {
		if state := e.Text("state"); e.Kind+":"+e.ID == id && slices.Contains([]string{"stopped", "disabled", "ignored"}, state) {
			return state
		}
	}
	return "started"
}

// unfrozenGuests returns the guests of a node that a stop of its pve-ha-lrm would leave to the master.
func unfrozenGuests(n *view.Node) []string {
	if !isLRMWaitingForQuorum(n.Facts.PVE) {
		return nil
	}
	return GuestIDs(StateOf(n.Facts.PVE).activeOn(n.Name))
}

// WarnOfStop warns that HA leaves the guests of stopped nodes alone. It is a harm if HA could start them a second time.
func WarnOfStop(ps *problem.Problems, v *view.View, nodes []string) {
	start := howto.Tool(append([]string{"start"}, nodes...)...)
	if len(nodesRunning(v, nodes, LrmUnit, CrmUnit)) > 0 {
		ps.AddNote(problem.Harmless("the guests keep running, and the admin has asked to stop the services that include HA"),
			problem.CodeUnmanaged, "", howto.If("To resume HA later, run", start),
			"guests on %s will be unprotected until HA is started again", problem.AndList(nodes))
	}
	for _, name := range nodesRunning(v, nodes, LrmUnit) {
		if ids := unfrozenGuests(v.Node(name)); len(ids) > 0 {
			ps.AddNote(problem.Harmless("these guests have not started without quorum, so a recovery cannot run them twice"),
				problem.CodeHAGuest, name, howto.Step("To avoid that, start the node together with the others"),
				"HA cannot freeze %s without quorum, and recovers the node's guests elsewhere once the others have quorum without it",
				problem.AndList(ids))
		}
	}
	on := Contact(v)
	if on == nil || Read(v).Disarm != "ignore" {
		return
	}
	p := on.Facts.PVE
	isOff := func(id string) bool { return RequestedState(p, id) != "started" }
	for _, name := range nodes {
		// manager_status keeps the old node of a guest that was migrated by hand, until HA is armed.
		if ids := slices.DeleteFunc(RequestedOn(p, name), isOff); len(ids) > 0 {
			remedy := howto.Join(HowToArmFirst(), howto.OrIf("If HA has to stay disarmed, start the node again before anybody arms it", start))
			ps.AddHarm(problem.RunsTwice, problem.CodeHADisarmed, ids, name, remedy,
				"HA is disarmed and has not frozen %s; if you arm HA while corosync is stopped on this node, "+
					"HA will start a second copy of each guest on another node",
				problem.AndList(ids))
		}
	}
}

// CheckDrain refuses a node whose HA guests maintenance mode would not move. stopped are all nodes that go down with it.
func CheckDrain(ps *problem.Problems, ha State, name string, stopped []string) {
	canTakeOver := func(other string) bool {
		return !slices.Contains(stopped, other) && ha.Nodes[other] == Node{State: "online"}
	}
	isAlone := ha.Nodes[name].State != "" && !slices.ContainsFunc(slices.Collect(maps.Keys(ha.Nodes)), canTakeOver)
	switch pinned, active := GuestIDs(ha.Pinned(name)), GuestIDs(ha.activeOn(name)); {
	case ha.Err != nil:
		ps.Add(problem.CodeHAGuest, name, howto.Say(SeeStatus), "cannot determine the HA status: %v", ha.Err)
	case ha.Disarm != "" && len(ha.Guests) > 0:
		ps.Add(problem.CodeHADisarmed, name, HowToArmFirst(),
			"HA is disarmed and will not migrate any guests")
	case len(pinned) > 0:
		ps.Add(problem.CodeHAGuest, name, howto.Step("Shut down the affected guests, or change their HA rules"),
			"HA cannot move %s to another node",
			problem.AndList(pinned))
	case isAlone && len(active) > 0:
		ps.Add(problem.CodeHAGuest, name, howto.Step("First bring another node back into service (see ha-manager status)"),
			"HA cannot move %s: all other nodes are offline or in maintenance mode", problem.AndList(active))
	}
}

// WarnOfStoppedSince warns of those of the HA guests that an admin has stopped. CheckRunsAsBefore accepts them.
func WarnOfStoppedSince(ps *problem.Problems, v *view.View, guests []string) {
	on := Contact(v)
	for _, id := range guests {
		if on != nil && slices.Contains([]string{"stopped", "disabled"}, RequestedState(on.Facts.PVE, id)) {
			ps.AddNote(problem.Harmless("an admin has stopped the guest, not this operation"),
				problem.CodeHAGuest, "",
				howto.If("To start it again, run", view.CommandOnNode(on, ssh.Quote("ha-manager", "set", id, "--state", "started"))),
				"%s was stopped during the operation, and HA will not start it again", id)
		}
	}
}

// CheckRunsAsBefore finds those of the HA guests that are down although they are to run.
func CheckRunsAsBefore(ps *problem.Problems, v *view.View, guests []string) {
	ha, on := Read(v), Contact(v)
	if len(guests) == 0 || on == nil {
		return
	}
	down := lists.Filter(ha.Guests, func(g Guest) bool {
		isDown := slices.Contains([]string{"stopped", "error", "fence", "recovery"}, g.State)
		return isDown && slices.Contains(guests, g.ID) && RequestedState(on.Facts.PVE, g.ID) == "started"
	})
	switch {
	case ha.Err != nil:
		ps.Add(problem.CodeHAGuest, "", howToCheckHA(on), "cannot determine the HA status: %v", ha.Err)
	case len(down) > 0:
		ps.Add(problem.CodeHAGuest, "", howto.Step("To find the cause, run", howto.Tool("doctor")),
			"some HA guests are no longer running: %s", problem.AndList(GuestIDs(down)))
	}
}
