package verdict_test

import (
	"testing"

	"clusterctl/cluster/internal/verdict"
	"clusterctl/cluster/node"
	"clusterctl/internal/dev/nodetest"
	"clusterctl/internal/script"
)

func TestResourcesThatWereNotListedAreUnknown(t *testing.T) {
	for cibadmin, want := range map[string]int{"true": 0, "exit 102": 1} {
		commands := map[string]string{"systemctl": "true", "crm_node": "echo n1", "cibadmin": cibadmin}
		sections, err := node.ParseSections(nodetest.RunScript(t, script.Named("upgrade-look"), commands, "look_at_reboot"))
		found := verdict.Machines{"n1": verdict.ParseMachine(sections)}.BootRisks(nil)
		if err != nil || len(found) != want {
			t.Errorf("%s: %v, %v", cibadmin, found, err)
		}
	}
}
