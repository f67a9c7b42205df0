package view

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// MemberTarget returns how to reach a node of a nodelist: by its name, or else by
// its addresses in the order of the links.
func MemberTarget(n corosyncconf.Node) node.PlanNode {
	p := node.PlanNode{Name: n.Label()}
	if n.Name != "" {
		p.Addresses = append(p.Addresses, n.Name)
	}
	for link := range MaxLink + 1 {
		if a := n.Addrs[link]; a != "" && !slices.Contains(p.Addresses, a) {
			p.Addresses = append(p.Addresses, a)
		}
	}
	return p
}
