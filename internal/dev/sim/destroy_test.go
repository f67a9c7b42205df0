package sim_test

import (
	"testing"

	"clusterctl/cluster"
)

func TestAnExportCreatesADestroyedClusterAgain(t *testing.T) {
	eachPair(t, nil, func(a *applier) {
		a.mustApply(a.to)
		c, ctx := a.newClient()
		v, err := c.Look(ctx, seedsOf(a.anchor))
		if err != nil {
			a.t.Fatal(err)
		}
		file, _ := v.Export(nil)
		exported, err := file.YAML()
		if err != nil {
			a.t.Fatal(err)
		}
		if _, err := c.Destroy(ctx, seedsOf(a.anchor), cluster.DestroySpec{Name: "prod"}); err != nil {
			a.t.Fatalf("destroy: %v", err)
		}
		if _, err := a.apply(string(exported), a.checkForecast); err != nil {
			a.t.Fatalf("apply: %v, of\n%s", err, exported)
		}
		a.mustBeDone(a.to)
	})
}
