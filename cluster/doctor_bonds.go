package cluster

import "clusterctl/cluster/problem"

// findBondFaults finds bonds that have lost their redundancy. Corosync notices nothing until the
// last port fails.
func (d *diagnosis) findBondFaults() {
	d.eachExamined(func(n *ViewNode, s *Signs) {
		for _, f := range s.BondFaults {
			d.add(rankRisk, problem.CodeBondDegraded, n, f.Remedy, "%s", f.Message).asWarning()
		}
	})
}
