package cluster_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"clusterctl/cluster"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
	"clusterctl/test/sim"
)

// withLeftoverVote returns two nodes of Proxmox VE and a third machine. n2 has died during its restart, and n1 keeps the spare vote.
func withLeftoverVote(t *testing.T) *clustertest.World {
	t.Helper()
	w := clustertest.WithPVE(t, 2, 3)
	w.Trouble = nil
	p, err := dryrun.Restart(planner.ServiceSpec{Nodes: []string{"n2"}}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	w.Machine("n2").Fail = func(_ node.Note, o op.Op) error {
		if o.Kind == op.KindStopUnit && o.Unit == "corosync" {
			w.Die("n2")
		}
		return nil
	}
	err = w.CarryOut(t, p)
	w.Machine("n2").Fail = nil
	if q := w.Machine("n1").Runtime().Quorum; !q.Quorate || q.Total != 2 || len(q.Members) != 1 {
		t.Fatalf("after %v: %+v", err, q)
	}
	return w
}

func TestStatusAndDoctorWarnAgainstAReloadThatEndsQuorum(t *testing.T) {
	for name, test := range map[string]struct {
		world func(*testing.T) *clustertest.World
		node  string
	}{
		"a spare vote": {withLeftoverVote, "n1"},
		"lowered expected votes": {func(t *testing.T) *clustertest.World {
			w := clustertest.WithPVE(t, 2, 2)
			w.Trouble = nil
			w.Die("n2")
			p, err := dryrun.Expected(1, w.ViewWithoutQuorum())
			if err != nil || w.CarryOut(t, p) != nil {
				t.Fatal(err)
			}
			return w
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := test.world(t)
				var remedies []string
				for _, p := range status.New(w.View(t)).Problems {
					if p.Code == problem.CodeExpected && p.Node == test.node {
						remedies = append(remedies, p.Remedy.String())
					}
				}
				for _, c := range clustertest.Diagnose(w.ExaminedView(t)) {
					if c.Code == problem.CodeExpected && !c.Fixable() {
						remedies = append(remedies, c.Remedy)
					}
				}
				isHarmless := func(remedy string) bool {
					return !strings.Contains(remedy, "Do not reload") || !strings.Contains(remedy, "delnode --offline n2")
				}
				if len(remedies) != 2 || slices.ContainsFunc(remedies, isHarmless) {
					t.Errorf("the remedies of status and doctor: %q", remedies)
				}
			})
		})
	}
}

func TestNoCommandEndsTheSpareVoteOfALoneNode(t *testing.T) {
	for name, test := range map[string]struct {
		command   sim.Command
		isRefused bool
		isEdited  bool
	}{
		"conf set":                {command: sim.ConfSet("totem", "token", "5000"), isRefused: true},
		"conf set with a restart": {command: sim.ConfSet("totem", "link_mode", "active"), isRefused: true},
		"conf sync":               {command: sim.Sync("")},
		"conf sync of an edit":    {command: sim.Sync("n1"), isRefused: true, isEdited: true},
		"link add":                {command: sim.LinkAdd, isRefused: true},
		"link remove":             {command: sim.LinkRemove, isRefused: true},
		"key rotate":              {command: sim.Rotate, isRefused: true},
		"qdevice add":             {command: sim.AddDevice("ffsplit"), isRefused: true},
		"add":                     {command: sim.Add("n3"), isRefused: true},
		"restart":                 {command: sim.Restart("n1"), isRefused: true},
		"start":                   {command: sim.Start("n1")},
		"delnode --offline":       {command: sim.RemoveDead("n2")},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := withLeftoverVote(t)
				if test.isEdited {
					w.Change(t, "n1", func(f *corosyncconf.File) error {
						return errors.Join(f.Root().Section("totem").Set("token", "5000"), f.SetConfigVersion(9))
					})
				}
				isPlanned := false
				err := w.Admin.Run(t.Context(), func(ctx context.Context, c *cluster.Client) error {
					c.Accept = []string{"quorum:n1"} // the removal costs quorum for a moment
					c.Approve = func(context.Context, *cluster.Task) (bool, error) {
						isPlanned = true
						return true, nil
					}
					return test.command(ctx, c)
				})
				w.Settle()
				if (err != nil) != test.isRefused || test.isRefused && isPlanned {
					t.Errorf("planned: %v, error: %v", isPlanned, err)
				}
				if !w.Machine("n1").Runtime().Quorum.Quorate {
					t.Error("n1 has lost quorum")
				}
			})
		})
	}
}

func TestStartEndsALeftoverSpareVote(t *testing.T) {
	for name, test := range map[string]struct {
		nodes     []string
		isStopped bool
	}{
		"the other node is stopped":  {[]string{"n2"}, true},
		"the other node has joined":  {[]string{"n2"}, false},
		"all nodes, one is stopped":  {nil, true},
		"all nodes, both are joined": {nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := withLeftoverVote(t)
				w.Machine("n2").Deaf = false
				if err := w.Undo(t); err != nil {
					t.Log(err) // n2 has missed the rollback, and is not started by it
				}
				if !test.isStopped {
					if err := w.Machine("n2").Start("corosync"); err != nil {
						t.Fatal(err)
					}
				}
				w.Settle()
				if err := w.Admin.Run(t.Context(), sim.Start(test.nodes...)); err != nil {
					t.Fatal(err)
				}
				if q := w.Machine("n1").Runtime().Quorum; q.Total != 2 || q.Expected != 2 || len(q.Members) != 2 {
					t.Errorf("%+v", q)
				}
			})
		})
	}
}
