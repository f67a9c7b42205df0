package view_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/test/clustertest"
)

// A node that misses a change can harm all the others when it boots. If it cannot be
// locked out, the plan says so, and how the node comes back.
func TestWhatAnOfflineNodeCanDoIsSaidBeforeAChange(t *testing.T) {
	for name, c := range map[string]struct {
		in   func(*testing.T) *clustertest.World
		harm string
	}{
		"Proxmox VE": {func(t *testing.T) *clustertest.World { return clustertest.WithPVE(t, 3, 3) }, "/etc/pve can hang on all nodes"},
		"others":     {func(t *testing.T) *clustertest.World { return clustertest.Running(t, 3, 3, nil) }, "dlm can hang on all nodes"},
	} {
		t.Run(name, func(t *testing.T) {
			w := c.in(t)
			w.Trouble = nil
			w.Die("n3")
			p, err := changing(t)["conf set"](withOldCorosync(w.View(t)))
			if err != nil {
				t.Fatal(err)
			}
			const wayBack = "kernel parameter nocluster, which prevents corosync from starting. " +
				"Then copy the current configuration to the node: clusterctl conf sync; Finally, reboot n3"
			if text := p.Harms().Error(); strings.Count(text, c.harm) != 1 || !strings.Contains(text, wayBack) {
				t.Errorf("it warns: %s", text)
			}
		})
	}
}

// withOldCorosync gives the members a corosync that cannot change its key, so that no node can be locked out.
func withOldCorosync(v *view.View) *view.View {
	for _, n := range v.Nodes {
		if n.Facts != nil {
			n.Facts.Corosync = node.Version{Major: 3, Minor: 0, Patch: 4}
		}
	}
	return v
}

func TestANodeThatRunsApartWithAnOldFileIsToldHowToReturn(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	w.Machine("n3").Side(1)
	w.Settle()
	clustertest.Replacing(w, "config_version: 1", "config_version: 2", "n1", "n2")
	w.Machine("n1").Reload()
	w.Settle()
	const remedy = "Stop corosync on n3, update its configuration, and start it again:\n" +
		"  clusterctl stop n3\n  clusterctl conf sync\n  clusterctl start n3\n" +
		"If the cluster is still split, check the network between the partitions."
	if ps := status.New(w.View(t)).Problems; len(ps) == 0 || !strings.HasSuffix(ps[0].Remedy.String(), remedy) {
		t.Errorf("status: %v", ps)
	}
	if causes := clustertest.Diagnose(w.View(t)); len(causes) != 1 || !strings.HasSuffix(causes[0].Remedy, remedy) {
		t.Errorf("doctor: %+v", causes)
	}
	w.Machine("n3").SetFile(node.KeyPath, "the key from before the change")
	if causes := clustertest.Diagnose(w.ExaminedView(t)); len(causes) != 1 || !strings.HasSuffix(causes[0].Remedy, remedy) {
		t.Errorf("doctor, with an old key too:\n%s", clustertest.Describe(causes))
	}
	for _, command := range []string{"conf set", "conf sync"} {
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
