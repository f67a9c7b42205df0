package connect

import (
	"slices"
	"testing"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
)

func TestANodeOfProxmoxVEAlsoDialsTheManagementAddress(t *testing.T) {
	facts := &node.Facts{PVE: &node.PVE{Addresses: map[string]string{"n2": "10.0.0.2"}}}
	for isLocal, want := range map[bool][]string{true: {"n2", "10.0.1.2", "10.0.0.2"}, false: {"n2", "10.0.1.2"}} {
		r := &nodeReader{Connector: &Connector{}, found: []view.Node{{Name: "n1", Asked: true, Local: isLocal, Facts: facts}}}
		if got := r.withPVEAddress(node.PlanNode{Name: "n2", Addresses: []string{"n2", "10.0.1.2"}}).Addresses; !slices.Equal(got, want) {
			t.Errorf("on a node: %v; %v, want %v", isLocal, got, want)
		}
	}
}
