//go:build linux && node

package test

import (
	"strings"
	"testing"
)

//suite:pve 195s
func TestNodePVERecipes(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: "n1"})
	vm := s.vms[100]

	s.step("a migration fails on a host key", func(s pveSite) {
		const migrate = "qm migrate 100 n2 --online 2>&1"
		s.on("n2", "rm /etc/ssh/ssh_host_rsa_key* && ssh-keygen -q -t rsa -N '' -f /etc/ssh/ssh_host_rsa_key && systemctl restart ssh")
		if out := s.on("n1", migrate+"; true"); !strings.Contains(out, "Host key verification failed") {
			s.t.Fatal(out)
		}
		s.followRecipe("docs/troubleshooting.md", "A migration fails on a host key", nil)
		s.on("n1", migrate)
	})

	const isArmed = "test -e /run/watchdog-mux.active" // the directory exists while a program holds the watchdog
	awaitProtected := func(s pveSite) {
		s.awaitHA("vm:100", "n2", "started")
		s.await("HA holds the watchdog of n2", func() bool { return s.on("n2", isArmed+" || echo no") == "" })
	}
	s.on("n1", "ha-manager add vm:100")
	awaitProtected(s.pveSite)
	for _, heading := range []string{"With Proxmox VE's HA", "With older versions of Proxmox VE's HA"} {
		s.step(heading, func(s pveSite) {
			s.followRecipe(maintenancePage, heading, func() {
				s.withSwitchDown(1, func() {
					s.awaitAllAlone()
					s.onEach("! " + isArmed)
				})
				s.isPVECluster("n1", "n2", "n3")
			})
			awaitProtected(s)
			s.keptRunning("n2", vm)
		})
	}
}
