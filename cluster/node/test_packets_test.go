package node_test

import (
	"testing"

	"clusterctl/cluster/node"
)

// What is sent to each node does not grow with the number of nodes, and yet each
// sends and gets several packets.
func TestConnectivityIsChecked(t *testing.T) {
	for _, tt := range []struct{ nodes, each int }{{2, 1}, {3, 2}, {16, 15}, {17, 5}, {32, 5}, {100, 7}, {384, 9}} {
		got := make([]int, tt.nodes)
		for i := range tt.nodes {
			to := node.Knocks(i, tt.nodes)
			if len(to) != tt.each {
				t.Errorf("%d nodes: %d sends to %v, want %d", tt.nodes, i, to, tt.each)
			}
			for _, j := range to {
				got[j]++
			}
		}
		for j, n := range got {
			if n != tt.each {
				t.Errorf("%d nodes: %d gets %d packets, want %d", tt.nodes, j, n, tt.each)
			}
		}
	}
}
