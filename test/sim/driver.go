package sim

import (
	"testing"
	"testing/synctest"
)

// drive builds the cluster on which a walk begins, in a bubble of its own, and passes it to play. A schedule is a walk whose
// only command is that of its scenario. trouble, which may be nil, hears of the world's broken promises from the start.
func drive(t *testing.T, o *WalkOutcome, trouble func(w *World, what string), play func(t *testing.T, w *walker)) {
	runner := startControlRunner(t)
	defer close(runner.requests)

	synctest.Test(t, func(t *testing.T) {
		sc, isKnown := findWalkCluster(o.Walk.Cluster)
		if !isKnown {
			t.Fatalf("no scenario %s", o.Walk.Cluster)
		}

		w := &walker{World: New(nodeNames(sc.Machines)...), sc: sc, o: o, runner: runner}
		if trouble != nil {
			w.Trouble = func(what string) { trouble(w.World, what) }
		}
		founder := &player{World: w.World, s: Schedule{Seed: o.Walk.Seed}, sc: sc}
		if err := founder.setUp(); err != nil {
			t.Fatal(err)
		}
		w.firstConf = founder.before

		w.Time(o.Walk.Seed)
		defer w.Close()
		w.startHA(sc.guests, o.Walk.Seed)
		play(t, w)
	})
}
