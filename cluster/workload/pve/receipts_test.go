package pve_test

import (
	"slices"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func TestDelnodeForgetsTheGuestsThatWereToReturn(t *testing.T) {
	for name, c := range map[string]struct {
		isDead, isDrained bool
		want              string // the words of the Op
	}{
		"not drained": {},
		"drained":     {isDrained: true, want: "3 vm:200"},
		"dead":        {isDead: true, want: "3 vm:200"},
	} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.WithPVE(t, 4, 4)
			if c.isDead {
				w.Lose("n3")
			}
			v := w.View(t)
			v.Nodes[1].Facts.PVE.Displaced = []string{"vm:200"}
			if c.isDrained {
				w.Machine("n3").SetFile(op.DisplacedPath, "vm:300\n")
				v.Nodes[2].Facts.PVE.Displaced = []string{"vm:300"}
			}
			p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, Offline: c.isDead}, v)
			w.MustRun(t, p, err)
			got := ""
			if i := slices.IndexFunc(p.Steps, func(s node.Step) bool { return s.Do.HasOp(op.KindForgetHomes) }); i >= 0 {
				got = p.Steps[i].Do.Ops[0].Name
				if p.Steps[i-1].CommitPoint == "" {
					t.Error("a rollback could bring the node back without its receipts")
				}
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if n3 := w.Machine("n3"); c.isDrained && (n3.File(op.DisplacedPath) != "" || n3.File(op.DisplacedPath+".bak") == "") {
				t.Error("the node's list is not set aside")
			}
		})
	}
}
