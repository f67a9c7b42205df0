package transfer_test

import (
	"regexp"
	"slices"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/pmxcfs"
	"clusterctl/cluster/workload/pve/transfer"
	"clusterctl/test/clustertest"
)

func TestAJoinListsWhatKeepingTheGuestsWouldRunInto(t *testing.T) {
	for _, command := range []string{"add", "create"} {
		w := clustertest.WithPVE(t, 2, 4)
		first := installed("n1", pmxcfs.Database{"nodes/n1/qemu-server/100.conf": "x", "storage.cfg": "dir: tank\n\tpath /tank\n"})
		own := installed("n4", pmxcfs.Database{"nodes/n4/qemu-server/100.conf": "scsi0: tank:100/a.raw\n", "storage.cfg": tankStorage})
		own["?volumes"] = "disk 100 tank:100/a.raw"
		nodes := map[string]node.Node{"n1": databaseNode{db: first}, "n3": databaseNode{db: first}, "n4": databaseNode{db: own}}
		v, facts := w.View(t), w.Facts()[2:]
		facts[1].PVE.Guests = []string{"100"}

		refusals := func(keepsGuests bool) problem.Problems {
			var err error
			if command == "add" {
				s := planner.AddSpec{Nodes: []machine.NodeSpec{{Name: "n4"}}, KeepGuests: keepsGuests}
				s.Databases = transfer.ReadForJoin(t.Context(), v, facts[1:], nodes)
				_, err = planner.Add(s, v, facts[1:], clustertest.Key, pacemaker.Handover{})
			} else {
				s := clustertest.Request("n3", "n4")
				s.KeepGuests = keepsGuests
				s.Databases = transfer.ReadForJoin(t.Context(), nil, facts, nodes)
				_, err = planner.Create(s, facts, clustertest.Key)
			}
			return problem.ProblemsOf(err).Errors()
		}

		atFirst, withFlag := refusals(false), refusals(true)
		if len(withFlag) != 2 || len(atFirst) != 3 {
			t.Fatalf("%s: at first: %v\nwith the flag: %v", command, atFirst, withFlag)
		}
		for _, p := range withFlag {
			if p.Code != problem.CodeGuests || p.Node != "n4" || !slices.Contains(atFirst, p) {
				t.Errorf("%s: not listed at first: %v", command, p)
			}
		}
	}
}

func TestMachinesAreOfferedDifferentGuestIDs(t *testing.T) {
	machine := func(name string, ids ...string) pmxcfs.Database {
		db := pmxcfs.Database{}
		for _, id := range ids {
			db["nodes/"+name+"/qemu-server/"+id+".conf"] = "memory: 48\n"
		}
		return installed(name, db)
	}
	ps, _ := checkJoin(t, machine("n1", "100"), machine("n2", "100"), machine("n3", "100", "101"))
	var offered []string
	for _, p := range ps.Errors() {
		offered = append(offered, regexp.MustCompile(`100=\d+`).FindString(p.Remedy.String()))
	}
	if !slices.Equal(offered, []string{"100=102", "100=103"}) {
		t.Errorf("offered: %v", offered)
	}
}
