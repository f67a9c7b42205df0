package cluster_test

import (
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/test/clustertest"
	"clusterctl/test/progresstest"
)

func TestAChangeEndsWithWhatIsStillDown(t *testing.T) {
	for host, isDown := range map[string]bool{"n1": false, "n3": true} {
		clustertest.InBubble(t, "the guest is on "+host, func(t *testing.T) {
			w := clustertest.WithPVE(t, 3, 3)
			w.Trouble = nil
			for _, m := range w.Machines() {
				m.SetShared("nodes/"+host+"/qemu-server/100.conf", "memory: 512")
				m.SetShared("ha/manager_status", `{"service_status":{"vm:100":{"node":"`+host+`","state":"started"}}}`)
			}
			w.Lose("n2", "n3")

			var warnings []string
			c := &cluster.Client{Connector: &connect.Connector{Connect: w.Admin.Connect}, Report: progresstest.Warnings(&warnings)}
			if _, err := c.Expected(t.Context(), fromN1, 1); err != nil {
				t.Fatal(err)
			}
			if len(warnings) > 0 != isDown || strings.Contains(strings.Join(warnings, "\n"), "vm:100") != isDown {
				t.Errorf("got the warnings %q", warnings)
			}
		})
	}
}
