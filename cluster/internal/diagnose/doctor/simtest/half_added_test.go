package simtest

import (
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/internal/clustertest"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// Only n1 lists n4. That is an incomplete addition only if n4 has both files, and if the others have no newer one.
func TestOnlyAPreparedNodeIsHalfAdded(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*clustertest.World)
		want   bool
	}{
		"prepared": {func(*clustertest.World) {}, true},
		"with a higher version": {func(w *clustertest.World) {
			clustertest.Replacing(w, "config_version: ", "config_version: 7", "n1", "n4")
		}, true},
		"another key": {func(w *clustertest.World) {
			w.Machine("n4").SetFile(cluster.KeyPath, strings.Repeat("x", cluster.MinKeySize))
		}, false},
		"removed later": {func(w *clustertest.World) {
			clustertest.Replacing(w, "config_version: ", "config_version: 7", "n2", "n3")
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 4, nil)
			w.Trouble = nil
			clustertest.Replacing(w, "nodelist {", "nodelist {\nnode {\nname: n4\nnodeid: 4\nring0_addr: 10.0.0.4\nring1_addr: 10.0.1.4\n}", "n1")
			for _, path := range []string{cluster.ConfPath, cluster.KeyPath} {
				w.Machine("n4").SetFile(path, w.Machine("n1").File(path))
			}
			c.change(w)

			client := &cluster.Client{Connector: &cluster.Connector{Connect: w.Admin.Connect}}
			seeds := []node.PlanNode{{Name: "n2", Addresses: []string{"n2"}}}
			s, err := client.Status(t.Context(), seeds)
			if err != nil || s.Problems.HasCode(problem.CodeHalfDone, "n4") != c.want {
				t.Fatalf("status: %v, %+v", err, s)
			}
			if !c.want {
				return
			}

			left, err := client.Fix(t.Context(), seeds, cluster.FixHooks{})
			if s, _ = client.Status(t.Context(), seeds); err != nil || s.Quorum.Nodes != 4 || len(s.Problems) > 0 {
				t.Errorf("after the repair: %v, %v\n%s", err, s.Problems, clustertest.Describe(left))
			}
		})
	}
}
