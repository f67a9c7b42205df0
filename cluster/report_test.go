package cluster_test

import (
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/test/clustertest"
)

func TestReportAndMetricsOfAClusterInTrouble(t *testing.T) {
	for name, tt := range map[string]struct {
		fault        func(*clustertest.World)
		page, metric string
	}{
		"a node is down":        {func(w *clustertest.World) { w.Lose("n4") }, "missing: n4", `clusterctl_members{cluster="prod"} 3`},
		"corosync runs nowhere": {(*clustertest.World).StopAll, "No quorum", `clusterctl_quorate{cluster="prod"} 0`},
	} {
		t.Run(name, func(t *testing.T) {
			w, c := runningCluster(t)
			w.Trouble = nil
			tt.fault(w)
			page, err := c.MakeReport(t.Context(), fromN1, cluster.ReportSpec{})
			if err != nil || !strings.Contains(string(page.HTML), tt.page) {
				t.Errorf("the report lacks %q: %v", tt.page, err)
			}
			var metrics strings.Builder
			if _, err := c.WriteMetrics(t.Context(), fromN1, &metrics); err != nil || !strings.Contains(metrics.String(), tt.metric) {
				t.Errorf("%v\n%s", err, &metrics)
			}
		})
	}
}
