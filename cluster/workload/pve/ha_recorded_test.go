package pve_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// manager_status as pve-ha-manager 5.2.0 wrote it.
const (
	recordedStarted = `{"timestamp":1798246146,"node_status":{"n2":"online","n1":"online","n3":"online"},"master_node":"n2",` +
		`"service_status":{"vm:102":{"state":"started","node":"n2","uid":"aBR/Vyr2ncw89Q+4f5iVDg"},` +
		`"vm:101":{"node":"n1","state":"freeze","uid":"WIIfTAfE2taZ4DDIgTgbfA"}}}`
	recordedMigrating = `{"timestamp":1798246156,"node_status":{"n2":"online","n1":"online","n3":"online"},"master_node":"n2",` +
		`"service_status":{"vm:102":{"node":"n2","state":"migrate","target":"n3","uid":"UisH71eEpvJp0UpixAEthg"},` +
		`"vm:101":{"node":"n1","state":"freeze","uid":"WIIfTAfE2taZ4DDIgTgbfA"}}}`
	recordedDrained = `{"timestamp":1798246226,"node_status":{"n2":"online","n3":"maintenance","n1":"online"},"service_status":` +
		`{"vm:102":{"uid":"i7ZYonIiPrELdnrTqDeFhA","state":"started","node":"n2","running":1,"maintenance_node":"n3"},` +
		`"vm:101":{"uid":"WzAw079EUyjyL8RXdGENKg","node":"n1","state":"started"}},"master_node":"n1",` +
		`"node_request":{"n3":{"maintenance":1}}}`
	recordedDisarmed = `{"disarm":{"state":"disarmed","mode":"ignore"},"master_node":"n1","node_request":{"n3":{"maintenance":1}},` +
		`"service_status":{"vm:102":{"uid":"i7ZYonIiPrELdnrTqDeFhA","state":"started","node":"n2","maintenance_node":"n3"},` +
		`"vm:101":{"uid":"WzAw079EUyjyL8RXdGENKg","node":"n1","state":"started"}},` +
		`"node_status":{"n2":"online","n3":"maintenance","n1":"online"},"timestamp":1798246246}`
)

// viewWithHA returns a cluster with vm:101 on n1 and vm:102 on n2, and these files of HA.
func viewWithHA(t *testing.T, status, commands string) *view.View {
	t.Helper()
	return worldWithHA(t, status, commands).View(t)
}

func worldWithHA(t *testing.T, status, commands string) *clustertest.World {
	t.Helper()
	w := clustertest.WithHAGuests(t)
	n1 := w.Machine("n1")
	n1.SetShared("ha/manager_status", status)
	n1.SetShared("ha/crm_commands", commands)
	n1.SetShared("ha/resources.cfg", "vm: 101\n\nvm: 102\n")
	n1.SetShared("nodes/n1/qemu-server/101.conf", "memory: 16")
	n1.SetShared("nodes/n2/qemu-server/102.conf", "memory: 16")
	return w
}

// describePlan returns all that an admin reads of a plan, or of its refusal.
func describePlan(p *node.Plan, err error) string {
	if err != nil {
		return fmt.Sprint("refused: ", problem.ProblemsOf(err))
	}
	text := fmt.Sprint(p.Notes)
	for _, s := range p.Steps {
		text += "\n" + s.What
	}
	return text
}

func TestPlansFollowTheStateOfHA(t *testing.T) {
	stop := func(name string) func(*view.View) (*node.Plan, error) {
		return func(v *view.View) (*node.Plan, error) {
			return dryrun.Stop(planner.ServiceSpec{Nodes: []string{name}}, v)
		}
	}
	remove := func(name string) func(*view.View) (*node.Plan, error) {
		return func(v *view.View) (*node.Plan, error) {
			// Only the state of HA is recorded. A Client would drop advice that does not fit the other facts.
			return planner.Delete(planner.DeleteSpec{Nodes: []string{name}}, v)
		}
	}
	disable := func(v *view.View) (*node.Plan, error) {
		return dryrun.Disable(planner.ServiceSpec{Nodes: []string{"n3"}}, v)
	}
	const queued, waits = "migrate vm:102 n3\n", "wait for HA to move vm:102 from n2 to n3"
	for _, tt := range []struct {
		name, status, commands string
		plan                   func(*view.View) (*node.Plan, error)
		want, never            string
	}{
		{"queued migration", recordedStarted, queued, stop("n2"), waits, "refused"},
		{"running migration", recordedMigrating, "", stop("n2"), waits, "refused"},
		{"target of a queued migration", recordedStarted, queued, remove("n3"), "HA is migrating vm:102 to this node", "to .bak"},
		{"target of a running migration", recordedMigrating, "", remove("n3"), "HA is migrating vm:102 to this node", "to .bak"},
		{"source of a migration", recordedMigrating, "", remove("n2"), waits, "refused"},
		{"frozen guest", recordedStarted, "", remove("n1"), "cannot move a frozen guest: clusterctl start n1", "to .bak"},
		{"drained node", recordedDrained, "", stop("n3"), "stop pve-ha-lrm on n3", "wait for HA"},
		{"disarmed HA", recordedDisarmed, "", stop("n2"), "arm HA first", "stop pve-ha-lrm"},
		{"way back", recordedStarted, "", stop("n2"), "To resume HA later, run: clusterctl start n2", "refused"},
		{"HA at boot", recordedDrained, "", remove("n3"), "disable HA and rename corosync.conf", "refused"},
		{"corosync at boot", "", "", disable, "pve-cluster.service starts it on Proxmox VE", "refused"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v := viewWithHA(t, tt.status, tt.commands)
			if p := v.Nodes[2].Facts.PVE; tt.status == recordedDrained {
				p.LRM, p.LRMMode, p.Watchdog = "maintenance", "maintenance", false
			}
			if got := describePlan(tt.plan(v)); !strings.Contains(got, tt.want) || strings.Contains(got, tt.never) {
				t.Errorf("want %q and no %q in:\n%s", tt.want, tt.never, got)
			}
		})
	}
}

func TestPausesOfHAAreReported(t *testing.T) {
	diagnose := func(w *clustertest.World) (messages string) {
		for _, c := range clustertest.Diagnose(w.ExaminedView(t)) {
			messages += c.Node + ": " + c.Message + "\n"
		}
		return messages
	}
	s := status.New(viewWithHA(t, recordedDisarmed, ""))
	if s.HA == nil || s.HA.Disarmed != "ignore" || !strings.Contains(fmt.Sprint(s.Problems), "arm-ha") {
		t.Errorf("status has %+v and %v", s.HA, s.Problems)
	}
	const drained = "n3: the node is in HA maintenance mode (drained)"
	if got := diagnose(worldWithHA(t, recordedDrained, "")); !strings.Contains(got, drained) {
		t.Errorf("maintenance mode: %s", got)
	}
	w := worldWithHA(t, recordedStarted, "")
	w.Machine("n1").Stop(ha.LrmUnit)
	if got := diagnose(w); !strings.Contains(got, "HA has frozen vm:101") {
		t.Errorf("frozen guest: %s", got)
	}
}

func TestTheRemedyForAGuestOfADeadNodeDependsOnHA(t *testing.T) {
	for name, want := range map[string]string{
		"n1": "ha-manager set vm:101 --state ignored",
		"n2": "for HA to recover the guest on another node",
	} {
		w := worldWithHA(t, recordedStarted, "")
		w.Trouble = nil
		w.Machine(name).Crash()
		w.Machine(name).Deaf = true
		spec := planner.DeleteSpec{Nodes: []string{name}, Offline: true, Purge: true}
		if got := describePlan(dryrun.Delete(spec, w.View(t))); !strings.Contains(got, want) {
			t.Errorf("%s: want %q in %s", name, want, got)
		}
	}
}

func TestARefusedLoginNamesPmxcfsWhereThePlanStopsIt(t *testing.T) {
	plan, err := returned(t).PlanSpec(t, planner.AddSpec{Force: true}, "n3")
	if err != nil {
		t.Fatal(err)
	}
	var explained []string
	for _, name := range plan.NodeNames() {
		p := problem.Problem{Code: problem.CodeAuth, Node: name}
		if pve.ExplainRefusedLogin(&p, plan); strings.Contains(p.Remedy.String(), "pmxcfs -l") {
			explained = append(explained, name)
		}
	}
	if !slices.Equal(explained, []string{"n3"}) {
		t.Errorf("explained on %v", explained)
	}
}

func TestTheRollbackOfAddAllowsTheGuestsOfAReinstalledNode(t *testing.T) {
	w := worldWithHA(t, recordedStarted, "")
	w.Trouble = nil
	w.Reinstall(t, "n2", false)
	w.Machine("n2").Virtualize()
	p, err := w.PlanAdd(t, "n2")
	if err != nil {
		t.Fatal(err)
	}
	join := p.Steps[slices.IndexFunc(p.Steps, func(s node.Step) bool { return s.Do.HasOp(op.KindSwitchPmxcfs) })]
	if got := join.Undo[0].Ops[0]; got != (op.Op{Kind: op.KindCheckNoHAGuests, Name: "vm:102"}) {
		t.Errorf("the rollback begins with %+v", got)
	}
}

func TestDelnodeAllowsGuestsThatOnlyAnOldCopyOfPVEHas(t *testing.T) {
	v := viewWithHA(t, recordedStarted, "")
	f := v.Nodes[2].Facts
	f.PVE.Writable, f.PVE.Watchdog, f.PVE.Files = false, false, map[string]string{"ha/manager_status": recordedMigrating}
	delete(f.Units, ha.LrmUnit)
	p, err := clustertest.HAPlans["delnode"](v)
	if err != nil {
		t.Fatal(err)
	}
	allows := func(s node.Step) bool {
		return slices.Contains(s.Do.Ops, op.Op{Kind: op.KindCheckNoHAGuests, Name: "vm:102"})
	}
	if !slices.ContainsFunc(p.Steps, allows) {
		t.Error("no step allows vm:102")
	}
}

// While HA ignores its guests, manager_status does not follow a migration by qm.
func TestTheWarningOfASecondCopyFollowsTheConfigurationOfAGuest(t *testing.T) {
	w := worldWithHA(t, recordedDisarmed, "")
	w.Machine("n1").SetShared("nodes/n2/qemu-server/102.conf", "")
	w.Machine("n1").SetShared("nodes/n3/qemu-server/102.conf", "memory: 16")
	w.Machine("n1").SetShared("ha/resources.cfg", "vm: 101\n\tstate stopped\n\nvm: 102\n")
	for name, want := range map[string]bool{"n1": false, "n2": false, "n3": true} {
		got := describePlan(dryrun.Stop(planner.ServiceSpec{Nodes: []string{name}}, w.View(t)))
		if strings.Contains(got, "second copy") != want {
			t.Errorf("stop %s: %s", name, got)
		}
	}
}

func TestTheRemedyForAFrozenGuestOfAFormerNodeKeepsItsState(t *testing.T) {
	for line, state := range map[string]string{"": "started", "\tstate stopped\n": "stopped"} {
		w := worldWithHA(t, recordedStarted, "")
		w.Trouble = nil
		w.Machine("n1").SetShared("ha/resources.cfg", "vm: 101\n"+line)
		w.Machine("n1").Crash()
		w.Machine("n1").Deaf = true
		p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n1"}, Offline: true}, w.View(t))
		want := "sleep 25 && ha-manager set vm:101 --state " + state
		if got := describePlan(p, err); !strings.Contains(got, want) {
			t.Errorf("delnode: want %q in %s", want, got)
		}
		w.MustRun(t, p, err)
		got := clustertest.Describe(clustertest.Diagnose(w.ExaminedView(t)))
		if !strings.Contains(got, "vm:101 is frozen on n1, which has left the cluster") || !strings.Contains(got, want) {
			t.Errorf("doctor: want %q in %s", want, got)
		}
	}
}

func TestOnlyTheLRMKeepsRunningWhileHAIgnoresItsGuests(t *testing.T) {
	p, err := dryrun.ChangeConf(clustertest.StopsAll, viewWithHA(t, recordedDisarmed, ""))
	for _, want := range []string{"stop pve-ha-lrm on n3 (", "stop pve-ha-crm on n1, n2 and n3", "start HA again on n1, n2 and n3"} {
		if got := describePlan(p, err); !strings.Contains(got, want) {
			t.Errorf("want %q in %s", want, got)
		}
	}
}
