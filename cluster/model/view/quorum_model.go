package view

import (
	"clusterctl/cluster/node"
	"clusterctl/cluster/votes/quorumcheck"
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

// MainInModel returns the main partition as the model sees it. It has no members if there is no partition.
func (v *View) MainInModel() quorumcheck.Partition { return v.QuorumModel().PartitionOf(v.MainIDs()) }

// MainIDs returns the ids of the members of the main partition, or nil if there is none.
func (v *View) MainIDs() []node.ID {
	if parts := Partitions(v); len(parts) > 0 {
		return parts[0].IDs
	}
	return nil
}
