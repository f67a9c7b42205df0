package pacemaker

import (
	"clusterctl/internal/failure"
)

// AddNetworkLoss adds what happens to the resources if the networks of the failed links are down as a whole. It asks nobody.
func (l *Losses) AddNetworkLoss(e *failure.Effects, sides []failure.Side) {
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

func cutAddresses(sides []failure.Side) []string {
	var addresses []string
	for _, s := range sides {
		addresses = append(addresses, s.CutAddresses...)
	}
	return addresses
}
