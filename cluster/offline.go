package cluster

import (
	"fmt"

	"clusterctl/cluster/problem"
)

// syncFirst says how a node that missed a change can return without harm. The
// systemd unit of corosync does not start if the kernel was given nocluster. So
// the node can get the new files before its corosync joins the others.
func syncFirst(node string) string {
	return "boot it with the kernel parameter nocluster, then: " + problem.ToolCommand("conf", "sync") + ", then reboot " + node + " without the parameter"
}

// warnOffline warns that a node is offline and does not get a change.
func (v *View) warnOffline(ps *Problems, node string) {
	ps.Warn(CodeOwed, node, syncFirst(node), "it is offline and does not get the new corosync.conf; with its old one corosync ends there as soon as it joins the others, or cannot join them%s",
		orNothing("; ", v.oldFileDanger()))
}

// hasOlderCorosync reports whether any node runs a corosync older than version.
func (v *View) hasOlderCorosync(version Version) bool {
	for _, f := range v.ReachedFacts() {
		if f.Corosync.Major > 0 && f.Corosync.Compare(version) < 0 {
			return true
		}
	}
	return false
}

// lastVersion returns the config_version that a node ran when it was last a
// member, as the members remember it. The result is 0 if they do not.
func (v *View) lastVersion(id ID) uint64 {
	last := uint64(0)
	for _, n := range v.Nodes {
		if !n.isActive() || n.Facts.Runtime.Err != nil {
			continue
		}
		value, _ := n.Facts.Runtime.CmapValue(fmt.Sprintf("runtime.members.%d.config_version", id))
		version := uint64(0)
		if _, err := fmt.Sscan(value.Text, &version); err == nil {
			last = max(last, version)
		}
	}
	return last
}

// oldFileDanger describes the harm that a node can do if it starts corosync
// with an older corosync.conf than the others run. Its corosync joins them,
// learns that it is behind, and ends at once. Up to corosync 3.1.10, the others
// may still count it in the groups of the programs that use corosync. Those
// programs then wait for it (corosync pull request 828). The result is "" if
// every node has a newer corosync.
func (v *View) oldFileDanger() string {
	switch {
	case !v.hasOlderCorosync(Version{Major: 3, Minor: 1, Patch: 11}):
		return ""
	case v.isPVE():
		return "danger for the whole cluster: if corosync starts there with the old file, /etc/pve can block on all nodes, until HA resets them"
	}
	return "danger for the whole cluster: if corosync starts there with the old file, programs that use corosync, such as dlm, can block on all nodes"
}

// outdatedApart returns the nodes outside the quorate partition if all of them run an older
// config_version. Corosync ends itself there only when it has joined the others. It may never
// get so far, because it does not know new nodes, keys or addresses.
func outdatedApart(parts []*partition) []*ViewNode {
	if len(parts) < 2 || !parts[0].isQuorate() {
		return nil
	}
	current := parts[0].seen[0].Facts.SeenState().Version
	var nodes []*ViewNode
	for _, p := range parts[1:] {
		for _, n := range p.seen {
			if p.isQuorate() || n.Conf == nil || n.Facts.SeenState().Version >= current {
				return nil
			}
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// howToRejoin returns the remedy for the nodes of outdatedApart, or "" if there are none.
func howToRejoin(parts []*partition) string {
	names := viewNames(outdatedApart(parts))
	if len(names) == 0 {
		return ""
	}
	return "bring " + problem.AndList(names) + " up to date: " + problem.ToolCommand(append([]string{"stop"}, names...)...) +
		"; then: " + problem.ToolCommand("conf", "sync") + "; then: " + problem.ToolCommand(append([]string{"start"}, names...)...) +
		"; if that fails, check the network between them"
}

// howToEndSplit returns the remedy for a command that a split cluster refuses.
func howToEndSplit(parts []*partition) string {
	if remedy := howToRejoin(parts); remedy != "" {
		return remedy
	}
	return "fix the network between them first; " + problem.ToolCommand("status") + " shows it"
}
