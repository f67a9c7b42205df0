package verdict_test

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
)

// These are HA's entries for a guest of n2.
const (
	runsAtHome = `{"node":"n2","state":"started","running":1}`
	runsAway   = `{"node":"n1","state":"started","running":1,"maintenance_node":"n2"}`
)

// failingDrain is a drain of n2 that fails after maintenance mode has begun.
type failingDrain struct {
	*site
	guest           string
	isInMaintenance atomic.Bool
}

func newFailingDrain(t *testing.T, guest string) *failingDrain {
	t.Helper()
	d := &failingDrain{site: newGuestSite(t, guest, "cpu: host", true), guest: guest}
	d.sections["n1"], d.sections["n3"] = map[string]string{}, map[string]string{}
	for _, sections := range d.sections {
		sections["cpu"] = "flags: sse rtm"
	}
	d.edit = func(f *node.Facts) { f.IsDrained = f.Node == "n2" && d.isInMaintenance.Load() }
	d.setHA("online", runsAtHome)
	return d
}

func (d *failingDrain) setHA(stateOfN2, entry string) {
	d.isInMaintenance.Store(stateOfN2 == "maintenance")
	d.share("ha/manager_status",
		fmt.Sprintf(`{"node_status":{"n1":"online","n2":%q,"n3":"online"},"service_status":{%q:%s}}`, stateOfN2, d.guest, entry))
}

// moveGuest puts the guest on n1, as HA does.
func (d *failingDrain) moveGuest() {
	file := strings.NewReplacer("vm:", "qemu-server/", "ct:", "lxc/").Replace(d.guest) + ".conf"
	d.share("nodes/n2/"+file, "")
	d.share("nodes/n1/"+file, "cpu: host")
	d.guests, d.sections["n1"]["configurations"] = map[string]string{"n1": d.guest}, d.sections["n2"]["configurations"]
	delete(d.sections["n2"], "configurations")
	d.setHA("maintenance", runsAway)
}

// run calls beforeFailure while the drain waits for the guests to leave.
func (d *failingDrain) run(t *testing.T, beforeFailure func()) error {
	t.Helper()
	d.Machine("n2").Fail = func(note node.Note, o op.Op) error {
		switch {
		case o.Kind == op.KindDrain:
			d.setHA("maintenance", runsAtHome)
		case o.Kind == op.KindAwaitHASettled && note.Phase == node.Doing && d.isInMaintenance.Load():
			beforeFailure()
			return errors.New("HA has not moved all guests")
		case o.Kind == op.KindUndrain:
			d.setHA("online", runsAtHome)
		}
		return nil
	}
	_, err := d.accepting("unread-setting:cpu").Drain(t.Context(), seeds, planner.ServiceSpec{Nodes: []string{"n2"}})
	mentions(t, "drain", err, "HA has not moved all guests")
	return err
}

func TestARollbackEndsMaintenanceModeOnlyIfHAMayMoveItsGuestsBack(t *testing.T) {
	unreadable := errors.New("perl has crashed")
	for name, c := range map[string]struct {
		guest     string
		meanwhile func(*failingDrain)
		staysFor  string // "": maintenance mode ends
	}{
		"the VM may return": {"vm:100", (*failingDrain).moveGuest, ""},
		"the VM could crash": {"vm:100", func(d *failingDrain) {
			d.moveGuest()
			d.sections["n2"]["cpu"] = "flags: sse"
		}, "does not support rtm"},
		"the check fails":          {"vm:100", func(d *failingDrain) { d.moveGuest(); d.guestsErr = unreadable }, unreadable.Error()},
		"no guest has left":        {"vm:100", func(d *failingDrain) { d.guestsErr = unreadable }, ""},
		"only a container returns": {"ct:200", func(d *failingDrain) { d.moveGuest(); d.guestsErr = unreadable }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := newFailingDrain(t, c.guest)
				err := d.run(t, func() { c.meanwhile(d) })
				_, isUndone := errors.AsType[*operation.UndoneError](err)
				if wantsEnd := c.staysFor == ""; d.isInMaintenance.Load() == wantsEnd || isUndone != wantsEnd {
					t.Fatalf("in maintenance mode: %t, rolled back: %t: %v", d.isInMaintenance.Load(), isUndone, err)
				}
				if c.staysFor == "" {
					return
				}
				mentions(t, "drain", problem.ProblemsOf(err), "n2: the node is still in HA maintenance mode", c.staysFor, "undrain n2")
			})
		})
	}
}

// After a failed migration HA calls the VM started, and confirms only in its next round that it runs.
func TestAVMThatHAHasYetToConfirmWasNotDown(t *testing.T) {
	for _, c := range []struct {
		guest, entry string
		wasDown      bool
	}{
		{"vm:100", `{"node":"n2","state":"started"}`, false},
		{"vm:100", `{"node":"n2","state":"started","failed_nodes":["n1"]}`, true},
		{"ct:200", `{"node":"n2","state":"started"}`, true}, // it is shut down for a migration
	} {
		synctest.Test(t, func(t *testing.T) {
			d := newFailingDrain(t, c.guest)
			err := d.run(t, func() { d.setHA("maintenance", c.entry) })
			if got := strings.Contains(err.Error(), "recovered on n2 after"); got != c.wasDown {
				t.Errorf("%s with %s: %v", c.guest, c.entry, err)
			}
		})
	}
}
