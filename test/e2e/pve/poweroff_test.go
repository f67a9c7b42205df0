//go:build linux && node

package pve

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
	s.On("n1", "ha-manager add vm:100")
	s.On("n2", "qm set 101 --onboot 1 --startup up=900") // the boot is still starting guests at the resume
	awaitHA := func() {
		s.Await("HA manages VM 100", func() bool {
			return s.On("n1", "test -e /run/watchdog-mux.active && ha-manager status | grep 'vm:100 (n1, started)'; true") != ""
		})
	}
	awaitHA()

	s.KillAt("n1", "do ha-guests", "--yes", "stop", "--all", "--poweroff")
	s.Each(func(n *lab.Node) error { return n.Kill(t.Context()) }) // the UPS has run empty
	var boots sync.WaitGroup
	for _, name := range []string{"n1", "n2", "n3"} {
		boots.Go(func() { _ = s.Node(name).Boot(t.Context()) }) // that of n2 does not finish
	}
	for _, name := range []string{"n1", "n2", "n3"} {
		s.Await(name+" has quorum", func() bool {
			_, err := s.Node(name).Run(t.Context(), "systemctl is-active ssh && corosync-quorumtool")
			return err == nil
		})
	}
	awaitHA()
	for id, name := range s.homes {
		s.Await("the VM has started", func() bool { return s.On(name, fmt.Sprintf("qm status %d", id)) == "status: running\n" })
		s.awaitCounting(name, id)
	}

	s.HasOutput("n2", "systemctl is-active pve-guests; true", "activating")
	s.On("n2", `qm set 101 --delete startup && install -D -m 644 /dev/stdin /run/systemd/system/corosync.service.d/note.conf <<'END'
[Service]
ExecStopPost=-sh -c 'systemctl is-active pve-guests >/root/at-stop'
END
systemctl daemon-reload`)
	s.OnEach("touch /root/resumed")
	s.run(cli.ExitOK, "--yes", "op", "resume")
	s.Await("all nodes are off", func() bool { return s.Node("n1").PID()+s.Node("n2").PID()+s.Node("n3").PID() == 0 })
	boots.Wait()
	s.Each(func(n *lab.Node) error { return n.Boot(t.Context()) })
	s.HasOutput("n2", "cat /root/at-stop", "active") // it had stopped starting guests
	for id, name := range s.homes {
		find := fmt.Sprintf("find /var/log/pve/tasks -name '*:qmshutdown:%d:*' -newer /root/resumed -exec grep -h ^TASK {} +", id)
		if log := s.On(name, find); log != "TASK OK\n" {
			t.Errorf("the log of the shutdown of VM %d is %q", id, log)
		}
	}
}

// A paused VM stands for one that does not shut down in time.
//
//suite:pve 170s
func TestNodePVEASlowGuestPausesAPowerOff(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: "n1", 101: "n2"})
	s.On("n1", "ha-manager add vm:100")
	s.awaitHA("vm:100", "n1", "started")
	s.On("n1", "qm suspend 100")
	s.On("n2", "qm suspend 101")

	s.Mentions(s.run(cli.ExitPartial, "--yes", "stop", "--all", "--poweroff", "--guest-timeout", "30s"), "vm:101")
	s.HasOutput("n2", "qm status 101 && qm resume 101", "status: paused")
	s.Mentions(s.run(cli.ExitPartial, "--yes", "op", "resume"), "vm:100")
	s.HasOutput("n1", "qm status 100 && qm resume 100", "status: paused")
	s.run(cli.ExitOK, "--yes", "op", "resume")
	s.Await("all nodes are off", func() bool { return s.Node("n1").PID()+s.Node("n2").PID()+s.Node("n3").PID() == 0 })
}
