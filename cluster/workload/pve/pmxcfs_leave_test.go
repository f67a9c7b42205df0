package pve_test

import (
	"errors"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func TestHAHasStoppedAndPmxcfsStillRunsWhenCorosyncStopsOnALeavingNode(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n3"}}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	n3 := w.Machine("n3")
	n3.Fail = func(note node.Note, o op.Op) error {
		if note.Phase != node.Doing || o.Kind != op.KindStopUnit || o.Unit != "corosync" {
			return nil
		}
		for unit, runs := range map[string]bool{"pve-ha-lrm": false, "pve-ha-crm": false, "pve-cluster": true} {
			if n3.Active(unit) != runs {
				t.Errorf("%s runs when corosync stops: %t", unit, !runs)
			}
		}
		return errors.New("corosync does not stop")
	}
	err = w.CarryOut(t, p)
	if _, isUndone := errors.AsType[*operation.UndoneError](err); !isUndone {
		t.Fatal(err)
	}
	w.Published(t, "n1", "n2", "n3")
}

func TestPmxcfsOfANewNodeRunsUntilCorosyncHasStarted(t *testing.T) {
	w := clustertest.WithPVE(t, 2, 3)
	p, err := w.PlanAdd(t, "n3")
	if err != nil {
		t.Fatal(err)
	}
	n3 := w.Machine("n3")
	n3.Fail = func(note node.Note, o op.Op) error {
		if note.Phase == node.Doing && o.Kind == op.KindStartUnit && n3.Active("pve-cluster") {
			return errors.New("corosync does not start")
		}
		return nil
	}
	err = w.CarryOut(t, p)
	if _, isUndone := errors.AsType[*operation.UndoneError](err); !isUndone || !n3.Active("pve-cluster") {
		t.Errorf("pmxcfs runs: %v, after %v", n3.Active("pve-cluster"), err)
	}
}
