package machine

import (
	"maps"
	"slices"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/nic"
)

// WarnOfSharedNICs warns of links that share a NIC on the node n, whose facts are f.
func WarnOfSharedNICs(ps *problem.Problems, n corosyncconf.Node, f *node.Facts) {
	byLink := map[int][]string{}
	for link := range n.Addrs {
		for _, a := range view.RingAddresses(n, link, []*node.Facts{f}) {
			if nics := f.NICs[a]; nics != nil {
				byLink[link] = nics
			}
		}
	}
	CompareLinkNICs(ps, f.Node, byLink)
}

// CompareLinkNICs warns of each pair of a node's links that has a NIC in common. byLink has the NICs of each link.
func CompareLinkNICs(ps *problem.Problems, name string, byLink map[int][]string) {
	links := slices.Sorted(maps.Keys(byLink))
	for i, first := range links {
		for _, second := range links[i+1:] {
			if shared := nic.Common(byLink[first], byLink[second]); len(shared) > 0 {
				ps.Warn(problem.CodeShared, name, "Move one of the links to a different interface.",
					"links %d and %d share %s, so a single NIC failure can take down both", first, second, problem.AndList(shared))
			}
		}
	}
}
