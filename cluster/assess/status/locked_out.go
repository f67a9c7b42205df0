package status

import (
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
)

// withLockedOut puts one finding for each node that is locked out in the place of all that follows from it.
func withLockedOut(all []finding.Finding, v *view.View) []finding.Finding {
	lockedOut := v.LockedOut()
	if len(lockedOut) == 0 {
		return all
	}

	onNode := []problem.Code{problem.CodeConfigDrift, problem.CodeKeyDrift, problem.CodeInactive}
	var inCluster []problem.Code
	if len(view.Partitions(v.AsIfLetIn())) <= 1 {
		inCluster = []problem.Code{problem.CodePartition, problem.CodeVersionDrift}
	}
	all = slices.DeleteFunc(all, func(f finding.Finding) bool {
		return view.IsAmong(lockedOut, f.Node) && slices.Contains(onNode, f.Code) || slices.Contains(inCluster, f.Code)
	})

	for _, n := range lockedOut {
		all = append(all, finding.Of(advice.LockedOutProblem(v, n)))
	}
	return all
}
