package view

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
)

// This file decides which node a name means, and which name a node has.
//
// clusterctl shows a node by its name in the nodelist, or else by its first ring address. Pacemaker, its constraints and its
// fence devices use the service name, which differs from that only if the entry has no name. Whether a machine that has
// answered may be trusted to be a node is decided by node.Identity.

// FindNode returns the index of the listed node with that name, id, link address or service name, or -1 if there is none.
// The name of a node, even a parked one, takes precedence over the other names of another node.
func (v *View) FindNode(name string) int {
	if i := v.FindByName(name); i >= 0 {
		return i
	}

	found := v.NodesWithAddress(name)
	if len(found) == 0 {
		found = v.namelessNodesCalled(name)
	}
	if len(found) == 1 && v.parkedByName(name) == nil {
		return found[0]
	}
	return -1
}

// FindByName is FindNode for names and ids alone. Use it for the name of a former node, which may live on as a ring name.
func (v *View) FindByName(name string) int {
	i := slices.IndexFunc(v.Nodes, func(n Node) bool { return n.Conf != nil && n.Name == name })
	if i < 0 {
		i = slices.IndexFunc(v.Nodes, func(n Node) bool { return n.Conf != nil && fmt.Sprint(n.Conf.ID) == name })
	}
	if i >= 0 {
		return i
	}
	for j, n := range v.Nodes { // a name without its domain is enough if only one node has it
		if n.Conf == nil || IsIP(n.Name) || !node.IsHostname(n.Name, name) {
			continue
		}
		if i >= 0 {
			return -1
		}
		i = j
	}
	return i
}

// namelessNodesCalled returns the indexes of the nodes that have this service name, and no name in the nodelist.
func (v *View) namelessNodesCalled(name string) []int {
	var found []int
	for i := range v.Nodes {
		if n := &v.Nodes[i]; name != "" && n.Conf != nil && n.Conf.Name == "" && node.SameHost(v.ServiceName(n), name) {
			found = append(found, i)
		}
	}
	return found
}

// IsIP reports whether a name is an IP address. It then is no host name, and has no first label.
func IsIP(name string) bool {
	_, err := netip.ParseAddr(name)
	return err == nil
}

// ServiceName returns the name by which Pacemaker knows a listed node, or would know it. It is "" if that is unknown.
func (v *View) ServiceName(n *Node) string {
	if n.Conf.Name != "" {
		return n.Conf.Name
	}
	name := cmp.Or(v.PacemakerName(n.Conf.ID), NameInFile(*n.Conf))
	if name == "" && n.IsRead() {
		return n.Facts.Hostname
	}
	return name
}

// NameInFile returns the name that Pacemaker takes from an entry, or "" if it uses the host name (pcmk__corosync_name).
func NameInFile(entry corosyncconf.Node) string {
	if entry.Name == "" && !IsIP(entry.Addrs[0]) {
		return entry.Addrs[0]
	}
	return entry.Name
}

// PacemakerName returns the name that the running Pacemaker has for a node id, or "".
func (v *View) PacemakerName(id node.ID) string {
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Conf != nil && IsActive(n) && n.Facts.Pacemaker != nil {
			if name := n.Facts.Pacemaker.Member(id).Name; name != "" {
				return name
			}
		}
	}
	return ""
}

// JoiningServiceName is ServiceName for a machine that is being added.
func JoiningServiceName(f *node.Facts) string {
	if IsIP(f.Node) { // it returns to an entry without a name
		return f.Hostname
	}
	return f.Node
}

// ListedNode returns the node that has the name in the nodelist. If its entry has no name, its service name and its host
// name count. It returns nil if there is none.
func (v *View) ListedNode(name string) *Node {
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Conf == nil {
			continue
		}
		if node.SameHost(v.ServiceName(n), name) || n.Conf.Name == "" && n.IsRead() && node.IsHostname(n.Facts.Hostname, name) {
			return n
		}
	}
	return nil
}

// ListedEntry returns the nodelist entry that has the machine's name, or nil for a new node. Where the nodelist does not
// have the machines' names, a link address counts too.
func (v *View) ListedEntry(f *node.Facts) *corosyncconf.Node {
	conf, hasAliases := v.EffectiveConfig(), v.NamesAreAliases()
	for _, matches := range []func(corosyncconf.Node) bool{
		func(n corosyncconf.Node) bool { return n.Name != "" && node.SameHost(f.Hostname, n.Name) },
		func(n corosyncconf.Node) bool {
			return (n.Name == "" || n.Name == f.Node || hasAliases) && v.HasLinkAddress(f, n)
		},
		func(n corosyncconf.Node) bool { return hasAliases && n.Name == f.Node },
		func(n corosyncconf.Node) bool {
			if n.Name != "" {
				return false
			}
			name := cmp.Or(v.PacemakerName(n.ID), NameInFile(n))
			return name != "" && node.SameHost(f.Hostname, name)
		},
	} {
		if i := slices.IndexFunc(conf.Nodes, matches); i >= 0 {
			return &conf.Nodes[i]
		}
	}
	return nil
}

// NamesAreAliases reports whether the nodes are named unlike their machines on purpose, as in "primary" and "secondary".
// If only a few names differ, those host names have probably been changed by mistake. Reinstalled machines do not count.
func (v *View) NamesAreAliases() bool {
	named := lists.Filter(v.Nodes, func(n Node) bool {
		return n.Conf != nil && n.Conf.Name != "" && n.IsRead() && n.Facts.Conf.File != nil && !n.Facts.Conf.IsDefault()
	})
	aliases := lists.Filter(named, func(n Node) bool { return !node.SameLabel(n.Facts.Hostname, n.Conf.Name) })
	return 2*len(aliases) > len(named) && len(v.Nodes)+len(v.Parked) > 1 && !v.IsPVE()
}

// NameInStyle returns the name of a new machine as the members would spell it: fully qualified if all of theirs are, and short
// if none is. Fence devices and constraints that were prepared for the machine use that spelling.
func (v *View) NameInStyle(f *node.Facts) string {
	var short, qualified int
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Conf == nil {
			continue
		}
		switch name := v.ServiceName(n); {
		case name == "" || IsIP(name):
		case strings.Contains(name, "."):
			qualified++
		default:
			short++
		}
	}

	switch label, _, isQualified := strings.Cut(f.Hostname, "."); {
	case short > 0 && qualified == 0:
		return label
	case qualified > 0 && short == 0 && !isQualified:
		return cmp.Or(f.FQDN, f.Hostname)
	}
	return f.Hostname
}
