//go:build linux && node

package corosync

import (
	"path/filepath"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// The ordinary case of commands whose other tests take too long for every CI run.
//
//suite:containers 80s
//suite:runs key generate, disable, enable, drill, upgrade, reboot, expected, doctor --fix
func TestNodeUpkeep(t *testing.T) {
	t.Parallel()
	changesInTurn(site.New(t, lab.Options{Nodes: 3, Links: 2}), []namedChange{
		{"disable and enable", func(s *site.Site) {
			for _, command := range []string{"disable", "enable"} {
				s.Must(cli.ExitOK, command, "n3")
				s.HasOutput("n3", "systemctl is-enabled corosync; systemctl is-active corosync", command+"d active")
			}
		}},
		{"drill", func(s *site.Site) {
			s.Healthy()
			s.Says(s.Must(cli.ExitOK, "drill", "link", "1", "--for", "8s", "--yes"), "the outcome matched the forecast")
			s.AwaitNoTraceOfADrill()
		}},
		{"upgrade and reboot", func(s *site.Site) {
			s.OfferUpdate("n3")
			watchers := s.Watch("n1", "n2")
			s.Must(cli.ExitOK, append([]string{"upgrade", "n3"}, site.QuickTurns...)...)
			s.WantTurns(map[string]string{"n3": "2/1"})
			s.Must(cli.ExitOK, append([]string{"reboot", "n3"}, site.QuickTurns...)...)
			s.WantTurns(map[string]string{"n3": "2/2"})
			for _, w := range watchers {
				w.Unbroken(s.T)
			}
		}},
		{"doctor --fix", func(s *site.Site) {
			s.On("n3", "systemctl -q enable corosync && systemctl stop corosync")
			s.SeesMembers("n1", 2)
			s.Must(cli.ExitOK, "doctor", "--fix", "--yes")
			s.AwaitWhole(s.Links())
		}},
		{"corosync accepts a generated key", func(s *site.Site) {
			file := filepath.Join(s.T.TempDir(), "authkey")
			s.Must(cli.ExitOK, "key", "generate", "--file", file)
			s.Must(cli.ExitOK, "stop", "--all", "--yes")
			s.Each(func(n *lab.Node) error { return n.CopyIn(file, "/etc/corosync/authkey") })
			s.Must(cli.ExitOK, "start", "--all")
			s.AwaitWhole(s.Links())
		}},
		{"expected", func(s *site.Site) {
			s.On("n2", "systemctl stop corosync")
			s.On("n3", "systemctl stop corosync")
			s.SeesMembers("n1", 1)
			s.Must(cli.ExitOK, "-H", "n1", "expected", "1", "--yes")
			s.Await("n1 is quorate", func() bool { return s.MembersOf("n1").Quorate })
		}},
	})
}
