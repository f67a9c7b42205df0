//go:build linux && node

package pve

import (
	"fmt"
	"testing"
	"time"

	"clusterctl/test/e2e/site"
)

// The site fails the test if a watchdog would have reset a node.
//
//suite:pve 380s
func TestNodePVEGuestsSurviveAPowerCut(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: site.UPSNode, 101: "n2"}, site.NUTPackages...)
	s.On(site.UPSNode, "ha-manager add vm:100")
	s.On("n2", "qm set 101 --onboot 1")
	s.ConnectUPS()
	awaitGuests := func(s guestSite) {
		s.Await("HA manages VM 100", func() bool {
			return s.On(site.UPSNode, "test -e /run/watchdog-mux.active && ha-manager status | grep 'vm:100 (n1, started)'; true") != ""
		})
		for id, name := range s.homes {
			s.Await("the VM has started", func() bool { return s.On(name, fmt.Sprintf("qm status %d", id)) == "status: running\n" })
			s.awaitCounting(name, id)
		}
	}
	awaitGuests(s)

	powerCut := func(s guestSite) {
		s.OnEach("touch /root/on-battery")
		s.RunOnBattery(3*time.Minute, "n2 n3", site.UPSNode)
		s.RestoreMains()
		awaitGuests(s)
		for id, name := range s.homes {
			find := fmt.Sprintf("find /var/log/pve/tasks -name '*:qmshutdown:%d:*' -newer /root/on-battery -exec grep -h ^TASK {} +", id)
			if log := s.On(name, find); log != "TASK OK\n" {
				s.T.Errorf("the log of the shutdown of VM %d is %q", id, log)
			}
		}
	}
	s.part("clusterctl leads the shutdown", powerCut)
	s.part("the nodes finish on their own", func(s guestSite) {
		s.HoldLock("n3")
		powerCut(s)
	})
}
