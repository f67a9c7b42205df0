package pve_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve"
	"clusterctl/test/pvetest"
)

func memberWithLostDisks(t *testing.T, status int, answer string) (pve.Members, *view.View) {
	t.Helper()
	return examine(t, 3, pvetest.Texts{"n2": withSection(recordedAnswer(t, "sound.n2"), "lost-disks", status, answer)})
}

func TestEachGuestWithoutItsDisksIsNamedOnce(t *testing.T) {
	const answer = "vm:100 thin:vm-100-disk-0 missing\nvm:100 thin:vm-100-disk-1 missing\nct:200 tank:subvol-200-disk-0 unavailable"
	members, _ := memberWithLostDisks(t, 0, answer)
	faults := members.FindLostDisks()
	if len(faults) != 2 {
		t.Fatalf("got %+v", faults)
	}
	for i, guest := range []string{"vm:100", "ct:200"} {
		if f := faults[i]; f.Code != problem.CodeGuests || f.Node != "n2" || f.IsWarning || f.Script != "" || !strings.Contains(f.Message, guest) {
			t.Errorf("%s: %+v", guest, f)
		}
	}
}

func TestDisksThatCannotBeListedAreNotKnown(t *testing.T) {
	members, v := memberWithLostDisks(t, 255, "")
	faults := append(members.FindFaults(v), members.FindLostDisks()...)
	if len(faults) != 1 || faults[0].Code != problem.CodeNotKnown {
		t.Errorf("got %+v", faults)
	}
}
