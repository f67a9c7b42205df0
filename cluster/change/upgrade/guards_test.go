package upgrade_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/test/clustertest"
	"clusterctl/test/nodetest"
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
	has := func(o op.Op) func(node.Step) bool {
		return func(s node.Step) bool { return slices.Contains(s.Do.Ops, o) }
	}
	update := slices.IndexFunc(p.Steps, has(op.Op{Kind: op.KindInstallUpdates}))
	if !slices.ContainsFunc(p.Steps[:update], has(op.Op{Kind: op.KindStopHAService, Unit: ha.CrmUnit})) ||
		!slices.ContainsFunc(p.Steps[update:], has(op.StartUnitIfItRan(ha.CrmUnit))) {
		t.Errorf("steps: %+v", p.Steps)
	}
}

func TestTheWaitForHAIsSentAgainWhileItIsPending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := clustertest.WithHAGuests(t)
		p, err := plan(t, viewOf(w.View(t)), upgrade.Surveys{"n2": oneUpdate})
		if err != nil {
			t.Fatal(err)
		}
		answers := []error{node.ErrPending, node.ErrPending, errors.New("HA has failed twice to move vm:100 away")}
		w.Machine("n2").Fail = func(_ node.Note, o op.Op) (answer error) {
			if o.Kind == op.KindAwaitHASettled && len(answers) > 0 {
				answer, answers = answers[0], answers[1:]
			}
			return answer
		}
		if err := w.Executor().Run(t.Context(), p, w.Nodes()); !isPaused(err) || !strings.Contains(err.Error(), "failed twice") {
			t.Errorf("got %v", err)
		}
	})
}

// runOps runs shell code with the functions of the Ops, in an empty entry. Nothing reaches systemd.
func runOps(t *testing.T, code string) string {
	t.Helper()
	const setup = `ENTRY=${ASKED%/*} name=''; after_disconnect() { echo "$1"; }; sync() { :; }; sleep() { :; }
`
	stubs := map[string]string{"systemctl": "exit 1", "systemd-run": "exit 1"}
	return string(nodetest.RunScript(t, script.Change("upgrade.sh", "power.sh", "guest_ops.sh"), stubs, "eval", setup+code))
}

func TestCephIsAskedAgainAtTheReboot(t *testing.T) {
	got := runOps(t, `can_ceph_spare_node() { false; }; op_reboot; echo $?; can_ceph_spare_node() { true; }; op_reboot; echo $?`)
	if got != "1\nreboot\n79\n" {
		t.Errorf("got %q", got)
	}
}

func TestCephIsAskedAgainIfTheRebootHasNotHappened(t *testing.T) {
	got := runOps(t, `op_reboot; can_ceph_spare_node() { false; }; op_reboot; echo $?`)
	if got != "reboot\n1\n" {
		t.Errorf("got %q", got)
	}
}

func TestANodeThatCarriesWorkAgainIsNeitherUpdatedNorRebooted(t *testing.T) {
	const (
		imitations = `start_update() { echo update; echo 0 >"$ENTRY/update.status"; }; timeout() { "${@:2}"; }
systemctl() { echo inactive; }; crm_node() { echo n2; }
`
		pacemaker = `is_unit_up() { [ "$1" = pacemaker ]; }; crm_mon() { echo '<node name="n2" resources_running="%s"/>'; }`
		ha        = `is_pve() { true; }; read_ha() { ha_node=n2 ha_status='guest vm:102 started %s -'; }`
	)
	for _, c := range []struct{ state, value, remedy string }{
		{pacemaker, "0", ""}, {pacemaker, "1", "crm_standby --node n2 --update on"},
		{ha, "n1", ""}, {ha, "n2", "node-maintenance enable n2"},
	} {
		for _, verb := range []string{"update", "reboot"} {
			got := runOps(t, imitations+fmt.Sprintf(c.state, c.value)+"; op_"+verb+" 2>&1; true")
			if isDone := strings.HasPrefix(got, verb+"\n"); isDone != (c.remedy == "") || !strings.Contains(got, c.remedy) {
				t.Errorf("%s with %+v: got %q", verb, c, got)
			}
		}
	}
}

func TestADrainedNodeWithHAGuestsAgainIsNotPoweredOff(t *testing.T) {
	const drained = `echo 'running: vm:102' >"$ENTRY/last-guests"`
	for name, c := range map[string]struct{ state, guestOn, want string }{
		"still drained":     {drained, "n1", "poweroff\n"},
		"the guest is back": {drained, "n2", "the node is no longer drained"},
		"parked":            {drained + "; is_unit_up() { false; }", "n2", "poweroff\n"},
		"the whole cluster": {":", "n2", "poweroff\n"},
	} {
		got := runOps(t, fmt.Sprintf(`is_pve() { true; }; is_unit_up() { [ "$1" = corosync ]; }
list_running_guests() { :; }; list_guest_tasks() { :; }; read_ha() { ha_node=n2 ha_status='guest vm:102 started %s -'; }
%s; op_poweroff 2>&1; true`, c.guestOn, c.state))
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestWhichTasksAreAwaited(t *testing.T) {
	tasks, migrations := op.AwaitTasks([]string{"n2"}), op.AwaitMigrations([]string{"n2"})
	for _, c := range []struct {
		wait      op.Op
		on, task  string
		isAwaited bool
	}{
		{tasks, "n2", "vzdump - -", true},
		{tasks, "n1", "vzdump - -", false},
		{tasks, "renamed", "vzdump - -", true},
		{tasks, "n2", "", false},
		{tasks, "n2", "startall - -", false},
		{migrations, "n2", "vzdump - -", false},
		{migrations, "n1", "qmigrate 10 n2", true},
		{migrations, "n1", "qmigrate 10 n3", false},
		{migrations, "n1", "migrateall - -", true},
	} {
		got := runOps(t, fmt.Sprintf(`read_nodes() { ha_node=%s; is_listed "$ha_node" "n1 n2 n3"; }
list_guest_tasks() { echo %s; }; is_pve_writable() { false; }
name=%s n=%d; describe_guest_task`, c.on, c.task, c.wait.Name, c.wait.N))
		if strings.Contains(got, "is still running") != c.isAwaited {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestNoRebootIfAGuestOrATaskHasBegunSinceTheLastCheck(t *testing.T) {
	for _, c := range []struct{ guests, tasks, want string }{
		{"vm:10", "", "reboot\n"},
		{"vm:10 vm:1", "", "vm:1 is now running on this node"},
		{"vm:10", "vzdump - -", "task vzdump is running"},
	} {
		got := runOps(t, fmt.Sprintf(`echo 'running: vm:10' >"$ENTRY/last-guests"
list_running_guests() { echo %s; }; list_guest_tasks() { echo %s; }; op_reboot 2>&1; true`, c.guests, c.tasks))
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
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

// The unit gets the functions, but not the variables.
func TestTheScriptOfTheUpdateUnitIsComplete(t *testing.T) {
	const run = `; start_update
print_last() { echo "${FUNCNAME[1]} ${*: -1}"; }; apt-get() { print_last "$@"; }; dnf() { print_last "$@"; }; zypper() { print_last "$@"; }
systemctl() { print_last "$@"; }; corosync() { :; }; dpkg() { :; }; find() { :; }
export -f print_last apt-get dnf zypper systemctl corosync dpkg find sync
sed -i "s|/run/systemd|$ENTRY|g" "$ENTRY/update.sh"
bash "$ENTRY/update.sh" "$ENTRY" alone 2>&1; cat "$ENTRY/update.log" "$ENTRY/update.status"`
	const reload = "systemctl daemon-reload\n"
	for manager, verb := range map[string]string{"apt-get": "upgrade", "dnf": "upgrade", "zypper": "update"} {
		got := runOps(t, "find_package_manager() { echo "+manager+"; }"+run)
		if want := reload + manager + " " + verb + "\n" + reload + "0\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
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
		w.Machine("n3").Fail = func(_ node.Note, o op.Op) error {
			if o.Kind == op.KindPowerOff {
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
