package simtest

import (
	"errors"
	"syscall"
	"testing"

	"clusterctl/cluster/internal/change/planner"
	"clusterctl/cluster/internal/clustertest"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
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
			v := (*view.View)(w.View(t))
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
