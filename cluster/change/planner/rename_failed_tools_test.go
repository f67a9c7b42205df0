package planner_test

import (
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/test/nodetest"
)

func TestNoRenameWithoutTheFilesThatHaveTheName(t *testing.T) {
	for section, isError := range map[string]bool{"pcs": false, "firewall": false, "cib": true, "pve:storage.cfg": true} {
		_, err := planner.ParseNameAnswer([]byte(nodetest.Section(section, 1, "") + nodetest.EmptySections("end")))
		if (err != nil) != isError {
			t.Errorf("%s: %v", section, err)
		}
	}
}
