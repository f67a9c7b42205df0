package votequorum_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/votes/votequorum"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// Equal nodes act as one in a round. Without special settings, the result must still be that of counting each of them.
func TestPlainNodesHaveQuorumWithAMajority(t *testing.T) {
	for size := 5; size <= 40; size++ {
		random := rand.New(rand.NewPCG(1, uint64(size)))
		all, spacing := make([]votequorum.ID, size), 1+size%2 // every other cluster has gaps between its ids
		for i := range all {
			all[i] = votequorum.ID(1 + i*spacing)
		}
		file := newFile(t, strings.Repeat("1 "+strings.Repeat("- ", spacing-1), size), "")
		states := []votequorum.State{votequorum.State{}.Install(file, all...)}
		partitionOf := map[votequorum.ID]int{} // by the event that formed it; 0: stopped

		for event := 1; event <= 12; event++ {
			share, isStop := random.Float64(), random.IntN(3) == 0
			chosen := lists.Filter(all, func(votequorum.ID) bool { return random.Float64() < share })
			states = votequorum.Then(states, func(s votequorum.State) []votequorum.State {
				if isStop {
					return s.Settled().Stop(chosen...)
				}
				return s.Settled().Start(chosen...).Join(chosen...)
			})
			for _, id := range chosen {
				partitionOf[id] = event
				if isStop {
					partitionOf[id] = 0
				}
			}

			for _, id := range all {
				members := lists.Filter(all, func(other votequorum.ID) bool { return partitionOf[id] != 0 && partitionOf[other] == partitionOf[id] })
				var want quorum.Tally
				if len(members) > 0 {
					want = quorum.Tally{Votes: len(members), Expected: size, Quorum: size/2 + 1, Quorate: 2*len(members) > size}
				}
				for _, s := range states {
					if got := s.Tally(id); got != want || !slices.Equal(s.Members(id), members) {
						t.Fatalf("%d nodes, event %d: node %d has %+v with %v, want %+v with %v", size, event, id, got, s.Members(id), want, members)
					}
				}
			}
		}
	}
}

func TestAnEventFindsItsNodeAmongEqualOnes(t *testing.T) {
	const nine = "1 1 1 1 1 1 1 1 1"
	for _, c := range []struct{ name, settings, events, want string }{
		{"votes go to one node", "", "votes 1 7 9; join 7", "7"},
		{"a reload gives votes to one node", "", "install 1 1 1 1 1 1 9 1 1; reload 1; settle; join 7", "7"},
		{"a reload drops one node", "", "install 1 1 1 1 1 1 - 1 1; reload 1; settle", "12345689"},
		{"a reload fails on nodes without a file", "", "install 1 1 1 1 1 1 9 1 1; remove-file 2 3 4 5 6 7 8; reload 1; join 7; settle", ""},
		{"a canceled wait resets one node", "", "votes 1 7 2; cancel 7; stop 1 2 3 4 5; settle", ""},
		{"nodes that start together wait for the last", "wait_for_all: 1", "stop " + upTo9 + "; start " + upTo9 + "; join 1 2 3 4 5 6 7 8", ""},
		{"and have quorum with it", "wait_for_all: 1", "stop " + upTo9 + "; start " + upTo9 + "; join " + upTo9, "123456789"},
	} {
		t.Run(c.name, func(t *testing.T) {
			// After the first reload, equal nodes share their daemon.
			if got := describe(play(t, nine, c.settings, "reload 1; "+c.events)); got != c.want {
				t.Errorf("after %q, quorum is on %q, want %q", c.events, got, c.want)
			}
		})
	}
}

const upTo9 = "1 2 3 4 5 6 7 8 9"

// States share their daemons, so an event must copy the ones that it changes.
func TestEventsLeaveTheirStateUnchanged(t *testing.T) {
	const votes, events = "1 1 1 1 1 1 1 1", "stop 8; arbiter-down; stop 5 6 7"
	s, twin := play(t, votes, ffsplit, events)[0], play(t, votes, ffsplit, events)[0]

	s.Start(8).Join(1, 2, 3, 4, 8)
	s.Stop(4)
	s.SetDevice(false, 4)
	s.SetArbiter(true)
	s.AssumeSplitOff([]votequorum.ID{7, 8}, 1)
	s.Settled()

	for id := range votequorum.ID(9) {
		dip, _ := s.Dip(id)
		wantDip, _ := twin.Dip(id)
		if s.Tally(id) != twin.Tally(id) || s.RunsDevice(id) != twin.RunsDevice(id) || dip != wantDip {
			t.Errorf("node %d has changed", id)
		}
	}
}
