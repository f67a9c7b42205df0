package view

import (
	"fmt"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/text"
)

// SyncFirst says how a node that missed a change can return without harm. The
// systemd unit of corosync does not start if the kernel was given nocluster. So
// the node can get the new files before its corosync joins the others.
func SyncFirst(node string) string {
	return "boot it with the kernel parameter nocluster, then: " + problem.ToolCommand("conf",
		"sync") + ", then reboot " + node + " without the parameter"
}

// WarnOffline warns that a node is offline and does not get a change.
func (v *View) WarnOffline(ps *problem.Problems, node string) {
	if n := v.Node(node); n != nil && n.Conf != nil && (IsUnreadable(n) || v.CountsMember(n.Conf.ID)) { // it is up
		cause := NodeProblem(node, n.Err)
		ps.Warn(problem.CodeOwed, node, cause.Advice()+"; before corosync starts there again, run: "+problem.ToolCommand("conf", "sync"),
			"skipped, so it keeps its corosync.conf: %s", cause.Message)
		return
	}
	ps.Warn(problem.CodeOwed, node, SyncFirst(node),
		"it is offline and does not get the new corosync.conf; with its old one corosync ends there as soon as it joins the others, or cannot join them%s",
		text.OrNothing("; ", v.OldFileDanger()))
}

// hasOlderCorosync reports whether any node runs a corosync older than version.
func (v *View) hasOlderCorosync(version node.Version) bool {
	for _, f := range v.ReachedFacts() {
		if f.Corosync.Major > 0 && f.Corosync.Compare(version) < 0 {
			return true
		}
	}
	return false
}

// LastVersion returns the config_version that a node ran when it was last a
// member, as the members remember it. The result is 0 if they do not.
func (v *View) LastVersion(id node.ID) uint64 {
	last := uint64(0)
	for _, n := range v.Nodes {
		if !IsActive(&n) || n.Facts.Runtime.Err != nil || remembersOtherNode(n.Facts, v.ByID(id)) {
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

// remembersOtherNode reports whether what a member remembers under the id of n is about an earlier node with that id.
// pvecm reuses ids, and corosync remembers the addresses of a former member.
func remembersOtherNode(member *node.Facts, n *Node) bool {
	if n == nil {
		return false
	}
	used, _ := member.Runtime.CmapValue(fmt.Sprintf("runtime.members.%d.ip", n.Conf.ID))
	for _, ring := range n.Conf.Addrs {
		if a, known := ResolveOn(member, ring); !known || strings.Contains(used.Text, "ip("+a.String()+")") {
			return false
		}
	}
	return used.Text != ""
}

// OldFileDanger describes the harm that a node can do if it starts corosync
// with an older corosync.conf than the others run. Its corosync joins them,
// learns that it is behind, and ends at once. Up to corosync 3.1.10, the others
// may still count it in the groups of the programs that use corosync. Those
// programs then wait for it (corosync pull request 828). The result is "" if
// every node has a newer corosync.
func (v *View) OldFileDanger() string {
	switch {
	case !v.hasOlderCorosync(node.Version{Major: 3, Minor: 1, Patch: 11}):
		return ""
	case v.IsPVE():
		return "danger for the whole cluster: if corosync starts there with the old file, /etc/pve can block on all nodes, until HA resets them"
	}
	return "danger for the whole cluster: if corosync starts there with the old file, programs that use corosync, such as dlm, can block on all nodes"
}
