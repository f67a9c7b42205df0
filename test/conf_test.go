//go:build linux && node

package test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/node"
)

// confVersion is a version in the JSON of conf history.
type confVersion struct {
	Version uint64
	Current bool
	Command string
	Nodes   []string
}

// edit changes a node's corosync.conf by hand.
func (s *site) edit(name string, token int, version uint64) {
	s.t.Helper()
	s.on(name, fmt.Sprintf(`sed -i -e '/token:/d' -e 's/config_version:.*/config_version: %d\n    token: %d/' %s`, version, token, node.ConfPath))
}

// conf is a node's corosync.conf.
func (s *site) conf(name string) string { return s.on(name, "cat "+node.ConfPath) }

// syncsFiles checks that conf sync gives all nodes one file, that of the cluster or of a node that is named.
func (s *site) syncsFiles() {
	t := s.t
	watchers := s.watch("n1", "n2")
	version := versionOf(t, s.conf("n1"))

	// What was edited on one node only is taken back, and kept beside.
	s.edit("n2", 1200, version+1)
	edited := s.conf("n2")
	s.must(3, "-H", "n1", "status")
	s.must(0, "-H", "n1", "conf", "sync")
	if s.conf("n2") != s.conf("n1") || s.on("n2", "cat "+node.ConfPath+".bak") != edited {
		t.Error("n2's file was not taken back and kept")
	}
	s.awaitWhole(s.Links())
	if r := s.must(0, "-H", "n1", "conf", "sync"); !strings.Contains(r.out, "already") {
		t.Errorf("a second sync: %v", r)
	}

	// Or it is what all are to have.
	s.edit("n2", 1300, version+1)
	s.must(0, "-H", "n1", "conf", "sync", "--from", "n2")
	s.healthy()
	for _, n := range s.names() {
		if token := s.on(n, "corosync-cmapctl -q -g totem.token"); strings.TrimSpace(token) != "1300" {
			t.Errorf("%s runs with token %s", n, token)
		}
	}

	var history struct{ Versions []confVersion }
	if err := json.Unmarshal([]byte(s.must(0, "-H", "n2", "conf", "history", "-o", "json").out), &history); err != nil {
		t.Fatal(err)
	}
	if len(history.Versions) < 3 {
		t.Fatalf("history: %+v", history)
	}
	now := history.Versions[0]
	if !now.Current || !strings.Contains(now.Command, "conf sync --from n2") || !slices.Equal(now.Nodes, s.names()) {
		t.Errorf("the newest version: %+v", now)
	}
	for _, w := range watchers {
		w.unbroken(t)
	}
}
