package node_test

import (
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
)

// Otherwise a firewall that hangs would count as none, and an unknown clock as synchronized.
func TestAToolThatTimesOutSaysNothingOfAMachine(t *testing.T) {
	for name, status := range map[string]int{"ufw": 124, "filter": 124, "synchronized": 124, "zone": 0} {
		if _, err := node.ParseEquipment([]byte(nodetest.Section(name, status, "") + nodetest.Section("end", 0, ""))); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
