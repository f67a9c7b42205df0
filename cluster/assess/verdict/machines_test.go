package verdict_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/test/clustertest"
)

func decline(context.Context, *cluster.Task) (bool, error) { return false, nil }

func TestANodeOfProxmoxVEWithCephLeavesOnlyWithConsent(t *testing.T) {
	s := &site{World: clustertest.WithPVE(t, 3, 3), cephRefusal: map[string]string{"n3": ""}}
	mentions(t, "delnode", s.refusal(t, "delnode", "n3", asUsual), "--accept ceph:n3", "mon.n3")
	p, err := s.plan(t, "delnode", "n3", risk.Options{Force: true})
	if err != nil || len(p.Harms()) > 0 {
		t.Fatal(err)
	}
	mentions(t, "delnode --force", p.Notes, "these Ceph daemons would keep running")
	removal, err := s.client(decline).Destroy(t.Context(), seeds, planner.DestroySpec{Name: p.Cluster})
	if err != nil {
		t.Fatal(err)
	}
	mentions(t, "destroy", removal.Plan.Notes, "Ceph will keep running on this node (mon.n3)")
}

func TestElsewhereCephDoesNotNeedTheCluster(t *testing.T) {
	s := newSite(t, 3)
	s.cephRefusal = map[string]string{"n3": ""}
	if _, err := s.plan(t, "delnode", "n3", asUsual); err != nil {
		t.Error(err)
	}
}

func TestAPowerOffOfAllNodesDoesNotAskCeph(t *testing.T) {
	s := newSite(t, 3)
	s.cephRefusal = map[string]string{"n3": "unsafe"}
	task, err := s.client(decline).PowerOff(t.Context(), seeds, planner.ServiceSpec{All: true})
	if err != nil || len(task.Plan.Stops) == 0 || s.cephCalls.Load() > 0 {
		t.Errorf("%d calls of ceph: %v", s.cephCalls.Load(), err)
	}
}

// A node without a key cannot ask by itself directly before its reboot.
func TestAResumedRunAsksCephAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 3)
		s.cephRefusal = map[string]string{"n1": ""}
		s.Machine("n1").Fail = func(note node.Note, _ op.Op) error {
			if note.Step == "stop-1" {
				return errors.New("systemd does not answer")
			}
			return nil
		}
		c := s.client(nil)
		_, err := c.Reboot(t.Context(), seeds, upgrade.Spec{Nodes: []string{"n1"}})
		mentions(t, "reboot", err, "systemd does not answer")
		s.cephRefusal["n1"] = "unsafe"
		_, err = c.Resume(t.Context(), seeds, "")
		mentions(t, "op resume", err, "Ceph reports that this node is not safe to stop: unsafe")
	})
}

func TestAResumedRebootLetsAnotherNodeAskCephAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 3)
		s.cephRefusal, s.cephKeyless = map[string]string{"n1": "", "n2": ""}, "n1"
		s.Machine("n1").Fail = func(note node.Note, _ op.Op) error {
			if note.Step == "reboot-1" {
				return errors.New("it is no longer drained")
			}
			return nil
		}
		c := s.client(nil)
		_, err := c.Reboot(t.Context(), seeds, upgrade.Spec{Nodes: []string{"n1"}})
		mentions(t, "reboot", err, "it is no longer drained")
		hasAsked := false
		s.atStep("n2", "ceph-again-1", func() { hasAsked = true })
		s.atStep("n1", "reboot-1", func() {
			if !hasAsked {
				t.Error("n1 reboots, and nobody has asked Ceph")
			}
		})
		if _, err = c.Resume(t.Context(), seeds, ""); err != nil {
			t.Error(err)
		}
	})
}
