package planner_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"clusterctl/test/clustertest"
)

// These clusters survive the loss of any one member before the add, so they must after each of its steps.
func TestAClusterSurvivesAFailureAfterEachStepOfAnAdd(t *testing.T) {
	for _, size := range []struct{ before, after int }{{2, 3}, {2, 4}, {2, 5}, {3, 5}} {
		t.Run(fmt.Sprintf("from %d to %d nodes", size.before, size.after), func(t *testing.T) {
			for steps, isWholePlan := 1, false; !isWholePlan; steps++ {
				synctest.Test(t, func(t *testing.T) {
					isWholePlan = true // a fatal error ends the loop
					w := clustertest.Running(t, size.before, size.after, nil)
					p, err := w.PlanAdd(t, clustertest.NodeNames(size.before+1, size.after)...)
					if err != nil {
						t.Fatal(err)
					}
					total := len(p.Steps)
					p.Steps = p.Steps[:steps]
					w.MustRun(t, p, nil)
					w.Settle()

					w.Trouble = nil
					w.Die("n2")
					w.Settle()
					if q := w.Machine("n1").Runtime().Quorum; !q.Quorate {
						t.Errorf("n1 has no quorum if n2 fails after step %s: %+v", p.Steps[steps-1].ID, q)
					}
					isWholePlan = steps == total
				})
			}
		})
	}
}
