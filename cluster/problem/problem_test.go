package problem_test

import (
	"errors"
	"testing"

	"github.com/hashicorp/go-multierror"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

func TestEveryErrorOfSeveralBecomesAProblem(t *testing.T) {
	refusal := problem.Problems{problem.New(problem.CodeQuorum, "", howto.None, "it would cost quorum")}
	lost := &problem.NodeError{Node: "n3", Code: problem.CodeUnreachable, Err: errors.New("it does not answer")}
	ps := problem.ProblemsOf(multierror.Append(nil, refusal, lost))
	if len(ps) != 2 || !ps.HasCode(problem.CodeQuorum, "") || !ps.HasCode(problem.CodeUnreachable, "n3") {
		t.Errorf("got %v", ps)
	}
}

// listingError lists its problems itself, as the error of an unfinished operation does.
type listingError struct{ error }

func (listingError) Problems() problem.Problems {
	return problem.Problems{problem.New(problem.CodeQuorum, "", howto.None, "it would cost quorum")}
}

func TestAnErrorWithItsOwnListHidesNoOtherError(t *testing.T) {
	ps := problem.ProblemsOf(multierror.Append(nil, listingError{errors.New("unfinished")}, errors.New("the disk is full")))
	if len(ps) != 2 || !ps.HasCode(problem.CodeQuorum, "") || !ps.HasCode(problem.CodeFailed, "") {
		t.Errorf("got %v", ps)
	}
}

// Who lists the problems of an error may change them; the error stays what it was.
func TestProblemsOfAnErrorAreACopy(t *testing.T) {
	err := problem.Problems{{Code: problem.CodeStep, Message: "it failed"}}
	p := problem.OfNode("n1", err)
	p.Code = problem.CodeFailed
	problem.ProblemsOf(err)[0].Message = "changed"
	if want := (problem.Problem{Code: problem.CodeStep, Message: "it failed"}); err[0] != want {
		t.Errorf("the error became %+v", err[0])
	}
}
