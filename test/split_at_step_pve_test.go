//go:build linux && node

package test

import "testing"

// The network splits at each step of delnode and add on a pair. Proxmox VE has no two_node, so only one side may end with
// quorum.
//
//suite:pve 900s
func TestNodePVEPairSplitAtEachStep(t *testing.T) {
	var cases []splitCase
	for _, c := range []splitCase{delnodeFromPlainPair, addToPlainPair} {
		c.setUp, c.isPVE, c.turns = nil, true, 2
		for c.turn = range c.turns {
			cases = append(cases, c)
		}
	}
	splitSideBySide(newPVESite(t, nodesFor(cases)).site, cases)
}
