package cluster_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/node"
	"clusterctl/test/clustertest"
	"clusterctl/test/progresstest"
)

func TestAChangeEndsWithWhatIsStillDown(t *testing.T) {
	for name, tc := range map[string]struct {
		host   string
		login  time.Duration
		isDown bool
	}{
		"the guest is on the survivor": {host: "n1"},
		"the guest is on a lost node":  {host: "n3", isDown: true},
		"the survivor is slow":         {host: "n3", login: 20 * time.Second, isDown: true},
	} {
		clustertest.InBubble(t, name, func(t *testing.T) {
			w := clustertest.WithPVE(t, 3, 3)
			w.Trouble = nil
			for _, m := range w.Machines() {
				m.SetShared("nodes/"+tc.host+"/qemu-server/100.conf", "memory: 512")
				m.SetShared("ha/manager_status", `{"service_status":{"vm:100":{"node":"`+tc.host+`","state":"started"}}}`)
			}
			w.Lose("n2", "n3")

			logIn := func(ctx context.Context, n node.PlanNode) (node.Node, error) {
				select {
				case <-time.After(tc.login):
					return w.Admin.Connect(ctx, n)
				case <-ctx.Done():
					return nil, ctx.Err()
				}
			}
			var warnings []string
			c := &cluster.Client{Connector: &connect.Connector{Connect: logIn}, Report: progresstest.Warnings(&warnings)}
			if _, err := c.Expected(t.Context(), fromN1, 1); err != nil {
				t.Fatal(err)
			}
			if len(warnings) > 0 != tc.isDown || strings.Contains(strings.Join(warnings, "\n"), "vm:100") != tc.isDown {
				t.Errorf("got the warnings %q", warnings)
			}
		})
	}
}
