package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/test/sshtest"
)

// A name that this account knows stands for the cluster whose nodes are still in it.
func TestAKnownNameStandsForItsCluster(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("HOME", dir)
	key, err := sshtest.WriteIdentity(filepath.Join(dir, "id"))
	if err != nil {
		t.Fatal(err)
	}
	config := sshtest.Config{Execute: mockNode{
		"hostname": "n1", "machine": "id1", "conf": "totem {\n  version: 2\n  cluster_name: prod\n}\nnodelist {\n  node {\n    ring0_addr: 10.0.0.1\n  }\n}\n",
	}.serve}
	config.Authorized = append(config.Authorized, key)
	server := sshtest.New(t, config)
	if err := os.WriteFile(filepath.Join(dir, "hosts"), []byte(server.KnownHosts()), 0o600); err != nil {
		t.Fatal(err)
	}
	sh := testShared(Env{LookupEnv: func(string) (string, bool) { return "", false }})
	sh.conns.timeout = 2 * time.Minute
	sh.target.knownHosts = filepath.Join(dir, "hosts")
	sh.target.ssh.Identities = []string{filepath.Join(dir, "id")}
	conn, err := sh.conns.connector(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	known := node.PlanNode{Name: "n1", Addresses: []string{"root@" + server.Addr()}}
	if warnings := sh.conns.addressBook(conn).NoteCreated("prod", []node.PlanNode{known}); len(warnings) > 0 {
		t.Fatal(warnings)
	}
	other := node.PlanNode{Name: "n1", Addresses: []string{"root@127.0.0.1:1"}} // which nobody connects to
	for _, tt := range []struct {
		name, cluster string
		node          node.PlanNode
		machine, want string
	}{
		{"another machine", "prod", other, "id2", "n1 still belongs to that cluster"},
		{"the same machine at another address", "prod", other, "id1", ""},
		{"the same address", "prod", known, "id2", ""},
		{"a name that is new", "web", other, "id2", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			facts := []*node.Facts{{Node: "n1", Hostname: "n1", Machine: tt.machine}}
			task := &cluster.Task{Plan: &node.Plan{Nodes: []node.PlanNode{tt.node}}, Facts: facts}
			if got := sh.conns.addressBook(conn).Conflict(t.Context(), tt.cluster, task); got != tt.want {
				t.Errorf("%q, want %q", got, tt.want)
			}
			if err := sh.conns.checkKnownNodesGone(t.Context(), conn, tt.cluster, task); (err == nil) != (tt.want == "") {
				t.Errorf("restore: %v", err)
			}
		})
	}
	for _, tt := range []struct {
		name, step string
		node       node.PlanNode
		wantKept   bool
	}{
		{"another operation keeps the file", "stop", known, true},
		{"destroy of a namesake keeps the file", "destroy", other, true},
		{"destroy sets the file aside", "destroy", known, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			plan := &node.Plan{Cluster: "prod", Nodes: []node.PlanNode{tt.node}, Steps: []node.Step{{ID: tt.step}}}
			warnings := sh.conns.addressBook(conn).NoteDestroyed(t.Context(), plan)
			_, err := os.Stat(sh.target.contacts().Path("prod"))
			_, bakErr := os.Stat(sh.target.contacts().Path("prod") + ".bak")
			if (err == nil) != tt.wantKept || (bakErr == nil) == tt.wantKept {
				t.Errorf("the file: %v; its copy: %v; warnings: %v", err, bakErr, warnings)
			}
		})
	}
	for _, d := range sh.target.dialers {
		_ = d.Close()
	}
}
