package upgrade_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/nodetest"
)

// powerOffAll plans to switch off three nodes. vm:100 is an HA guest on n2, and vm:999 runs there outside HA.
func powerOffAll(t *testing.T, commands string) *node.Plan {
	t.Helper()
	return powerOffAllIn(t, clustertest.WithHAGuests(t), commands)
}

func powerOffAllIn(t *testing.T, w *clustertest.World, commands string) *node.Plan {
	t.Helper()
	w.Machine("n1").SetShared("ha/manager_status", `{"service_status":{"vm:100":{"node":"n2","state":"started"}}}`)
	w.Machine("n1").SetShared("ha/crm_commands", commands)
	return planPowerOffAll(t, w, upgrade.Surveys{"n2": {Machine: verdict.Machine{Guests: []string{"vm:100", "vm:999"}}}})
}

func planPowerOffAll(t *testing.T, w *clustertest.World, surveys upgrade.Surveys) *node.Plan {
	t.Helper()
	v := viewOf(w.ViewWithoutQuorum())
	all := []*view.Node{v.Node("n1"), v.Node("n2"), v.Node("n3")}
	p, err := upgrade.PowerOff(planner.ServiceSpec{All: true}, v, all, surveys)
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Check(); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestHAGuestsShutDownAfterHAHasStoppedAndBeforeCorosync(t *testing.T) {
	p := powerOffAll(t, "")
	var order []string
	for _, step := range p.Steps {
		for _, o := range step.Do.Ops {
			if slices.Contains([]op.Kind{op.KindStopAllGuests, op.KindStopFrozenGuests, op.KindStopHAService, op.KindStopUnit, op.KindDrain, op.KindPowerOff}, o.Kind) {
				order = append(order, strings.TrimSpace(string(o.Kind)+" "+o.Unit+o.Name)+" on "+strings.Join(step.Do.Nodes, ","))
			}
		}
	}
	want := []string{
		"stopall on n1,n2,n3", "quiet pve-ha-lrm on n1,n2,n3",
		"quiet pve-ha-lrm on n1,n2,n3", "quiet pve-ha-crm on n1,n2,n3", "stopha on n1,n2,n3", // a node may have rebooted
		"quiet pve-ha-lrm on n1,n2,n3", "quiet pve-ha-crm on n1,n2,n3", "stop corosync on n1,n2,n3",
		"poweroff 0,10.0.0.1,10.0.1.1 0,10.0.0.2,10.0.1.2 0,10.0.0.3,10.0.1.3 on n1,n2,n3",
	}
	if !slices.Equal(order, want) || len(p.Notes) > 0 {
		t.Errorf("got %q with the warnings %v", order, p.Notes)
	}
}

func TestAPowerOffWarnsThatADisarmedHAStartsNoGuests(t *testing.T) {
	if p := powerOffAll(t, "disarm-ha freeze\n"); !p.Notes.HasCode(problem.CodeHADisarmed, "") {
		t.Errorf("warnings: %v", p.Notes)
	}
}

func TestAGuestThatDoesNotShutDownLeavesNoOtherRunning(t *testing.T) {
	const code = `read_ha() { ha_status={}; }; list_ha_guests() { echo vm:1{00..19}; }; op_stopha 2>&1; echo "status $?"`
	stubs := map[string]string{"perl": `echo "asked $3"; [ "$3" != vm:100 ] || exit 255`}
	got := string(nodetest.RunScript(t, script.Change("upgrade.sh", "power.sh"), stubs, "eval", code))
	if strings.Count(got, "asked vm:") != 20 || !strings.Contains(got, "vm:100 is still running") || !strings.HasSuffix(got, "status 1\n") {
		t.Errorf("got %q", got)
	}
}

func TestAnUnreadableHAStatusIsNotTakenForNoGuests(t *testing.T) {
	const code = `read_ha() { ha_status=; SECONDS=$((SECONDS + 60)); }; op_stopha 2>&1; echo "status $?"`
	got := string(nodetest.RunScript(t, script.Change("upgrade.sh", "power.sh"), nil, "eval", code))
	if !strings.Contains(got, "cannot read /etc/pve/ha/manager_status") || strings.HasSuffix(got, "status 0\n") {
		t.Errorf("got %q", got)
	}
}

func TestAResumedPowerOffShutsDownTheGuestsThatABootHasStarted(t *testing.T) {
	for _, step := range []string{"ha-lrm", "ha-guests", "ha-off", "stop"} {
		p, facts := powerOffAll(t, ""), clustertest.WithHAGuests(t).Facts()
		if got := clustertest.StepsLeftAfter(t, p, step, facts); !slices.Contains(got, "guests") {
			t.Errorf("after %s: %q", step, got)
		}
	}
}

func TestAPowerOffIsNotRepeatedOnMachinesThatAreOnAgain(t *testing.T) {
	got := clustertest.StepsLeftAfter(t, powerOffAll(t, ""), "poweroff", clustertest.WithHAGuests(t).Facts())
	if got[0] != "poweroff" {
		t.Errorf("got %q", got)
	}
}

func TestANodeThatIsOffDoesNotCountAsMissedByThePowerOff(t *testing.T) {
	facts := clustertest.WithHAGuests(t).Facts()[:1]
	clustertest.StepsLeftAfter(t, powerOffAll(t, ""), "poweroff", facts)
	if err := operation.Operations(facts)[0].CheckResume(); err != nil {
		t.Error(err)
	}
}

func TestAResumedPowerOffDoesNotWaitForHAThatIsStillOff(t *testing.T) {
	facts := clustertest.WithHAGuests(t).Facts()
	for _, f := range facts {
		delete(f.Units, "pve-ha-crm")
	}
	got := clustertest.StepsLeftAfter(t, powerOffAll(t, ""), "ha-off", facts)
	// An earlier resume may have stopped HA after a reboot.
	if slices.Contains(got, "ha-lrm") || !slices.Contains(got, "guests") || !slices.Contains(got, "ha-guests") {
		t.Errorf("got %q", got)
	}
}

func TestAPowerOffEndsTheStartOfGuestsAlsoDuringItsDelay(t *testing.T) {
	stubs := map[string]string{ // the first signal only ends the delay
		"systemctl": `if [ "$1" = kill ]; then printf x >>"$ASKED"; elif grep -qs xx "$ASKED"; then echo failed; else echo activating; fi`,
		"vzdump":    "", "pvesh": "",
	}
	got := nodetest.RunScript(t, script.Change("all_guests.sh"), stubs, "eval", "op_stopall && systemctl is-active pve-guests")
	if string(got) != "failed\n" {
		t.Errorf("got %q", got)
	}
}

func TestAPartialPowerOffIsNotResumedIfTheClusterRunsAgain(t *testing.T) {
	t.Run("Proxmox VE", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := clustertest.WithHAGuests(t)
			w.Trouble = nil
			checkResumeIsRefused(t, w, powerOffAllIn(t, w, ""))
		})
	})
	t.Run("a stopped cluster", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			w.Trouble = nil
			stopCorosyncEverywhere(w)
			checkResumeIsRefused(t, w, planPowerOffAll(t, w, nil))
		})
	})
	t.Run("corosync alone", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			w.Trouble = nil
			checkResumeIsRefused(t, w, planPowerOffAll(t, w, nil))
		})
	})
}

func stopCorosyncEverywhere(w *clustertest.World) {
	for _, m := range w.Machines() {
		m.Stop("corosync")
	}
}

func checkResumeIsRefused(t *testing.T, w *clustertest.World, p *node.Plan) {
	t.Helper()
	clustertest.KillAtStep(t, w, p, "n2", "poweroff")
	stopCorosyncEverywhere(w) // simulated machines come back by themselves
	o := w.OnlyOperation(t)   // corosync starts while the admin reads the question
	if err := o.CheckResume(); err != nil {
		t.Fatal(err)
	}
	if err := w.Machine("n2").Start("corosync"); err != nil {
		t.Fatal(err)
	}
	if err := w.Executor().Resume(t.Context(), o, w.Nodes()); !problem.ProblemsOf(err).HasCode(problem.CodeChanged, "") {
		t.Fatalf("got %v", err)
	}
	if remedy := w.OnlyOperation(t).Remedy; strings.Contains(remedy.String(), "resume") {
		t.Errorf("op list advises %q", remedy)
	}
}

func TestOnlyADeadlineForcesGuestsOff(t *testing.T) {
	w := clustertest.WithHAGuests(t)
	w.Machine("n1").SetShared("ha/manager_status", `{"service_status":{"vm:100":{"node":"n2","state":"started"}}}`)
	v := viewOf(w.ViewWithoutQuorum())
	all := []*view.Node{v.Node("n1"), v.Node("n2"), v.Node("n3")}
	surveys := upgrade.Surveys{"n2": {Machine: verdict.Machine{Guests: []string{"vm:999"}}}}
	for within, timeout := range map[time.Duration]time.Duration{0: 10 * time.Minute, time.Minute: 0} {
		p, err := upgrade.PowerOff(planner.ServiceSpec{All: true, Within: within}, v, all, surveys)
		if err != nil {
			t.Fatal(err)
		}
		for _, stop := range []op.Op{op.StopAllGuests(), op.StopFrozenGuests()} {
			i := slices.IndexFunc(p.Steps, func(s node.Step) bool { return slices.Contains(s.Do.Ops, op.WithoutForce(stop, timeout)) })
			if i < 0 || p.Steps[i].Do.Soft != (within > 0) {
				t.Errorf("within %s: %s is missing, or its failure has the wrong effect", within, stop.Kind)
			}
		}
	}
}

func TestASlowGuestFailsAShutdownWithoutForce(t *testing.T) {
	stubs := map[string]string{"systemctl": "", "vzdump": "", "pvesh": `case "$*" in *"--force-stop 0 --timeout 600") ;; *) exit 1 ;; esac`}
	for left, status := range map[string]string{"": "0", "vm:100": "1"} {
		code := `read_ha() { :; }; list_ha_guests() { echo vm:1 vm:2; }; list_running_guests() { printf '%s\n' vm:1 vm:2 ` + left + `; }
n=600 op_stopall 2>&1; echo "status $?"`
		got := string(nodetest.RunScript(t, script.Change("all_guests.sh"), stubs, "eval", code))
		if !strings.Contains(got, left) || !strings.HasSuffix(got, "status "+status+"\n") {
			t.Errorf("with %q left: got %q", left, got)
		}
	}
}
