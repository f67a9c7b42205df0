//go:build linux && node

package test

import (
	"path/filepath"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// The ordinary case of commands whose other tests take too long for every CI run.
//
//suite:containers 80s
//suite:runs key generate, disable, enable, drill, upgrade, reboot, expected, doctor --fix
func TestNodeUpkeep(t *testing.T) {
	t.Parallel()
	changesInTurn(newSite(t, lab.Options{Nodes: 3, Links: 2}), []namedChange{
		{"disable and enable", func(s *site) {
			for _, command := range []string{"disable", "enable"} {
				s.must(cli.ExitOK, command, "n3")
				s.hasOutput("n3", "systemctl is-enabled corosync; systemctl is-active corosync", command+"d active")
			}
		}},
		{"drill", func(s *site) {
			s.healthy()
			s.says(s.must(cli.ExitOK, "drill", "link", "1", "--for", "8s", "--yes"), "the outcome matched the forecast")
			s.awaitNoTraceOfADrill()
		}},
		{"upgrade and reboot", func(s *site) {
			s.offerUpdate("n3")
			watchers := s.watch("n1", "n2")
			s.must(cli.ExitOK, append([]string{"upgrade", "n3"}, quickTurns...)...)
			s.wantTurns(map[string]string{"n3": "2/1"})
			s.must(cli.ExitOK, append([]string{"reboot", "n3"}, quickTurns...)...)
			s.wantTurns(map[string]string{"n3": "2/2"})
			for _, w := range watchers {
				w.unbroken(s.t)
			}
		}},
		{"doctor --fix", func(s *site) {
			s.on("n3", "systemctl -q enable corosync && systemctl stop corosync")
			s.seesMembers("n1", 2)
			s.must(cli.ExitOK, "doctor", "--fix", "--yes")
			s.awaitWhole(s.Links())
		}},
		{"corosync accepts a generated key", func(s *site) {
			file := filepath.Join(s.t.TempDir(), "authkey")
			s.must(cli.ExitOK, "key", "generate", "--file", file)
			s.must(cli.ExitOK, "stop", "--all", "--yes")
			s.each(func(n *lab.Node) error { return n.CopyIn(file, "/etc/corosync/authkey") })
			s.must(cli.ExitOK, "start", "--all")
			s.awaitWhole(s.Links())
		}},
		{"expected", func(s *site) {
			s.on("n2", "systemctl stop corosync")
			s.on("n3", "systemctl stop corosync")
			s.seesMembers("n1", 1)
			s.must(cli.ExitOK, "-H", "n1", "expected", "1", "--yes")
			s.await("n1 is quorate", func() bool { return s.membersOf("n1").Quorate })
		}},
	})
}
