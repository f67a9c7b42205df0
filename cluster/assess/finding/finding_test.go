package finding_test

import (
	"testing"

	"clusterctl/cluster/assess/finding"
	"clusterctl/cluster/problem"
)

func TestAFindingExplainsItsCodesOnItsNodes(t *testing.T) {
	on := func(code problem.Code, name string) finding.Finding {
		return finding.Of(problem.Problem{Code: code, Node: name})
	}
	root := finding.Finding{
		Code: problem.CodeFirewall, Nodes: []string{"n1"}, CutsOff: []string{"n3"},
		Explains: []problem.Code{problem.CodeLinkDown, problem.CodePartition},
	}

	for name, tt := range map[string]struct {
		other   finding.Finding
		follows bool
	}{
		"on the same node":           {on(problem.CodeLinkDown, "n1"), true},
		"on another node":            {on(problem.CodeLinkDown, "n2"), false},
		"at the other end of a link": {finding.Finding{Code: problem.CodeLinkDown, Node: "n2", Nodes: []string{"n2", "n1"}}, true},
		"in the whole cluster":       {on(problem.CodePartition, ""), true},
		"with another code":          {on(problem.CodeKeyDrift, "n1"), false},
		"a node that it cuts off":    {on(problem.CodeUnreachable, "n3"), true},
		"another unreachable node":   {on(problem.CodeUnreachable, "n2"), false},
	} {
		if got := root.LeadsTo(tt.other); got != tt.follows {
			t.Errorf("%s: follows = %t, want %t", name, got, tt.follows)
		}
	}
}
