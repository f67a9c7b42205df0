package view_test

import (
	"slices"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// Corosync takes no reload while a name stands for another address than it uses. So the
// address takes the place of that name first, and stays there when the rest fails.
func TestANameThatHasMovedGivesWayToTheAddressInUse(t *testing.T) {
	const names, used = "n1-ring n2-ring n3-ring", "n1-ring 10.0.0.2 n3-ring"
	tests := []struct {
		name, now string
		plan      func(planner.LinkChange, *view.View) (*node.Plan, error)
		change    planner.LinkChange
		want      []string
	}{
		{"no name has moved", "10.0.0.2", dryrun.AddLink, planner.LinkChange{Number: 1, Network: clustertest.Network1}, []string{names}},
		{"a link is added", "10.0.0.22", dryrun.AddLink, planner.LinkChange{Number: 1, Network: clustertest.Network1}, []string{used, used}},
		{"the address in use is asked for", "10.0.0.22", dryrun.SetLink, planner.LinkChange{Addrs: map[string]string{"n2": "10.0.0.2"}}, []string{used}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p, err := tt.plan(tt.change, clustertest.ByName(t, tt.now))
			if err != nil {
				t.Fatal(err)
			}
			if got := clustertest.Reloaded(p); !slices.Equal(got, tt.want) {
				t.Errorf("the reloads have %q, want %q", got, tt.want)
			}
			hasCommitPoint := slices.ContainsFunc(p.Steps, func(s node.Step) bool { return s.CommitPoint != "" })
			if hasCommitPoint != (tt.want[0] == used) {
				t.Errorf("the plan has a commit point: %v", hasCommitPoint)
			}
		})
	}
}
