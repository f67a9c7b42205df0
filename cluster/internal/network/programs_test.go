package network_test

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/internal/clustertest"
)

// The nodes have ifupdown2 alone.
func TestWhatWorksOnANodeDoesNotBlockAChange(t *testing.T) {
	v := clustertest.Running(t, 3, 3, nil).View(t)
	const mismatch = "\niface eno2 inet manual\n\tmtu 1400\n\nauto eno2.5\niface eno2.5 inet manual\n\tmtu 1500\n"
	add := cluster.NetworkChange{Action: cluster.AddInterface, Name: "eno2", Network: netip.MustParsePrefix("10.0.1.0/24")}
	tests := map[string]struct {
		file   string
		change cluster.NetworkChange
	}{
		"a line that only ifupdown refuses": {strings.Replace(plainNetwork, " inet static", "", 1), add},
		"an old fault whose message changes": {
			plainNetwork + mismatch, cluster.NetworkChange{Action: cluster.SetInterface, Name: "eno2", MTU: 1450},
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			tt.change.Confirm = 30 * time.Second
			if _, err := cluster.PlanNetwork(tt.change, v, networksOf(tt.file)); err != nil {
				t.Error(err)
			}
		})
	}
}
