package votequorum_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/votes/votequorum"
	"clusterctl/quorum"
)

// sighting is what one node reports. Each of its members has one vote.
type sighting struct {
	members  string // the node itself comes first
	expected int
	quorate  bool
	flags    string
	qdevice  string // that column of corosync-quorumtool
	cmap     map[string]string

	runsDevice, reachesArbiter bool
}

func (s sighting) report(file *votequorum.File) votequorum.Report {
	ids := idsOf(s.members)
	status := quorum.Status{
		NodeID: ids[0], Quorate: s.quorate, Flags: strings.Fields(s.flags),
		Total: len(ids), Expected: s.expected, Highest: s.expected, Quorum: s.expected/2 + 1,
	}
	if slices.Contains(status.Flags, "2Node") {
		status.Quorum = 1
	}
	for _, id := range ids {
		status.Members = append(status.Members, quorum.Member{NodeID: id, Votes: 1, Qdevice: s.qdevice})
	}
	if s.qdevice != "" {
		status.Device = &quorum.Device{Votes: s.expected - len(file.Config().Nodes)}
	}

	cmap := func(key string) string { return s.cmap[strings.TrimPrefix(key, "runtime.votequorum.")] }
	return votequorum.Report{Status: status, File: file, Cmap: cmap, RunsDevice: s.runsDevice, ReachesArbiter: s.reachesArbiter}
}

// observe returns the state of the sightings, in which all listed nodes have the file.
func observe(file *votequorum.File, sightings ...sighting) votequorum.State {
	var reports []votequorum.Report
	for _, s := range sightings {
		reports = append(reports, s.report(file))
	}
	return votequorum.Observe(reports).Install(file, listedIn(file)...)
}

func listedIn(file *votequorum.File) []votequorum.ID {
	var ids []votequorum.ID
	for _, n := range file.Config().Nodes {
		ids = append(ids, n.ID)
	}
	return ids
}

func TestObserveFindsThePartitions(t *testing.T) {
	quorate := func(members string) sighting { return sighting{members: members, expected: 5, quorate: true} }
	blocked := func(members string) sighting { return sighting{members: members, expected: 5} }

	for _, c := range []struct {
		name                string
		sightings           []sighting
		partitions, quorate string
	}{
		{"no report is no partition", nil, "[]", ""},
		{"members that have not reported are like one that has", []sighting{quorate("2 3 1")}, "[[1 2 3]]", "123"},
		{"the order of the members does not matter", []sighting{blocked("2 1"), blocked("1 2")}, "[[1 2]]", ""},
		{"a larger partition comes first", []sighting{blocked("1"), blocked("4 5")}, "[[4 5] [1]]", ""},
		{"quorum counts before size", []sighting{blocked("1 2 3"), quorate("5")}, "[[5] [1 2 3]]", "5"},
		{"a node's own report counts first", []sighting{quorate("1 2 3"), blocked("3")}, "[[1 2] [3]]", "12"},
		{"a node is in only one partition", []sighting{quorate("1 2 3"), blocked("4 3")}, "[[1 2 3] [4]]", "123"},
		{"members can disagree on quorum", []sighting{blocked("1 2 3"), quorate("2 1 3")}, "[[1 2 3]]", "23"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := observe(newFile(t, "1 1 1 1 1", ""), c.sightings...)
			if got := fmt.Sprint(s.Partitions()); got != c.partitions {
				t.Errorf("the partitions are %s, want %s", got, c.partitions)
			}
			if got := describe([]votequorum.State{s}); got != c.quorate {
				t.Errorf("quorum is on %q, want %q", got, c.quorate)
			}
		})
	}
}

func TestObserveKeepsTheVotesInForce(t *testing.T) {
	report := sighting{members: "1 2", expected: 4}.report(newFile(t, "1 1 1", ""))
	report.Status.Members[1].Votes, report.Status.Highest, report.Status.Quorum = 2, 7, 4

	s := votequorum.Observe([]votequorum.Report{report})
	if got, want := s.Tally(1), (quorum.Tally{Votes: 3, Expected: 7, Quorum: 4}); got != want || s.VotesOf(2) != 2 {
		t.Errorf("got %+v with %d votes on node 2, want %+v with 2", got, s.VotesOf(2), want)
	}
}

func TestObserveCountsADeviceThatTheFileNoLongerHas(t *testing.T) {
	s := observe(newFile(t, "1 1", ""), sighting{members: "1 2", expected: 3, quorate: true, qdevice: "A,V,NMW", runsDevice: true})
	if got := s.Tally(1).Votes; got != 3 {
		t.Errorf("got %d votes, want 3", got)
	}
}

// What Observe has inferred shows in the events that follow.
func TestObserveInfersWhatDecidesLaterEvents(t *testing.T) {
	const (
		pair, three, four   = "1 1", "1 1 1", "1 1 1 1"
		tieBreaker, breaker = "auto_tie_breaker: 1", "AutoTieBreaker"
		voting, notVoting   = "A,V,NMW", "A,NV,NMW"
	)
	type keys = map[string]string

	for _, c := range []struct {
		name, votes, settings string
		seen                  sighting
		events, want          string
	}{
		{"two_node comes from the flags", pair, "", sighting{members: "1 2", expected: 2, quorate: true, flags: "2Node"}, "stop 2", "1"},
		{"and not from the file", pair, "two_node: 1", sighting{members: "1 2", expected: 2, quorate: true}, "stop 2", ""},
		{"lowered expected votes stay", "1 1 1 1 1", "", sighting{members: "1 2 3", expected: 3, quorate: true}, "stop 3", "12"},
		{"last_man_standing comes from the flags", four, "",
			sighting{members: "1 2 3 4", expected: 4, quorate: true, flags: "LastManStanding"}, "stop 4; window; stop 3", "12"},

		{"a node without quorum waits for all", three, "wait_for_all: 1",
			sighting{members: "1 2", expected: 3, flags: "WaitForAll"}, "reload 1", ""},
		{"unless cmap says that its wait is over", three, "wait_for_all: 1",
			sighting{members: "1 2", expected: 3, flags: "WaitForAll", cmap: keys{"wait_for_all_status": "0"}}, "reload 1", "12"},
		{"a node with quorum does not wait", three, "wait_for_all: 1",
			sighting{members: "1 2 3", expected: 3, quorate: true, flags: "WaitForAll"}, "stop 3", "12"},
		{"a wait that came with two_node ends with it", pair, "two_node: 1",
			sighting{members: "1", expected: 2, flags: "2Node WaitForAll"}, "install 2 1; reload 1", "1"},
		{"a wait that the file asks for does not", pair, "two_node: 1, wait_for_all: 1",
			sighting{members: "1", expected: 2, flags: "2Node WaitForAll"}, "install 2 1; reload 1", ""},

		{"the lowest member wins a tie", four, tieBreaker,
			sighting{members: "2 3 4", expected: 4, quorate: true, flags: breaker}, "join 2 4", "24"},
		{"or the highest", four, tieBreaker + ", auto_tie_breaker_node: highest",
			sighting{members: "1 2 3", expected: 4, quorate: true, flags: breaker}, "join 1 3", "13"},
		{"cmap names the tie breaker before the file does", four, tieBreaker,
			sighting{members: "1 2 3 4", expected: 4, quorate: true, flags: breaker, cmap: keys{"quorum.auto_tie_breaker_node": "3"}}, "join 1 2", "34"},
		{"cmap has the lowest id of the last majority", four, tieBreaker,
			sighting{members: "2", expected: 4, flags: breaker, cmap: keys{"lowest_node_id": "1"}}, "start 3; join 2 3", ""},
		{"without cmap a minority may win a tie", four, tieBreaker,
			sighting{members: "2", expected: 4, flags: breaker}, "start 3; join 2 3", "2"},
		{"a node that never had a majority wins none", four, tieBreaker,
			sighting{members: "1", expected: 4, flags: breaker, cmap: keys{"this_node_id": "1"}}, "start 2; join 1 2", ""},
		{"half of the votes without quorum have lost the tie", four, tieBreaker,
			sighting{members: "3 4", expected: 4, flags: breaker}, "reload 3", ""},
		{"also if the tie breaker lists them", four, tieBreaker + ", auto_tie_breaker_node: 1 3",
			sighting{members: "3 4", expected: 4, flags: breaker}, "reload 3", ""},
		{"half of the votes with quorum have won it", four, tieBreaker + ", auto_tie_breaker_node: 1 3",
			sighting{members: "3 4", expected: 4, quorate: true, flags: breaker}, "reload 3", "34"},
		{"odd votes have only suspended the tie breaker", three, tieBreaker,
			sighting{members: "1 2 3", expected: 3, quorate: true}, "install 1 1 2; reload 1; settle; join 1 2", "12"},
		{"with even votes it was never on", four, tieBreaker,
			sighting{members: "1 2 3 4", expected: 4, quorate: true}, "reload 1; join 1 2", ""},

		{"a device that votes goes on", pair, ffsplit, sighting{members: "1 2", expected: 3, quorate: true, qdevice: voting}, "stop 2", "1"},
		{"one that does not has lost the arbiter", pair, ffsplit,
			sighting{members: "1 2", expected: 3, quorate: true, qdevice: notVoting}, "stop 2", ""},
		{"also with lms", three, lms, sighting{members: "1", expected: 5, qdevice: notVoting}, "start 2; join 1 2", ""},
		{"unless it is known to be connected", pair, ffsplit,
			sighting{members: "1 2", expected: 3, quorate: true, qdevice: notVoting, reachesArbiter: true}, "stop 2", "1"},
		{"or ffsplit has no partition to vote for", four, ffsplit,
			sighting{members: "1", expected: 5, qdevice: notVoting}, "start 2; join 1 2", "1"},
		{"a device that is not alive stays silent", pair, ffsplit,
			sighting{members: "1 2", expected: 3, quorate: true, qdevice: "NA,NV,NMW", reachesArbiter: true}, "stop 2", ""},
		{"unless its daemon is known to run", pair, ffsplit,
			sighting{members: "1 2", expected: 3, quorate: true, qdevice: "NR", runsDevice: true, reachesArbiter: true}, "join 1", "1"},
		{"a daemon can outlast its device", pair, "",
			sighting{members: "1 2", expected: 2, quorate: true, runsDevice: true, reachesArbiter: true},
			"install 1 1 with " + lms + "; reload 1; stop 2; settle", "1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			file := newFile(t, c.votes, c.settings)
			states := playFrom(t, []votequorum.State{observe(file, c.seen)}, listedIn(file), c.events)
			if got := describe(states); got != c.want {
				t.Errorf("after %q, quorum is on %q, want %q", c.events, got, c.want)
			}
		})
	}
}
