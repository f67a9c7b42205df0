package quorumcheck_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/internal/quorumcheck"
	"clusterctl/internal/op"
	"clusterctl/internal/votequorum"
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
