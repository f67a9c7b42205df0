package upgrade

import (
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/dev/nodetest"
	"clusterctl/internal/script"
)

func TestResourcesThatWereNotListedAreAWarning(t *testing.T) {
	for cibadmin, want := range map[string]int{"true": 0, "exit 102": 1} {
		commands := map[string]string{"systemctl": "true", "crm_node": "echo n1", "cibadmin": cibadmin}
		sections, err := node.ParseSections(nodetest.RunScript(t, script.Named("upgrade-look"), commands, "look_at_reboot"))
		var found problem.Problems
		warnOfEnabledUnits(&found, "n1", parseSurvey(sections))
		if err != nil || len(found) != want {
			t.Errorf("%s: %v, %v", cibadmin, found, err)
		}
	}
}
