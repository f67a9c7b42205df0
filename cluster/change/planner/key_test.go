package planner_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/access/local"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/quorum"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// victims are the nodes on which a step is tried to fail: where one node acts
// for all, the first, and it fails on the others too.
func victims(s node.Step) []string {
	if s.Do.One {
		return s.Do.Nodes[:1]
	}
	return s.Do.Nodes
}

func planRotate(t *testing.T, w *clustertest.World) *node.Plan {
	t.Helper()
	p, err := dryrun.RotateKey(clustertest.NewKey, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestRotateGivesEveryNodeTheNewKey(t *testing.T) {
	for n := 1; n <= 4; n++ {
		w := clustertest.Running(t, n, n, nil)
		if err := w.CarryOut(t, planRotate(t, w)); err != nil {
			t.Fatal(err)
		}
		w.SettledOn(t, clustertest.NodeNames(1, n)...)
		w.HaveKey(t, clustertest.NewKey, clustertest.NodeNames(1, n)...)
		if v, text := clustertest.Parsed(w.Machine("n1").Running()).Totem.ConfigVersion, w.Machine("n1").File(node.ConfPath); v != uint64(min(n, 2)+1) || strings.Contains(text, "miss_count_const") {
			t.Errorf("config_version is %d, and the file is\n%s", v, text)
		}
		if open := w.Open(); len(open) > 0 {
			t.Errorf("still open on %v", open)
		}
	}
}

// A member whose reload fails with the new key breaks the ring for all.
func TestRotateStopsBeforeTheSwapIfTheLastReloadHasFailed(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	stage, rt := planRotate(t, w).Steps[0], w.Machine("n2").Runtime()
	if missing := stage.Do.Postcondition.WhatIsMissing(rt); missing != "" {
		t.Fatal(missing)
	}
	failed, err := quorum.ParseCmap([]byte("config.reload_status (u32) = 2\n"))
	if err != nil {
		t.Fatal(err)
	}
	maps.Copy(rt.Cmap, failed)
	if missing := stage.Do.Postcondition.WhatIsMissing(rt); !strings.Contains(missing, "reload failed with error 2") {
		t.Errorf("the step %q misses %q", stage.What, missing)
	}
}

func TestRotateReachesNodesThatAreStopped(t *testing.T) {
	w := withN3Stopped(t)
	if err := w.CarryOut(t, planRotate(t, w)); err != nil {
		t.Fatal(err)
	}
	w.HaveKey(t, clustertest.NewKey, "n1", "n2", "n3")
	p, err := dryrun.Start(planner.ServiceSpec{Nodes: []string{"n3"}}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	w.SettledOn(t, "n1", "n2", "n3")
}

// Whatever single operation of a rotation fails on whatever node, and wherever
// it is killed and then undone, all have and use the old key.
func TestARotationIsTakenBackFromAnywhere(t *testing.T) {
	plan := planRotate(t, clustertest.Running(t, 3, 3, nil))
	for _, step := range plan.Steps {
		for _, victim := range victims(step) {
			for i, opened := range step.Do.Ops {
				for _, how := range []string{"fails", "killed"} {
					t.Run(fmt.Sprintf("%s of %s on %s, %s", opened.Kind, step.ID, victim, how), func(t *testing.T) {
						w := clustertest.Running(t, 3, 3, nil)
						before, content := w.State(), map[string]string{}
						for _, m := range w.Machines() {
							content[m.Name()] = m.File(node.ConfPath)
						}
						at := func(n node.Note, o op.Op) bool {
							return n == (node.Note{Phase: node.Doing, Step: step.ID}) && o == step.Do.Ops[i]
						}
						dead := false
						for _, m := range w.Machines() {
							m.Fail = func(n node.Note, o op.Op) error {
								if (m.Name() == victim || step.Do.One) && at(n, o) {
									if how == "killed" {
										dead = true
										w.Admin.Die()
									}
									return errors.New("it broke")
								}
								if dead {
									return errors.New("killed")
								}
								return nil
							}
						}
						err := w.CarryOut(t, planRotate(t, w))
						if _, undone := errors.AsType[*operation.UndoneError](err); !undone && how == "fails" {
							t.Fatalf("error is %T: %v", err, err)
						}
						if how == "killed" {
							w.NewAdmin()
							if err := w.Undo(t); err != nil {
								t.Fatal(err)
							}
						}
						w.HaveKey(t, clustertest.Key, "n1", "n2", "n3")
						w.SettledOn(t, "n1", "n2", "n3")
						w.SameButVersion(t, before, content)
					})
				}
			}
		}
	}
}

// A member that is started anew when it has the new key in place, and the others
// do not use it yet, is by itself; it comes back whether the rotation goes on or
// is taken back.
func TestAMemberThatStartsInTheMiddleOfARotationComesBack(t *testing.T) {
	// Where it is started, and what then becomes of the rotation.
	for _, tt := range []struct {
		step string
		op   op.Kind
		goes string
	}{{"reload-1", op.KindRereadKey, "on"}, {"reload-1", op.KindRereadKey, "back"}, {"swap-1", op.KindTestConf, "back"}} {
		t.Run(tt.step+", it goes "+tt.goes, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			w.Trouble = func(trouble string) {
				if !strings.HasPrefix(trouble, "n3 ") {
					t.Errorf("quorum: %s", trouble)
				}
			}
			n3 := w.Machine("n3")
			for _, m := range w.Machines() {
				m.Fail = func(n node.Note, o op.Op) error {
					if n != (node.Note{Phase: node.Doing, Step: tt.step}) || o.Kind != tt.op || m != n3 {
						return nil
					}
					n3.Stop("corosync")
					if err := n3.Start("corosync"); err != nil {
						return err
					}
					if tt.goes == "back" {
						return errors.New("it broke")
					}
					return nil
				}
			}
			err := w.CarryOut(t, planRotate(t, w))
			if (err == nil) != (tt.goes == "on") {
				t.Fatal(err)
			}
			w.HaveKey(t, map[string][]byte{"on": clustertest.NewKey, "back": clustertest.Key}[tt.goes], "n1", "n2", "n3")
			w.SettledOn(t, "n1", "n2", "n3")
		})
	}
}

func TestARotationIsNotBegunWhenAMemberHasGoneMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := clustertest.Running(t, 3, 3, nil)
		w.Machine("n1").Fail = func(_ node.Note, o op.Op) error {
			if o.Kind == op.KindCheckKeyReload {
				w.Machine("n3").Stop("corosync")
			}
			return nil
		}
		clustertest.NotRestored(t, w.CarryOut(t, planRotate(t, w))) // n3 stays stopped
		w.HaveKey(t, clustertest.Key, "n1", "n2", "n3")
		if v := clustertest.Parsed(w.Machine("n1").Running()).Totem.ConfigVersion; v != 1 {
			t.Errorf("it was reloaded: config_version is %d", v)
		}
	})
}

func TestRotateRefuses(t *testing.T) {
	everywhere := func(old, text string) func(*clustertest.World, *view.View) {
		return func(w *clustertest.World, _ *view.View) {
			for _, m := range w.Machines() {
				m.SetFile(node.ConfPath, strings.Replace(m.File(node.ConfPath), old, text, 1))
			}
			w.Restart()
		}
	}
	tests := []struct {
		name string
		edit func(*clustertest.World, *view.View)
		code problem.Code
		want string
	}{
		{"no encryption", everywhere("crypto_cipher: aes256\n    crypto_hash: sha256", "crypto_cipher: none\n    crypto_hash: none"), problem.CodeKeyUnused,
			"cluster traffic is not encrypted, so the authkey is not used; " +
				"To enable encryption, use the knet transport and set totem.crypto_cipher and totem.crypto_hash."},
		{"a key elsewhere", everywhere("totem {", "totem {\n    keyfile: /etc/secret"), problem.CodeKeyElsewhere,
			"totem.keyfile is set to /etc/secret, but clusterctl can only rotate /etc/corosync/authkey; " +
				"Replace the key manually on all nodes and reload corosync."},
		{"a key in the configuration", everywhere("totem {", "totem {\n    key: 0123456789"), problem.CodeKeyElsewhere,
			"the key is stored inline in corosync.conf (totem.key); " +
				"Move the key to /etc/corosync/authkey, then rotate it: clusterctl conf unset totem.key; clusterctl key rotate"},
		{"a corosync that cannot", func(_ *clustertest.World, v *view.View) {
			v.Nodes[1].Facts.Corosync = node.Version{Major: 3, Minor: 0, Patch: 4}
		}, problem.CodeVersion,
			"corosync 3.0.4 cannot load a new key without a restart; " +
				"To replace the key, first stop the whole cluster: clusterctl stop --all; Generate a new key on n2: corosync-keygen; " +
				"Then copy the key to all nodes and start the cluster: clusterctl conf sync --from n2; clusterctl start --all"},
		{"keys that differ", func(w *clustertest.World, _ *view.View) { w.Machine("n2").SetFile(node.KeyPath, "x") }, problem.CodeKeyDrift,
			"the authkey differs between nodes: n1 and n3 | n2; " +
				"Copy the files of n1 to all nodes, or name another node if it has the correct authkey: clusterctl conf sync --from n1"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			w.Trouble = nil
			tt.edit(w, w.View(t))
			v := w.View(t)
			tt.edit(w, v)
			_, err := dryrun.RotateKey(clustertest.NewKey, v)
			if !slices.ContainsFunc(problem.ProblemsOf(err), func(p problem.Problem) bool { return p.Code == tt.code && p.String() == tt.want }) {
				t.Errorf("no problem %s:\n  %s\namong:\n%v", tt.code, tt.want, err)
			}
		})
	}
}

// planDelete plans that n3 leaves and the rest changes its key.
func planDelete(t *testing.T, v *view.View) *node.Plan {
	t.Helper()
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}, NewKey: clustertest.NewKey}, v)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestARemovedNodeNeverGetsTheNewKey(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	if err := w.CarryOut(t, planDelete(t, w.View(t))); err != nil {
		t.Fatal(err)
	}
	w.SettledOn(t, "n1", "n2")
	w.HaveKey(t, clustertest.NewKey, "n1", "n2")
	for path, text := range w.Machine("n3").Files() {
		if text == string(clustertest.NewKey) {
			t.Errorf("it is in %s", path)
		}
	}
	if w.HasPendingKey(t) {
		t.Error("status says that n3 has the key")
	}
}

// When the key cannot be changed on a node, or it is killed there and undone,
// the node is out all the same, and the cluster knows that it owes itself a key.
func TestADelnodeIsCommittedWhenItsRotationFails(t *testing.T) {
	plan := planDelete(t, clustertest.Running(t, 3, 3, nil).View(t))
	at := slices.IndexFunc(plan.Steps, func(s node.Step) bool { return s.CommitPoint != "" })
	for _, step := range plan.Steps[at+1:] {
		for _, victim := range victims(step) {
			for _, end := range []string{"fails", "undo", "resume"} {
				t.Run(fmt.Sprintf("%s on %s, %s", step.ID, victim, end), func(t *testing.T) {
					w := clustertest.Running(t, 3, 3, nil)
					p := planDelete(t, w.View(t))
					if end == "fails" {
						for _, m := range w.Machines() {
							m.Fail = func(n node.Note, _ op.Op) error {
								if (m.Name() == victim || step.Do.One) && n == (node.Note{Phase: node.Doing, Step: step.ID}) {
									return errors.New("it broke")
								}
								return nil
							}
						}
						if err := w.CarryOut(t, p); operation.CommitPointOf(err) != "n3 is no longer in the cluster" {
							t.Fatalf("error is %T: %v", err, err)
						}
					} else {
						clustertest.KillAtStep(t, w, p, victim, step.ID)
						o := w.OnlyOperation(t)
						o.Plan().Blobs = nil // as when it was read from a journal
						nodes := w.Nodes()
						defer connect.CloseAll(nodes)
						if err := map[string]func() error{
							"undo":   func() error { return w.Executor().Undo(t.Context(), o, nodes) },
							"resume": func() error { return w.Executor().Resume(t.Context(), o, nodes) },
						}[end](); err != nil {
							t.Fatal(err)
						}
					}
					if open := w.Open(); len(open) > 0 {
						t.Errorf("still open on %v", open)
					}
					w.SettledOn(t, "n1", "n2")
					w.HaveKey(t, map[bool][]byte{true: clustertest.NewKey, false: clustertest.Key}[end == "resume"], "n1", "n2")
					if owes := w.HasPendingKey(t); owes != (end != "resume") {
						t.Errorf("a new key is owed: %v", owes)
					}
					if n3 := w.Machine("n3"); n3.File(node.KeyPath) != "" || n3.Active("corosync") {
						t.Error("n3 came back")
					}
				})
			}
		}
	}
}

func TestDelnodeSaysWhyTheKeyStays(t *testing.T) {
	tests := []struct {
		name string
		edit func(*clustertest.World, *view.View)
		want string // "": nothing is said
		owes bool
	}{
		{"a node is away", func(w *clustertest.World, _ *view.View) { w.Die("n4") },
			"the authkey known to n3 will not be rotated, because n4 is unreachable; " +
				"Rotate the authkey once all nodes are reachable: clusterctl key rotate", true},
		{"corosync cannot", func(_ *clustertest.World, v *view.View) {
			v.Nodes[0].Facts.Corosync = node.Version{Major: 3, Minor: 0, Patch: 4}
		},
			"the authkey known to n3 will not be rotated: corosync 3.0.4 cannot load a new key without a restart; " +
				"To replace the key, first stop the whole cluster: clusterctl stop --all; Generate a new key on n1: corosync-keygen; " +
				"Then copy the key to all nodes and start the cluster: clusterctl conf sync --from n1; clusterctl start --all", true},
		{"no encryption", func(w *clustertest.World, _ *view.View) {
			for _, m := range w.Machines() {
				m.SetFile(node.ConfPath, strings.Replace(m.Running(), "crypto_cipher: aes256\n    crypto_hash: sha256", "crypto_cipher: none\n    crypto_hash: none", 1))
			}
			w.Restart()
		}, "", false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.Running(t, 5, 5, nil)
			tt.edit(w, w.View(t))
			v := w.View(t)
			tt.edit(w, v)
			p := planDelete(t, v)
			said := ""
			for _, n := range p.Notes {
				if n.Code == problem.CodeKeyOwed {
					said = n.String()
				}
			}
			if said != tt.want {
				t.Errorf("it says %q, want %q", said, tt.want)
			}
			if err := w.CarryOut(t, p); err != nil {
				t.Fatal(err)
			}
			w.HaveKey(t, clustertest.Key, "n1", "n2", "n5")
			if w.HasPendingKey(t) != tt.owes {
				t.Errorf("a new key is owed: %v", !tt.owes)
			}
		})
	}
}

func TestAKeyFileIsReplacedOnlyWhenItWasSetAside(t *testing.T) {
	path := filepath.Join(t.TempDir(), "authkey")
	for i, k := range [][]byte{clustertest.Key, clustertest.NewKey} {
		if err := local.CheckKeyFile(path, false); (err == nil) != (i == 0) {
			t.Errorf("key %d: without force: %v", i, err)
		}
		if err := local.CheckKeyFile(path, true); err != nil {
			t.Error(err)
		}
		if err := local.WriteKey(path, k); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, k) {
			t.Errorf("key %d: %v", i, err)
		}
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o400 {
			t.Errorf("key %d: mode %v, %v", i, info.Mode(), err)
		}
	}
	if bak, err := os.ReadFile(path + ".bak"); err != nil || !bytes.Equal(bak, clustertest.Key) {
		t.Errorf("the old key is not kept: %v", err)
	}
}

func TestStatusRemembersAKeyThatDelnodeCannotChange(t *testing.T) {
	for option, c := range map[string]struct{ old, next, remedy string }{
		"keyfile": {"/etc/corosync/own.key", "/etc/corosync/next.key", "rm " + node.OwedPath},
		"key":     {strings.Repeat("a", 128), strings.Repeat("b", 128), "conf unset totem.key"},
	} {
		t.Run(option, func(t *testing.T) {
			w := clustertest.Running(t, 4, 4, func(f *corosyncconf.File) error { return f.Root().Section("totem").Set(option, c.old) })
			if err := w.CarryOut(t, planDelete(t, w.View(t))); err != nil {
				t.Fatal(err)
			}
			if said := status.New(w.View(t)).Problems.Error(); !w.HasPendingKey(t) || !strings.Contains(said, c.remedy) {
				t.Errorf("status says: %s", said)
			}
			w.Trouble = nil // an edit by hand keeps the version
			for _, name := range []string{"n1", "n2", "n4"} {
				m := w.Machine(name)
				m.SetFile(node.ConfPath, strings.Replace(m.Running(), c.old, c.next, 1))
			}
			w.Machine("n1").Reload()
			if w.HasPendingKey(t) {
				t.Error("status still warns, although the key is another one")
			}
		})
	}
}

func TestNewKeysAreOfASizeThatCorosyncTakes(t *testing.T) {
	for size, ok := range map[int]bool{127: false, 128: true, 256: true, 4096: true, 4097: false} {
		k, err := local.NewKey(size)
		if (err == nil) != ok || ok && len(k) != size {
			t.Errorf("size %d: %d bytes, %v", size, len(k), err)
		}
	}
}

func TestAnUnusedAuthkeyIsIgnored(t *testing.T) {
	w := clustertest.Running(t, 3, 3, func(f *corosyncconf.File) error {
		return f.Root().Section("totem").Set("key", strings.Repeat("a", 128))
	})
	nodes := w.Nodes()
	defer connect.CloseAll(nodes)

	v := w.View(t)
	for _, n := range v.Nodes {
		n.Facts.KeyUnloaded = true
	}
	if ps := status.New(v).Problems; strings.Contains(ps.Error(), "authkey") {
		t.Errorf("status reports it: %v", ps)
	}
	if key, err := planner.SyncKey(t.Context(), planner.SyncSpec{From: "n2"}, v, nodes); key != nil || err != nil {
		t.Errorf("conf sync --from would distribute %d bytes (%v)", len(key), err)
	}
}
