package pacemaker_test

import (
	"context"
	"strings"
	"testing"

	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
	"clusterctl/test/clustertest"
)

// fixedAnswer answers every script with the same sections.
type fixedAnswer struct {
	node.Node
	sections string
}

func (a fixedAnswer) RunScript(context.Context, ssh.Command) ([]byte, error) {
	return []byte(a.sections + "end 0 0\n\n"), nil
}

func TestConstraintsThatWereNotReadAreAFinding(t *testing.T) {
	for answer, want := range map[string]int{"constraints 0 14\n<constraints/>\n": 0, "constraints 124 0\n\n": 1, "": 1} {
		v := withResources(t, unchanged)
		causes := doctor.Investigate(t.Context(), v, map[string]node.Node{"n1": fixedAnswer{sections: answer}}, nil)
		found := lists.Filter(doctor.ForOutput(causes, nil), func(c doctor.Cause) bool {
			return c.Code == problem.CodeNoAnswer && strings.Contains(c.Remedy, "--scope constraints")
		})
		if len(found) != want {
			t.Errorf("%q: %v, want %d findings", answer, found, want)
		}
	}
}

func TestAPartialListOfPackagesIsAnError(t *testing.T) {
	nodes := map[string]node.Node{"n1": fixedAnswer{sections: "packages 124 4\nbash\n"}}
	_, _, err := pacemaker.Packages(t.Context(), clustertest.WithPacemaker(t, 3, 3).View(t), nil, nodes)
	if err == nil || !strings.Contains(err.Error(), "timed out") {
		t.Errorf("got %v", err)
	}
}
