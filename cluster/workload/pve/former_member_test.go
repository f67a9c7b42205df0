package pve

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

func TestAPlainJoinDoesNotChangeTheGuestsOfAFormerMember(t *testing.T) {
	const vm, rules = "nodes/n2/qemu-server/100.conf", "firewall/100.fw"
	cluster := Database{vm: "scsi0: tank:vm-100-disk-0\n", rules: "old", StorageFile: storages, "nodes/n1/lxc/200.conf": "new"}
	for _, tt := range []struct {
		name      string
		changes   Database
		isRefused bool
		outdated  string
	}{
		{name: "nothing has changed"},
		{name: "another node's guest has changed", changes: Database{"nodes/n1/lxc/200.conf": "old"}},
		{"a new disk", Database{vm: cluster[vm] + "scsi1: tank:vm-100-disk-1\n"}, true, vm},
		{"other firewall rules", Database{rules: "new"}, true, rules},
		{"the storage has moved", Database{StorageFile: "zfspool: tank\n\tpool other\n"}, true, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			own, homes := maps.Clone(cluster), map[string][]string{"n2": {"qemu-server/100.conf"}}
			maps.Copy(own, tt.changes)
			v := siteOf(t, nil, nil).v
			member := v.Nodes[0].Facts.PVE
			member.CA, member.Homes, member.Conf.Exists = "ca", homes, true
			n2 := &node.Facts{Node: "n2", Hostname: "n2", PVE: &node.PVE{CA: "ca", Homes: homes, Guests: []string{"100"}}}

			var ps problem.Problems
			d := Databases{cluster: cluster, own: map[string]Database{"n2": own}}
			CheckFormerMembers(&ps, &view.Joining{Members: v, Facts: []*node.Facts{n2}}, d)
			if ps.Errors().HasCode(problem.CodeGuests, "n2") != tt.isRefused {
				t.Fatalf("got %v", ps)
			}
			if tt.outdated != "" && !strings.Contains(ps[0].Remedy.Lines()[0], "/etc/pve/"+tt.outdated+" /root/") {
				t.Errorf("commands: %q", ps[0].Remedy.Lines())
			}
			if changed := compareDatabase(Replica{Files: own}, Replica{Files: cluster}, "n2", nil).changed; slices.Contains(changed.Guests, "vm:100") != tt.isRefused {
				t.Errorf("doctor finds %+v", changed)
			}
		})
	}
}
