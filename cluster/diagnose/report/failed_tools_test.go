package report

import (
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
)

func TestPackagesThatWereNotListedAreAnError(t *testing.T) {
	for status, isError := range map[int]bool{1: false, len(packageNames): false, 124: true} {
		sections, _ := node.ParseSections([]byte(nodetest.Section("packages", status, "") + nodetest.EmptySections("kernel end")))
		if _, err := parseVersions(sections); (err != nil) != isError {
			t.Errorf("status %d: %v", status, err)
		}
	}
}
