package pve_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func TestAddRefusesGuestsInTheDirectoryOfAnotherName(t *testing.T) {
	for _, tt := range []struct {
		name, file string
		hasOwnCA   bool
		want       string
	}{
		{"a VM of its former name", "pve/qemu-server/300.conf", true, "of 1 guest (300) in /etc/pve/nodes/pve"},
		{"a container of its former name", "pve/lxc/300.conf", true, "of 1 guest (300) in /etc/pve/nodes/pve"},
		{"a member has that name and that number too", "n1/qemu-server/100.conf", true, "of 1 guest (100) in /etc/pve/nodes/n1"},
		{"a guest that it got after it left this cluster", "pve/lxc/300.conf", false, "of 1 guest (300) in /etc/pve/nodes/pve"},
		{"a copy of a guest that the cluster has elsewhere", "gone/qemu-server/100.conf", false, ""},
		{"a copy of a guest that a member had", "n2/qemu-server/101.conf", false, ""},
		{"a file that is no guest", "pve/qemu-server/300.conf.tmp", true, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.WithPVE(t, 2, 3)
			w.Machine("n1").SetShared("nodes/n1/qemu-server/100.conf", "memory: 512\n")
			w.Machine("n3").SetShared("nodes/"+tt.file, "memory: 512\n")
			if tt.hasOwnCA {
				w.Machine("n3").SetShared("pve-root-ca.pem", "its own")
			}
			_, err := w.PlanAdd(t, "n3")
			if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("%v, want %q", err, tt.want)
			}
		})
	}
}

// HA may have recovered the guests of a former member, so a restore would run them twice.
func TestAddDoesNotAdviseToRestoreTheGuestsOfAFormerMember(t *testing.T) {
	for _, tt := range []struct{ authority, home, want string }{
		{"the cluster's", "n1", "in use on other cluster nodes, possibly by the same guests: 100"},
		{"the cluster's", "n3", "with backup and restore"},
		{"its own", "n1", "with backup and restore"},
	} {
		w := clustertest.WithPVE(t, 2, 3)
		w.Machine("n1").SetShared("nodes/"+tt.home+"/qemu-server/100.conf", "memory: 512\n")
		w.Machine("n1").SetShared("pve-root-ca.pem", "the cluster's")
		w.Machine("n3").SetShared("pve-root-ca.pem", tt.authority)
		joining := w.Facts()[2:]
		joining[0].PVE.Guests = []string{"100"}
		s := planner.AddSpec{Nodes: []machine.NodeSpec{{Name: "n3"}}}
		if _, err := dryrun.Add(s, w.View(t), joining, clustertest.Key); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%v, want %q", err, tt.want)
		}
	}
}

func TestDoctorFindsGuestsOfNoNode(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	w.Machine("n1").SetShared("nodes/n2/qemu-server/100.conf", "memory: 512\n")
	w.Machine("n1").SetShared("nodes/empty/lrm_status", "{}")
	if causes := clustertest.Diagnose(w.ExaminedView(t)); len(causes) > 0 {
		t.Fatal(clustertest.Describe(causes))
	}
	w.Machine("n1").SetShared("nodes/pve/lxc/300.conf", "memory: 512\n")
	causes := clustertest.Diagnose(w.ExaminedView(t))
	if len(causes) != 1 || !strings.Contains(causes[0].Message, "guest 300 is configured in /etc/pve/nodes/pve") ||
		!strings.Contains(causes[0].Remedy, "mv /etc/pve/nodes/pve/lxc/300.conf /etc/pve/nodes/n1/lxc/") {
		t.Errorf("%+v", causes)
	}
}
