package view

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
)

// MissingNodes returns the nodes whose votes a plan cannot rely on: all but the members that were read.
func (v *View) MissingNodes() []string {
	return lists.Without(v.Names(), NamesOf(lists.Filter(v.NodesIn(Member), (*Node).IsRead)))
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

// LacksVersion reports whether an offline node had no config_version when it was last a member. corosync does not check
// such a node when it joins.
func (v *View) LacksVersion(away *Node) bool {
	remembersZero := func(n Node) bool {
		if !IsActive(&n) || n.Facts.Runtime.Err != nil {
			return false
		}
		value, _ := n.Facts.Runtime.CmapValue(fmt.Sprintf("runtime.members.%d.config_version", away.Conf.ID))
		return value.Text == "0"
	}
	return v.Conf.ConfigVersion() == 0 || slices.ContainsFunc(v.Nodes, remembersZero) && v.LastVersion(away.Conf.ID) == 0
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

// OldFileDanger describes the harm that a node can do if it starts corosync with a lower config_version than the others
// run, or returns "". Its corosync joins them, learns that it is behind, and exits at once. Up to corosync 3.1.10, the others
// may still count it in the process groups of pmxcfs and dlm, which then wait for it (corosync pull request 828).
func (v *View) OldFileDanger() string {
	usesDLM := func(f *node.Facts) bool { return f.DLM || f.Units["dlm"].Running() }
	switch {
	case !v.hasOlderCorosync(node.Version{Major: 3, Minor: 1, Patch: 11}):
	case v.IsPVE():
		return "starting corosync with the old file endangers the whole cluster: /etc/pve can hang on all nodes until HA resets them"
	case slices.ContainsFunc(v.ReachedFacts(), usesDLM):
		return "starting corosync with the old file endangers the whole cluster: dlm can hang on all nodes"
	}
	return ""
}
