package operation

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/session"
	"clusterctl/cluster/problem"
)

// A WaitReporter is a Reporter that also receives what a step waits for, if that takes
// long: what must happen on which nodes, and the time limit.
type WaitReporter interface {
	Reporter
	// Wait explains the step that was started last.
	Wait(what string)
}

// waiting are the nodes that a step waits for.
type waiting struct {
	mu    sync.Mutex
	nodes []string
}

func (w *waiting) done(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes = slices.DeleteFunc(w.nodes, func(n string) bool { return n == name })
}

func (w *waiting) names() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.nodes)
}

// explainStep is ExplainWait for the nodes that run a step. Call done for each node that has finished.
func (r *run) explainStep(limit time.Duration, step node.Step, nodes []string) (done func(name string), stop func()) {
	w := &waiting{nodes: slices.Clone(nodes)}
	return w.done, r.ExplainWait(limit, func() string {
		if names := w.names(); len(names) > 0 {
			return "waiting for " + awaitedInStep(step, names)
		}
		return ""
	})
}

// Reporter receives the progress of an operation.
type Reporter interface {
	// Start reports that something begins. The function that it returns reports the
	// end.
	Start(what string) (end func(error))
	// Warn reports something that the admin should read.
	Warn(text string)
}

// A StepReporter is a Reporter that receives the steps of a plan as such, so that it can show their phases.
type StepReporter interface {
	Reporter
	// StartStep is called in place of Start for each step, and for the undo of each step. What and Phase
	// are worded for the progress. A phase is over when its last step has ended, or when one has failed.
	StartStep(step node.Step, isLastOfPhase bool) (end func(error))
}

func isLastOfPhase(steps []node.Step, i int) bool {
	return i+1 == len(steps) || !steps[i].SharesPhase(steps[i+1])
}

// wordedAsUndo returns a step with the progress text of its undo. remark is appended to that text.
func wordedAsUndo(plan *node.Plan, step node.Step, remark string) node.Step {
	step.Turn = ""
	step.CommitPoint = ""

	changesConf := step.Do.HasOp(op.KindStageFile) || step.Do.HasOp(op.KindSwapFile)
	returnsNodeToService := plan.Pauses && !op.Means(op.SpansTurns, step.Do.Ops...) && !changesConf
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

// withTitle returns a step as the progress shows it. A step that prepares machines names them,
// because it skips those that need nothing. If their changes differ, the phase already names them.
func withTitle(step node.Step) node.Step {
	if op.Means(op.PreparesMachine, step.Do.Ops...) {
		step.What = cmp.Or(step.Phase, step.What+" on "+problem.NamesOrCount(step.Do.Nodes))
	}
	return step
}

// The session looks for these methods.
var (
	_ session.WaitReporter = WaitReporter(nil)
	_ session.StepReporter = StepReporter(nil)
)
