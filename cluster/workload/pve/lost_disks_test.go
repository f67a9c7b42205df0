package pve

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"clusterctl/cluster/problem"
)

func memberWithLostDisks(t *testing.T, status int, answer string) Members {
	t.Helper()
	sound, err := os.ReadFile("testdata/members/sound.n2")
	if err != nil {
		t.Fatal(err)
	}
	return Members{"n2": parseMember(append(fmt.Appendf(nil, "lost-disks %d %d\n%s\n", status, len(answer), answer), sound...), nil)}
}

func TestEachGuestWithoutItsDisksIsNamedOnce(t *testing.T) {
	const answer = "vm:100 thin:vm-100-disk-0 missing\nvm:100 thin:vm-100-disk-1 missing\nct:200 tank:subvol-200-disk-0 unavailable"
	faults := memberWithLostDisks(t, 0, answer).FindLostDisks()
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
	members := memberWithLostDisks(t, 255, "")
	faults := append(members.FindFaults(siteOf(t, nil, nil, nil, nil).v), members.FindLostDisks()...)
	if len(faults) != 1 || faults[0].Code != problem.CodeNotKnown {
		t.Errorf("got %+v", faults)
	}
}
