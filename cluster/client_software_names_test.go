package cluster_test

import (
	"context"
	"regexp"
	"slices"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/test/clustertest"
)

var otherSoftware = regexp.MustCompile(`(?i)pacemaker|\bpcs\b|\bsbd\b|proxmox|pmxcfs|/etc/pve|\bceph|qdevice`)

func TestPlansNameOnlySoftwareThatTheClusterHas(t *testing.T) {
	w := clustertest.Running(t, 4, 5, nil)
	c, ctx := clientOf(w), t.Context()
	c.SkipReachTest = true
	plans := 0
	c.Approve = func(_ context.Context, task *cluster.Task) (bool, error) {
		plans++
		texts := []string{task.Plan.Notes.Error()}
		for _, s := range task.Plan.Steps {
			texts = append(texts, s.What, s.Phase)
			for _, act := range append([]node.Act{s.Do}, s.Undo...) {
				texts = append(texts, op.Awaited(act.Ops, ""))
			}
		}
		for _, text := range slices.Compact(slices.Sorted(slices.Values(texts))) {
			if otherSoftware.MatchString(text) {
				t.Errorf("plan %d: %s", plans, text)
			}
		}
		return false, nil
	}

	n4 := []string{"n4"}
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Error(err)
		}
	}
	must(c.Add(ctx, fromN1, planner.AddSpec{Nodes: []machine.NodeSpec{{Name: "n5"}}}, false))
	must(c.Delete(ctx, fromN1, planner.DeleteSpec{Nodes: n4}))
	must(c.Stop(ctx, fromN1, planner.ServiceSpec{Nodes: n4}))
	must(c.Stop(ctx, fromN1, planner.ServiceSpec{All: true}))
	must(c.Restart(ctx, fromN1, planner.ServiceSpec{All: true}))
	must(c.ChangeConf(ctx, fromN1, clustertest.StopsAll))
	must(c.ChangeConf(ctx, fromN1, clustertest.RestartsEach))
	must(c.RotateKey(ctx, fromN1, nil))
	must(c.Park(ctx, fromN1, planner.ParkSpec{Nodes: n4}))
	must(c.Rename(ctx, fromN1, planner.RenameSpec{Node: "n4", Name: "db4"}))
	must(c.Destroy(ctx, fromN1, planner.DestroySpec{Name: "prod"}))
}
