package cluster

import (
	"errors"
	"strings"
	"testing"

	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

func requestForConsent(remedy howto.Remedy) problem.Problems {
	var ps problem.Problems
	ps.AddHarm(problem.Outage, problem.CodeQuorum, []string{"n2"}, "", howto.None, "n2 would lose quorum")
	ps.Add(problem.CodeNeedsAccept, "", remedy, "the risk has not been accepted")
	return ps
}

func TestARefusedGuestIsAdvisedToGetANewInvitation(t *testing.T) {
	ps := problem.ProblemsOf(withNewInvitation(requestForConsent(howto.None)))
	if remedy := ps[len(ps)-1].Remedy.String(); !strings.Contains(remedy, "invitation with --accept quorum:n2") {
		t.Errorf("the remedy is %q", remedy)
	}
}

func TestAGuestLearnsOfARollbackThatNeedsConsent(t *testing.T) {
	undo := howto.Step("Finish the rollback", howto.Tool("op", "undo", "--accept", "quorum:n2"))
	err := withNewInvitation(&operation.UnfinishedOpError{Cause: errors.New("interrupted"), Undo: requestForConsent(undo)})

	unfinished, isOpen := errors.AsType[*operation.UnfinishedOpError](err)
	if !isOpen {
		t.Fatalf("the error does not say that the operation is open: %v", err)
	}
	if ps := unfinished.Problems(); ps[len(ps)-1].Remedy.String() != undo.String() {
		t.Errorf("the remedy is %q", ps[len(ps)-1].Remedy)
	}
}
