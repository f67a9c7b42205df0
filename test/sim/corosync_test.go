package sim_test

import (
	"testing"

	"clusterctl/test/sim"
)

func TestExpectedVotesAreRefusedOnlyIfQuorumWouldBeLost(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name, walk string
		want       int
	}{
		{"one vote is enough with two_node", "two 1: crash n2; quorumtool-e n1 1; quorumtool-e n1 2", 2},
		{"quorum would be lost", "three 1: crash n2 n3; quorumtool-e n1 1; quorumtool-e n1 2", 1},
		{"more votes are present", "three 1: quorumtool-e n1 2", 3},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			steps := sim.RunWalk(t, parseWalk(t, test.walk), sim.WalkOptions{}).Steps
			if got := steps[len(steps)-1].Nodes["n1"].Quorum.Expected; got != test.want {
				t.Errorf("n1 expects %d votes, want %d", got, test.want)
			}
		})
	}
}
