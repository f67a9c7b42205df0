package sim_test

import (
	"cmp"
	"strings"
	"testing"

	"clusterctl/test/sim"
)

// There are no faults here: the random schedules add those.
func TestGuestsEndAsTheirOwnersWant(t *testing.T) {
	t.Parallel()
	count, completed := cmp.Or(*seeds, 4), 0
	for i := range count {
		s := sim.Schedule{Scenario: "pve-guests-owners", Seed: *first + i, Verb: []string{"undo", "resume"}[i/2%2]}
		o := sim.Run(t, s)
		if fails(t, s, o); t.Failed() {
			return
		}
		if strings.HasSuffix(o.Log[0], ": <nil>") {
			completed++
		}
	}
	t.Logf("%d of %d runs went through without a pause", completed, count)
}
