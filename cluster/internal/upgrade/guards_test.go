package upgrade_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"clusterctl/cluster/internal/clustertest"
	"clusterctl/cluster/internal/planner"
	"clusterctl/cluster/internal/pve"
	"clusterctl/cluster/internal/upgrade"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/internal/dev/nodetest"
)

func isPaused(err error) bool {
	open, ok := errors.AsType[*operation.UnfinishedOpError](err)
	return ok && open.IsPaused
}

// Quorum could do without two of the five.
func TestANodeStaysUpIfAnotherHasGoneDownSinceTheCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := clustertest.Running(t, 5, 5, nil)
		v := viewOf(w.View(t))
		spec := upgrade.Spec{Nodes: []string{"n1"}, Hooks: []string{upgrade.BeforeEach}}
		chosen, err := upgrade.Choose(spec, v, "reboot")
		if err != nil {
			t.Fatal(err)
		}
		p, _, err := upgrade.Reboot(spec, v, chosen, nil)
		if err != nil {
			t.Fatal(err)
		}
		e := w.Executor()
		e.Hook = func(context.Context, string, string) error {
			w.Machine("n5").Stop("corosync")
			return nil
		}
		err = e.Run(t.Context(), p, w.Nodes())
		if runs := viewOf(w.View(t)).Node("n1").Facts.Units["corosync"].Running(); !runs || !isPaused(err) {
			t.Errorf("corosync runs on n1: %v; the run ended with %v", runs, err)
		}
	})
}

func TestTheHAMasterRestsDuringTheUpdate(t *testing.T) {
	p, err := plan(t, viewOf(clustertest.WithHAGuests(t).View(t)), upgrade.Surveys{"n2": oneUpdate})
	if err != nil {
		t.Fatal(err)
	}
	has := func(op node.Op) func(node.Step) bool {
		return func(s node.Step) bool { return slices.Contains(s.Do.Ops, op) }
	}
	update := slices.IndexFunc(p.Steps, has(node.Op{Kind: node.OpUpdate}))
	if !slices.ContainsFunc(p.Steps[:update], has(node.Op{Kind: node.OpQuiet, Unit: pve.CrmUnit})) ||
		!slices.ContainsFunc(p.Steps[update:], has(node.ReviveUnit(pve.CrmUnit))) {
		t.Errorf("steps: %+v", p.Steps)
	}
}

// runOps runs shell code with the functions of the Ops, in an empty entry. Nothing reaches systemd.
func runOps(t *testing.T, code string) string {
	t.Helper()
	const setup = `ENTRY=${ASKED%/*} name=''; after_disconnect() { echo "$1"; }; sync() { :; }; sleep() { :; }
`
	stubs := map[string]string{"systemctl": "exit 1", "systemd-run": "exit 1"}
	return string(nodetest.RunScript(t, node.Script("change-upgrade"), stubs, "eval", setup+code))
}

func TestCephIsAskedAgainAtTheReboot(t *testing.T) {
	got := runOps(t, `can_ceph_spare_node() { false; }; op_reboot; echo $?; can_ceph_spare_node() { true; }; op_reboot; echo $?`)
	if got != "1\nreboot\n79\n" {
		t.Errorf("got %q", got)
	}
}

func TestUpdatesAreCheckedAgainBeforeTheyAreInstalled(t *testing.T) {
	for list, isInstalled := range map[string]bool{
		"Inst corosync [3.1.7-1] (1:3.1.9-2 Debian:13/stable [amd64])": true,
		"Inst corosync [3.1.7-1] (3:4.0.0-1 Debian:14/stable [amd64])": false,
		"Inst corosync-qdevice [3.0.3-1] (4.0.0-1 Debian:14 [amd64])":  true,
		"Remv proxmox-ve [8.2.0]":                                      false,
		"Remv pacemaker-doc [2.1.5-1]":                                 true,
		"corosync.x86_64   3.1.9-2.el9   highavailability":             true,
		"corosync.x86_64   4.0.0-1.el9   highavailability":             false,
		"v | Main | corosync | 3.1.7-1.1 | 3.1.9-1.1 | x86_64":         true,
		"v | Main | corosync | 3.1.7-1.1 | 4.0.0-1.1 | x86_64":         false,
		"vP | Main | corosync | 3.1.7-1.1 | 4.0.0-1.1 | x86_64":        false,
	} {
		got := runOps(t, `list_updates() { echo '`+list+`'; }; install_updates() { echo installed; }
corosync() { echo "Corosync Cluster Engine, version '3.1.7'"; }; check_and_install_updates any; true`)
		if (got == "installed\n") != isInstalled {
			t.Errorf("%s: got %q", list, got)
		}
	}
}

// The unit gets only the functions that start_update names.
func TestTheScriptOfTheUpdateUnitIsComplete(t *testing.T) {
	got := runOps(t, `find_package_manager() { echo dnf; }; start_update
dnf() { echo "${*: -1}"; }; corosync() { :; }; find() { :; }; export -f dnf corosync find sync
bash "$ENTRY/update.sh" "$ENTRY" ''; cat "$ENTRY/update.log" "$ENTRY/update.status"`)
	if got != "upgrade\n0\n" {
		t.Errorf("got %q", got)
	}
}

func TestAPowerOffThatFailsStaysOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := clustertest.Running(t, 3, 3, nil)
		v := viewOf(w.View(t))
		p, err := upgrade.PowerOff(planner.ServiceSpec{Nodes: []string{"n3"}}, v, []*view.Node{v.Node("n3")}, nil)
		if err != nil {
			t.Fatal(err)
		}
		w.Machine("n3").Fail = func(_ node.Note, op node.Op) error {
			if op.Kind == node.OpPoweroff {
				return errors.New("systemd does not answer")
			}
			return nil
		}
		if err := w.Executor().Run(t.Context(), p, w.Nodes()); !isPaused(err) {
			t.Errorf("got %v", err)
		}
	})
}

func TestANodeThatHasBootedIsNotPoweredOffAgain(t *testing.T) {
	got := runOps(t, `op_poweroff; op_poweroff; echo earlier >"$ENTRY/boot"; op_poweroff; echo $?`)
	if got != "poweroff\npoweroff\n0\n" {
		t.Errorf("got %q", got)
	}
}

func TestAnUpdateHasNotEndedJustBecauseSystemdIsSilent(t *testing.T) {
	got := runOps(t, `start_update() { echo started; }; op_update; echo $?; has_update_ended; echo $?
echo 0 >"$ENTRY/update.status"; op_update; echo $?`)
	if got != "79\n1\n0\n" {
		t.Errorf("got %q", got)
	}
}
