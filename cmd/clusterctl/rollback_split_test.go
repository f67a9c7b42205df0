package main

import (
	"errors"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/test/sim"
)

// failAndThen makes the first step whose id contains failing fail. strike is called before each Op
// of the rollback, on any node.
func (s *scriptedCluster) failAndThen(failing string, strike func(op.Op)) {
	hasFailed := false
	for _, m := range s.Machines() {
		m.Fail = func(note node.Note, o op.Op) error {
			if note.Phase == node.Undoing {
				strike(o)
			} else if !hasFailed && strings.Contains(note.Step, failing) {
				hasFailed = true
				return errors.New("it broke")
			}
			return nil
		}
	}
}

func (s *scriptedCluster) endFaults() {
	for _, m := range s.Machines() {
		m.Fail = nil
		m.Side(0)
	}
	s.Settle()
}

// newPair returns a pair, and the spare machine n3.
func newPair(t *testing.T, quorum string) *scriptedCluster {
	model := newScriptedCluster(t, 2, quorum).Machine("n1")
	w := sim.New("n1", "n2", "n3")
	if err := w.Form(model.File(node.ConfPath), model.File(node.KeyPath), "n1", "n2"); err != nil {
		t.Fatal(err)
	}
	return &scriptedCluster{World: w, t: t}
}

// The step that gives n3 its vote fails after the reload, and n1 is cut off as the rollback reloads.
func TestARollbackToTwoNodeGivesNoSecondQuorumWithTheAddedNode(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		s := newPair(t, " two_node: 1\n")
		s.wrap = func(_ string, n node.Node) node.Node { return answeringNode{n, "reload-2", errors.New("it broke")} }
		s.failAndThen("no step", func(o op.Op) {
			if o.Kind == op.KindReloadConf {
				s.Machine("n1").Side(1)
			}
		})
		s.expect(5, "add n3 --timeout 10m")
		s.checkOneQuorumAtMost()

		s.endFaults()
		s.expect(0, "op undo --yes --timeout 10m")
		s.expect(0, "status")
	})
}

func TestUndoStopsAnAddedNodeThatKeepsTheMembersApart(t *testing.T) {
	for _, cut := range []string{"n1", "n2"} {
		t.Run(cut, func(t *testing.T) {
			withFakeClock(t, func(t *testing.T) {
				s := newPair(t, "")
				s.addDevice()
				s.failAndThen("qdevice", func(o op.Op) {
					if o.Kind == op.KindReloadConf {
						s.Machine(cut).Side(1)
					}
				})
				s.expect(5, "add n3 --timeout 10m")
				s.endFaults()

				s.expect(0, "op undo --yes --timeout 10m")
				s.expect(0, "status")
			})
		})
	}
}

func TestStatusBeginsWithTheOpenOperation(t *testing.T) {
	withFakeClock(t, func(t *testing.T) {
		s := newScriptedCluster(t, 3, "")
		isFull := false
		for _, m := range s.Machines() {
			m.Fail = func(_ node.Note, o op.Op) error {
				isFull = isFull || !s.Machine("n1").Facts().Key.Exists
				if isFull && o.Kind != "" {
					return errors.New("no space left on device")
				}
				return nil
			}
		}
		s.host = "n2"
		s.expect(5, "delnode n1 --timeout 10m")
		s.endFaults()

		ps := problem.Problems(s.problemsOf("status", "problems"))
		if ps[0].Code != problem.CodeUnfinished || ps.HasCode(problem.CodeReinstalled, "n1") {
			t.Errorf("status reports %v", ps)
		}
		if output := s.expect(1, "add n1"); strings.Count(output, "op undo") != 1 {
			t.Error("add does not offer op undo exactly once")
		}
		s.expect(0, s.firstAdviceOf("status")+" --yes")
		s.expect(0, "status")
	})
}
