package doctor

import (
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// findFailedTools says what was not examined, so that its faults do not seem to be absent.
func (d *diagnosis) findFailedTools() {
	d.eachExamined(func(n *view.Node, s *node.Signs) {
		for _, failure := range s.FailedTools {
			d.add(rankRisk, problem.CodeNoAnswer, n, "run that tool there to see why", "it was examined only in part: %s", failure).asWarning()
		}
	})
}
