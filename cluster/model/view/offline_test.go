package view_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/test/clustertest"
)

// A node that misses a change can harm all the others when it boots. The plan says so, and how to keep it out.
func TestWhatAnOfflineNodeCanDoIsSaidBeforeAChange(t *testing.T) {
	w := clustertest.WithPVE(t, 3, 3)
	w.Trouble = nil
	w.Die("n3")
	p, err := changing(t)["conf set"](w.View(t))
	if err != nil {
		t.Fatal(err)
	}

	harms := p.Harms()
	if !harms.HasCode(problem.CodeOwed, "n3") || !advises(harms, "nocluster") || !advises(harms, "key rotate") {
		t.Errorf("it warns: %v", harms)
	}
}

func TestANodeThatRunsApartWithAnOldFileIsToldHowToReturn(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	w.Machine("n3").Side(1)
	w.Settle()
	clustertest.Replacing(w, "config_version: 1", "config_version: 2", "n1", "n2")
	w.Machine("n1").Reload()
	w.Settle()
	const remedy = "Bring n3 back with the current corosync.conf and authkey:\n  clusterctl start n3"
	if ps := status.New(w.View(t)).Problems; len(ps) == 0 || !strings.HasSuffix(ps[0].Remedy.String(), remedy) {
		t.Errorf("status: %v", ps)
	}
	if causes := clustertest.Diagnose(w.View(t)); len(causes) != 1 || causes[0].Command != "clusterctl start n3" {
		t.Errorf("doctor: %+v", causes)
	}
	w.Machine("n3").SetFile(node.KeyPath, "the key from before the change")
	if causes := clustertest.Diagnose(w.ExaminedView(t)); len(causes) != 1 || causes[0].Command != "clusterctl start n3" {
		t.Errorf("doctor, with an old key too:\n%s", clustertest.Describe(causes))
	}
	for _, command := range []string{"conf set"} {
		if _, err := changing(t)[command](w.View(t)); err == nil || !strings.Contains(err.Error(), howto.Parse(remedy).OneLine()) {
			t.Errorf("%s: %v", command, err)
		}
	}
}

// With a quorum device, half of the nodes can be outdated. Their key and their silent device are no further causes.
func TestDoctorBlamesOnlyTheOldFileOfAnOutdatedHalf(t *testing.T) {
	w := clustertest.Running(t, 2, 2, nil)
	if err := w.Device("ffsplit", "n1", "n2"); err != nil {
		t.Fatal(err)
	}
	w.Trouble = nil
	w.Machine("n2").Side(1)
	w.Settle()
	clustertest.Replacing(w, "config_version: ", "config_version: 1", "n1")
	w.Machine("n1").Reload()
	w.Settle()
	w.Machine("n2").SetFile(node.KeyPath, "the key from before the change")
	v := w.ExaminedView(t)
	v.Nodes[1].Facts.Symptoms.Device = &node.DeviceMember{Reached: true}
	if causes := clustertest.Diagnose(v); len(causes) != 1 || causes[0].Code != problem.CodeBehind || causes[0].Node != "n2" {
		t.Errorf("doctor:\n%s", clustertest.Describe(causes))
	}
}
