package verdict_test

import (
	"testing"

	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/script"
	"clusterctl/test/nodetest"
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

func TestAnUnmanagedResourceMayStartAtBoot(t *testing.T) {
	const cibadmin = `case $* in
*node_state*) echo '<lrm_resource id="web" class="systemd" type="web"/><lrm_resource id="agent" class="systemd" type="agent"/>' ;;
*is-managed*) echo '<primitive id="agent"/>' ;;
esac`
	commands := map[string]string{"systemctl": `[ "$1" != is-enabled ] || echo enabled`, "crm_node": "echo n1", "cibadmin": cibadmin}
	sections, err := node.ParseSections(nodetest.RunScript(t, script.Named("upgrade-look"), commands, "look_at_reboot"))
	if units := verdict.ParseMachine(sections).EnabledUnits; err != nil || len(units) != 1 || units[0] != "web" {
		t.Errorf("%q, %v", units, err)
	}
}
