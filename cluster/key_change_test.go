package cluster

import (
	"context"
	"errors"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
)

// What fails after nodes have left is blamed on the key only where the key was changed.
// A purge of nodes that left earlier changes none: that it failed is its result.
func TestOnlyAFailedChangeOfTheKeyIsAWarning(t *testing.T) {
	planOf := func(kind node.OpKind) *node.Plan {
		return &node.Plan{Steps: []node.Step{{Do: node.Act{Ops: []node.Op{{Kind: kind}}}}}}
	}
	cause := errors.New("it failed")
	interrupted, cancel := context.WithCancelCause(t.Context())
	cancel(cause)
	for name, tt := range map[string]struct {
		ctx       context.Context
		plan      *node.Plan
		committed string
		warns     bool
	}{
		"the key":                 {t.Context(), planOf(op.KindRereadKey), "n3 has left", true},
		"before the commit point": {t.Context(), planOf(op.KindRereadKey), "", false},
		"an interrupt":            {interrupted, planOf(op.KindRereadKey), "n3 has left", false},
		"a purge":                 {t.Context(), planOf(op.KindPurgeNodeDirectory), "files in /etc/pve no longer name n3", false},
	} {
		ps := failedKeyChange(tt.ctx, tt.plan, &operation.UndoneError{Cause: cause, Stood: tt.committed})
		if ps.HasCode(problem.CodeKeyOwed, "") != tt.warns || (ps != nil) != tt.warns || ps.Err() != nil {
			t.Errorf("%s: %v", name, ps)
		}
	}
}
