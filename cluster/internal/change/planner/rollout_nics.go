package planner

import (
	"slices"

	"clusterctl/cluster/internal/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
)

// warnOfSharedNICs warns of links that share a NIC in the final configuration, on the nodes that get a new address.
// The other nodes are left to doctor.
func (r *rollout) warnOfSharedNICs() {
	for _, n := range r.conf.Config().Nodes {
		if i := slices.IndexFunc(r.joining, func(f *node.Facts) bool { return f.Node == n.Label() }); i >= 0 {
			machine.WarnOfSharedNICs(&r.plan.Notes, n, r.joining[i])
			continue
		}
		for _, listed := range r.view.Nodes {
			if listed.Conf != nil && listed.Conf.ID == n.ID && listed.Facts != nil && hasNewAddress(n, *listed.Conf) {
				machine.WarnOfSharedNICs(&r.plan.Notes, n, listed.Facts)
			}
		}
	}
}

func hasNewAddress(n, before corosyncconf.Node) bool {
	for link, address := range n.Addrs {
		if address != before.Addrs[link] {
			return true
		}
	}
	return false
}
