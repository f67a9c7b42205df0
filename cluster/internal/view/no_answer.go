package view

import (
	"slices"

	"clusterctl/cluster/problem"
)

// IsQuorumUnknown reports whether the cluster may be quorate although no node says so,
// because corosync's tools timed out on nodes that are in no known partition.
func IsQuorumUnknown(v *View) bool {
	return slices.ContainsFunc(v.Nodes, func(n Node) bool {
		return n.Conf != nil && n.Facts.NoAnswer() != nil && !v.CountsMember(n.Conf.ID)
	}) && !v.IsQuorate()
}

// CheckAnswered refuses to plan if corosync's tools timed out and no node has said who the
// members are. The result is false in that case, and planning can stop.
func CheckAnswered(ps *problem.Problems, v *View) bool {
	if !IsQuorumUnknown(v) || len(Partitions(v)) > 0 {
		return true
	}
	for _, n := range v.Nodes {
		if p := n.Facts.NoAnswer(); p != nil {
			*ps = append(*ps, *p)
		}
	}
	return false
}
