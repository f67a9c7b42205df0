package cluster_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/sim"
)

func clientOf(w *clustertest.World) *cluster.Client {
	return &cluster.Client{Connector: &connect.Connector{Connect: w.Admin.Connect}}
}

// followAdvice runs the commands of the first problem with the code.
func followAdvice(t *testing.T, c *cluster.Client, ps problem.Problems, code problem.Code) {
	t.Helper()
	i := slices.IndexFunc(ps, func(p problem.Problem) bool { return p.Code == code })
	if i < 0 {
		t.Fatalf("no problem %s among: %v", code, ps)
	}
	for _, command := range ps[i].Remedy.Lines() {
		var err error
		switch args := strings.Fields(command)[1:]; {
		case args[0] == "stop":
			_, err = c.Stop(t.Context(), fromN1, planner.ServiceSpec{Nodes: args[1:]})
		case slices.Equal(args, []string{"start", "--all"}):
			_, err = c.Start(t.Context(), fromN1, planner.ServiceSpec{All: true})
		case args[0] == "start":
			_, err = c.Start(t.Context(), fromN1, planner.ServiceSpec{Nodes: args[1:]})
		case slices.Equal(args, []string{"conf", "sync"}):
			_, err = c.SyncConf(t.Context(), fromN1, planner.SyncSpec{})
		case len(args) == 4 && args[2] == "--from":
			_, err = c.SyncConf(t.Context(), fromN1, planner.SyncSpec{From: args[3]})
		default:
			t.Fatalf("unexpected command: %s", command)
		}
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
	}
}

func TestTheFirstAdviceMakesTheFilesEqual(t *testing.T) {
	edit := func(w *clustertest.World, name string) { w.Machine(name).RunOwnSetting() }
	otherKey := func(w *clustertest.World, name string) {
		w.Machine(name).SetFile(node.KeyPath, strings.Repeat(name, 128))
	}
	for name, tt := range map[string]struct {
		members int
		spoil   func(*clustertest.World)
		code    problem.Code
	}{
		"one file of three": {3, func(w *clustertest.World) { edit(w, "n1") }, problem.CodeConfigDrift},
		"one file of two":   {2, func(w *clustertest.World) { edit(w, "n2") }, problem.CodeConfigDrift},
		"all files":         {3, func(w *clustertest.World) { edit(w, "n1"); edit(w, "n2") }, problem.CodeConfigDrift},
		"the file of a stopped node": {3, func(w *clustertest.World) {
			edit(w, "n3")
			w.Machine("n3").Stop("corosync")
		}, problem.CodeConfigDrift},
		"most files, beyond a reload": {3, func(w *clustertest.World) {
			w.WriteConf(strings.Replace(w.Machine("n1").File(node.ConfPath), "totem {", "totem {\n    netmtu: 1400", 1), "n1", "n2")
		}, problem.CodeConfigDrift},
		"the key of a member":    {3, func(w *clustertest.World) { otherKey(w, "n1") }, problem.CodeKeyDrift},
		"a key and another file": {3, func(w *clustertest.World) { otherKey(w, "n3"); edit(w, "n2") }, problem.CodeKeyDrift},
		"a file and another key": {3, func(w *clustertest.World) { otherKey(w, "n3"); edit(w, "n2") }, problem.CodeConfigDrift},
		"both files of one node": {3, func(w *clustertest.World) { otherKey(w, "n3"); edit(w, "n3") }, problem.CodeConfigDrift},
		"the key of a lone node": {3, func(w *clustertest.World) {
			w.Machine("n3").Stop("corosync")
			otherKey(w, "n3")
			if err := w.Machine("n3").Start("corosync"); err != nil {
				t.Fatal(err)
			}
		}, problem.CodeKeyDrift},
	} {
		for _, asked := range []string{"conf set", "status"} {
			t.Run(name+"/"+asked, func(t *testing.T) {
				w := clustertest.Running(t, tt.members, tt.members, nil)
				w.Trouble = nil
				tt.spoil(w)
				w.Settle()
				c, change := clientOf(w), clustertest.SetPath(t, "totem.token", "7000")

				_, err := c.ChangeConf(t.Context(), fromN1, change)
				ps := problem.ProblemsOf(err)
				if asked == "status" {
					s, err := c.Status(t.Context(), fromN1)
					if err != nil {
						t.Fatal(err)
					}
					ps = s.Problems
				}
				followAdvice(t, c, ps, tt.code)

				if _, err := c.ChangeConf(t.Context(), fromN1, change); err != nil {
					t.Errorf("after the advice: %v", err)
				}
				w.HaveKey(t, clustertest.Key, clustertest.NodeNames(1, tt.members)...)
			})
		}
	}
}

func TestARefusedSyncNamesASource(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	w.Machine("n1").RunOwnSetting()
	c := clientOf(w)
	_, err := c.SyncConf(t.Context(), fromN1, planner.SyncSpec{})
	followAdvice(t, c, problem.ProblemsOf(err), problem.CodeConfigDrift)
	if strings.Contains(w.Machine("n1").File(node.ConfPath), sim.OwnSetting) {
		t.Error("the file of the minority was kept")
	}
}

func TestUnusedKeysDoNotPreventEncryption(t *testing.T) {
	crypto := func(cipher, hash string) func(*corosyncconf.File) error {
		return func(f *corosyncconf.File) error {
			if err := f.Root().Section("totem").Set("crypto_cipher", cipher); err != nil {
				return err
			}
			return f.Root().Section("totem").Set("crypto_hash", hash)
		}
	}
	w := clustertest.Running(t, 2, 3, crypto("none", "none"))
	p, err := w.PlanAdd(t, "n3")
	w.MustRun(t, p, err)

	encrypt := planner.ConfSpec{What: "encrypt", Edit: crypto("aes256", "sha256"), Restart: true}
	_, err = planner.Conf(encrypt, w.View(t))
	if ps := problem.ProblemsOf(err); len(ps) != 1 || !slices.Equal(ps[0].Remedy.Lines(), []string{"clusterctl conf sync --from n1"}) {
		t.Errorf("without a new key: %v", err)
	}

	w.Trouble = nil
	if _, err := clientOf(w).ChangeConf(t.Context(), fromN1, encrypt); err != nil {
		t.Fatal(err)
	}
	w.HaveKey(t, []byte(w.Machine("n1").File(node.KeyPath)), "n1", "n2", "n3")
}

func TestTheFirstAdviceStartsAStoppedClusterWithDifferentFiles(t *testing.T) {
	for _, path := range []string{node.ConfPath, node.KeyPath} {
		w := clustertest.Running(t, 3, 3, nil)
		w.Trouble = nil
		w.StopAll()
		right := w.Machine("n2").File(path)
		w.Machine("n1").SetFile(path, right+"system {\n\tsched_rr: no\n}\n")
		c, change := clientOf(w), clustertest.SetPath(t, "totem.token", "7000")

		_, err := c.ChangeConf(t.Context(), fromN1, change)
		followAdvice(t, c, problem.ProblemsOf(err), problem.CodeNotQuorate)
		if _, err := c.ChangeConf(t.Context(), fromN1, change); err != nil || strings.Contains(w.Machine("n1").File(path), "sched_rr") {
			t.Errorf("%s: the edit was kept, or: %v", path, err)
		}
	}
}
