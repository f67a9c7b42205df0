package cluster_test

import (
	"errors"
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/sim"
	"clusterctl/test/styles"
)

// inStyle returns four machines, of which three are a cluster that another tool wrote.
func inStyle(t *testing.T, traits ...styles.Trait) (*sim.World, *cluster.Client) {
	t.Helper()
	w := sim.New("n1", "n2", "n3", "n4")
	if err := w.FormInStyle(traits, 3); err != nil {
		t.Fatal(err)
	}
	return w, &cluster.Client{Connector: &connect.Connector{Connect: w.Admin(1).Connect}, SkipReachTest: true}
}

func addNode(t *testing.T, c *cluster.Client, arg string) problem.Problems {
	t.Helper()
	nodes, ps := machine.ParseNodes([]string{arg})
	if len(ps) > 0 {
		return ps
	}
	_, err := c.Add(t.Context(), fromN1, planner.AddSpec{Nodes: nodes}, false)
	return problem.ProblemsOf(err)
}

func TestEveryStyleIsHealthyAndMovesToKnet(t *testing.T) {
	toKnet := func(f *corosyncconf.File) error {
		totem := f.Root().Section("totem")
		return errors.Join(totem.Set("transport", "knet"), totem.Set("crypto_cipher", "aes256"), totem.Set("crypto_hash", "sha256"))
	}
	for _, style := range styles.Pairwise() {
		w, c := inStyle(t, style...)
		isHealthy := func() {
			t.Helper()
			if s, err := c.Status(t.Context(), fromN1); err != nil || len(s.Problems) > 0 {
				t.Fatalf("%s: %v: %+v", style, err, s)
			}
		}

		isHealthy()
		if _, err := c.ChangeConf(t.Context(), fromN1, planner.ConfSpec{Edit: toKnet, Restart: true}); err != nil {
			t.Fatalf("%s: %v", style, err)
		}
		isHealthy()
		if m := w.Machine("n3"); m.Runtime().Quorum.NodeID > 65535 || m.RunningKey() == "" {
			t.Errorf("%s: n3 runs:\n%s", style, m.Running())
		}
	}
}

func TestANewNodeIsNamedLikeTheMembers(t *testing.T) {
	for _, tt := range []struct {
		names     styles.Trait
		arg, want string
	}{
		{styles.QualifiedNames, "n4", "n4.example.org"},
		{styles.ShortNames, "n4.example.org", "n4"},
		{styles.Aliases, "n4,name=member-n4", "member-n4"},
	} {
		w, c := inStyle(t, tt.names, styles.Knet, styles.KeyFile)
		if ps := addNode(t, c, tt.arg); len(ps) > 0 || !strings.Contains(w.Machine("n1").Running(), "name: "+tt.want+"\n") {
			t.Errorf("add %s: %v\n%s", tt.arg, ps, w.Machine("n1").Running())
		}
	}
}

func TestAnotherNodeNameDoesNotHideTheWrongMachine(t *testing.T) {
	w, c := inStyle(t, styles.Aliases, styles.Knet, styles.KeyFile)
	if ps := addNode(t, c, "n4,name=member-n2"); ps.Err() == nil {
		t.Error("the machine has taken the name of a member")
	}

	w.Machine("n4").SetHostname("stranger")
	if ps := addNode(t, c, "n4,name=member-n4"); !ps.HasCode(problem.CodeHostname, "n4") || w.Machine("n4").Active("corosync") {
		t.Error(ps)
	}
}

func TestTheNodelistStaysWhileANodeWithoutVersionIsOffline(t *testing.T) {
	w, c := inStyle(t, styles.NoVersion, styles.Knet, styles.InlineKey) // the node cannot be locked out
	w.Machine("n3").Crash()
	w.Settle()

	if ps := addNode(t, c, "n4,votes=0"); !ps.Errors().HasCode(problem.CodeOwed, "n3") {
		t.Errorf("add: %v", ps)
	}
	c.Accept = []string{"owed:n3"}
	task, err := c.ChangeConf(t.Context(), fromN1, clustertest.SetPath(t, "totem.token", "7000"))
	if err != nil || !task.Plan.Notes.HasCode(problem.CodeOwed, "n3") {
		t.Errorf("conf set: %v", err)
	}
}

func TestAnInlineKeyMovesToTheAuthkeyUnchanged(t *testing.T) {
	w, c := inStyle(t, styles.Knet, styles.InlineKey)
	key := w.Machine("n1").RunningKey()
	w.Machine("n2").SetFile(node.KeyPath, strings.Repeat("unused", 30))

	unset := func(f *corosyncconf.File) error {
		f.Root().Section("totem").Unset("key")
		return nil
	}
	if _, err := c.ChangeConf(t.Context(), fromN1, planner.ConfSpec{Edit: unset}); err != nil {
		t.Fatal(err)
	}
	for _, m := range w.Machines()[:3] {
		if m.RunningKey() != key || strings.Contains(m.Running(), key) {
			t.Errorf("%s runs the key %q with:\n%s", m.Name(), m.RunningKey(), m.Running())
		}
	}
}
