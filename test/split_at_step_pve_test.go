//go:build linux && node

package test

import "testing"

// The network splits at each step of delnode and add on a pair. Proxmox VE has no two_node, so only one side may end with
// quorum.
//
//suite:pve 900s
func TestNodePVEPairSplitAtEachStep(t *testing.T) {
	cases := []splitCase{delnodeFromPlainPair, addToPlainPair}
	for i := range cases {
		cases[i].setUp, cases[i].isPVE = nil, true
	}
	splitSideBySide(newPVESite(t, nodesFor(cases)).site, cases)
}
