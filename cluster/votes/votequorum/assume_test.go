package votequorum_test

import (
	"testing"

	"clusterctl/cluster/votes/votequorum"
)

func TestWhoHasQuorumAfterSplittingOff(t *testing.T) {
	const asInFile = votequorum.AsInFile
	for _, c := range []struct {
		name, votes, settings, events string
		splitOff                      string
		mostExpected                  int
		want                          string
	}{
		{"a minority has none", "1 1 1", "", "stop 3", "3", asInFile, "12"},
		{"a majority has it", "1 1 1", "", "stop 2 3", "3 2", asInFile, "23"},
		{"lowered expected votes give it", "1 1 1", "", "stop 3", "3", 1, "123"},
		{"they must be low enough", "1 1 1 1 1", "", "stop 4 5", "4 5", 4, "123"},
		{"the nodes had quorum, so they do not wait for all", "1 1", "two_node: 1", "stop 2", "2", asInFile, "12"},
		{"they remember the lowest listed id", "1 1 1 1", "auto_tie_breaker: 1", "stop 1 2 3 4", "1 2", asInFile, "12"},
		{"others lose the tie to a node that remembers it", "1 1 1 1", "auto_tie_breaker: 1", "stop 2 3", "2 3", asInFile, "14"},
		{"and may win it if no node does", "1 1 1 1", "auto_tie_breaker: 1", "stop 1 2 3 4", "2 3", asInFile, "23"},
		{"they remember the highest", "1 1", "auto_tie_breaker: 1, auto_tie_breaker_node: highest", "stop 1 2", "2", asInFile, "2"},
		{"the device may vote for them", "1 1", ffsplit, "stop 1 2", "2", asInFile, "2"},
		{"but not while it votes for the others", "1 1", ffsplit, "stop 2", "2", asInFile, "1"},
		{"they may reach an arbiter that the others have lost", "1 1", ffsplit, "stop 2; arbiter-down", "2", asInFile, "2"},
		{"lms may vote for a larger partition as well", "1 1 1", lms, "stop 2 3", "2 3", asInFile, "1 or 123"},
		{"the other side has no device if none is configured", "1 1", ffsplit, "stop 1 2; install 1 1", "2", asInFile, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			states := votequorum.Then(play(t, c.votes, c.settings, c.events), func(s votequorum.State) []votequorum.State {
				return s.Settled().AssumeSplitOff(idsOf(c.splitOff), c.mostExpected)
			})
			if got := describe(states); got != c.want || len(states) == 0 {
				t.Errorf("in %d states, quorum is on %q, want %q", len(states), got, c.want)
			}
		})
	}
}

func TestOnlyNodesWithoutQuorumWaitAfterSplittingOff(t *testing.T) {
	for splitOff, want := range map[string]bool{"3": true, "2 3": false} {
		s := play(t, "1 1 1", "wait_for_all: 1", "stop 2 3")[0]
		if got := s.AssumeSplitOff(idsOf(splitOff), votequorum.AsInFile)[0].IsWaiting(3); got != want {
			t.Errorf("%s split off: IsWaiting = %t, want %t", splitOff, got, want)
		}
	}
}

func TestNodesThatCannotRunDoNotSplitOff(t *testing.T) {
	s := play(t, "1 1 1", "", "stop 3; install 1 1 -")[0]
	for name, ids := range map[string]string{"no node": "", "an unlisted node": "3", "a node without a file": "4"} {
		if states := s.AssumeSplitOff(idsOf(ids), 1); len(states) > 0 {
			t.Errorf("%s: got %d states, want none", name, len(states))
		}
	}
}

func TestLowestExpectedCountsRunningNodes(t *testing.T) {
	for events, want := range map[string]int{"stop 1": 3, "join 2; expect 2 1": 1, "stop 1 2 3": 0} {
		if got := play(t, "1 1 1", "", events)[0].LowestExpected(); got != want {
			t.Errorf("after %q: got %d, want %d", events, got, want)
		}
	}
}
