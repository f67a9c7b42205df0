package cluster_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/access/contacts"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
	"clusterctl/test/clustertest"
)

// savedStatus reads the status through a saved cluster with these nodes. It also returns the nodes that are saved afterwards.
func savedStatus(t *testing.T, w *clustertest.World, names ...string) (problem.Problems, []string) {
	t.Helper()
	w.Settle()
	contacts, text := contacts.Folder{Dir: t.TempDir()}, ""
	var seeds []node.PlanNode
	for _, name := range names {
		text += "Host " + name + "\n    User root\n"
		seeds = append(seeds, node.PlanNode{Name: name, Addresses: []string{name}})
	}
	if err := os.WriteFile(contacts.Path("prod"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	dialer, err := ssh.NewDialer(ssh.Options{ConfigFiles: []string{contacts.Path("prod")}})
	if err != nil {
		t.Fatal(err)
	}

	conn := &connect.Connector{Connect: w.Admin.Connect, Dialer: dialer, Cluster: "prod"}
	cluster.AddressBook{Contacts: contacts, Connector: conn}.Follow()
	s, err := (&cluster.Client{Connector: conn}).Status(t.Context(), seeds)
	if err != nil {
		t.Fatal(err)
	}
	saved, err := contacts.Names("prod")
	if err != nil {
		t.Fatal(err)
	}
	return s.Problems, saved
}

func TestASavedClusterFollowsOtherTools(t *testing.T) {
	two, three := []string{"n1", "n2"}, []string{"n1", "n2", "n3"}
	// oldFile is the configuration from before n3 was removed.
	oldFile := clustertest.Running(t, 3, 3, nil).Machine("n3").File(node.ConfPath)
	start := func(t *testing.T, w *clustertest.World, conf string) {
		w.WriteConf(conf, "n3")
		w.Machine("n3").SetFile(node.KeyPath, strings.Repeat("k", 256))
		if err := w.Machine("n3").Start("corosync"); err != nil {
			t.Fatal(err)
		}
	}

	for name, tt := range map[string]struct {
		members       int
		happen        func(*testing.T, *clustertest.World)
		before, after []string
		isFault       bool
	}{
		"a node was removed": {members: 2, before: three, after: two},
		"a node was removed, and is off": {members: 2, before: three, after: two,
			happen: func(_ *testing.T, w *clustertest.World) { w.Lose("n3") }},
		"a node was removed, and has kept its file": {members: 2, before: three, after: two,
			happen: func(_ *testing.T, w *clustertest.World) { w.WriteConf(oldFile, "n3") }},
		"a node was removed, and runs the package's file": {members: 2, before: three, after: two,
			happen: func(t *testing.T, w *clustertest.World) { start(t, w, clustertest.DebianDefault) }},
		"a node has moved to another cluster": {members: 2, before: three, after: two,
			happen: func(t *testing.T, w *clustertest.World) {
				conf := clustertest.NewConf(t, clustertest.PlanOf(t, clustertest.Request("n3"), []*node.Facts{clustertest.Machine(3)}))
				start(t, w, strings.Replace(string(conf.Bytes()), "prod", "test", 1))
			}},
		"a node was added":    {members: 3, before: two, after: three},
		"a node was replaced": {members: 2, before: []string{"n1", "n3"}, after: two},

		"a removed node runs its old file": {members: 2, before: three, after: three, isFault: true,
			happen: func(t *testing.T, w *clustertest.World) { start(t, w, oldFile) }},
		"a member is off": {members: 3, before: three, after: three, isFault: true,
			happen: func(_ *testing.T, w *clustertest.World) { w.Lose("n3") }},
		"the nodelist may be outdated": {members: 2, before: three, after: three, isFault: true,
			happen: func(_ *testing.T, w *clustertest.World) { w.StopAll() }},
		"most saved nodes are silent": {members: 1, before: three, after: three,
			happen: func(_ *testing.T, w *clustertest.World) { w.Lose("n2", "n3") }},
	} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.Running(t, tt.members, 3, nil)
			w.Trouble = nil
			if tt.happen != nil {
				tt.happen(t, w)
			}
			ps, saved := savedStatus(t, w, tt.before...)
			if len(ps) > 0 != tt.isFault || !slices.Equal(saved, tt.after) {
				t.Errorf("saved: %v, want %v; problems: %v", saved, tt.after, ps)
			}
			for _, p := range ps {
				if slices.Contains(p.Remedy.Lines(), "clusterctl add n3") {
					t.Errorf("the advice undoes the removal: %v", p)
				}
			}
		})
	}
}

func TestASavedClusterKeepsARemovedNodeThatHasQuorum(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	w.Lose("n3")
	if _, err := clientOf(w).Delete(t.Context(), fromN1, planner.DeleteSpec{Nodes: []string{"n3"}, Offline: true}); err != nil {
		t.Fatal(err)
	}
	n3 := w.Machine("n3")
	n3.Deaf = false
	n3.SetFile(node.ConfPath, strings.Replace(n3.File(node.ConfPath), "nodeid: 3", "nodeid: 3\n        quorum_votes: 5", 1))
	n3.Enable("corosync")

	ps, saved := savedStatus(t, w, "n1", "n2", "n3")
	if !ps.HasCode(problem.CodeEditedConfig, "n3") || len(saved) != 3 {
		t.Errorf("before it boots: saved: %v; problems: %v", saved, ps)
	}

	if err := n3.Start("corosync"); err != nil {
		t.Fatal(err)
	}
	ps, saved = savedStatus(t, w, "n1", "n2", "n3")
	if !ps.HasCode(problem.CodeSplitBrain, "") || len(saved) != 3 {
		t.Errorf("saved: %v; problems: %v", saved, ps)
	}
}
