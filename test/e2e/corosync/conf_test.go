//go:build linux && node

package corosync

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/test/e2e/site"
)

// confVersion is a version in the JSON of conf history.
type confVersion struct {
	Version uint64
	Current bool
	Command string
	Nodes   []string
}

// edit changes a node's corosync.conf by hand.
func edit(s *site.Site, name string, token int, version uint64) {
	s.T.Helper()
	s.On(name, fmt.Sprintf(`sed -i -e '/token:/d' -e 's/config_version:.*/config_version: %d\n    token: %d/' %s`, version, token, node.ConfPath))
}

// conf is a node's corosync.conf.
func conf(s *site.Site, name string) string { return s.On(name, "cat "+node.ConfPath) }

// syncsFiles checks that conf sync gives all nodes one file, that of the cluster or of a node that is named.
func syncsFiles(s *site.Site) {
	t := s.T
	watchers := s.Watch("n1", "n2")
	version := versionOf(t, conf(s, "n1"))

	// What was edited on one node only is taken back, and kept beside.
	edit(s, "n2", 1200, version+1)
	edited := conf(s, "n2")
	s.Must(3, "-H", "n1", "status")
	s.Must(0, "-H", "n1", "conf", "sync")
	if conf(s, "n2") != conf(s, "n1") || s.On("n2", "cat "+node.ConfPath+".bak") != edited {
		t.Error("n2's file was not taken back and kept")
	}
	s.AwaitWhole(s.Links())
	if r := s.Must(0, "-H", "n1", "conf", "sync"); !strings.Contains(r.Out, "already") {
		t.Errorf("a second sync: %v", r)
	}

	// Or it is what all are to have.
	edit(s, "n2", 1300, version+1)
	s.Must(0, "-H", "n1", "conf", "sync", "--from", "n2")
	s.Healthy()
	for _, n := range s.Names() {
		if token := s.On(n, "corosync-cmapctl -q -g totem.token"); strings.TrimSpace(token) != "1300" {
			t.Errorf("%s runs with token %s", n, token)
		}
	}

	var history struct{ Versions []confVersion }
	if err := json.Unmarshal([]byte(s.Must(0, "-H", "n2", "conf", "history", "-o", "json").Out), &history); err != nil {
		t.Fatal(err)
	}
	if len(history.Versions) < 3 {
		t.Fatalf("history: %+v", history)
	}
	now := history.Versions[0]
	if !now.Current || !strings.Contains(now.Command, "conf sync --from n2") || !slices.Equal(now.Nodes, s.Names()) {
		t.Errorf("the newest version: %+v", now)
	}
	for _, w := range watchers {
		w.Unbroken(t)
	}
}
