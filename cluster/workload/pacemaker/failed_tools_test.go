package pacemaker

import (
	"context"
	"strings"
	"testing"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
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
		on := &view.Node{Name: "n1", Facts: &node.Facts{Pacemaker: &crm.State{}}}
		x := examiner{on: on, shells: map[string]node.Node{"n1": fixedAnswer{sections: answer}}}
		x.readPlacement(t.Context())
		var found problem.Problems
		x.diagnoseMoves(&found, on)
		if len(found) != want {
			t.Errorf("%q: %v, want %d findings", answer, found, want)
		}
	}
}

func TestAPartialListOfPackagesIsAnError(t *testing.T) {
	_, err := readPackages(t.Context(), fixedAnswer{sections: "packages 124 4\nbash\n"})
	if err == nil || !strings.Contains(err.Error(), "timed out") {
		t.Errorf("got %v", err)
	}
}
