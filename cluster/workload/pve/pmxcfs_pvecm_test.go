package pve_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// Proxmox VE counts no vote for a node without quorum_votes, and pvecm status reads only secauth.
func TestCreateAndAddWriteWhatPvecmReads(t *testing.T) {
	w := clustertest.WithPVE(t, 2, 3)
	p, err := w.PlanAdd(t, "n3")
	w.MustRun(t, p, err)
	if conf := w.Machine("n1").Published(); strings.Count(conf, "quorum_votes: 1\n") != 3 || !strings.Contains(conf, "secauth: on\n") {
		t.Error(conf)
	}
}

func TestCreateWarnsOfHAThatIsDisabled(t *testing.T) {
	w := clustertest.NewWorld("n1")
	w.Machine("n1").Virtualize()
	for _, isEnabled := range []bool{true, false} {
		facts := w.Facts()
		facts[0].Units[ha.LrmUnit] = node.Unit{Loaded: true, Active: "inactive", Enabled: isEnabled}
		got := describePlan(dryrun.Create(clustertest.Request("n1"), facts))
		if strings.Contains(got, "HA is disabled (usually because") == isEnabled {
			t.Errorf("enabled %v: %s", isEnabled, got)
		}
	}
}

func TestDoctorFindsGuestsOfAnHAThatIsDisabledEverywhere(t *testing.T) {
	v := worldWithHA(t, "", "").ExaminedView(t)
	for _, n := range v.Nodes {
		n.Facts.Units[ha.LrmUnit] = node.Unit{Loaded: true, Active: "inactive"}
	}
	if got := clustertest.Describe(clustertest.Diagnose(v)); !strings.Contains(got, "HA is disabled and is not protecting vm:102") {
		t.Error(got)
	}
}

// pve-cluster.service starts corosync at boot.
func TestDoctorAcceptsADisabledCorosyncOnPVE(t *testing.T) {
	v := clustertest.WithPVE(t, 3, 3).ExaminedView(t)
	v.Nodes[2].Facts.Units["corosync"] = node.Unit{Loaded: true, Active: "active"}
	if causes := clustertest.Diagnose(v); len(causes) > 0 {
		t.Error(clustertest.Describe(causes))
	}
}
