//go:build linux && node && long

package test

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
)

// A node comes to a cluster with Pacemaker, leaves it and comes back. If an add fails, it is as before.
func TestNodePacemakerComesAndGoes(t *testing.T) {
	t.Parallel()
	s := pacemakerSite(t, "trixie")
	t.Run("a failed add", func(t *testing.T) {
		s := &site{s.Lab, t, s.home}
		s.on("n4", `mkdir -p /run/systemd/system/pacemaker.service.d && printf '[Service]\nExecStartPre=/bin/grep -q debian /etc/corosync/corosync.conf\n' \
>/run/systemd/system/pacemaker.service.d/test.conf && systemctl daemon-reload`)
		state := func() string {
			return s.on("n4", `systemctl is-active pacemaker; systemctl is-enabled pacemaker; ls -d /var/lib/pacemaker/cib*`) + s.state()["n4"]
		}
		before := state()
		r := s.must(cli.ExitFailed, "add", "--wait", "n4")
		if !strings.Contains(r.err, "systemctl start pacemaker failed") {
			t.Error(r)
		}
		s.joined(three...)
		s.await("pacemaker answers on n4", func() bool { _, err := s.Node("n4").Run(t.Context(), "cibadmin -Q"); return err == nil })
		if after := state(); after != before || s.resources("n4") != `id="theirs" ` {
			t.Errorf("n4 is not as before: resources %s and\n%s\nwas:\n%s", s.resources("n4"), after, before)
		}
		s.on("n4", "rm /run/systemd/system/pacemaker.service.d/test.conf && systemctl daemon-reload")
	})
	t.Run("add, stop and start", func(t *testing.T) {
		s := &site{s.Lab, t, s.home}
		s.must(cli.ExitOK, "add", "--wait", "n4")
		s.joined("n1", "n2", "n3", "n4")
		s.must(cli.ExitOK, "stop", "n4")
		s.stoppedInOrder()
		s.await("the others know that n4 left in order", func() bool { return strings.Contains(s.on("n1", "crm_mon -1"), "OFFLINE: [ n4 ]") })
		s.must(cli.ExitOK, "start", "n4")
		s.awaitJoined("n1", "n2", "n3", "n4")
	})
	t.Run("delnode, and back with another id", func(t *testing.T) {
		s := &site{s.Lab, t, s.home}
		s.must(cli.ExitOK, "delnode", "--keep-key", "n4")
		s.stoppedInOrder()
		s.joined(three...)
		if got := s.on("n4", "systemctl is-active pacemaker; systemctl is-enabled pacemaker; true"); got != "inactive\ndisabled\n" {
			t.Errorf("pacemaker on n4: %q", got)
		}
		s.must(cli.ExitOK, "add", "--wait", "n4")
		s.joined("n1", "n2", "n3", "n4")
		if got := s.resources("n1"); got != `id="ours" ` {
			t.Errorf("resources: %s", got)
		}
	})
}
