package cmap_test

import (
	"maps"
	"testing"

	"clusterctl/cluster/format/cmap"
	"clusterctl/quorum"
)

func TestOnlySharedSettingsMakeTheFingerprint(t *testing.T) {
	with := func(changes map[string]string) uint64 {
		values := map[string]quorum.Value{"nodelist.node.0.nodeid": {Text: "1"}, "nodelist.node.1.nodeid": {Text: "2"}}
		for key, text := range changes {
			values[key] = quorum.Value{Text: text}
		}
		return cmap.Fingerprint(maps.All(values))
	}
	for name, tt := range map[string]struct {
		changes map[string]string
		isSame  bool
	}{
		"a measurement":      {map[string]string{"runtime.members.1.join_count": "3"}, true},
		"the own position":   {map[string]string{"nodelist.local_node_pos": "1"}, true},
		"the own address":    {map[string]string{"totem.interface.0.bindnetaddr": "192.0.2.1"}, true},
		"a setting":          {map[string]string{"totem.token": "5000"}, false},
		"two values swapped": {map[string]string{"nodelist.node.0.nodeid": "2", "nodelist.node.1.nodeid": "1"}, false},
	} {
		if isSame := with(tt.changes) == with(nil); isSame != tt.isSame {
			t.Errorf("%s: the same fingerprint: %v", name, isSame)
		}
	}
}
