package cluster

import "slices"

// isQuorumUnknown reports whether the cluster may be quorate although no node says so,
// because corosync's tools timed out on nodes that are in no known partition.
func isQuorumUnknown(v *View) bool {
	return slices.ContainsFunc(v.Nodes, func(n ViewNode) bool {
		return n.Conf != nil && n.Facts.NoAnswer() != nil && !v.countsMember(n.Conf.ID)
	}) && !v.isQuorate()
}

// checkAnswered refuses to plan if corosync's tools timed out and no node has said who the
// members are. The result is false in that case, and planning can stop.
func checkAnswered(ps *Problems, v *View) bool {
	if !isQuorumUnknown(v) || len(partitions(v)) > 0 {
		return true
	}
	for _, n := range v.Nodes {
		if p := n.Facts.NoAnswer(); p != nil {
			*ps = append(*ps, *p)
		}
	}
	return false
}
