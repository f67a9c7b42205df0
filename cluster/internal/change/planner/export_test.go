package planner

import (
	"clusterctl/cluster/internal/model/machine"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// PlaceBeside returns the addresses that add gives to a machine if the request names no links.
func PlaceBeside(v *view.View, f *node.Facts) (map[int]string, problem.Problems) {
	var ps problem.Problems
	s := AddSpec{Nodes: []machine.NodeSpec{{Name: f.Node}}}
	return s.placeNodes(&ps, v, []*node.Facts{f}, make([]*corosyncconf.Node, 1))[0].Addrs, ps
}
