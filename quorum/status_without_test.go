package quorum_test

import (
	"strings"
	"testing"

	"clusterctl/quorum"
)

func TestWhetherMembersMayStop(t *testing.T) {
	status := func(flags string, expected, needed int, ids ...uint32) quorum.Status {
		s := quorum.Status{Quorate: true, Expected: expected, Total: len(ids), Quorum: needed, Flags: strings.Fields(flags)}
		for _, id := range ids {
			s.Members = append(s.Members, quorum.Member{NodeID: id, Votes: 1})
		}
		return s
	}
	device := func(second string) quorum.Status {
		s := status("Qdevice", 3, 2, 1, 2)
		s.Total, s.Members[0].Qdevice, s.Members[1].Qdevice = 3, "A,V,NMW", second
		return s
	}
	const tie = "AutoTieBreaker"
	tests := []struct {
		name       string
		status     quorum.Status
		tieBreaker string
		stop       []uint32
		may        bool
	}{
		{"one of three", status("", 3, 2, 1, 2, 3), "", []uint32{3}, true},
		{"half without a tie breaker", status("", 4, 3, 1, 2, 3), "lowest", []uint32{3}, false},
		{"a tie that is won", status(tie, 4, 3, 1, 2, 3), "", []uint32{3}, true},
		{"a tie that is lost", status(tie, 4, 3, 1, 2, 3), "", []uint32{1}, false},
		{"a tie that the highest decides", status(tie, 4, 3, 1, 2, 3), "highest", []uint32{3}, false},
		{"a tie that a listed node decides", status(tie, 4, 3, 1, 2, 3), "2", []uint32{1}, true},
		{"less than a tie", status(tie, 4, 3, 1, 2), "", []uint32{2}, false},
		{"two_node", status("2Node WaitForAll", 2, 1, 1, 2), "", []uint32{1}, true},
		{"last_man_standing after its window", status("LastManStanding", 3, 2, 1, 2, 3), "", []uint32{3}, true},
		{"last_man_standing within its window", status("LastManStanding", 4, 3, 1, 2, 3), "", []uint32{3}, false},
		{"another member expects more votes", status("", 3, 3, 1, 2, 3), "", []uint32{3}, false},
		{"the device votes on the other node", device("A,V,NMW"), "", []uint32{1}, true},
		{"the device does not vote there", device("A,NV,NMW"), "", []uint32{1}, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := tt.status.Without(tt.tieBreaker, tt.stop...); got.Quorate != tt.may {
				t.Errorf("got %+v", got)
			}
		})
	}
}
