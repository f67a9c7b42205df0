package pacemaker

import (
	"clusterctl/internal/risk"
)

// AddNetworkLoss adds what happens to the resources if the networks of the failed links are down as a whole. It asks nobody.
func (l *Losses) AddNetworkLoss(e *risk.Effects, sides []risk.Side) {
	addresses := cutAddresses(sides)
	if len(addresses) == 0 || !l.isAnswered(e) {
		return
	}

	risks, flaws := l.site.NetworkRisks(addresses)
	for _, r := range risks {
		e.AddRisk(r)
	}
	e.Flaws = append(e.Flaws, flaws...)
}

func cutAddresses(sides []risk.Side) []string {
	var addresses []string
	for _, s := range sides {
		addresses = append(addresses, s.CutAddresses...)
	}
	return addresses
}
