//go:build linux && node

package test

import (
	"fmt"
	"sync"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

//suite:pve 205s
func TestNodePVEAResumedPowerOffShutsGuestsDown(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: "n1", 101: "n2"})
	s.on("n1", "ha-manager add vm:100")
	s.on("n2", "qm set 101 --onboot 1 --startup up=900") // the boot is still starting guests at the resume
	awaitHA := func() {
		s.await("HA manages VM 100", func() bool {
			return s.on("n1", "test -e /run/watchdog-mux.active && ha-manager status | grep 'vm:100 (n1, started)'; true") != ""
		})
	}
	awaitHA()

	s.killAt("n1", "do ha-guests", "--yes", "stop", "--all", "--poweroff")
	s.each(func(n *lab.Node) error { return n.Kill(t.Context()) }) // the UPS has run empty
	var boots sync.WaitGroup
	for _, name := range []string{"n1", "n2", "n3"} {
		boots.Go(func() { _ = s.Node(name).Boot(t.Context()) }) // that of n2 does not finish
	}
	for _, name := range []string{"n1", "n2", "n3"} {
		s.await(name+" has quorum", func() bool {
			_, err := s.Node(name).Run(t.Context(), "systemctl is-active ssh && corosync-quorumtool")
			return err == nil
		})
	}
	awaitHA()
	for id, name := range s.homes {
		s.await("the VM has started", func() bool { return s.on(name, fmt.Sprintf("qm status %d", id)) == "status: running\n" })
		s.awaitCounting(name, id)
	}

	s.hasOutput("n2", "systemctl is-active pve-guests; true", "activating")
	s.on("n2", `qm set 101 --delete startup && install -D -m 644 /dev/stdin /run/systemd/system/corosync.service.d/note.conf <<'END'
[Service]
ExecStopPost=-sh -c 'systemctl is-active pve-guests >/root/at-stop'
END
systemctl daemon-reload`)
	s.onEach("touch /root/resumed")
	s.run(cli.ExitOK, "--yes", "op", "resume")
	s.await("all nodes are off", func() bool { return s.Node("n1").PID()+s.Node("n2").PID()+s.Node("n3").PID() == 0 })
	boots.Wait()
	s.each(func(n *lab.Node) error { return n.Boot(t.Context()) })
	s.hasOutput("n2", "cat /root/at-stop", "active") // it had stopped starting guests
	for id, name := range s.homes {
		find := fmt.Sprintf("find /var/log/pve/tasks -name '*:qmshutdown:%d:*' -newer /root/resumed -exec grep -h ^TASK {} +", id)
		if log := s.on(name, find); log != "TASK OK\n" {
			t.Errorf("the log of the shutdown of VM %d is %q", id, log)
		}
	}
}

// A paused VM stands for one that does not shut down in time.
//
//suite:pve 170s
func TestNodePVEASlowGuestPausesAPowerOff(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: "n1", 101: "n2"})
	s.on("n1", "ha-manager add vm:100")
	s.awaitHA("vm:100", "n1", "started")
	s.on("n1", "qm suspend 100")
	s.on("n2", "qm suspend 101")

	s.mentions(s.run(cli.ExitPartial, "--yes", "stop", "--all", "--poweroff", "--guest-timeout", "30s"), "vm:101")
	s.hasOutput("n2", "qm status 101 && qm resume 101", "status: paused")
	s.mentions(s.run(cli.ExitPartial, "--yes", "op", "resume"), "vm:100")
	s.hasOutput("n1", "qm status 100 && qm resume 100", "status: paused")
	s.run(cli.ExitOK, "--yes", "op", "resume")
	s.await("all nodes are off", func() bool { return s.Node("n1").PID()+s.Node("n2").PID()+s.Node("n3").PID() == 0 })
}
