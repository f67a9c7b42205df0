package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/test/clustertest"
)

// A config_version never stands for two files, whichever machine has the old one.
func TestCreateTakesAVersionAboveAllOldFiles(t *testing.T) {
	for _, versions := range [][]uint64{{1, 0, 0}, {0, 7, 0}, {0, 0, 7}, {3, 9, 5}, {4, 4, 4}} {
		t.Run(fmt.Sprint(versions), func(t *testing.T) {
			var facts []*node.Facts
			for i, version := range versions {
				f := clustertest.Machine(i + 1)
				if version > 0 {
					header := fmt.Sprintf("totem {\n\tconfig_version: %d\n", version)
					clustertest.Carrying(strings.Replace(clustertest.OtherConf, "totem {\n", header, 1))(f)
				}
				facts = append(facts, f)
			}
			s := clustertest.Request("n1", "n2", "n3")
			s.Force = true

			if got := clustertest.NewConf(t, clustertest.PlanOf(t, s, facts)).ConfigVersion(); got <= slices.Max(versions) {
				t.Errorf("the new file has version %d", got)
			}
		})
	}
}
