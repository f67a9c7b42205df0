package doctor

import (
	"clusterctl/cluster/internal/model/machine"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// findSharedNICs finds links that are not redundant, because they go over the same NIC.
func (d *diagnosis) findSharedNICs() {
	if d.hasCode(problem.CodeRunning) || d.hasCode(problem.CodeUnfinished) { // link set has a temporary link on the same NIC
		return
	}
	d.eachExamined(func(n *view.Node, _ *node.Signs) {
		var found problem.Problems
		machine.WarnOfSharedNICs(&found, *n.Conf, n.Facts)
		for _, p := range found {
			d.add(rankRisk, p.Code, n, p.HowTo(), "%s", p.Message).asWarning()
		}
	})
}
