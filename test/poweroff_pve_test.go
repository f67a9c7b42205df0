//go:build linux && node

package test

import (
	"fmt"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/internal/dev/lab"
)

//suite:pve
func TestNodePVEAResumedPowerOffShutsGuestsDown(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: "n1", 101: "n2"})
	s.on("n1", "ha-manager add vm:100")
	s.on("n2", "qm set 101 --onboot 1")
	awaitHA := func() {
		s.await("HA manages VM 100", func() bool {
			return s.on("n1", "test -e /run/watchdog-mux.active && ha-manager status | grep 'vm:100 (n1, started)'; true") != ""
		})
	}
	boot := func(n *lab.Node) error { return n.Boot(t.Context()) }
	awaitHA()

	s.killAt("n1", "doing ha-guests", "--yes", "stop", "--all", "--poweroff", "--within", "0")
	s.each(func(n *lab.Node) error { return n.Kill(t.Context()) }) // the UPS has run empty
	s.each(boot)
	awaitHA()
	for id, name := range s.homes {
		s.await("the VM has started", func() bool { return s.on(name, fmt.Sprintf("qm status %d", id)) == "status: running\n" })
		s.awaitCounting(name, id)
	}

	s.onEach("touch /root/resumed")
	s.run(cli.ExitOK, "--yes", "op", "resume")
	s.await("all nodes are off", func() bool { return s.Node("n1").PID()+s.Node("n2").PID()+s.Node("n3").PID() == 0 })
	s.each(boot)
	for id, name := range s.homes {
		find := fmt.Sprintf("find /var/log/pve/tasks -name '*:qmshutdown:%d:*' -newer /root/resumed -exec cat {} +", id)
		if log := s.on(name, find); log != "TASK OK\n" {
			t.Errorf("the log of the shutdown of VM %d is %q", id, log)
		}
	}
}
