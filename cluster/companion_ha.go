package cluster

import (
	"path"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// The daemons of Proxmox VE's HA. While pve-ha-lrm manages guests, it holds the
// node's watchdog, which resets a node that has been without quorum for a
// minute. The pve-ha-crm that is master holds it too.
//
// If pve-ha-lrm is stopped in order, with quorum, the master freezes its
// guests. pve-ha-lrm leaves them running and releases the watchdog (LRM.pm,
// shutdown_request and work). Other nodes do not take over frozen guests, even
// if the node is offline. They wait until its pve-ha-lrm is back (Manager.pm).
const (
	lrmUnit = "pve-ha-lrm"
	crmUnit = "pve-ha-crm"
)

// highAvailability is Proxmox VE's HA. It needs quorum to stop. So it stops on all nodes
// before corosync stops on any.
type highAvailability struct{ noMoments }

func (highAvailability) checkFencing(ps *Problems, v *View, n *ViewNode, inOrder bool) {
	if inOrder {
		v.checkHAStays(ps, n)
	} else {
		checkHAFences(ps, n.Facts, n.Name)
	}
}

// haStopOps stops HA where it ran. It may run again because the node has restarted
// meanwhile.
func haStopOps(v *View, nodes []string) (quiet, check []Op) {
	if rest, _ := aroundHA(v, nodes); len(rest) > 0 {
		quiet = haRest()
	}
	if v.isPVE() {
		check = []Op{{Kind: OpDisarmed}}
	}
	return quiet, check
}

func warnOfHAStop(ps *Problems, v *View, nodes []string) {
	if rest, _ := aroundHA(v, nodes); len(rest) > 0 {
		ps.Warn(CodeUnmanaged, "", problem.ToolCommand("start")+" starts HA again, too", "HA does not watch over the guests on %s until it is started again", problem.AndList(nodes))
	}
}

// afterStart starts HA where it is off.
func (highAvailability) afterStart(v *View, nodes, _ []string, _ bool) []Step {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return !v.isHAOff(v.node(name).Facts) })
	if len(nodes) == 0 {
		return nil
	}
	start := Step{ID: "ha", What: "start HA on " + problem.AndList(nodes), Class: ClassStart, Do: node.ActOn(nodes, node.StartUnit(crmUnit), node.StartUnit(lrmUnit))}
	start.Do.Soft = true
	return []Step{start}
}

// checkHAFences refuses an action that would make HA's watchdog reset the node.
func checkHAFences(ps *Problems, f *Facts, name string) {
	const remedy = "take its HA resources away (ha-manager status), or stop pve-ha-lrm there first, and start it again afterwards"
	if f.Units[lrmUnit].Running() && (f.PVE == nil || f.PVE.LRM != "wait_for_agent_lock") { // in this state it holds no watchdog
		ps.Add(CodeFence, name, remedy, "pve-ha-lrm runs there, whose watchdog resets the node")
	}
}

// haResets warns that HA's watchdog is about to reset a node that is without
// quorum.
func haResets(ps *Problems, f *Facts, name string) {
	if p := f.PVE; p == nil || !p.Watchdog || f.SeenState().Quorate || !f.Units[lrmUnit].Running() && !f.Units[crmUnit].Running() {
		return
	}
	ps.Warn(CodeWatchdog, name, "bring quorum back before; where the others have quorum, they start its HA guests then, else nobody does",
		"HA holds its watchdog, which resets the node when it has been without quorum for a minute, and with it all its guests")
}

// isHAOff reports whether HA is stopped on a node, although it starts at boot on
// that node or another one. On a node that left and returned, it may not start
// at boot.
func (v *View) isHAOff(f *Facts) bool {
	off := func(unit string) bool { u := f.Units[unit]; return u.Loaded && !u.Running() && v.startsAtBoot(unit) }
	return f.PVE != nil && (off(lrmUnit) || off(crmUnit))
}

// startsAtBoot reports whether a unit of HA is started at boot on any node.
func (v *View) startsAtBoot(unit string) bool {
	return slices.ContainsFunc(v.ReachedFacts(), func(f *Facts) bool { return f.Units[unit].Enabled })
}

// afterJoin has HA run on new nodes as it does on the members. It may be off since the node
// left a cluster. If the start fails, the node has joined all the same.
func (highAvailability) afterJoin(_ *Problems, j *joining) []Step {
	var nodes []string
	for _, f := range j.facts {
		off := func(unit string) bool {
			u := f.Units[unit]
			return u.Loaded && !u.Enabled && j.members.startsAtBoot(unit)
		}
		if j.members != nil && j.members.isPVE() && (off(lrmUnit) || off(crmUnit)) {
			nodes = append(nodes, f.Node)
		}
	}
	if len(nodes) == 0 {
		return nil
	}
	start := node.ActOn(nodes, node.EnableUnit(crmUnit), node.EnableUnit(lrmUnit), node.StartUnit(crmUnit), node.StartUnit(lrmUnit))
	start.Soft = true
	return []Step{{
		ID: "ha", What: "start HA on " + problem.AndList(nodes) + ", and at boot", Class: ClassStart, Do: start,
		Undo: []Act{node.ActOn(nodes, append(haRest(), node.ResetUnit(crmUnit), node.ResetUnit(lrmUnit))...)},
	}}
}

// leaveCluster stops HA for good. Alone, a node would soon become master of HA, take all
// others for lost, and start their guests.
func (highAvailability) leaveCluster(v *View) (stop, off, undo []Op) {
	if !v.isPVE() {
		return nil, nil, nil
	}
	return append(haRest(), Op{Kind: OpDisarmed}), []Op{node.DisableUnit(lrmUnit), node.DisableUnit(crmUnit)}, []Op{node.ResetBoot(lrmUnit), node.ResetBoot(crmUnit)}
}

// checkHAStays refuses to stop corosync if HA cannot be stopped before, as op_quiet
// in script/companions.sh does. pve-ha-lrm ends only when all its guests are
// frozen.
func (v *View) checkHAStays(ps *Problems, n *ViewNode) {
	f := n.Facts
	p := f.PVE
	if p == nil {
		checkHAFences(ps, f, n.Name)
		return
	}
	if !f.Units[lrmUnit].Running() {
		if p.Watchdog && !f.Units[crmUnit].Running() {
			ps.Add(CodeFence, n.Name, "see who: journalctl -u watchdog-mux", "its watchdog is held (/run/watchdog-mux.active), and not by HA: it would reset the node")
		}
		return
	}
	master := slices.ContainsFunc(v.ReachedFacts(), func(f *Facts) bool { return f.Units[crmUnit].Running() && f.Runtime != nil })
	switch {
	case p.LRM == "wait_for_agent_lock":
	case p.LRM == "":
		ps.Add(CodeFence, n.Name, "ha-manager status", "pve-ha-lrm runs there, and its state is not known: its watchdog may reset the node")
	case p.LRM == "lost_agent_lock":
		ps.Add(CodeFence, n.Name, "wait until it has its lock again, or was reset: ha-manager status", "pve-ha-lrm there has lost its lock: its watchdog is about to reset the node")
	case p.LRM == "maintenance" || p.LRMMode == "maintenance":
		ps.Add(CodeFence, n.Name, "wait until its HA resources have moved away, or end it: ha-manager crm-command node-maintenance disable "+n.Name,
			"HA there is in maintenance mode, and pve-ha-lrm does not end before all its guests have moved")
	case p.LRM != "active" || p.LRMMode != "active" && p.LRMMode != "":
		ps.Add(CodeFence, n.Name, "wait until that is over: ha-manager status", "pve-ha-lrm there is on its way to another state (%s, %s)", p.LRM, p.LRMMode)
	case !p.Writable && n.isActive() && n.Facts.SeenState().Quorate && master:
		ps.Add(CodeFence, n.Name, "wait some seconds, and try again; if it stays so: systemctl restart pve-cluster",
			"corosync is quorate there, and pmxcfs is not yet: /etc/pve cannot be written, and pve-ha-lrm does not let its watchdog go")
	case !p.Writable || !v.isQuorate() || !master:
		ps.Add(CodeFence, n.Name, "bring quorum back, and start pve-ha-crm on some node", "pve-ha-lrm holds its watchdog there, and lets it go only with quorum, and while pve-ha-crm runs somewhere to freeze its guests")
	}
}

// checkNoHAGuests refuses to remove a node that has guests of HA. No other node would
// take them over, and on the removed node they would continue to run, even if
// pve-ha-lrm was stopped there. If /etc/pve of the node may be out of date,
// another node is asked if possible.
func checkNoHAGuests(ps *Problems, v *View, n *ViewNode) {
	p := n.Facts.PVE
	if p == nil {
		return
	}
	guests := p.Guests
	for _, name := range v.writableMembers() {
		if o := v.node(name).Facts.PVE; !p.Writable && o.Writable && o.Homes != nil {
			p, guests = o, nil
			for _, file := range o.Homes[n.Name] {
				guests = append(guests, strings.TrimSuffix(path.Base(file), ".conf"))
			}
		}
	}
	if p.Homes == nil {
		ps.Add(CodeFence, n.Name, "bring pmxcfs back first: systemctl status pve-cluster", "whether HA has guests there is not known: /etc/pve cannot be read")
		return
	}
	for _, e := range parseEntries(p.Files["ha/resources.cfg"]) {
		_, state := e.value("state")
		if state != "ignored" && state != "disabled" && slices.Contains(guests, e.id) {
			sid := e.kind + ":" + e.id
			ps.Add(CodeFence, n.Name, "move it first: ha-manager migrate "+sid+" NODE; or take it out of HA: ha-manager remove "+sid, "HA runs its guest %s there", sid)
		}
	}
}

// haRest returns the operations that stop HA on a node, in the order that
// releases its watchdog.
func haRest() []Op { return []Op{{Kind: OpQuiet, Unit: lrmUnit}, {Kind: OpQuiet, Unit: crmUnit}} }

// haRouse returns the operations that start HA on a node again if it ran when
// the operation began.
func haRouse() []Op { return []Op{{Kind: OpRouse, Unit: crmUnit}, {Kind: OpRouse, Unit: lrmUnit}} }

// aroundHA stops HA on nodes, which releases their watchdogs, and starts it again.
func aroundHA(v *View, nodes []string) (rest, back []Step) {
	running := func(unit string) []string {
		return slices.DeleteFunc(slices.Clone(nodes), func(name string) bool {
			f := v.node(name).Facts
			return f == nil || f.PVE == nil || !f.Units[unit].Running()
		})
	}
	lrms, crms := running(lrmUnit), running(crmUnit)
	either := slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return !slices.Contains(lrms, name) && !slices.Contains(crms, name) })
	if len(lrms) > 0 {
		rest = append(rest, Step{
			ID: "ha-lrm", What: "stop pve-ha-lrm on " + problem.AndList(lrms) + ": HA freezes its guests, which keep running, and fences nobody", Class: ClassPrepare,
			Do:   Act{Nodes: lrms, Ops: []Op{{Kind: OpQuiet, Unit: lrmUnit}}},
			Undo: []Act{{Nodes: lrms, Ops: []Op{{Kind: OpRouse, Unit: lrmUnit}}, Soft: true}},
		})
	}
	if len(crms) > 0 {
		rest = append(rest, Step{
			ID: "ha-crm", What: "stop pve-ha-crm on " + problem.AndList(crms), Class: ClassPrepare,
			Do:   Act{Nodes: crms, Ops: []Op{{Kind: OpQuiet, Unit: crmUnit}}},
			Undo: []Act{{Nodes: crms, Ops: []Op{{Kind: OpRouse, Unit: crmUnit}}, Soft: true}},
		})
	}
	if len(either) > 0 {
		back = []Step{{
			ID: "ha-back", What: "start HA again on " + problem.AndList(either), Class: ClassPrepare,
			Do:   Act{Nodes: either, Ops: haRouse(), Soft: true},
			Undo: []Act{{Nodes: either, Ops: haRest()}},
		}}
	}
	return rest, back
}
