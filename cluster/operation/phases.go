package operation

import (
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
)

// A StepReporter is a Reporter that receives the steps of a plan as such, so that it can show their phases.
type StepReporter interface {
	Reporter
	// StartStep is called in place of Start for each step, and for the undo of each step. What and Phase
	// are worded for the progress. A phase is over when its last step has ended, or when one has failed.
	StartStep(step node.Step, isLastOfPhase bool) (end func(error))
}

// reportStep reports that a step begins. The function that it returns reports the end.
func (r *run) reportStep(step node.Step, isLastOfPhase bool) func(error) {
	if report, ok := r.Report.(StepReporter); ok {
		return report.StartStep(step, isLastOfPhase)
	}
	return r.report(step.What)
}

func isLastOfPhase(steps []node.Step, i int) bool {
	return i+1 == len(steps) || !steps[i].SharesPhase(steps[i+1])
}

// stepsToUndo returns the steps that a rollback has to undo, in its order. last is the index of the
// last step that was begun.
func stepsToUndo(plan *node.Plan, last int) []node.Step {
	first, _ := plan.FirstToUndo(last)
	steps := lists.Filter(plan.Steps[first:last+1], func(s node.Step) bool { return len(s.Undo) != 0 })
	slices.Reverse(steps)
	return steps
}

// wordedAsUndo returns a step with the progress text of its undo. remark is appended to that text.
func wordedAsUndo(plan *node.Plan, step node.Step, remark string) node.Step {
	step.Turn = ""
	step.Stands = ""

	changesConf := step.Do.HasOp(op.KindStageFile) || step.Do.HasOp(op.KindSwapFile)
	returnsNodeToService := plan.Pauses && !step.Do.HasOp(op.KindSetNoout) && !changesConf
	if returnsNodeToService {
		step.What = "return " + problem.AndList(step.Undo[0].Nodes) + " to service" + remark
		step.Phase = ""
		return step
	}

	step.What = "undo: " + step.What + remark
	if step.Phase != "" {
		step.Phase = "undo: " + step.Phase + remark
	}
	return step
}
