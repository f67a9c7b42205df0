package status

import (
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
)

// withOutdated puts one finding for each outdated node in the place of all that follows from it.
func withOutdated(all []finding.Finding, v *view.View) []finding.Finding {
	outdated := v.Outdated()
	if len(outdated) == 0 {
		return all
	}

	onNode := []problem.Code{problem.CodeConfigDrift, problem.CodeConfigPending, problem.CodeInactive, problem.CodeCorosync}
	var inCluster []problem.Code
	if len(view.Partitions(v.AsIfUpdated())) <= 1 {
		inCluster = []problem.Code{problem.CodePartition, problem.CodeVersionDrift}
	}
	all = slices.DeleteFunc(all, func(f finding.Finding) bool {
		return view.IsAmong(outdated, f.Node) && slices.Contains(onNode, f.Code) || slices.Contains(inCluster, f.Code)
	})
	return append(all, finding.OfAll(advice.OutdatedProblems(v))...)
}
