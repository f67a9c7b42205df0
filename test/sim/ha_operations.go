package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/cluster/node/op"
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

func (sh *shell) opAwaitHASettled(op.Op) error {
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
		return errors.New("timed out waiting for HA to become idle")
	}
	return nil
}

func (sh *shell) opCheckNoHAGuests(o op.Op) error {
	h := sh.w.ha
	if h == nil || !sh.m.Active("pve-cluster") || !sh.m.pve.joined {
		return nil
	}
	if h.isOnline(sh.m) {
		if err := sh.opAwaitHASettled(o); err != nil {
			return err
		}
	}
	for _, id := range h.guestsIn(sh.m, guestStarted, guestMigrating, guestFrozen) {
		if !slices.Contains(op.GuestsOf(o), id) {
			if sh.m == h.newcomer { // the admin does what the message says
				h.commands = append(h.commands, "migrate "+id+" "+h.w.all[0].name)
			}
			return fmt.Errorf("HA guest %s is now on this node", id)
		}
	}
	return nil
}

func (sh *shell) opBeginHAServiceStop(o op.Op) error {
	h, m := sh.w.ha, sh.m
	switch {
	case h == nil:
		return sh.stopHAUnit(o)
	case !m.Active(o.Unit):
		return nil
	}
	if err := sh.takeQuickStep(); err != nil {
		return err
	}
	if o.Unit == lrmUnit {
		m.units[lrmUnit].active = "deactivating"
		h.runLRM(m)
	} else {
		h.stopCRM(m)
	}
	h.updateWatchdogs()
	return nil
}

// opStopHAService is `op_quiet`.
func (sh *shell) opStopHAService(o op.Op) error {
	h, m := sh.w.ha, sh.m
	switch {
	case h == nil:
		return sh.stopHAUnit(o)
	case o.Unit == lrmUnit && h.disarm == "ignore" && h.hasActiveGuests(m):
		return nil
	case o.Unit == crmUnit: // systemd stops it after pve-ha-lrm
		sh.waitUntil(5*time.Minute, sh.hasLRMStoppedIfAsked)
	}
	if err := sh.opBeginHAServiceStop(o); err != nil {
		return err
	}
	if !sh.waitUntil(5*time.Minute, sh.hasLRMStoppedIfAsked) {
		return fmt.Errorf("timed out after 5m waiting for %s to stop", o.Unit)
	}
	return nil
}

func (sh *shell) hasLRMStoppedIfAsked() bool { return sh.m.units[lrmUnit].active != "deactivating" }

// withWorkload returns an operation that has one form beside HA guests, and another beside Pacemaker.
func withWorkload(besideHA, besidePacemaker func(*shell, op.Op) error) func(*shell, op.Op) error {
	return func(sh *shell, o op.Op) error {
		if sh.w.ha != nil {
			return besideHA(sh, o)
		}
		return withPacemaker(besidePacemaker)(sh, o)
	}
}

func (sh *shell) beginMaintenance(op.Op) error {
	h := sh.w.ha
	if h.nodes[sh.m].inMaintenance || slices.Contains(h.commands, "enable-node-maintenance "+sh.m.name) {
		return sh.awaitMaintenance(true)
	}
	if err := sh.replaceFile(drainedPath, sh.entry.id); err != nil {
		return err
	}
	return sh.setMaintenance("enable")
}

func (sh *shell) endMaintenance(o op.Op) error {
	if !sh.mayUndrain(o) {
		return sh.takeQuickStep()
	}
	return runAll(func() error { return sh.setMaintenance("disable") }, sh.removeDrainMark)
}

func (sh *shell) setMaintenance(verb string) error {
	if err := sh.takeStep(300*time.Millisecond, time.Second); err != nil {
		return err
	}
	h := sh.w.ha
	if !h.isOnline(sh.m) {
		return errors.New("ha-manager: no quorum")
	}
	h.commands = append(h.commands, verb+"-node-maintenance "+sh.m.name)
	return sh.awaitMaintenance(verb == "enable")
}

// awaitMaintenance is `await_ha_state`.
func (sh *shell) awaitMaintenance(isOn bool) error {
	h := sh.w.ha
	if !sh.waitUntil(3*time.Minute, func() bool { return len(h.commands) == 0 && h.nodes[sh.m].inMaintenance == isOn }) {
		return errors.New("timed out after 3m waiting for HA to report the node state")
	}
	return nil
}

// stopForReboot stops HA as systemd does, and reports whether it has ended. h may be nil.
func (h *haManager) stopForReboot(m *Machine) bool {
	if h == nil {
		return true
	}
	if m.Active(lrmUnit) {
		m.units[lrmUnit].active = "deactivating"
	}
	if m.units[lrmUnit].active == "deactivating" {
		return false
	}
	h.stopCRM(m)
	h.updateWatchdogs()
	h.judgeShutdown(m)
	h.notePowerOff(m)
	return true
}

func (h *haManager) stopCRM(m *Machine) {
	if m.units[crmUnit].active = "inactive"; h.master == m && h.isOnline(m) {
		h.master = nil
	}
}
