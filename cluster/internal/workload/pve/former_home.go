package pve

import (
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/view"
)

// This file is about nodes that were renamed by hand. pmxcfs takes the node's directory in /etc/pve/nodes from the host name.

// RunsUnderOtherName reports whether pmxcfs was started under another name than the node has in corosync.conf.
// The guests in /etc/pve/local may then be those of another node.
func RunsUnderOtherName(n *view.Node) bool {
	return hasKnownNames(n) && n.Facts.PVE.Nodename != listedName(n)
}

func hasKnownNames(n *view.Node) bool {
	return n.Conf != nil && n.Conf.Name != "" && n.Facts != nil && n.Facts.PVE != nil && n.Facts.PVE.Nodename != ""
}

func listedName(n *view.Node) string {
	name, _, _ := strings.Cut(n.Conf.Name, ".")
	return name
}

// FormerHome returns the directory that has a node's guests and settings, if its pmxcfs uses another one. Otherwise it returns "".
func FormerHome(v *view.View, n *view.Node) string {
	if !hasKnownNames(n) {
		return ""
	}
	p := n.Facts.PVE
	hasLocalGuests := len(p.Homes[p.Nodename]) > 0

	if RunsUnderOtherName(n) {
		guests, exists := p.Homes[listedName(n)]
		if exists && (len(guests) > 0 || !hasLocalGuests || v.ListedNode(p.Nodename) != nil) {
			return listedName(n)
		}
		return "" // only corosync.conf has a new name
	}

	if hasLocalGuests {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(p.Homes)) {
		if len(p.Homes[name]) > 0 && !isNameInUse(v, name) && nodeOnceCalled(v, p, name) == n.Facts.Node {
			return name
		}
	}
	return ""
}

// withoutFaultsOfRename leaves out what a member lacks only because its files are still in the directory home.
func (m member) withoutFaultsOfRename(home string) *member {
	m.missing, m.skipped, m.certificateErr = nil, nil, ""
	m.unconfigured = maps.Clone(m.unconfigured)
	maps.DeleteFunc(m.unconfigured, func(_, file string) bool { return strings.HasPrefix(file, "/etc/pve/nodes/"+home+"/") })
	return &m
}
