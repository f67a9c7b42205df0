package main

import (
	"context"
	"errors"
	"testing"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/test/sim"
)

// answeringNode carries out one step, and then returns an answer of its own.
type answeringNode struct {
	node.Node
	step   string
	answer error
}

func (n answeringNode) Do(ctx context.Context, id string, note node.Note, ops []op.Op, limit time.Duration) error {
	err := n.Node.Do(ctx, id, note, ops, limit)
	if err == nil && note.Step == n.step && note.Phase != node.Undoing {
		return n.answer
	}
	return err
}

func TestWhatANodeLeavesUndoneSetsTheExitCode(t *testing.T) {
	for name, test := range map[string]struct {
		answer error
		want   int
	}{
		"a warning":                         {op.WarningError{Text: "mind this"}, 0},
		"a part that is left":               {op.WarningError{Text: "a unit stays down", IsUndone: true}, 3},
		"a step that the plan goes on from": {errors.New("it has failed"), 3},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScriptedCluster(t, 3, "", (*sim.Machine).Virtualize)
			s.expect(0, "stop n3")
			s.wrap = func(_ string, n node.Node) node.Node {
				return answeringNode{n, "ha", test.answer}
			}
			s.expect(test.want, "start n3")
		})
	}
}
