//go:build linux && node

package test

import (
	"fmt"
	"testing"
	"time"
)

// The site fails the test if a watchdog would have reset a node.
//
//suite:pve 380s
func TestNodePVEGuestsSurviveAPowerCut(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: upsNode, 101: "n2"}, nutPackages...)
	s.on(upsNode, "ha-manager add vm:100")
	s.on("n2", "qm set 101 --onboot 1")
	s.connectUPS()
	awaitGuests := func(s guestSite) {
		s.await("HA manages VM 100", func() bool {
			return s.on(upsNode, "test -e /run/watchdog-mux.active && ha-manager status | grep 'vm:100 (n1, started)'; true") != ""
		})
		for id, name := range s.homes {
			s.await("the VM has started", func() bool { return s.on(name, fmt.Sprintf("qm status %d", id)) == "status: running\n" })
			s.awaitCounting(name, id)
		}
	}
	awaitGuests(s)

	powerCut := func(s guestSite) {
		s.onEach("touch /root/on-battery")
		s.runOnBattery(3*time.Minute, "n2 n3", upsNode)
		s.restoreMains()
		awaitGuests(s)
		for id, name := range s.homes {
			find := fmt.Sprintf("find /var/log/pve/tasks -name '*:qmshutdown:%d:*' -newer /root/on-battery -exec grep -h ^TASK {} +", id)
			if log := s.on(name, find); log != "TASK OK\n" {
				s.t.Errorf("the log of the shutdown of VM %d is %q", id, log)
			}
		}
	}
	s.part("clusterctl leads the shutdown", powerCut)
	s.part("the nodes finish on their own", func(s guestSite) {
		s.holdLock("n3")
		powerCut(s)
	})
}
