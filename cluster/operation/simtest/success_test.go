package simtest

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// changeWithMissedEnd changes a setting on three nodes, of which some do not record the end.
func changeWithMissedEnd(t *testing.T, missing ...string) (*clustertest.World, error) {
	t.Helper()
	w := clustertest.Running(t, 3, 3, nil)
	p, err := dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "5000"), w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range missing {
		w.Machine(name).MissEnd = true
	}
	err = w.CarryOut(t, p)
	for _, name := range missing {
		w.Machine(name).MissEnd = false
	}
	return w, err
}

func TestSuccessIsReportedOnlyIfMostJournalsRecordIt(t *testing.T) {
	for name, test := range map[string]struct {
		missing   []string
		isSuccess bool
	}{
		"one node misses the end": {[]string{"n3"}, true},
		"two nodes miss the end":  {[]string{"n2", "n3"}, false},
		"all nodes miss the end":  {[]string{"n1", "n2", "n3"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, err := changeWithMissedEnd(t, test.missing...)
				if _, isOpen := errors.AsType[*operation.UnfinishedOpError](err); (err == nil) != test.isSuccess || isOpen == test.isSuccess {
					t.Fatalf("error: %v", err)
				}

				nodes := w.Nodes()
				defer connect.CloseAll(nodes)
				if err := w.Executor().Resume(t.Context(), w.OnlyOperation(t), nodes); err != nil || len(w.Open()) > 0 {
					t.Errorf("op resume: %v; still open on %v", err, w.Open())
				}
			})
		})
	}
}

func TestANodeThatMissedASuccessDoesNotRollItBackAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, err := changeWithMissedEnd(t, "n3")
		if err != nil {
			t.Fatal(err)
		}
		w.Machine("n1").Deaf, w.Machine("n2").Deaf = true, true

		connector := &connect.Connector{Connect: w.Admin.Connect}
		found, err := connector.FindOperations(t.Context(), []node.PlanNode{{Name: "n3", Addresses: []string{"n3"}}})
		ops, nodes := found.Operations, found.Nodes
		if err != nil || len(ops) != 1 {
			t.Fatal(ops, err)
		}
		defer connect.CloseAll(nodes)
		if err := w.Executor().Undo(t.Context(), ops[0], nodes); !problem.ProblemsOf(err).HasCode(problem.CodeUnreachable, "n1") {
			t.Errorf("op undo: %v", err)
		}
		if log := w.OnlyOperation(t).Logs()["n3"]; slices.ContainsFunc(log, node.Note.IsUndoing) {
			t.Errorf("n3 has begun to roll back: %v", log)
		}
	})
}
