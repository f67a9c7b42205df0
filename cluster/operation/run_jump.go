package operation

import "clusterctl/cluster/node"

// hangUpBehind closes the connections that pass through a node whose address is about to change.
// They would hang, and their shells would keep the locks. The next use connects again. The caller
// holds r.mu.
func (r *run) hangUpBehind(name string, jump node.Node) {
	newAddress := r.plannedNode(name).MovesTo
	if !newAddress.IsValid() || node.HostOf(jump.Address()) == newAddress.String() {
		return
	}
	for other, n := range r.nodes {
		if node.IsBehind(n, jump) {
			node.HangUp(n)
			r.nodes[other] = nil
		}
	}
}
