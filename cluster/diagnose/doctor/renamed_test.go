package doctor_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
)

func TestANewNameInCorosyncConfDoesNotHideAStoppedGuest(t *testing.T) {
	v := clustertest.WithPVE(t, 3, 3).ExaminedView(t)
	for _, f := range v.ReachedFacts() {
		f.PVE.Homes = map[string][]string{"n1": nil, "n2": nil, "old3": {"qemu-server/300.conf"}}
	}
	f := v.Nodes[2].Facts
	f.Hostname, f.PVE.Nodename, f.PVE.SkippedAtBoot = "old3", "old3", []string{"vm:300"}

	if all := clustertest.Describe(clustertest.Diagnose(v)); !strings.Contains(all, "qm start 300") {
		t.Errorf("got\n%s", all)
	}
}

func TestDoctorFindsARenameThatWasBegunByHand(t *testing.T) {
	for name, tt := range map[string]struct {
		hostname, pmxcfs string
		home             string // the directory with the guests of the node that corosync.conf calls n3
		isError          bool
		rename           string
	}{
		"pmxcfs still has the old name":   {"pve3", "n3", "n3", false, "rename n3 pve3"},
		"pmxcfs has restarted":            {"pve3", "pve3", "n3", true, "rename n3 pve3"},
		"corosync.conf has the name too":  {"n3", "n3", "old3", true, "rename old3 n3"},
		"only corosync.conf has the name": {"old3", "old3", "old3", false, "rename"},
		"the host name was changed back":  {"n3", "pve3", "n3", true, ""},
		"only the letter case differs":    {"N3", "N3", "n3", true, ""},
		"the name is that of a neighbour": {"n2", "n2", "n3", true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			v := clustertest.WithPVE(t, 3, 3).ExaminedView(t)
			for _, f := range v.ReachedFacts() {
				f.PVE.Homes = map[string][]string{"n1": nil, "n2": {"qemu-server/200.conf"}, tt.home: {"qemu-server/300.conf"}}
				f.PVE.Files = map[string]string{node.PVEAuthorizedKeys: "ssh-rsa AAAAthird root@" + tt.home + "\n"}
			}
			f := v.Nodes[2].Facts
			f.Hostname, f.PVE.Nodename, f.PVE.Key = tt.hostname, tt.pmxcfs, "AAAAthird"
			if tt.pmxcfs == "n2" {
				f.PVE.SkippedAtBoot = []string{"vm:200"} // it runs on the real n2
			}

			causes := clustertest.Diagnose(v)
			all := clustertest.Describe(causes)
			if len(causes) == 0 || causes[0].Code != problem.CodeHostname || causes[0].Node != "n3" || strings.Contains(all, "qm start") {
				t.Fatalf("got\n%s", all)
			}
			c := causes[0]
			if (c.Severity == problem.Error) != tt.isError || !strings.Contains(c.Remedy, tt.rename) ||
				tt.rename == "" && strings.Contains(c.Remedy, "clusterctl rename") {
				t.Errorf("got\n%s", all)
			}
		})
	}
}
