package preflight

import (
	"fmt"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/format/csync2"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// checkCsync2 refuses a joining machine whose csync2 would pass the key to a host that the members' csync2 does not list.
// That happens if a node was removed while this one was parked. Other differences become notes of the plan.
func checkCsync2(p *node.Plan, v *view.View, joining []view.Node) problem.Problems {
	p.Notes = append(p.Notes, advice.CompareCsync2(v, joining...)...)

	var listed []view.Node
	for _, n := range v.Nodes {
		hosts, _ := v.Csync2Hosts(n.Facts) // CompareCsync2 has reported the error
		for _, h := range hosts {
			listed = append(listed, view.Node{Name: h.Name})
		}
	}
	if len(listed) == 0 {
		return nil
	}
	trusted := slices.Concat(v.Nodes, v.Parked, joining, listed)

	var ps problem.Problems
	for _, n := range joining {
		hosts, _ := v.Csync2Hosts(n.Facts)
		isInGroup := slices.ContainsFunc(hosts, func(h csync2.Host) bool { return view.IsCsync2Host(h, n) })
		for _, h := range hosts {
			if isInGroup && !view.IsCsync2Host(h, trusted...) {
				ps.Add(problem.CodeCsync2, n.Name, howto.Say(fmt.Sprintf("Remove %q from %s on %s.", h.Name, h.Path, n.Name)),
					"csync2 would share the cluster's files with %q, which is not a cluster node", h.Name)
			}
		}
	}
	return ps
}
