//go:build linux && node

package test

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/internal/dev/lab"
	"clusterctl/internal/dev/manual"
)

// On a cluster that pcs has made, with fencing enabled, resources move as predicted and no node is fenced.
func TestNodePacemaker(t *testing.T) {
	t.Parallel()
	s := fencedSite(t, lab.Options{Nodes: 3, Links: 1})
	run := func(name string, test func(*site)) {
		t.Run(name, func(t *testing.T) { test(&site{s.Lab, t, s.home}) })
	}
	run("status", func(s *site) {
		r := s.must(cli.ExitOK, "status")
		s.t.Log(r.out)
		s.mentions(r, "Fencing: enabled", "Online: n1, n2, n3", "3 started, 0 stopped")
	})
	run("stop and start", func(s *site) {
		plan := s.must(cli.ExitOK, "stop", "n3", "--dry-run").out
		manual.Check(s.t, "README.md", "clusterctl stop n3 --dry-run", plan)
		manual.Check(s.t, "docs/pacemaker.md", "clusterctl stop n3 --dry-run", plan)
		s.mentions(s.asPredicted("stop", "n3"), "app: n3 -> n", "db: stops, no other node can run it")
		s.on("n3", "touch /run/slow-db")
		s.mentions(s.must(cli.ExitOK, "start", "n3", "--wait"), "db (starting on n3)")
		s.on("n3", "rm /run/slow-db /run/note-db && touch /run/note-db") // fails unless db has started
	})
	run("restart", func(s *site) {
		dc := s.status().Pacemaker.DC
		r := s.asPredicted("restart", "--all")
		if !strings.Contains(r.err, "node 3 of 3: restart corosync and pacemaker on "+dc) {
			s.t.Errorf("the DC %s is not the last: %v", dc, r)
		}
	})
	run("delnode, and pcs still works", func(s *site) {
		s.asPredicted("delnode", "n3")
		s.must(cli.ExitOK, "status")
		if got := s.on("n1", "pcs status nodes"); !strings.Contains(got, "Online: n1 n2\n") || strings.Contains(got, "n3") {
			s.t.Errorf("pcs status nodes:\n%s", got)
		}
		s.on("n1", "pcs cluster config update totem token=4000")
	})
}
