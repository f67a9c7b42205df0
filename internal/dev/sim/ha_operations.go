package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster"
)

// The operations of script/ha.sh. Without a haManager, no guest moves and HA stops at once.

// waitUntil reports whether a condition comes to hold within a limit.
func (sh *shell) waitUntil(limit time.Duration, holds func() bool) bool {
	for end := sh.w.now + limit; !holds(); sh.waitFor(time.Second) {
		if sh.w.now >= end {
			return false
		}
	}
	return true
}

func (sh *shell) opSettle(cluster.Op) error {
	h, m := sh.w.ha, sh.m
	if h == nil {
		return nil
	}
	if err := sh.takeQuickStep(); err != nil {
		return err
	}
	if h.lateCommand != "" {
		h.commands, h.lateCommand = append(h.commands, h.lateCommand), ""
	}
	isSettled := func() bool {
		isDraining := h.nodes[m].inMaintenance && h.disarm == "" && h.hasActiveGuests(m)
		isQuiet := len(h.commands) == 0 && len(h.guestsIn(m, guestMigrating)) == 0 && !isDraining
		return isQuiet || !h.isOnline(m) && !m.Armed()
	}
	if !sh.waitUntil(150*time.Second, isSettled) {
		return errors.New("HA has not come to rest")
	}
	return nil
}

func (sh *shell) opVacant(o cluster.Op) error {
	h := sh.w.ha
	if h == nil || !sh.m.Active("pve-cluster") || !sh.m.pve.joined {
		return nil
	}
	if h.isOnline(sh.m) {
		if err := sh.opSettle(o); err != nil {
			return err
		}
	}
	for _, id := range h.guestsIn(sh.m, guestStarted, guestMigrating, guestFrozen) {
		if !slices.Contains(strings.Fields(o.Name), id) {
			if sh.m == h.newcomer { // the admin does what the message says
				h.commands = append(h.commands, "migrate "+id+" "+h.w.all[0].name)
			}
			return fmt.Errorf("HA has its guest %s there now", id)
		}
	}
	return nil
}

func (sh *shell) opDismiss(o cluster.Op) error {
	h, m := sh.w.ha, sh.m
	switch {
	case h == nil:
		return sh.opQuiet(o)
	case !m.Active(o.Unit):
		return nil
	}
	if err := sh.takeQuickStep(); err != nil {
		return err
	}
	if o.Unit == lrmUnit {
		m.units[lrmUnit].active = "deactivating"
		h.runLRM(m)
	} else if m.units[crmUnit].active = "inactive"; h.master == m && h.isOnline(m) {
		h.master = nil
	}
	h.updateWatchdogs()
	return nil
}

// opStopHA is `op_quiet`.
func (sh *shell) opStopHA(o cluster.Op) error {
	h, m := sh.w.ha, sh.m
	switch {
	case h == nil:
		return sh.opQuiet(o)
	case o.Unit == lrmUnit && h.disarm == "ignore" && h.hasActiveGuests(m):
		return nil
	case o.Unit == crmUnit: // systemd stops it after pve-ha-lrm
		sh.waitUntil(5*time.Minute, sh.hasLRMStoppedIfAsked)
	}
	if err := sh.opDismiss(o); err != nil {
		return err
	}
	if !sh.waitUntil(5*time.Minute, sh.hasLRMStoppedIfAsked) {
		return fmt.Errorf("%s has not ended after five minutes", o.Unit)
	}
	return nil
}

func (sh *shell) hasLRMStoppedIfAsked() bool { return sh.m.units[lrmUnit].active != "deactivating" }
