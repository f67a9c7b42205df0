package machine

import (
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// OwnNames gives nodes the names that the machines have for themselves (uname
// -n). The admin may have typed a name in another case, or without its domain.
// But programs on a node compare its name with that in corosync.conf letter by
// letter. A listed node keeps its name from the nodelist. A node that was given by its
// address takes the machine's name, whatever that is.
//
// The facts are those of the specs, in that order. nodes has the nodes by name.
// v is nil for a new cluster.
func OwnNames(specs []NodeSpec, facts []*node.Facts, nodes map[string]node.Node, v *view.View) problem.Problems {
	var ps problem.Problems
	typed := NodeNames(specs)
	owners := map[string]int{} // indexes of specs, by own name in lower case
	for i := range specs {
		from, f := specs[i].Name, facts[i]
		name := ownName(f, from, v)
		if specs[i].Address != "" {
			if !checkMachineAtAddress(&ps, specs[i], f, v) {
				continue
			}
			name = ownName(f, f.Hostname, v)
		}

		if other, twice := owners[strings.ToLower(name)]; twice {
			areBothNamed := specs[i].Address == "" && specs[other].Address == ""
			if areBothNamed || view.IsSameMachine(f, facts[other]) {
				ps.Add(problem.CodeDuplicate, from, "Specify each node only once.", "this is the same node as %s", typed[other])
			} else {
				ps.AddWith(problem.CodeExists, from, setHostnameRemedy, "host name %s is also used by %s", name, typed[other])
			}
			continue
		}
		owners[strings.ToLower(name)] = i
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

var setHostnameRemedy = howto.Step("Set a unique host name by running this on the machine", howto.Shell("hostnamectl set-hostname NAME"))

// checkMachineAtAddress reports whether a machine may become a node under its host name, which the admin has not confirmed.
func checkMachineAtAddress(ps *problem.Problems, n NodeSpec, f *node.Facts, v *view.View) bool {
	if !IsNodeName(f.Hostname) || node.SameLabel(f.Hostname, "localhost") {
		ps.AddWith(problem.CodeHostname, n.Name, setHostnameRemedy, "host name %q cannot be used as a node name", f.Hostname)
		return false
	}

	if a, isIP := TypedIP(n); isIP && n.SSH != n.Address && !node.HasAddress(f, a) {
		ps.AddWith(problem.CodeAddress, n.Name,
			howto.Join(howto.Step("Check the address and the ssh= option"), howto.Say(listAddresses(f))),
			"connected to %s, but that machine does not have this address", f.Hostname)
		return false
	}

	if v == nil {
		return true
	}
	// A host name alone must not let a machine take the place of a node that is down.
	if listed := v.ListedEntry(f); listed != nil && v.CanReturn(*listed, f) && !v.HasLinkAddress(f, *listed) {
		arg := f.Hostname
		if n.SSH != "" {
			arg += ",ssh=" + n.SSH
		}
		replace := howto.If("If this machine is meant to replace "+listed.Label()+", add it by name", howto.Tool("add", arg))
		ps.AddWith(problem.CodeExists, n.Name, howto.Join(setHostnameRemedy, replace),
			"the machine has the same host name as node %s, but different link addresses", listed.Label())
		return false
	}
	return true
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
