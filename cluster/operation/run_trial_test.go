package operation

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

func TestATrialWaitsForTheNetworkButRepeatsNoRefusedLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tries := 0
		x := &Executor{Connect: func(context.Context, node.PlanNode) (node.Node, error) {
			if tries++; tries < 3 {
				return nil, &problem.NodeError{Node: "n1", Code: problem.CodeUnreachable, Err: errors.New("no route to host")}
			}
			return nil, &problem.NodeError{Node: "n1", Code: problem.CodeAuth, Err: errors.New("permission denied")}
		}}
		r := x.newRun(node.Entry{Plan: &node.Plan{Nodes: []node.PlanNode{{Name: "n1"}}}}, nil)
		if _, err := r.connectAnew(t.Context(), "n1", confirmPatience); err == nil || tries != 3 {
			t.Errorf("%d tries: %v", tries, err)
		}
	})
}
