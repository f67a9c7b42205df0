package view

import (
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// IsPVE reports whether the cluster is one of Proxmox VE.
func (v *View) IsPVE() bool {
	return slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool { return f.PVE != nil })
}

// WritableMembers returns the members on which /etc/pve can be written. If
// there are none, it returns the members on which pmxcfs runs without quorum.
func (v *View) WritableMembers() []string {
	var can, may []string
	for _, m := range v.RunningMembers(nil) {
		f := v.Nodes[v.FindNode(m.Name)].Facts
		switch p := f.PVE; {
		case p == nil || !p.Mounted || f.HasLonePmxcfs():
		case p.Writable:
			can = append(can, m.Name)
		default:
			may = append(may, m.Name)
		}
	}
	if len(can) > 0 {
		return can
	}
	return may
}

// PVEMember returns the facts of a member that shows its files in /etc/pve, or
// nil if there is none.
func (v *View) PVEMember() *node.Facts {
	for _, name := range v.WritableMembers() {
		if f := v.Node(name).Facts; f.PVE.Files != nil {
			return f
		}
	}
	return nil
}

// ReadOnly says what a cluster of Proxmox VE cannot do without quorum. It is "" for other
// clusters.
func (v *View) ReadOnly() string {
	if !v.IsPVE() {
		return ""
	}
	return "without quorum, /etc/pve is read-only and guests cannot be started"
}

// AbsentFrom lists the voting nodes that a partition lacks. It adds their votes if they are
// not 1.
func AbsentFrom(p *Partition, v *View) string {
	var away []string
	for _, n := range v.Nodes {
		if n.Conf != nil && n.Conf.Votes > 0 && !slices.Contains(p.IDs, n.Conf.ID) {
			text := n.Name
			if n.Conf.Votes != 1 {
				text += " (" + problem.CountOf(n.Conf.Votes, "vote") + ")"
			}
			away = append(away, text)
		}
	}
	return strings.Join(away, ", ")
}

// IsDetached reports whether pmxcfs runs on its own, whatever corosync does. It was started with -l then, or its
// database has no corosync.conf. On a listed node, that is left from a join or a separation by hand.
func IsDetached(f *node.Facts) bool {
	return f != nil && f.PVE != nil && f.Knows(node.PartPmxcfs) && f.PVE.Writable && len(f.PVE.Peers) == 0
}

// HasStoppedReplica reports whether pmxcfs runs as part of a cluster on a machine whose corosync is stopped.
func HasStoppedReplica(f *node.Facts) bool {
	return f.PVE != nil && f.Knows(node.PartPmxcfs) && f.PVE.Mounted && f.PVE.Conf.Exists && !f.PVE.Writable && !f.MayRunCorosync()
}

// CanRejoin reports whether a machine is the listed node n, and needs the cluster's /etc/pve to be a full member.
// If it is to keep its guests, it may also be a stopped node, whose database is then detached first.
func (v *View) CanRejoin(n corosyncconf.Node, f *node.Facts, keepsGuests bool) bool {
	isApart := IsDetached(f) || keepsGuests && HasStoppedReplica(f)
	return isApart && (v.RunsAsMember(n.ID, f) || v.HasOwnFile(f) && !v.WithoutMachines(f).CountsMember(n.ID))
}

// RunsAsMember reports whether a machine is the node with this id, and other nodes count it as a member.
func (v *View) RunsAsMember(id node.ID, f *node.Facts) bool {
	n := v.ByID(id)
	return n != nil && IsActive(n) && IsSameMachine(n.Facts, f) && v.WithoutMachines(f).CountsMember(id)
}

// HasArmedWatchdog reports whether Proxmox VE's HA resets a node that stays without quorum.
func HasArmedWatchdog(f *node.Facts) bool { return f.PVE != nil && f.PVE.Watchdog }
