package operation

import (
	"context"

	"clusterctl/cluster/node"
	"clusterctl/internal/howto"
	"clusterctl/internal/op"
)

func isDrill(plan *node.Plan) bool {
	return len(plan.Steps) == 1 && plan.Steps[0].Do.HasOp(op.KindBlockTraffic)
}

// unblockStep returns the step that takes the place of an interrupted drill.
func unblockStep(drill *node.Plan) node.Step {
	step := drill.Steps[0]
	step.What = "end the drill"
	step.Class = node.ClassStart
	step.Do = node.ActOn(step.Do.Nodes, op.UnblockTraffic())
	return step
}

// endDrill is Resume for a drill. It does not start the fault, because the forecast may be out of date
// and nobody would be watching.
func (r *run) endDrill(ctx context.Context) error {
	step := unblockStep(r.entry.Plan)
	ended := r.reportStep(step, true)
	err := r.sendStep(ctx, step)
	ended(err)
	if err != nil {
		return r.unfinishedError(err, nil, "")
	}
	r.warnWithRemedy("warning: the interrupted drill was ended instead of being repeated",
		howto.If("If the drill left any nodes stopped, start them", howto.Tool("start", "--all")))
	return r.recordSuccess(ctx)
}
