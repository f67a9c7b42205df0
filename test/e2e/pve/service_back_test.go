//go:build linux && node

package pve

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
)

//suite:pve 210s
func TestNodePVEAGuestThatDoesNotStartComesBack(t *testing.T) {
	s := newPVESite(t, 3)
	s.Must(cli.ExitOK, "create", "prod", "n1", "n2", "n3", "--link", s.Net(1).String())
	s.prepareForGuests()
	s.startContainer("n1")
	for _, name := range []string{"n2", "n3"} {
		s.On(name, "ln -sf /bin/false /usr/bin/lxc-start")
	}
	s.step("outside HA", func(s pveSite) {
		r := s.run(cli.ExitPartial, "--yes", "reboot", "n1", "--migrate")
		s.awaitStarts("n1", 2)
		s.Mentions(r, "the guests are running on n1 again", "after the migration started")
		s.run(cli.ExitOK, "--yes", "op", "undo")
	})
	s.step("under HA", func(s pveSite) {
		s.On("n1", "ha-manager add ct:200 --max_restart 0 --max_relocate 0")
		s.Await("HA knows that it runs", func() bool { return strings.Contains(s.On("n1", "ha-manager status"), "ct:200 (n1, started)") })
		r := s.run(cli.ExitPartial, "--yes", "reboot", "n1", "--migrate=false")
		s.awaitStarts("n1", 3)
		s.Mentions(r, "HA failed to start ct:200", "ct:200 recovered on n1")
	})
}
