package problem_test

import (
	"testing"

	"clusterctl/cluster"
)

// Who lists the problems of an error may change them; the error stays what it was.
func TestProblemsOfAnErrorAreACopy(t *testing.T) {
	err := cluster.Problems{{Severity: cluster.Error, Code: cluster.CodeStep, Message: "it failed"}}
	p := cluster.NodeProblem("n1", err)
	p.Severity = cluster.Warning
	cluster.ProblemsOf(err)[0].Message = "changed"
	if want := (cluster.Problem{Severity: cluster.Error, Code: cluster.CodeStep, Message: "it failed"}); err[0] != want {
		t.Errorf("the error became %+v", err[0])
	}
}
