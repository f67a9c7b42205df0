package view_test

import (
	"testing"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/quorum"
)

func TestANewNodeDoesNotInheritTheVersionOfItsID(t *testing.T) {
	for name, c := range map[string]struct {
		address string
		pve     *node.PVE
		want    uint64
	}{
		"the same node":              {"10.0.0.3", nil, 4},
		"another address":            {"10.0.0.30", nil, 0},
		"pmxcfs has restarted since": {"10.0.0.3", &node.PVE{Addresses: map[string]string{"n1": "10.0.0.1"}}, 4},
	} {
		cmap := quorum.Cmap{
			"nodelist.node.0.ring0_addr":       {Type: "str", Text: "10.0.0.1"},
			"runtime.members.3.config_version": {Type: "u64", Text: "4"},
			"runtime.members.3.ip":             {Type: "str", Text: "r(0) ip(10.0.0.3) "},
		}
		v := &view.View{Nodes: []view.Node{
			{Name: "n1", Facts: &node.Facts{PVE: c.pve, Runtime: &node.Runtime{Cmap: cmap}}},
			{Name: "n4", Conf: &corosyncconf.Node{ID: 3, Addrs: map[int]string{0: c.address}}},
		}}
		if got := v.LastVersion(3); got != c.want {
			t.Errorf("%s: version %d, want %d", name, got, c.want)
		}
	}
}
