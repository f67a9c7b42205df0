package cluster

import "clusterctl/corosyncconf"

// PlaceBeside returns the addresses that add gives to a machine if the request names no links.
func PlaceBeside(v *View, f *Facts) (map[int]string, Problems) {
	var ps Problems
	nodes := AddSpec{Nodes: []NodeSpec{{Name: f.Node}}}.placeNodes(&ps, v, []*Facts{f}, make([]*corosyncconf.Node, 1))
	return nodes[0].Addrs, ps
}
