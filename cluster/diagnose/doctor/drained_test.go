package doctor_test

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
)

func TestDoctorNamesANodeThatWasLeftInStandby(t *testing.T) {
	for _, row := range []struct {
		name                            string
		isMarked, isStandby, isReported bool
	}{
		{"by clusterctl", true, true, true},
		{"by the admin", false, true, false},
		{"and taken out by the admin", true, false, false},
	} {
		t.Run(row.name, func(t *testing.T) {
			v := clustertest.WithPacemaker(t, 3, 3).ExaminedView(t)
			state := &crm.State{DC: "n1"}
			for i, n := range v.Nodes {
				state.Nodes = append(state.Nodes, crm.Node{Name: n.Name, ID: fmt.Sprint(i + 1), Online: true})
				n.Facts.Pacemaker = state
			}
			v.Nodes[1].Facts.IsDrained, state.Nodes[1].Standby = row.isMarked, row.isStandby
			causes := clustertest.Diagnose(v)
			if row.isReported {
				clustertest.WantCause(t, causes, problem.CodeDrained, "", "n2 is still in standby", "clusterctl start n2")
			} else if got := clustertest.Describe(causes); strings.Contains(got, "standby") {
				t.Error(got)
			}
		})
	}
}

func TestDoctorNamesALeftCopyOfRootsKeys(t *testing.T) {
	v := clustertest.WithPVE(t, 3, 3).ExaminedView(t)
	if got := clustertest.Describe(clustertest.Diagnose(v)); strings.Contains(got, "authorized_keys2") {
		t.Error(got)
	}
	v.Nodes[1].Facts.PVE.HasKeyCopy = true
	if got := clustertest.Describe(clustertest.Diagnose(v)); !strings.Contains(got, "a copy of root's SSH keys in authorized_keys2") {
		t.Error(got)
	}
}

// The scripts that write and find the copy share no file, and the remedy is in Go.
func TestTheCopyOfRootsKeysHasOneMark(t *testing.T) {
	_, rest, _ := strings.Cut(script.Functions("pmxcfs_service.sh"), "\nLENT_MARK=")
	mark, _, _ := strings.Cut(rest, " ")
	v := clustertest.WithPVE(t, 3, 3).ExaminedView(t)
	v.Nodes[1].Facts.PVE.HasKeyCopy = true
	got := clustertest.Describe(clustertest.Diagnose(v))
	if !strings.Contains(got, "/"+mark+"/d") || !strings.Contains(script.Named("facts_pve.sh"), "' "+mark+"$'") {
		t.Errorf("facts_pve.sh or the remedy has another mark than %q: %s", mark, got)
	}
}
