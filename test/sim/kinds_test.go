package sim

import (
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/node/op"
)

// The tests of package op compare its kinds with the scripts.
func TestTheSimulatorHasEveryKindOfOp(t *testing.T) {
	if diff := cmp.Diff(op.Kinds(), slices.Sorted(maps.Keys(operations))); diff != "" {
		t.Errorf("(-package op +simulator):\n%s", diff)
	}
}
