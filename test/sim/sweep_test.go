package sim_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"clusterctl/test/sim"
)

var (
	everyCase     = flag.Uint("every-case", 6007, "run one in so many cases of the sweep; -first shifts the sample")
	updatesStates = flag.Bool("update-states", false, "search for the states of the sweep, and write them to testdata/states.txt")
)

func TestSweep(t *testing.T) {
	known := readKnownFailures(t)
	cases := slices.DeleteFunc(sim.SweepCases(t, uint32(*everyCase), uint32(*first)), func(c sim.SweepCase) bool {
		return !strings.Contains(c.String(), *only)
	})

	var mu sync.Mutex
	totals := newWalkTotals()
	inParallel(t, len(cases), func(i int) (hasFailed bool) {
		var last sim.WalkOutcome
		cases[i].Run(t, func(o sim.WalkOutcome) bool {
			mu.Lock()
			defer mu.Unlock()
			totals.add(o)
			last = o
			return len(o.Troubles) == 0
		})
		return known.judge(t, fmt.Sprint(t.Name(), " ", cases[i]), last)
	})
	t.Logf("%d cases, %d walks\n%s", len(cases), totals.walks, totals)
}

// A change of the simulated corosync can add states. Only the first cluster is searched, unless the whole sweep runs.
func TestTheSweepHasAllStates(t *testing.T) {
	t.Parallel()
	clusters := sim.SweepClusters()
	if *everyCase > 1 && !*updatesStates {
		clusters = clusters[:1]
	}

	var found, saved strings.Builder
	for _, cluster := range clusters {
		for _, walk := range sim.FindStates(t, cluster) {
			fmt.Fprintln(&found, strings.TrimSpace(walk.String()))
		}
	}
	if *updatesStates {
		const head = "# A shortest walk to each class of states of the sweep, written by -update-states.\n"
		if err := os.WriteFile("testdata/states.txt", []byte(head+found.String()), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}

	for _, walk := range sim.SweepStates(t) {
		if slices.Contains(clusters, walk.Cluster) {
			fmt.Fprintln(&saved, strings.TrimSpace(walk.String()))
		}
	}
	if found.String() != saved.String() {
		t.Error("testdata/states.txt is out of date; run this test with -update-states")
	}
}

func TestARefusalHasTheStateOfTheMachines(t *testing.T) {
	t.Parallel()
	o := sim.RunWalk(t, parseWalk(t, "three 1: crash n3; -H n1 stop n2"), sim.WalkOptions{})
	if len(o.Refusals) != 1 {
		t.Fatalf("%d refusals, want 1", len(o.Refusals))
	}

	nodes := o.Refusals[0].Nodes
	if got := nodes["n1"].Runtime.Quorum.Total; got != 2 {
		t.Errorf("n1 counts %d votes, want 2", got)
	}
	if n3 := nodes["n3"]; n3.IsUp || n3.Conf == "" {
		t.Errorf("n3 is %+v, want it off and with its file", n3)
	}
}
