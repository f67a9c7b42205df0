package netcheck

import (
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/test/nodetest"
)

func TestAToolThatFailedIsAWarning(t *testing.T) {
	for section, want := range map[string]int{
		nodetest.Section("packages", 1, ""): 0, nodetest.Section("datacenter", 1, ""): 0,
		nodetest.Section("storage", 127, ""): 1, nodetest.Section("datacenter", 137, ""): 1, nodetest.Section("filter", 124, ""): 1,
	} {
		sec, err := node.ParseSections([]byte(nodetest.EmptySections(nodetest.SurveySections+" end") + section))
		c := Check{names: []string{"n1"}, surveys: map[string]*Survey{"n1": ParseSurvey(sec)}}
		var found problem.Problems
		c.findDevices(&found)
		if err != nil || len(found) != want {
			t.Errorf("%q: %v, %v", section, found, err)
		}
	}
}
