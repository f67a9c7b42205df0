package operation

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
)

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
