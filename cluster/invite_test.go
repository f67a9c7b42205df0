package cluster_test

import (
	"slices"
	"testing"

	"clusterctl/cluster"
)

// A line joins only the machine that it is for. How that machine was reached does not get into the journal, since nobody else
// can reach it like that.
func TestCheckGuest(t *testing.T) {
	listed := cluster.Problems{{Severity: cluster.Warning, Code: cluster.CodeReinstalled, Node: "n3"}}
	tests := []struct {
		name, invited, guest string
		notes                cluster.Problems
		refused              cluster.Code
	}{
		{"a new machine", "", "n3", nil, ""},
		{"one that is listed", "", "n3", listed, cluster.CodeExists},
		{"one that is listed and was invited by name", "n3", "n3", listed, ""},
		{"a name that is none", "", "n3\n}", nil, cluster.CodeBadName},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p := &cluster.Plan{Notes: tt.notes, Nodes: []cluster.PlanNode{
				{Name: "n1", Addresses: []string{"n1"}},
				{Name: tt.guest, Addresses: []string{cluster.GuestAddress, "10.0.0.3"}},
			}}
			err := cluster.CheckGuest(&cluster.Invitation{Node: tt.invited}, p)
			if ps := cluster.ProblemsOf(err); (tt.refused == "") != (err == nil) || err != nil && ps[0].Code != tt.refused {
				t.Errorf("want %q, got %v", tt.refused, err)
			}
			if !slices.Equal(p.Nodes[1].Addresses, []string{"10.0.0.3"}) || len(p.Nodes[0].Addresses) != 1 {
				t.Errorf("the plan has %+v", p.Nodes)
			}
		})
	}
}

func TestEveryNodeThatKeepsAnInvitationIsNamed(t *testing.T) {
	type withoutShell struct{ cluster.Node }
	err := cluster.EndInvitation(&cluster.Invitation{Host: "n1"}, t.Context(), map[string]cluster.Node{"n1": withoutShell{}, "n2": withoutShell{}})
	if ps := cluster.ProblemsOf(err); !ps.Mentions("n1", "n2") {
		t.Errorf("got %v", ps)
	}
}
