package pve_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/cluster/workload/pve/transfer"
	"clusterctl/test/pvetest"
)

func TestAPlainJoinDoesNotChangeTheGuestsOfAFormerMember(t *testing.T) {
	const vm, rules = "nodes/n2/qemu-server/100.conf", "firewall/100.fw"
	cluster := pmxcfs.Database{vm: "scsi0: tank:vm-100-disk-0\n", rules: "old", pveconf.StorageFile: pvetest.Storage, "nodes/n1/lxc/200.conf": "new"}
	for _, tt := range []struct {
		name      string
		changes   pmxcfs.Database
		isRefused bool
		outdated  string
	}{
		{name: "nothing has changed"},
		{name: "another node's guest has changed", changes: pmxcfs.Database{"nodes/n1/lxc/200.conf": "old"}},
		{"a new disk", pmxcfs.Database{vm: cluster[vm] + "scsi1: tank:vm-100-disk-1\n"}, true, vm},
		{"other firewall rules", pmxcfs.Database{rules: "new"}, true, rules},
		{"the storage has moved", pmxcfs.Database{pveconf.StorageFile: "zfspool: tank\n\tpool other\n"}, true, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			own, homes := maps.Clone(cluster), map[string][]string{"n2": {"qemu-server/100.conf"}}
			maps.Copy(own, tt.changes)
			v := pvetest.View(t, 1, nil)
			member := v.Nodes[0].Facts.PVE
			member.CA, member.Homes, member.Conf.Exists = "ca", homes, true
			n2 := &node.Facts{Node: "n2", Hostname: "n2", PVE: &node.PVE{CA: "ca", Homes: homes, Guests: []string{"100"}}}

			var ps problem.Problems
			nodes := map[string]node.Node{"n1": &writtenReplica{files: cluster}, "n2": &writtenReplica{files: own}}
			d := transfer.ReadForJoin(t.Context(), v, []*node.Facts{n2}, nodes)
			pve.CheckFormerMembers(&ps, &view.Joining{Members: v, Facts: []*node.Facts{n2}}, d)
			if ps.Errors().HasCode(problem.CodeGuests, "n2") != tt.isRefused {
				t.Fatalf("got %v", ps)
			}
			if tt.outdated != "" && !strings.Contains(ps[0].Remedy.Lines()[0], "/etc/pve/"+tt.outdated+" /root/") {
				t.Errorf("commands: %q", ps[0].Remedy.Lines())
			}

			v.Nodes = append(v.Nodes, view.Node{Name: "n2", Facts: n2})
			n2.PVE.Mounted, n2.PVE.Conf.Exists = true, true
			found := pve.FindHalfDone(v, nil, pve.CompareDatabases(t.Context(), v, nodes))
			if len(found) != 1 || slices.Contains(found[0].Changed.Guests, "vm:100") != tt.isRefused {
				t.Errorf("doctor finds %+v", found)
			}
		})
	}
}
