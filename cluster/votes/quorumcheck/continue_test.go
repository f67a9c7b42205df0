package quorumcheck_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node/op"
	"clusterctl/cluster/votes/quorumcheck"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/quorum"
)

func TestContinueBeginsWhereEarlierActsEnded(t *testing.T) {
	cluster := observe(t, "1 1 1", "n1 n2 n3")
	states, found := cluster.Continue(planOf(), cluster.After(planOf(), stop("n3")), reload("n1"), stop("n2"))
	if losses := found.Of(quorumcheck.LosesQuorum); outcome(cluster, states) != "n1" || len(losses) != 1 || losses[0].Act != 1 {
		t.Errorf("got %q with %+v, want a loss on n1 in act 1", outcome(cluster, states), losses)
	}
}

func TestAChangeIsFragileOnlyIfItAddsARisk(t *testing.T) {
	giveVotes := func(member uint32, votes int) acts { return acts{on("n1", op.GiveVotes(member, votes))} }
	for _, c := range []struct {
		name          string
		size          int
		conf          string
		during, after acts
		want          bool
	}{
		{"nothing changes", 3, "1 1 1", nil, nil, false},
		{"a failure would cost quorum", 3, "1 1 1", acts{expect("n1", 4)}, nil, true},
		{"as it will afterwards", 3, "1 1 1", acts{expect("n1", 4)}, acts{expect("n1", 4)}, false},
		{"as it did before", 2, "1 1", giveVotes(1, 2), acts{put("n1 n2", "1 1 with "+twoNode), reload("n1")}, false},
		{"a split would give a second quorum", 2, "1 1", acts{put("n1 n2", "1 1 with "+twoNode), reload("n1")}, nil, true},
		{"the failure of one of many would cost quorum", 7, "1 1 1 1 1 1 1", giveVotes(7, 7), nil, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			names := span(1, c.size)
			cluster := observe(t, c.conf, names)
			after := func(played acts) []votequorum.State { return cluster.After(planFor(played), played...) }
			if got := quorumcheck.IsFragile(cluster.IDsOf(strings.Fields(names)), after(nil), after(c.during), after(c.after)); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestALargeChangeOfVotesHasDisjointQuorums(t *testing.T) {
	for _, c := range []struct {
		from, to string
		want     bool
	}{
		{"1 1 1", "2 1 1", false},
		{"2 1 1", "3 1 1", false},
		{"1 1 1", "3 1 1", true},
		{"1 1 3", "1 1 1", true},
		{"1 1 1 1 1 1 1 1 1", "1 1 1 1 1 1 1 1 2", false},
		{"1 1 1 1 1 1 1 1 1", "1 1 1 1 1 1 1 1 3", true},
		{"1 1 1 1 1 1 1 1 3", "1 1 1 1 1 1 1 1 1", true},
		{"1 1 with " + twoNode, "1 0 with " + twoNode, false}, // a split gives both quorum without the change
		{"1 1", "1 1 with " + twoNode, false},
		{"1 1 1", "1 1 0", false},
		{"1 1 1", "1 1 0 with " + twoNode, true},
		{"1 1 1 0 0", "1 1 1 1 1", true},
		{"1 1 1 1 0 0", "1 1 1 1 1 1", false},
		{"1 1 1 1 1 1 1 1 1", "1 1 1 1 1 1 1 0 0", true},
	} {
		names := span(1, len(parse(t, confText(c.from)).Config().Nodes))
		cluster := observe(t, c.from, names)
		change := acts{put(names, c.to)}
		installed := cluster.After(planFor(change), change...)
		if got := quorumcheck.HasDisjointQuorums(cluster.IDsOf(strings.Fields(names)), installed); got != c.want {
			t.Errorf("from %q to %q: got %t, want %t", c.from, c.to, got, c.want)
		}
	}
}

func TestTallyWithout(t *testing.T) {
	for _, c := range []struct {
		name, conf, layout, stopping string
		want                         quorum.Tally
	}{
		{"a vote to spare", "1 1 1", "n1 n2 n3", "n3", quorum.Tally{Votes: 2, Expected: 3, Quorum: 2, Quorate: true}},
		{"none to spare", "1 1 1", "n1 n2 n3", "n2 n3", quorum.Tally{Votes: 1, Expected: 3, Quorum: 2}},
		{"nobody stays", "1 1 1", "n1 n2 n3", "n1 n2 n3", quorum.Tally{Expected: 3, Quorum: 2}},
		{"another partition", "1 1 1", "n1 n2 | n3", "n3", quorum.Tally{Votes: 2, Expected: 3, Quorum: 2, Quorate: true}},
		{"no partition", "1 1 1", "stopped n1 n2 n3", "n3", quorum.Tally{}},
		{
			"the device votes", "1 1 with " + strings.Replace(ffsplit, "votes: 1, ", "", 1), "n1 n2", "n2",
			quorum.Tally{Votes: 2, Expected: 3, Quorum: 2, Quorate: true},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			partition, _, _ := strings.Cut(c.layout, "|")
			if got := observe(t, c.conf, c.layout).TallyWithout(strings.Fields(partition), strings.Fields(c.stopping)); got != c.want {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
		})
	}
}

func TestAColdStartAppliesTheFileAgain(t *testing.T) {
	for _, c := range []struct {
		conf, starting   string
		withDevice, want bool
	}{
		{"1 1 1", "n1 n2", false, true},
		{"1 1 1", "n1", false, false},
		{"1 1 1", "", false, false},
		{"1 1 with " + twoNode, "n1", false, false},
		{"1 1 with " + neverWait, "n1", false, true},
		{"1 1 with " + ffsplit, "n1", false, false},
		{"1 1 with " + ffsplit, "n1", true, true},
	} {
		if got := observe(t, c.conf, "n1 n2").HasQuorumAfterColdStart(strings.Fields(c.starting), c.withDevice); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

// n2 lowers the quorum before it hears that n3 has lost its vote.
func TestQuorumForAMomentIsASecondQuorum(t *testing.T) {
	change := acts{put("n1 n2 n3", "2 1 0"), reload("n1"), reload("n2")}
	if found := observe(t, "2 1 1", "n1 | n2 n3").Check(planFor(change), change...); len(found.Needing(quorumcheck.Refuse)) == 0 {
		t.Errorf("the winner reloads first: got %+v", found)
	}

	change[1], change[2] = change[2], change[1]
	if found := observe(t, "2 1 1", "n1 | n2 n3").Check(planFor(change), change...); len(found.Of(quorumcheck.SecondQuorum)) > 0 {
		t.Errorf("the loser reloads first: got %+v", found)
	}
}
