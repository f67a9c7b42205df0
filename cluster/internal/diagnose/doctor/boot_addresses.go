package doctor

import (
	"slices"

	"clusterctl/cluster/internal/model/bootnet"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/risk"
)

// findUnsavedAddresses finds ring addresses that will be gone after the next boot.
func (d *diagnosis) findUnsavedAddresses() {
	d.eachExamined(func(n *view.Node, _ *node.Signs) {
		for _, l := range d.asked.bootNetworks[n.Name].Losses(n, bootnet.RingAddresses(n)...) {
			d.add(rankRisk, problem.CodeAddressAtBoot, n, l.Advice, "%s", l.Message).asWarning().command = l.Command
		}
	})
}

// WithoutAccepted leaves out the unsaved addresses that the admin has accepted, with the words that reboot takes for them.
func WithoutAccepted(causes []Cause, accepted *risk.Accepted) []Cause {
	return slices.DeleteFunc(causes, func(c Cause) bool {
		isOpen := func(name string) bool { return !accepted.Covers(c.Code, name) }
		return c.Code == problem.CodeAddressAtBoot && !slices.ContainsFunc(c.nodes, isOpen)
	})
}
