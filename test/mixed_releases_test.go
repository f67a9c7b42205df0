//go:build linux && node

package test

import (
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// n1 and n2 have Debian 13 and Pacemaker 3. n3 and n4 still have Debian 12 and Pacemaker 2.1.
//
//suite:containers 150s
func TestNodeAClusterHalfwayToPacemaker3(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 4, Links: 1, Suite: "bookworm", Upgraded: 2, Packages: []string{"pacemaker", "pacemaker-cli-utils"}})
	s.onEach("systemctl kill -s KILL pacemaker; systemctl stop pacemaker; rm -f /var/lib/pacemaker/cib/*")
	s.must(cli.ExitOK, append(s.create(), "--no-start")...) // pcs refuses to create such a cluster
	s.startWithNotes()
	run := func(name string, test func(*site)) {
		t.Run(name, func(t *testing.T) { test(s.in(t)) })
	}
	run("reports", func(s *site) {
		s.mentions(s.ctl("status"), "Online: n1, n2, n3, n4", "3 started, 0 stopped")
		s.mentions(s.must(cli.ExitBad, "doctor"), "feature sets differ", "upgrade n3 n4")
		s.must(cli.ExitOK, "whatif", "node", "n1")
		s.mentions(s.must(cli.ExitBad, "whatif", "node", "n3"), "db")
	})
	run("changes", func(s *site) {
		s.must(cli.ExitOK, "conf", "set", "totem.token", "4000")
		s.must(cli.ExitOK, "key", "rotate")
		s.asPredicted("restart", "n1", "n3")
		s.asPredicted("delnode", "n2")
		s.must(cli.ExitOK, "add", "n2", "--wait")
		s.on("n2", "stonith_admin --list-registered | grep -x ' *fence'")
		s.asPredicted("delnode", "n4")
	})
	run("the last old node", func(s *site) {
		s.mentions(s.must(cli.ExitFailed, "restart", "n3"), "Pacemaker would be unable to rejoin")
		s.mentions(s.must(cli.ExitOK, "stop", "n3"), "Pacemaker would be unable to rejoin")
		s.mentions(s.must(cli.ExitFailed, "add", "n4"), "Pacemaker is too old to join")
		s.mentions(s.must(cli.ExitFailed, "start", "n3"), "Pacemaker is too old to join")
	})
	s.checkUnharmed()
}
