package doctor

import (
	"clusterctl/cluster/internal/bootnet"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// findUnsavedAddresses finds ring addresses that will be gone after the next boot.
func (d *diagnosis) findUnsavedAddresses() {
	d.eachExamined(func(n *view.Node, _ *node.Signs) {
		for _, l := range d.asked.bootNetworks[n.Name].Losses(n, bootnet.RingAddresses(n)...) {
			d.add(rankRisk, problem.CodeAddressAtBoot, n, l.Advice, "%s", l.Message).asWarning().command = l.Command
		}
	})
}
