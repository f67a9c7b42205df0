package doctor_test

import (
	"strings"
	"testing"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/test/clustertest"
)

// A removal that has missed n1 leaves the same files as an addition that has reached only n1.
func TestANodeIsNotAddedAgainIfTheShorterFileIsNewer(t *testing.T) {
	for _, isRemoval := range []bool{false, true} {
		v := halfAdded(t).ExaminedView(t)
		for _, f := range v.ReachedFacts() {
			f.Symptoms.ConfTime = time.Unix(1e9, 0)
			if hasShorterFile := f.Node == "n2" || f.Node == "n3"; hasShorterFile == isRemoval {
				f.Symptoms.ConfTime = time.Unix(2e9, 0)
			}
		}

		causes := doctor.Diagnose(v)
		repair := doctor.PlanRepair(t.Context(), v, nil, causes)
		hasCommands := len(howto.Of(repair.Steps().UsualWay()...).Commands()) > 0
		if causes[0].Code != problem.CodeHalfDone || hasCommands == isRemoval {
			t.Errorf("removal %v: the cause is %s, and the repair:\n%s", isRemoval, causes[0].Code, repair.Steps())
		}
	}
}

// Nothing tells which resources a Pacemaker still has while it shuts down.
func TestANodeIsNotKilledWhilePacemakerShutsDown(t *testing.T) {
	for state, wantKill := range map[string]bool{"inactive": true, "deactivating": false} {
		w := halfAdded(t)
		if err := w.Machine("n4").Start("corosync"); err != nil {
			t.Fatal(err)
		}
		w.Settle()
		v := w.ExaminedView(t)
		v.Node("n4").Facts.Units["pacemaker"] = node.Unit{Loaded: true, Active: state}

		if _, step := nextFix(t, w, v); (step == "kill") != wantKill {
			t.Errorf("Pacemaker is %s, and the first step is %q", state, step)
		}
	}
}

// halfAdded returns three nodes of which only n1 lists n4. That has the files of n1.
func halfAdded(t *testing.T) *clustertest.World {
	w := clustertest.Running(t, 3, 4, nil)
	w.Trouble = nil
	clustertest.Replacing(w, "nodelist {", "nodelist {\nnode {\nname: n4\nnodeid: 4\nring0_addr: 10.0.0.4\nring1_addr: 10.0.1.4\n}", "n1")
	for _, path := range []string{node.ConfPath, node.KeyPath} {
		w.Machine("n4").SetFile(path, w.Machine("n1").File(path))
	}
	return w
}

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
			w.Machine("n4").SetFile(node.KeyPath, strings.Repeat("x", node.MinKeySize))
		}, false},
		"removed later": {func(w *clustertest.World) {
			clustertest.Replacing(w, "config_version: ", "config_version: 7", "n2", "n3")
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := halfAdded(t)
			c.change(w)

			client := &cluster.Client{Connector: &connect.Connector{Connect: w.Admin.Connect}}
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
