//go:build linux && node

package pve

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
)

//suite:pve 310s
func TestNodePVECorosyncStopsOnlyAfterAMigration(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: "n1"})
	// The hook holds a migration on its target until clusterctl waits for it, or has stopped a corosync.
	s.OnEach(`install -D /dev/stdin /var/lib/vz/snippets/slow <<'END'
#!/bin/sh
[ "$2" = post-start ] || exit 0
touch /run/held
until find /var/lib/clusterctl/op -name log -newer /run/held -exec cat {} + | grep -q tasks; do
	corosync-quorumtool | grep -q '^Nodes: *3' || break
	sleep 0.5
done
rm /run/held
END`)
	s.On("n1", "echo 'hookscript: local:snippets/slow' >>/etc/pve/local/qemu-server/100.conf")

	s.part("stop of the source", func(s guestSite) {
		if r := s.duringMigration("n1", "n2", cli.ExitOK, "stop", "n1"); r.Out != "stopped: n1\n" {
			s.T.Error(r)
		}
		s.run(cli.ExitOK, "start", "n1")
	})
	s.part("restart of the target", func(s guestSite) {
		s.duringMigration("n2", "n1", cli.ExitOK, "restart", "n1")
	})
	s.part("a resume after corosync has started again", func(s guestSite) {
		s.On("n1", `mkdir -p /run/systemd/system/corosync.service.d && cd /run/systemd/system/corosync.service.d &&
printf '[Service]\nExecStopPost=sleep 1\n' >slow.conf && systemctl daemon-reload`) // clusterctl is killed before its next step
		s.KillAt("n1", "do stop", "stop", "n1")
		s.On("n1", "grep -q ' did stop$' /var/lib/clusterctl/op/*/log && systemctl start corosync")
		s.Await("n1 can write to /etc/pve", func() bool {
			return s.On("n1", "touch /etc/pve/probe && rm /etc/pve/probe && echo yes; true") == "yes\n"
		})
		s.duringMigration("n1", "n2", cli.ExitOK, "--yes", "op", "resume")
		s.run(cli.ExitOK, "start", "n1")
	})
	s.part("restart of the source", func(s guestSite) {
		s.duringMigration("n2", "n1", cli.ExitOK, "restart", "n2")
	})
	s.part("a list of tasks that cannot be read", func(s guestSite) {
		s.On("n1", "cd /var/log/pve/tasks && mv active saved && mkdir active")
		s.Mentions(s.run(cli.ExitFailed, "stop", "n1"), "/var/log/pve/tasks/active")
		s.On("n1", "cd /var/log/pve/tasks && rmdir active && mv saved active && systemctl is-active corosync")
	})
	s.part("stop of a source that has got another host name", func(s guestSite) {
		s.holdMigration("n1", "n3")
		s.On("n1", "hostname other")
		s.run(cli.ExitOK, "stop", "n1")
		s.awaitArrival("n1", "n3")
		s.On("n1", "hostname n1")
		s.run(cli.ExitOK, "start", "n1")
	})
	s.part("stop of all nodes", func(s guestSite) {
		s.duringMigration("n3", "n2", cli.ExitOK, "--yes", "stop", "--all")
		s.run(cli.ExitOK, "start", "--all")
	})
	s.part("delnode does not strand the guest that has arrived", func(s guestSite) {
		s.Mentions(s.duringMigration("n2", "n3", cli.ExitFailed, "delnode", "n3"), "after the plan was made would be stranded: vm:100")
		s.On("n3", "sed -i /^hookscript/d /etc/pve/local/qemu-server/100.conf && qm migrate 100 n1 --online")
		s.run(cli.ExitOK, "delnode", "n3")
		s.isPVECluster("n1", "n2")
		s.allAtHome()
	})
}

// duringMigration runs clusterctl while the owner of VM 100 migrates it, and checks that the VM arrives.
func (s guestSite) duringMigration(from, to string, code int, args ...string) site.Result {
	s.T.Helper()
	s.holdMigration(from, to)
	r := s.run(code, args...)
	s.awaitArrival(from, to)
	return r
}

func (s guestSite) holdMigration(from, to string) {
	s.T.Helper()
	s.On(from, fmt.Sprintf("systemd-run -q -u migration qm migrate 100 %s --online", to))
	s.Await("the migration is held", func() bool { return s.On(to, "find /run -maxdepth 1 -name held") != "" })
}

func (s guestSite) awaitArrival(from, to string) {
	s.T.Helper()
	s.Await("the migration ends", func() bool { return !strings.HasPrefix(s.On(from, "systemctl is-active migration || true"), "active") })
	s.keptRunning(to, s.vms[100])
}
