package view

import (
	"clusterctl/cluster/internal/quorumcheck"
)

// QuorumModel returns what votequorum knows on each node, as the state from which the checker plays acts.
func (v *View) QuorumModel() *quorumcheck.Cluster {
	var nodes []quorumcheck.Node
	for i := range v.Nodes {
		n := &v.Nodes[i]
		known := quorumcheck.Node{Name: n.Name}
		if n.IsRead() {
			known = quorumcheck.NodeOf(n.Name, n.Facts)
		}
		if n.Conf != nil {
			known.ID = n.Conf.ID
		}
		nodes = append(nodes, known)
	}
	return quorumcheck.Observe(v.Conf, nodes)
}
