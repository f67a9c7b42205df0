package doctor

import (
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// findBondFaults finds bonds that have lost their redundancy. Corosync notices nothing until the
// last port fails.
func (d *diagnosis) findBondFaults() {
	d.eachExamined(func(n *view.Node, s *node.Signs) {
		for _, f := range s.BondFaults {
			d.add(rankRisk, problem.CodeBondDegraded, n, howto.Say(f.Remedy), "%s", f.Message).asWarning()
		}
	})
}
