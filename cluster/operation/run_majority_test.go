package operation_test

import (
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
)

// n1 had two votes and n2 one. The plan has given both two, and n2 a third. If n1 got its majority back while n2 still has
// that vote, or without learning of it, each could have quorum alone.
func TestUnequalVotesAreRestoredOnlyWhenThatIsSafe(t *testing.T) {
	pair := []string{"n1", "n2"}
	plan := &node.Plan{
		Nodes: []node.PlanNode{{Name: "n1"}, {Name: "n2"}},
		Blobs: map[string][]byte{"back": confOf(2, 1)},
		Steps: []node.Step{{ID: "shift", Do: node.ActOn([]string{"n2"}, op.AddSpareVote(op.SpareVote{Holder: 2, Votes: 2}))}},
	}
	seeing := func(quorate bool, votesOfN2 int, members ...uint32) *node.Runtime {
		rt := report(quorate, members...)
		for i, id := range members {
			rt.Quorum.Members[i].Votes = map[uint32]int{1: 2, 2: votesOfN2}[id]
		}
		return rt
	}
	type answers = map[string]*node.Runtime

	for _, tt := range []struct {
		name    string
		leftOut []string
		answers answers
		isSafe  bool
	}{
		{"the spare vote has ended", nil, answers{"n1": seeing(true, 2, 1, 2), "n2": seeing(true, 2, 1, 2)}, true},
		{"the spare vote lasts", nil, answers{"n1": seeing(true, 3, 1, 2), "n2": seeing(true, 3, 1, 2)}, false},
		{"n2 is stopped", nil, answers{"n1": seeing(false, 0, 1), "n2": nil}, true},
		{"n1 is away, and n2 has the spare vote", []string{"n1"}, answers{"n2": seeing(true, 3, 2)}, false},
		{"n1 is away, and n2 has lost the spare vote", []string{"n1"}, answers{"n2": seeing(false, 2, 2)}, false},
		{"n1 is away, and n2 is stopped", []string{"n1"}, answers{"n2": nil}, false},
		{"n2 is away", []string{"n2"}, answers{"n1": seeing(false, 0, 1)}, false},
		{"n2 is away, and the admin has given n1 quorum", []string{"n2"}, answers{"n1": seeing(true, 0, 1)}, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			rollback := operation.Rollback{Plan: plan, LeftOut: tt.leftOut, Answers: tt.answers}
			ps := problem.ProblemsOf(rollback.Refuse(node.ActOn(pair, putBack.Ops...)))

			isRefused := len(ps) == 1 && ps[0].Code == problem.CodeQuorum && ps[0].Node == "n1"
			if tt.isSafe && len(ps) > 0 || !tt.isSafe && !isRefused {
				t.Errorf("problems: %v", ps)
			}
		})
	}
}
