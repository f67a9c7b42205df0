package doctor

import (
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// findFailedTools says what was not examined, so that its faults do not seem to be absent.
func (d *diagnosis) findFailedTools() {
	d.eachExamined(func(n *view.Node, s *node.Signs) {
		for _, failure := range s.FailedTools {
			d.add(rankRisk, problem.CodeNoAnswer, n, howto.Step("Run that tool on the node to see why it fails"),
				"some checks were skipped because a tool failed: %s", failure).asWarning()
		}
	})
}
