package planner_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// edited is a configuration with a token of 5 s, and another version unless 0.
func edited(t *testing.T, text string, version uint64) string {
	t.Helper()
	f, err := corosyncconf.Parse("", []byte(text))
	if err == nil {
		err = f.Root().Section("totem").Set("token", "5000")
	}
	if err == nil && version > 0 {
		err = f.SetConfigVersion(version)
	}
	if err != nil {
		t.Fatal(err)
	}
	return string(f.Bytes())
}

func TestSyncGivesEachNodeWhatTheClusterRuns(t *testing.T) {
	tests := map[string]struct {
		before func(t *testing.T, w *clustertest.World, base string)
		from   string
		reload bool   // one is needed
		token  string // that all have in the end; "" for none
	}{
		"a stopped node that is behind": {
			before: func(t *testing.T, w *clustertest.World, base string) {
				w.Machine("n3").Stop("corosync")
				w.WriteConf(edited(t, base, 2), "n1", "n2")
				w.Machine("n1").Reload()
			},
			token: "5000",
		},
		"a stopped node that is ahead": {
			before: func(t *testing.T, w *clustertest.World, base string) {
				w.Machine("n3").Stop("corosync")
				w.Machine("n3").SetFile(node.ConfPath, edited(t, base, 9))
			},
		},
		"a member whose file was edited": {
			before: func(t *testing.T, w *clustertest.World, base string) {
				w.Machine("n2").SetFile(node.ConfPath, edited(t, base, 2))
			},
		},
		"a member whose file is the one that is wanted": {
			before: func(t *testing.T, w *clustertest.World, base string) {
				w.Machine("n2").SetFile(node.ConfPath, edited(t, base, 2))
			},
			from: "n2", reload: true, token: "5000",
		},
		"a file of the same version that is wanted": {
			before: func(t *testing.T, w *clustertest.World, base string) {
				w.Machine("n2").SetFile(node.ConfPath, edited(t, base, 0))
			},
			from: "n2", reload: true, token: "5000",
		},
		"members that run two versions": {
			before: func(t *testing.T, w *clustertest.World, base string) {
				w.WriteConf(edited(t, base, 2), "n1", "n2")
				w.Machine("n1").Reload()
				w.Machine("n3").SetFile(node.ConfPath, edited(t, base, 2))
			},
			reload: true, token: "5000",
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			w.Trouble = func(trouble string) {
				if !strings.Contains(trouble, "another one of this version") { // as the hand made it
					t.Errorf("quorum: %s", trouble)
				}
			}
			tt.before(t, w, w.Machine("n1").Running())
			p, err := dryrun.SyncConf(planner.SyncSpec{From: tt.from}, w.View(t), clustertest.Key)
			if err != nil {
				t.Fatal(err)
			}
			reloads := 0
			for _, s := range p.Steps {
				if s.Class == node.ClassReload {
					reloads++
				}
			}
			if want := map[bool]int{true: 1}[tt.reload]; reloads != want {
				t.Errorf("%d reloads, want %d", reloads, want)
			}
			if err := w.CarryOut(t, p); err != nil {
				t.Fatal(err)
			}
			first := w.Machine("n1").File(node.ConfPath)
			for _, m := range w.Machines() {
				if m.File(node.ConfPath) != first {
					t.Errorf("%s has another file", m.Name())
				}
				if running, want := clustertest.Parsed(m.Running()).Totem.ConfigVersion, clustertest.Parsed(first).Totem.ConfigVersion; m.Active("corosync") && running != want {
					t.Errorf("%s runs version %d of %d", m.Name(), running, want)
				}
			}
			if got := strings.Contains(first, "token: 5000"); got != (tt.token != "") {
				t.Errorf("the file is the wrong one:\n%s", first)
			}
			again, err := dryrun.SyncConf(planner.SyncSpec{}, w.View(t), clustertest.Key)
			if err != nil || len(again.Steps) != 0 {
				t.Errorf("a second sync: %v, %d steps", err, len(again.Steps))
			}
		})
	}
}

func TestSyncPutsTheKey(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Machine("n3").Stop("corosync")
	w.Machine("n3").SetFile(node.KeyPath, "an old one")
	p, err := dryrun.SyncConf(planner.SyncSpec{}, w.View(t), clustertest.Key)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	if w.Machine("n3").File(node.KeyPath) != string(clustertest.Key) {
		t.Error("n3 does not have the cluster's key")
	}
}

func TestSyncDoesNotGuess(t *testing.T) {
	tests := map[string]struct {
		before func(t *testing.T, w *clustertest.World, base string)
		from   string
		want   problem.Code
	}{
		"every file was edited": {
			before: func(t *testing.T, w *clustertest.World, base string) {
				w.WriteConf(edited(t, base, 2), "n1", "n2", "n3")
			},
			want: problem.CodeConfigPending,
		},
		"two files under the version that runs": {
			before: func(t *testing.T, w *clustertest.World, base string) {
				w.Machine("n2").SetFile(node.ConfPath, edited(t, base, 0))
			},
			want: problem.CodeConfigDrift,
		},
		"no such node": {
			before: func(*testing.T, *clustertest.World, string) {},
			from:   "n9", want: problem.CodeNoSuchNode,
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			w.Trouble = nil
			tt.before(t, w, w.Machine("n1").Running())
			_, err := dryrun.SyncConf(planner.SyncSpec{From: tt.from}, w.View(t), clustertest.Key)
			var ps problem.Problems
			if !errors.As(err, &ps) || len(ps) != 1 || ps[0].Code != tt.want {
				t.Errorf("got %v, want one problem %s", err, tt.want)
			}
		})
	}
}

func TestSyncDoesNotChooseBetweenTwoSidesWithQuorum(t *testing.T) {
	w := clustertest.Running(t, 2, 2, func(f *corosyncconf.File) error { return f.SetTwoNode(true) })
	w.Trouble = nil // it is a split brain
	w.Machine("n2").Side(1)
	w.Settle()
	w.WriteConf(edited(t, w.Machine("n2").Running(), 0), "n2")
	w.Machine("n2").Reload()
	_, err := dryrun.SyncConf(planner.SyncSpec{}, w.ViewWithoutQuorum(), clustertest.Key)
	if err == nil || !strings.Contains(err.Error(), "n1 and n2 are both quorate, but have different corosync.conf files") {
		t.Errorf("got %v", err)
	}
	w.Machine("n2").Side(0)
	w.Settle()
	p, err := dryrun.SyncConf(planner.SyncSpec{From: "n2"}, w.ViewWithoutQuorum(), clustertest.Key)
	if w.MustRun(t, p, err); !strings.Contains(w.Machine("n1").File(node.ConfPath), "token: 5000") {
		t.Error("after the remedy, n1 lacks the file of n2")
	}
}

func TestSyncDoesNotReloadWhatAReloadDoesNotDo(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Machine("n2").SetFile(node.ConfPath, strings.Replace(edited(t, w.Machine("n1").Running(), 2), "token: 5000", "link_mode: active", 1))
	_, err := dryrun.SyncConf(planner.SyncSpec{From: "n2"}, w.View(t), clustertest.Key)
	if !slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool { return p.Code == problem.CodeNeedsRestart }) {
		t.Errorf("got %v", err)
	}
}

func TestSyncDoesNotGuessWhichKeyIsRight(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Machine("n1").SetFile(node.KeyPath, strings.Repeat("x", 256))
	nodes := w.Nodes()
	defer connect.CloseAll(nodes)
	if _, err := planner.SyncKey(t.Context(), planner.SyncSpec{}, w.View(t), nodes); len(problem.ProblemsOf(err)) == 0 {
		t.Error("the key of the first member is taken")
	}
	if k, err := planner.SyncKey(t.Context(), planner.SyncSpec{From: "n2"}, w.View(t), nodes); err != nil || string(k) != string(clustertest.Key) {
		t.Errorf("the key of n2: %v", err)
	}
}

func TestSyncDoesNotMistakeAnUnreadKeyForADifferentOne(t *testing.T) {
	for name, tt := range map[string]struct {
		from, unread, stopped string
	}{
		"a member":                        {unread: "n3"},
		"a member that has to reload":     {from: "n2", unread: "n3"},
		"a member, with a stopped source": {from: "n2", unread: "n3", stopped: "n2"},
		"a stopped source":                {from: "n2", unread: "n2", stopped: "n2"},
	} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			w.Machine("n2").SetFile(node.ConfPath, edited(t, w.Machine("n1").Running(), 2))
			if tt.stopped != "" {
				w.Machine(tt.stopped).Stop("corosync")
				w.Settle()
			}
			v := w.View(t)
			n := &v.Nodes[slices.Index([]string{"n1", "n2", "n3"}, tt.unread)]
			n.Facts = clustertest.WithUnreadKey(t, n.Facts)
			nodes := w.Nodes()
			defer connect.CloseAll(nodes)

			spec := planner.SyncSpec{From: tt.from}
			key, err := planner.SyncKey(t.Context(), spec, v, nodes)
			if err == nil {
				_, err = dryrun.SyncConf(spec, v, key)
			}

			ps := problem.ProblemsOf(err).Errors()
			if len(ps) != 1 || ps[0].Node != tt.unread || !strings.Contains(ps[0].Message, "sha256sum failed") {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestASyncThatFailsLeavesOneVersionRunning(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Machine("n2").SetFile(node.ConfPath, edited(t, w.Machine("n1").Running(), 2))
	p, err := dryrun.SyncConf(planner.SyncSpec{From: "n2"}, w.View(t), clustertest.Key)
	if err != nil {
		t.Fatal(err)
	}
	w.Machine("n3").Fail = func(note node.Note, o op.Op) error {
		if note.Phase == node.Doing && o.Kind == op.KindPutFile {
			return errors.New("disk full")
		}
		return nil
	}
	was := w.State()
	var undone *operation.UndoneError
	if err := w.CarryOut(t, p); !errors.As(err, &undone) {
		t.Fatalf("got %v", err)
	}
	for what, now := range w.State() {
		if was[what] != now {
			t.Errorf("%s is not what it was", what)
		}
	}
}

func TestHistoryTellsWhoWroteWhat(t *testing.T) {
	w := clustertest.Running(t, 3, 4, nil)
	first := w.Machine("n1").Running()
	p, err := w.PlanAdd(t, "n4")
	if err != nil {
		t.Fatal(err)
	}
	p.Command = "clusterctl add n4"
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	added := w.Machine("n1").Running()
	byHand := edited(t, added, clustertest.Parsed(added).Totem.ConfigVersion+1)
	w.WriteConf(byHand, "n1", "n2", "n3", "n4")
	w.Machine("n1").Reload()
	p, err = dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n4"}}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	p.Command = "clusterctl delnode n4"
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	nodes := w.Nodes()
	defer connect.CloseAll(nodes)
	all, err := planner.History(t.Context(), w.View(t), nodes)
	if err != nil {
		t.Fatal(err)
	}
	who := map[string]string{}
	for _, c := range all {
		who[string(c.Text)] = c.Command
		if c.Current != (string(c.Text) == w.Machine("n1").Running()) {
			t.Errorf("version %d current: %t", c.Version, c.Current)
		}
		if found, err := planner.FindVersion(all, c.Label(all)); err != nil || found.Hash != c.Hash {
			t.Errorf("%s does not find version %d: %v", c.Label(all), c.Version, err)
		}
	}
	for text, want := range map[string]string{
		first: "", byHand: "", w.Machine("n1").Running(): "clusterctl delnode n4",
	} {
		if got, ok := who[text]; !ok || got != want {
			t.Errorf("the file of version %d: kept %t, written by %q, want %q", clustertest.Parsed(text).Totem.ConfigVersion, ok, got, want)
		}
	}
	if _, err := planner.FindVersion(all, "999"); err == nil {
		t.Error("a version that never was is found")
	}
}

func TestSyncOfAStoppedClusterGivesAnEditedFileItsOwnVersion(t *testing.T) {
	for written, want := range map[uint64]uint64{1: 2, 7: 7} {
		w := clustertest.Running(t, 3, 3, nil)
		w.Trouble = func(string) {} // the cluster is stopped and edited by hand
		old := w.Machine("n1").Running()
		for _, m := range w.Machines() {
			m.Stop("corosync")
		}
		w.Lose("n3")
		w.Machine("n1").SetFile(node.ConfPath, edited(t, old, written))
		p, err := dryrun.SyncConf(planner.SyncSpec{From: "n1"}, w.ViewWithoutQuorum(), clustertest.Key)
		w.MustRun(t, p, err)
		for _, name := range []string{"n1", "n2"} {
			if got := w.Machine(name).File(node.ConfPath); got != edited(t, old, want) {
				t.Errorf("%s lacks the edited file as version %d:\n%s", name, want, got)
			}
		}
		if p, err = dryrun.SyncConf(planner.SyncSpec{From: "n1"}, w.ViewWithoutQuorum(), clustertest.Key); err != nil || len(p.Steps) > 0 {
			t.Errorf("a second sync: %v, %+v", err, p)
		}
	}
}

// A new version would leave offline nodes behind, although none could have joined with the broken file.
func TestSyncOfAStoppedClusterRepairsABrokenFileUnderItsVersion(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = func(string) {} // the cluster is stopped and edited by hand
	good := w.Machine("n1").Running()
	for _, m := range w.Machines() {
		m.Stop("corosync")
	}
	w.Machine("n2").SetFile(node.ConfPath, strings.Replace(edited(t, good, 0), "token: 5000", "token: soon", 1))
	p, err := dryrun.SyncConf(planner.SyncSpec{From: "n1"}, w.ViewWithoutQuorum(), clustertest.Key)
	if w.MustRun(t, p, err); w.Machine("n2").File(node.ConfPath) != good {
		t.Errorf("n2 has:\n%s", w.Machine("n2").File(node.ConfPath))
	}
}
