package invite_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"clusterctl/cluster/change/invite"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
)

// A line joins only the machine that it is for. How that machine was reached does not get into the journal, since nobody else
// can reach it like that.
func TestCheckGuest(t *testing.T) {
	listed := problem.Problems{problem.Problem{Code: problem.CodeReinstalled, Node: "n3"}.AsNote(problem.Harmless("a test"))}
	tests := []struct {
		name, invited, guest string
		notes                problem.Problems
		refused              problem.Code
	}{
		{"a new machine", "", "n3", nil, ""},
		{"one that is listed", "", "n3", listed, problem.CodeExists},
		{"one that is listed and was invited by name", "n3", "n3", listed, ""},
		{"a name that is none", "", "n3\n}", nil, problem.CodeBadName},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p := &node.Plan{Notes: tt.notes, Nodes: []node.PlanNode{
				{Name: "n1", Addresses: []string{"n1"}},
				{Name: tt.guest, Addresses: []string{invite.GuestAddress, "10.0.0.3"}},
			}}
			err := invite.CheckGuest(&invite.Invitation{Node: tt.invited}, p)
			if ps := problem.ProblemsOf(err); (tt.refused == "") != (err == nil) || err != nil && ps[0].Code != tt.refused {
				t.Errorf("want %q, got %v", tt.refused, err)
			}
			if !slices.Equal(p.Nodes[1].Addresses, []string{"10.0.0.3"}) || len(p.Nodes[0].Addresses) != 1 {
				t.Errorf("the plan has %+v", p.Nodes)
			}
		})
	}
}

// failingNode fails every script.
type failingNode struct{ node.Node }

func (failingNode) RunScript(context.Context, ssh.Command) ([]byte, error) {
	return nil, errors.New("exit status 1")
}

func TestEveryNodeThatKeepsAnInvitationIsNamed(t *testing.T) {
	err := invite.End(t.Context(), &invite.Invitation{Host: "n1"}, map[string]node.Node{"n1": failingNode{}, "n2": failingNode{}})
	if ps := problem.ProblemsOf(err); !ps.Mentions("n1", "n2") {
		t.Errorf("got %v", ps)
	}
}
