package ha

import (
	"fmt"
	"maps"
	"path"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// Resets warns that HA's watchdog is about to reset a node that is without quorum.
func Resets(ps *problem.Findings, f *node.Facts, name string) {
	runs := func(unit string) bool { return f.Units[unit].Running() || f.Units[unit].Stopping() }
	if p := f.PVE; p == nil || !p.Watchdog || f.SeenState().Quorate || !runs(LrmUnit) && !runs(CrmUnit) {
		return
	}
	ps.Warn(problem.CodeWatchdog, name, howto.Join(
		howto.Step("Restore quorum before the watchdog expires"),
		howto.Step("After a reset, the node's HA guests are restarted elsewhere only if the other nodes have quorum")),
		"the HA watchdog is armed and will reset the node and all its guests after one minute without quorum")
}

// IsOff reports whether HA is stopped on a node, although it starts at boot on
// that node or another one. On a node that left and returned, it may not start
// at boot.
func IsOff(v *view.View, f *node.Facts) bool {
	off := func(unit string) bool {
		u := f.Units[unit]
		return u.Loaded && !u.Running() && !u.Stopping() && startsAtBoot(v, unit)
	}
	return f.PVE != nil && (off(LrmUnit) || off(CrmUnit))
}

// Diagnose finds what keeps HA from watching over its guests. It leaves out what an operation
// of clusterctl does to HA while it runs.
func Diagnose(ps *problem.Findings, v *view.View, ha State) {
	on := Contact(v)
	if on == nil {
		return
	}
	if ha.Err != nil {
		ps.Warn(problem.CodeHAGuest, "", howToCheckHA(on), "cannot determine the HA status: %v", ha.Err)
	}
	if ha.Disarm != "" {
		ps.Warn(problem.CodeHADisarmed, "",
			howto.If("Once all nodes have rejoined the cluster, arm HA", view.CommandOnNode(on, "ha-manager crm-command arm-ha")),
			"HA is disarmed (%s) and will not fence nodes or recover guests", ha.Disarm)
	}
	if on.Facts.Holder != nil {
		return
	}
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Conf != nil && n.Facts != nil && n.Facts.PVE != nil {
			diagnoseLRM(ps, v, n, ha)
		}
	}
	for _, g := range ha.Guests {
		switch {
		case g.State == "error":
			ps.Warn(problem.CodeHAGuest, g.Node,
				howto.Step("Fix the cause, then clear the error state", view.CommandOnNode(on, HowToReset(on.Facts.PVE, g.ID, "disabled"))),
				"HA guest %s is in the error state, and HA has stopped trying to recover it", g.ID)
		case g.IsFrozen() && v.FindByName(g.Node) < 0 && v.FindParked(g.Node) == nil:
			ps.Warn(problem.CodeHAGuest, "", howToAdopt(g, on),
				"HA guest %s is frozen on %s, which has left the cluster; HA will never recover the guest", g.ID, g.Node)
		}
	}
}

// Contact returns a node on which ha-manager can be run, or nil if this is not Proxmox VE.
func Contact(v *view.View) *view.Node {
	var found *view.Node
	for i := range v.Nodes {
		switch n := &v.Nodes[i]; {
		case n.Conf == nil || n.Facts == nil || n.Facts.PVE == nil:
		case n.Facts.PVE.Writable:
			return n
		case found == nil:
			found = n
		}
	}
	return found
}

// diagnoseLRM finds a pve-ha-lrm that does not exit, or that is disabled on all nodes although HA has guests.
func diagnoseLRM(ps *problem.Findings, v *view.View, n *view.Node, ha State) {
	switch lrm := n.Facts.Units[LrmUnit]; {
	case lrm.Stopping():
		message, remedy := describeStuckLRM(n, ha)
		ps.Warn(problem.CodeHAGuest, n.Name, remedy, "%s", message)
	case lrm.Loaded && !lrm.Running() && !startsAtBoot(v, LrmUnit):
		if ids := RequestedOn(n.Facts.PVE, n.Name); len(ids) > 0 {
			ps.Warn(problem.CodeHAOff, n.Name, howto.Step("Enable HA on the node", view.CommandOnNode(n, EnableCommand)),
				"HA is disabled and is not protecting %s", problem.AndList(ids))
		}
	}
}

// describeStuckLRM says why pve-ha-lrm of a node has not exited yet. It begins no migration while it stops,
// and the master freezes no guest that is to migrate.
func describeStuckLRM(n *view.Node, ha State) (message string, remedy howto.Remedy) {
	message = "pve-ha-lrm is still stopping"
	remedy = howto.Step("Wait for pve-ha-lrm to stop. To check its progress, run", view.CommandOnNode(n, "ha-manager status"))
	if active := ha.activeOn(n.Name); len(active) > 0 {
		message = "pve-ha-lrm is still stopping and will hold the watchdog until HA has frozen " + problem.AndList(GuestIDs(active))
	}
	switch moving := ha.Moving(n.Name); {
	case ha.IgnoresGuestsOf(n.Name):
		remedy = howto.Step("Arm HA so that it can freeze the guests", view.CommandOnNode(n, "ha-manager crm-command arm-ha"))
	case len(moving) > 0:
		remedy = howto.If(fmt.Sprintf("If the migration of %s does not start, cancel it (the guest keeps running)", moving[0].ID),
			view.CommandOnNode(n, HowToReset(n.Facts.PVE, moving[0].ID, "ignored")))
	}
	return message, remedy
}

// HowToReset returns the commands that make the master forget the state of a guest. It has a round every ten seconds.
// The guest ends in the state that the admin has asked for.
func HowToReset(p *node.PVE, id, through string) string {
	return fmt.Sprintf("ha-manager set %s --state %s && sleep 25 && ha-manager set %[1]s --state %[3]s", id, through, RequestedState(p, id))
}

// howToAdopt returns the remedy for a guest that is frozen on a former node.
func howToAdopt(g Guest, on *view.Node) howto.Remedy {
	commands := HowToReset(on.Facts.PVE, g.ID, "ignored")
	for _, file := range on.Facts.PVE.Homes[g.Node] {
		if pveconf.GuestIDOf(file) == g.ID {
			commands = MoveGuestCommand(file, g.Node, on.Name) + " && " + commands
		}
	}
	return howto.If("Once you are certain that the guest is no longer running on "+g.Node+", recover it", view.CommandOnNode(on, commands))
}

// FindPauses returns where an admin has paused HA: nodes in maintenance mode, and guests that stay frozen.
// status shows both, but does not count them as problems.
func FindPauses(v *view.View) problem.Problems {
	var ps problem.Findings
	ha, on := Read(v), Contact(v)
	if on == nil || on.Facts.Holder != nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(ha.Nodes)) {
		if v.FindByName(name) < 0 {
			continue
		}
		if f := v.Node(name).Facts; ha.Nodes[name].WantsMaintenance && (f == nil || !f.IsDrainedByHand) {
			ps.Warn(problem.CodeHAMaintenance, name,
				howto.If("When you have finished, disable maintenance mode", howToEndMaintenance(on, name)),
				"the node is in HA maintenance mode (%s) and will not take over any guests", ha.DescribeDrain(name))
		}
		f := v.Node(name).Facts
		frozen := lists.Filter(ha.GuestsOn(name), Guest.IsFrozen)
		if isThawing := f != nil && f.Units[LrmUnit].Running(); len(frozen) > 0 && ha.Disarm == "" && !isThawing {
			ps.Warn(problem.CodeHAGuest, name, howto.Step("Start HA on the node", howto.Tool("start", name)),
				"HA has frozen %s; failover is not possible until HA is running on this node again", problem.AndList(GuestIDs(frozen)))
		}
	}
	return ps.Problems
}

// DescribeDrain says how far the guests of a node in maintenance mode have moved away.
func (ha State) DescribeDrain(name string) string {
	switch pinned := ha.Pinned(name); {
	case ha.IsDrained(name):
		return "drained"
	case len(pinned) > 0:
		return problem.AndList(GuestIDs(pinned)) + " cannot move"
	case !ha.Nodes[name].WantsMaintenance:
		return "ending"
	}
	return "draining"
}

// MoveGuestCommand returns the command that gives the configuration of a guest to another node.
func MoveGuestCommand(file, from, to string) string {
	return ssh.Quote("mv", "/etc/pve/nodes/"+from+"/"+file, "/etc/pve/nodes/"+to+"/"+path.Dir(file)+"/")
}
