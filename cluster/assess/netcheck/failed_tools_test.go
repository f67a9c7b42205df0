package netcheck_test

import (
	"testing"

	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/nodetest"
)

func TestAToolThatFailedIsAWarning(t *testing.T) {
	for section, want := range map[string]int{
		nodetest.Section("packages", 1, ""): 0, nodetest.Section("datacenter", 1, ""): 0,
		nodetest.Section("storage", 127, ""): 1, nodetest.Section("datacenter", 137, ""): 1, nodetest.Section("filter", 124, ""): 1,
	} {
		sec, err := node.ParseSections([]byte(nodetest.EmptySections(nodetest.SurveySections+" end") + section))
		var found problem.Findings
		netcheck.CheckLinkDevices(&found, clustertest.Running(t, 1, 1, nil).View(t), map[string]*netcheck.Survey{"n1": netcheck.ParseSurvey(sec)})
		if err != nil || len(found.Problems) != want {
			t.Errorf("%q: %v, %v", section, found, err)
		}
	}
}
