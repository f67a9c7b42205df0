package view

import (
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/format/csync2"
	"clusterctl/cluster/node"
)

// Csync2Hosts returns the hosts with which a machine's csync2 shares corosync.conf or the key.
func (v *View) Csync2Hosts(f *node.Facts) ([]csync2.Host, error) {
	if f == nil || f.Csync2 == nil {
		return nil, nil
	}
	return f.Csync2.HostsFor(node.ConfPath, v.Conf.Config().Totem.KeyFile)
}

// IsCsync2Host reports whether an entry of a host list stands for one of the nodes.
func IsCsync2Host(h csync2.Host, nodes ...Node) bool {
	return slices.ContainsFunc(nodes, func(n Node) bool {
		return slices.ContainsFunc(knownNames(n), func(name string) bool { return isSameHost(name, h.Name) || isSameHost(name, h.Address) })
	})
}

// IsNameless reports whether a node is known only by address, so that a host list may have it under any name.
func IsNameless(n Node) bool {
	return !slices.ContainsFunc(knownNames(n), func(name string) bool { return !IsIP(name) })
}

func knownNames(n Node) []string {
	names := []string{n.Name}
	if n.Conf != nil {
		names = slices.AppendSeq(names, maps.Values(n.Conf.Addrs))
	}
	if n.Facts != nil {
		names = append(names, n.Facts.Hostname)
	}
	return names
}

// isSameHost compares host names or addresses. A short name matches in any domain.
func isSameHost(a, b string) bool {
	if strings.Contains(a, ".") && strings.Contains(b, ".") {
		return strings.EqualFold(a, b)
	}
	return a != "" && node.SameLabel(a, b)
}

// NodesExcept returns all other nodes, including parked ones.
func (v *View) NodesExcept(excluded []Node) []Node {
	return slices.DeleteFunc(slices.Concat(v.Nodes, v.Parked), func(n Node) bool {
		return slices.ContainsFunc(excluded, func(other Node) bool { return other.Name == n.Name })
	})
}
