package simtest

import (
	"errors"
	"os"
	"strings"
	"testing"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
)

// pacedCluster returns a cluster with Pacemaker. One of two nodes has quorum by itself, also right after its start.
func pacedCluster(t *testing.T, nodes int) *clustertest.World {
	t.Helper()
	w := clustertest.Running(t, nodes, nodes, func(f *corosyncconf.File) error {
		return f.Root().Section("quorum").Set("wait_for_all", "0")
	})
	w.Trouble = nil
	for _, m := range w.Machines() {
		if err := m.Pace(); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

// planOf returns a plan with these steps, made from the world as it is now.
func planOf(w *clustertest.World, steps ...node.Step) *node.Plan {
	p := &node.Plan{Command: "clusterctl test", Cluster: "prod", Steps: steps}
	facts := w.Facts()
	for _, f := range facts {
		p.Nodes = append(p.Nodes, node.PlanNode{Name: f.Node, Addresses: []string{f.Node}})
	}
	p.RecordPreconditions(facts...)
	p.Accepted = []string{string(problem.CodeSecondQuorum)} // without wait_for_all, each of two nodes has quorum as soon as it starts
	return p
}

func stopAllUnits(w *clustertest.World, names ...string) {
	for _, name := range names {
		w.Machine(name).Stop("pacemaker")
		w.Machine(name).Stop("corosync")
	}
	w.Settle()
}

func cutOff(w *clustertest.World, name string) { w.Machine(name).Plug(false, 0, 1) }

// whenN2Does calls happen before n2 carries out the first operation of a kind, which fails with its result.
func whenN2Does(w *clustertest.World, kind op.Kind, happen func() error) {
	w.Machine("n2").Fail = func(_ node.Note, o op.Op) error {
		if o.Kind != kind {
			return nil
		}
		w.Machine("n2").Fail = nil
		return happen()
	}
}

func TestPacemakerStartsOnlyOnANodeThatHasJoinedTheOthers(t *testing.T) {
	type world = *clustertest.World
	for _, tt := range []struct {
		name           string
		nodes          int
		before, midway func(world)
		refusal        string
	}{
		{name: "it joins", nodes: 2},
		{name: "the other node is stopped", nodes: 2, before: func(w world) { stopAllUnits(w, "n1") }},
		{name: "the other nodes are stopped, and it has no quorum", nodes: 3, before: func(w world) { stopAllUnits(w, "n1", "n3") }},
		{name: "the other node was switched off before", nodes: 2, before: func(w world) { w.Lose("n1") }},
		{name: "it is in the majority", nodes: 3, before: func(w world) { cutOff(w, "n3") }},
		{name: "it is cut off, and would have quorum", nodes: 2, before: func(w world) { cutOff(w, "n2") }, refusal: "n1 cannot reach it"},
		{name: "it is cut off as it starts, and has quorum", nodes: 2, midway: func(w world) { cutOff(w, "n2") }, refusal: "cannot see n1"},
		{name: "it is cut off, and has no quorum", nodes: 3, before: func(w world) { cutOff(w, "n2") }, refusal: "cannot see n1, n3"},
		{name: "the other node goes silent", nodes: 2, midway: func(w world) { w.Die("n1") }, refusal: "n1, which may still be running"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := pacedCluster(t, tt.nodes)
			stopAllUnits(w, "n2")
			if tt.before != nil {
				tt.before(w)
				w.Settle()
			}
			if tt.midway != nil {
				whenN2Does(w, op.KindStartUnit, func() error { tt.midway(w); return nil })
			}
			start := node.ActOn([]string{"n2"}, op.StartUnit("corosync"), op.StartUnit("pacemaker"))
			err := w.CarryOut(t, planOf(w, node.Step{ID: "start", What: "start n2", Do: start}))
			if runs := w.Machine("n2").Active("pacemaker"); runs != (tt.refusal == "") || runs != (err == nil) {
				t.Fatalf("pacemaker runs: %t; error: %v", runs, err)
			}
			if err != nil && !strings.Contains(err.Error(), tt.refusal) {
				t.Errorf("want %q: %v", tt.refusal, err)
			}
		})
	}
}

func TestPacemakerWaitsForAMemberThatTakesNoPartInThePlan(t *testing.T) {
	w := pacedCluster(t, 2)
	w.Machine("n1").Deaf = true
	restart := node.ActOn([]string{"n2"},
		op.StopUnit("pacemaker"), op.StopUnit("corosync"), op.StartUnit("corosync"), op.StartUnit("pacemaker"))
	whenN2Does(w, op.KindStartUnit, func() error { cutOff(w, "n2"); return nil })
	err := w.CarryOut(t, planOf(w, node.Step{ID: "restart", What: "restart n2", Do: restart}))
	if err == nil || !strings.Contains(err.Error(), "all of the previous members") || w.Machine("n2").Active("pacemaker") {
		t.Errorf("pacemaker runs: %t; error: %v", w.Machine("n2").Active("pacemaker"), err)
	}
}

func TestARollbackThatRestartsCorosyncStartsPacemakerOnlyIfTheNodeJoins(t *testing.T) {
	for _, isCutOff := range []bool{false, true} {
		w := pacedCluster(t, 2)
		n2 := []string{"n2"}
		whenN2Does(w, op.KindRetransmitAtOnce, func() error {
			if isCutOff {
				cutOff(w, "n2")
			}
			return errors.New("it broke")
		})
		step := node.Step{ID: "change", What: "change n2", Do: node.ActOn(n2, op.Op{Kind: op.KindRetransmitAtOnce})}
		step.Undo = []node.Act{node.ActOn(n2, op.RestartAfter("change", "corosync"))}
		err := w.CarryOut(t, planOf(w, step))
		_, isUndone := errors.AsType[*operation.UndoneError](err)
		if runs := w.Machine("n2").Active("pacemaker"); runs == isCutOff || isUndone == isCutOff {
			t.Errorf("cut off: %t; pacemaker runs: %t; error: %v", isCutOff, runs, err)
		}
	}
}

// The plan of this reboot starts corosync and Pacemaker in one act, forward and back.
func TestAReleasedRebootStartsNoPacemakerOnANodeThatIsCutOff(t *testing.T) {
	written, err := os.ReadFile("../testdata/journal/6f25d21/reboot.json")
	if err != nil {
		t.Fatal(err)
	}
	released := decode[node.Entry](t, written).Plan.Steps
	w := pacedCluster(t, 3)
	stop := node.Step{ID: "stop", What: "stop n2", Undo: released[0].Undo}
	stop.Do = node.ActOn([]string{"n2"}, op.StopUnit("pacemaker"), op.StopUnit("corosync"))
	p := planOf(w, stop, released[7])
	p.Pauses = true
	whenN2Does(w, op.KindStartUnit, func() error { cutOff(w, "n2"); return nil })

	if err := w.CarryOut(t, p); err == nil || !strings.Contains(problem.ProblemsOf(err)[0].Remedy.String(), "clusterctl op resume") {
		t.Fatalf("the run does not pause: %v", err)
	}
	nodes := w.Nodes()
	if err := w.Executor().Resume(t.Context(), w.OnlyOperation(t), nodes); err == nil {
		t.Fatal("it is resumed")
	}
	connect.CloseAll(nodes)
	err = w.Undo(t)
	if got := clustertest.NotRestored(t, err); !strings.Contains(got, "n2: pacemaker is no longer running") {
		t.Errorf("the rollback reports: %s", got)
	}
	for _, p := range problem.ProblemsOf(err) {
		if strings.Contains(p.Remedy.String(), "systemctl start") {
			t.Errorf("the remedy starts pacemaker without a check: %s", p.Remedy.String())
		}
	}
	if w.Machine("n2").Active("pacemaker") || len(w.Open()) > 0 {
		t.Errorf("pacemaker runs: %t; the journal is open on %v", w.Machine("n2").Active("pacemaker"), w.Open())
	}
}

func TestAPausedRunIsNotToBeResumedWithoutASilentMember(t *testing.T) {
	w := pacedCluster(t, 2)
	stopAllUnits(w, "n2")
	whenN2Does(w, op.KindStartUnit, func() error { w.Die("n1"); return nil })
	start := node.ActOn([]string{"n2"}, op.StartUnit("corosync"), op.StartUnit("pacemaker"))
	p := planOf(w, node.Step{ID: "start", What: "start n2", Do: start})
	p.Pauses = true
	ps := problem.ProblemsOf(w.CarryOut(t, p))
	if len(ps) == 0 {
		t.Fatal("the run does not pause")
	}
	_, after, _ := strings.Cut(ps[0].Remedy.String(), "power off n1")
	if !strings.Contains(after, "op undo") || !strings.Contains(after, "start n2") {
		t.Errorf("the remedy is: %s", ps[0].Remedy.String())
	}
}
