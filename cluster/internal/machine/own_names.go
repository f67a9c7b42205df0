package machine

import (
	"strings"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// OwnNames gives nodes the names that the machines have for themselves (uname
// -n). The admin may have typed a name in another case, or without its domain.
// But programs on a node compare its name with that in corosync.conf letter by
// letter. A listed node keeps its name from the nodelist.
//
// The facts are those of the specs, in that order. nodes has the nodes by name.
// v is nil for a new cluster.
func OwnNames(specs []NodeSpec, facts []*node.Facts, nodes map[string]node.Node, v *view.View) problem.Problems {
	var ps problem.Problems
	typed := map[string]string{} // the typed names, by own name
	for i := range specs {
		from, f := specs[i].Name, facts[i]
		name := ownName(f, from, v)
		if other, twice := typed[name]; twice {
			ps.Add(problem.CodeDuplicate, from, "name each node once", "it is the same node as %s", other)
			continue
		}
		typed[name] = from
		if name == from {
			continue
		}
		specs[i].Name, f.Node = name, name
		if n, ok := nodes[from]; ok {
			delete(nodes, from)
			nodes[name] = node.RenameNode(n, name)
		}
		for _, by := range facts {
			if _, known := by.Resolved[name]; !known && by.Resolved != nil {
				by.Resolved[name] = by.Resolved[from]
			}
		}
	}
	return ps
}

// ownName returns the name that a machine gets in corosync.conf. Proxmox VE
// uses the first label of the host name (pmxcfs.c, main).
func ownName(f *node.Facts, typed string, v *view.View) string {
	if !node.IsHostname(f.Hostname, typed) {
		return typed
	}
	if v != nil {
		if n := v.ListedEntry(f); n != nil {
			return n.Label()
		}
	}
	if f.PVE != nil {
		label, _, _ := strings.Cut(f.Hostname, ".")
		return label
	}
	return f.Hostname
}
