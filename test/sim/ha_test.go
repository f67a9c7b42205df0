package sim

import "testing"

func TestAStoppingLRMHasGuestsFrozenUnlessItIsInMaintenanceMode(t *testing.T) {
	for inMaintenance, want := range map[bool]string{false: guestFrozen, true: guestStarted} {
		w := New("n1")
		m := w.Machine("n1")
		m.Virtualize()
		guest := &haGuest{id: "vm:101", state: guestStarted, node: m, runsOn: m}
		h := &haManager{w: w, nodes: map[*Machine]*haNode{m: {inMaintenance: inMaintenance}}, guests: []*haGuest{guest}}
		m.units[lrmUnit].active = "deactivating"
		for range 4 {
			h.runRound()
		}
		if isStopping := m.units[lrmUnit].active == "deactivating"; guest.state != want || isStopping != inMaintenance {
			t.Errorf("maintenance mode %v: the guest is %s, and pve-ha-lrm %s", inMaintenance, guest.state, m.units[lrmUnit].active)
		}
	}
}
