package view

import (
	"fmt"

	"clusterctl/cluster/node"
)

// InPhase makes one phase of the steps, and returns them. A step that is in no phase is shown by its
// own description, so that must be in the admin's terms too.
func InPhase(phase string, steps ...node.Step) []node.Step {
	for i := range steps {
		steps[i].Phase = phase
	}
	return steps
}

// InTurn marks the steps as those of one node among several, and returns them. number counts from 1.
func InTurn(number, nodes int, steps ...node.Step) []node.Step {
	if nodes > 1 {
		for i := range steps {
			steps[i].Turn = fmt.Sprintf("node %d of %d", number, nodes)
		}
	}
	return steps
}

// ThenCommit returns the steps with a commit point at their end: a failure of a later step does
// not undo them. reached says what is achieved by then.
func ThenCommit(reached string, steps ...node.Step) []node.Step {
	if len(steps) > 0 {
		steps[len(steps)-1].Stands = reached
	}
	return steps
}
