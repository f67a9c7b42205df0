package pve_test

import (
	"errors"
	"slices"
	"syscall"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func TestDrainOfflineRefusesANodeThatMayRunItsGuests(t *testing.T) {
	for name, c := range map[string]struct {
		lost    []string
		stopped string
		dialErr error
		node    string
		want    problem.Code
	}{
		"a member":            {node: "n3", want: problem.CodeOnline},
		"corosync is stopped": {stopped: "n3", node: "n3", want: problem.CodeOnline},
		"sshd is stopped": {
			lost: []string{"n3"}, dialErr: &ssh.DialError{Stage: ssh.StageTCP, Err: syscall.ECONNREFUSED}, node: "n3", want: problem.CodeOnline,
		},
		"sshd hangs at its second address": {
			lost: []string{"n3"}, node: "n3", want: problem.CodeOnline, dialErr: &ssh.DialError{
				Stage: ssh.StageTCP, Err: ssh.ErrTimeout, Others: []*ssh.DialError{{Stage: ssh.StageHandshake, Err: ssh.ErrTimeout}},
			},
		},
		"no such node": {lost: []string{"n3"}, node: "n9", want: problem.CodeNoSuchNode},
	} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.WithPVE(t, 3, 3)
			for _, name := range c.lost {
				w.Lose(name)
			}
			if c.stopped != "" {
				w.Machine(c.stopped).Stop("corosync")
				w.Settle()
			}
			v := w.View(t)
			if c.dialErr != nil {
				v.Node("n3").Err = &problem.NodeError{Node: "n3", Code: problem.CodeUnreachable, Err: c.dialErr}
			}

			_, err := planner.ReadLostNodes(t.Context(), planner.ServiceSpec{Nodes: []string{c.node}, Offline: true}, v, nil, nil)
			if refusals, _ := errors.AsType[problem.Problems](err); len(refusals) != 1 || refusals[0].Code != c.want {
				t.Errorf("got %v, want %s", err, c.want)
			}
		})
	}
}

func TestStartLeavesARecoveredGuestWhereItIs(t *testing.T) {
	for _, recovered := range [][]string{nil, {"vm:100"}} {
		w := clustertest.WithPVE(t, 3, 3)
		for _, m := range w.Machines() {
			m.SetShared("nodes/n1/qemu-server/100.conf", "memory: 512")
		}
		w.Machine("n3").Stop("corosync")
		w.Settle()
		v := w.View(t)
		v.Nodes[2].Facts.PVE.Displaced = []string{"vm:100"}
		for _, member := range v.Nodes[:2] { // n3 has not seen the record yet
			member.Facts.PVE.RecoveredByNode = map[node.ID][]string{3: recovered}
		}

		p, err := dryrun.Start(planner.ServiceSpec{Nodes: []string{"n3"}}, v)
		if err != nil {
			t.Fatal(err)
		}
		if migrates := slices.ContainsFunc(p.Steps, func(s node.Step) bool { return s.Do.HasOp(op.KindMigrateGuests) }); migrates != (recovered == nil) {
			t.Errorf("recovered %v: steps %+v", recovered, p.Steps)
		}
	}
}
