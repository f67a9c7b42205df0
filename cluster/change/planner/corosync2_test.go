package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func waitForAll(f *corosyncconf.File) error {
	return f.Root().Section("quorum").Set("wait_for_all", "1")
}

// Where wait_for_all is in force a reload up to 3.0.3 costs quorum while a vote
// is away.
func TestAReloadThatWaitsForAllIsRefusedWhileAVoteIsAway(t *testing.T) {
	tests := []struct {
		name    string
		version node.Version
		edit    func(*corosyncconf.File) error
		refused bool
	}{
		{"3.0.3", node.Version{Major: 3, Minor: 0, Patch: 3}, waitForAll, true},
		{"2.4.5", node.Version{Major: 2, Minor: 4, Patch: 5}, waitForAll, true},
		{"3.0.3 without wait_for_all", node.Version{Major: 3, Minor: 0, Patch: 3}, nil, false},
		{"3.0.4", node.Version{Major: 3, Minor: 0, Patch: 4}, waitForAll, false},
		{"2.4.6", node.Version{Major: 2, Minor: 4, Patch: 6}, waitForAll, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, 4, 5, tt.edit).Install(tt.version)
			w.Lose("n4")
			p, err := w.PlanAdd(t, "n5")
			if !tt.refused {
				if err == nil {
					err = w.CarryOut(t, p)
				}
				if err != nil {
					t.Fatal(err)
				}
				return
			}
			want := fmt.Sprintf("cannot add n5 to the nodelist without losing quorum: with wait_for_all, "+
				"corosync %s requires all votes after a reload (3 of 4 present)", tt.version)
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("want %q, got %v", want, err)
			}
			// Without the one that is away there is nothing to wait for.
			if p, err = dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n4"}, Offline: true}, w.View(t)); err == nil {
				err = w.CarryOut(t, p)
			}
			if err != nil {
				t.Fatal(err)
			}
			w.SettledOn(t, "n1", "n2", "n3")
		})
	}
}

// wait_for_all, which two_node brings, stays in force on nodes that were started
// with it, whatever the file says later.
func TestAReloadWaitsForAllAsItWasAtTheStart(t *testing.T) {
	w := clustertest.Running(t, 2, 4, nil).Install(node.Version{Major: 3, Minor: 0, Patch: 3})
	p, err := w.PlanAdd(t, "n3")
	if err == nil {
		err = w.CarryOut(t, p)
	}
	if err != nil {
		t.Fatal(err)
	}
	if clustertest.Parsed(w.Machine("n1").Running()).Quorum.WaitForAll {
		t.Fatal("wait_for_all is in the file")
	}
	w.Lose("n2")
	if _, err := w.PlanAdd(t, "n4"); !slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool { return p.Code == problem.CodeQuorum }) {
		t.Errorf("want it refused for quorum, got %v", err)
	}
}

// A member that dies after the plan was made keeps a reload that waits for all
// from being asked for.
func TestAReloadThatWaitsForAllIsNotAskedForWhenAVoteGoesAway(t *testing.T) {
	for version, costs := range map[node.Version]bool{{Major: 3, Minor: 0, Patch: 3}: true, {Major: 3, Minor: 0, Patch: 4}: false} {
		t.Run(fmt.Sprint(version), func(t *testing.T) {
			w := clustertest.Running(t, 3, 4, waitForAll).Install(version)
			w.Trouble = nil
			p, err := w.PlanAdd(t, "n4")
			if err != nil {
				t.Fatal(err)
			}
			w.Machine("n1").Fail = func(note node.Note, op op.Op) error {
				if note.Step == "swap-1" && note.Phase == node.Doing && w.Machine("n3").Active("corosync") {
					w.Machine("n3").Stop("corosync")
				}
				return nil
			}
			err = w.CarryOut(t, p)
			if err == nil || strings.Contains(err.Error(),
				"reloading corosync now would cause a loss of quorum: 2 of 3 votes present, 3 required") != costs {
				t.Errorf("refused for quorum: want %t, got %v", costs, err)
			}
		})
	}
}

// Before 3.1.0 corosync does not say how a reload went: a node that could not
// read its file is told by the version that it runs.
func TestAReloadThatDidNotHappenIsSeenBefore31(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := clustertest.Running(t, 3, 4, nil).Install(node.Version{Major: 3, Minor: 0, Patch: 4})
		w.Trouble = nil
		p, err := w.PlanAdd(t, "n4")
		if err != nil {
			t.Fatal(err)
		}
		w.Machine("n1").Fail = func(note node.Note, _ op.Op) error {
			if note.Step == "reload-1" && note.Phase == node.Doing {
				w.WriteConf("totem {\n", "n2")
			}
			return nil
		}
		const want = "n2: timed out after 3s waiting for corosync to load config_version 2: the running config_version is 1 instead of 2"
		if err := w.CarryOut(t, p); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	})
}

// udpu is the transport of a corosync 2, which encrypts with it.
func udpu(f *corosyncconf.File) error { return f.Root().Section("totem").Set("transport", "udpu") }

func TestCorosync2TakesANewKeyOnlyWhenItStarts(t *testing.T) {
	w := clustertest.Running(t, 3, 3, udpu).Install(node.Version{Major: 2, Minor: 4, Patch: 6})
	_, err := dryrun.RotateKey(clustertest.Key, w.View(t))
	if want := "corosync 2.4.6 cannot load a new key without a restart"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("key rotate: want %q, got %v", want, err)
	}
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, NewKey: clustertest.Key}, w.View(t))
	if err == nil {
		err = w.CarryOut(t, p)
	}
	if err != nil {
		t.Fatal(err)
	}
	if want := "the authkey known to n3 will not be rotated: " +
		"corosync 2.4.6 cannot load a new key without a restart"; !strings.Contains(p.Notes.Error(), want) {
		t.Errorf("delnode: want the warning %q, got %v", want, p.Notes)
	}
	w.SettledOn(t, "n1", "n2")
}
