package prepare

import (
	"context"
	"errors"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// Run prepares the machines, with a journal under the name command. If it fails, the ports are
// closed again and the packages stay. The machines stay locked until their connections end.
func (p *Preparation) Run(ctx context.Context, x *operation.Executor, command string) error {
	p.plan.Command = command
	err := x.Run(ctx, &p.plan, p.nodes)
	if undone, ok := errors.AsType[*operation.UndoneError](err); ok && undone.CommitPoint == "" {
		return undone.Cause // downloads stay, so it is not true that everything was undone
	}
	return err
}

// closeLimit is how long RollBack may take.
const closeLimit = 5 * time.Minute

// RollBack closes the ports that Run has opened, because the command that followed has failed
// with cause. It returns an error that also says which packages stay.
//
// Each machine gets a plan of its own, so that a lost machine does not keep the others' ports open.
func (p *Preparation) RollBack(ctx context.Context, x operation.Executor, command string, cause error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeLimit)
	defer cancel()
	x.Report = nil
	last := p.plan.Steps[len(p.plan.Steps)-1] // it opens the ports, if any step does
	err := node.Each(p.plan.Nodes, func(n node.PlanNode) error {
		ops := undoingOps(last.Do.OpsFor(n.Name))
		if len(ops) == 0 {
			return nil
		}
		step := node.Step{
			ID: "close", What: "undo: " + last.What, Class: node.ClassPrepare,
			Do: node.ActOn([]string{n.Name}, ops...), CommitPoint: "ports that were already closed remain closed",
		}
		return x.Run(ctx, &node.Plan{Command: command, Nodes: []node.PlanNode{n}, Steps: []node.Step{step}}, p.nodes)
	})
	var left problem.Problems
	for _, failed := range problem.ProblemsOf(err) {
		left.Add(problem.CodeNotRestored, failed.Node, howto.Step("Remove the firewall rule on the node manually"), "%s", failed.Message)
	}
	_, committed := p.plan.FirstToUndo(len(p.plan.Steps) - 1)
	switch {
	case len(left) > 0:
		return &operation.UnfinishedOpError{Cause: cause, Undo: left, CommitPoint: committed, NotRestored: true}
	case committed != "":
		return &operation.UndoneError{Cause: cause, CommitPoint: committed}
	}
	return cause
}
