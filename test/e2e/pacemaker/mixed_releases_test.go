//go:build linux && node

package pacemaker

import (
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// n1 and n2 have Debian 13 and Pacemaker 3. n3 and n4 still have Debian 12 and Pacemaker 2.1.
//
//suite:containers 150s
func TestNodeAClusterHalfwayToPacemaker3(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 4, Links: 1, Suite: "bookworm", Upgraded: 2, Packages: []string{"pacemaker", "pacemaker-cli-utils"}})
	s.OnEach("systemctl kill -s KILL pacemaker; systemctl stop pacemaker; rm -f /var/lib/pacemaker/cib/*")
	s.Must(cli.ExitOK, append(s.Create(), "--no-start")...) // pcs refuses to create such a cluster
	s.StartWithNotes()
	run := func(name string, test func(*site.Site)) {
		t.Run(name, func(t *testing.T) { test(s.In(t)) })
	}
	run("reports", func(s *site.Site) {
		s.Mentions(s.Ctl("status"), "Online: n1, n2, n3, n4", "3 started, 0 stopped")
		s.Mentions(s.Must(cli.ExitBad, "doctor"), "feature sets differ", "upgrade n3 n4")
		s.Must(cli.ExitOK, "whatif", "node", "n1")
		s.Mentions(s.Must(cli.ExitBad, "whatif", "node", "n3"), "db")
	})
	run("changes", func(s *site.Site) {
		s.Must(cli.ExitOK, "conf", "set", "totem.token", "4000")
		s.Must(cli.ExitOK, "key", "rotate")
		asPredicted(s, "restart", "n1", "n3", acceptDB)
		asPredicted(s, "delnode", "n2")
		s.Must(cli.ExitOK, "add", "n2", "--wait")
		s.On("n2", "stonith_admin --list-registered | grep -x ' *fence'")
		asPredicted(s, "delnode", "n4")
	})
	run("the last old node", func(s *site.Site) {
		s.Mentions(s.Must(cli.ExitFailed, "restart", "n3"), "Pacemaker would be unable to rejoin")
		s.Mentions(s.Must(cli.ExitOK, "stop", "n3", acceptDB), "Pacemaker would be unable to rejoin")
		s.Mentions(s.Must(cli.ExitFailed, "add", "n4"), "Pacemaker is too old to join")
		s.Mentions(s.Must(cli.ExitFailed, "start", "n3"), "Pacemaker is too old to join")
	})
	s.CheckUnharmed()
}
