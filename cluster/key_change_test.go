package cluster_test

import (
	"context"
	"errors"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
)

// What fails after nodes have left is blamed on the key only where the key was changed.
// A purge of nodes that left earlier changes none: that it failed is its result.
func TestOnlyAFailedChangeOfTheKeyIsAWarning(t *testing.T) {
	cause := errors.New("it failed")
	for name, tt := range map[string]struct {
		committed                     string
		isInterrupted, isPurge, warns bool
	}{
		"the key":                 {committed: "n3 has left", warns: true},
		"before the commit point": {},
		"an interrupt":            {committed: "n3 has left", isInterrupted: true},
		"a purge":                 {committed: "files in /etc/pve no longer name n3", isPurge: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.WithPVE(t, 3, 3)
			spec := planner.DeleteSpec{Nodes: []string{"n3"}}
			if tt.isPurge {
				w.Machine("n1").SetShared("nodes/n3/config", "#notes\n")
				spec, _ = w.Leaves(t)
			}

			ctx, interrupt := context.WithCancelCause(t.Context())
			defer interrupt(nil)
			c := clientOf(w)
			c.Execute = func(context.Context, *node.Plan, map[string]node.Node) error {
				if tt.isInterrupted {
					interrupt(cause)
				}
				return &operation.UndoneError{Cause: cause, CommitPoint: tt.committed}
			}

			removal, err := c.Delete(ctx, fromN1, spec)
			if errors.Is(err, cause) == tt.warns {
				t.Errorf("the error is %v", err)
			}
			ps := removal.Warnings
			if ps.HasCode(problem.CodeKeyOwed, "") != tt.warns || (ps != nil) != tt.warns || ps.Err() != nil {
				t.Errorf("the warnings are %v", ps)
			}
		})
	}
}
