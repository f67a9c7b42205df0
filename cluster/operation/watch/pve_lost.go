package watch

import (
	"context"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// lastDialLimit is how long a lost node has to answer clusterctl again. Planning has already waited the full timeout for it.
const lastDialLimit = 3 * time.Second

// checkNodesDown sends the step in which the members look for lost nodes, and meanwhile looks for them from this machine.
func (v *pve) checkNodesDown(ctx context.Context, step node.Step, next Sender) error {
	checks := lists.Filter(step.Do.Ops, func(o op.Op) bool { return o.Kind == op.KindCheckNodeDown })
	dialed := make(chan error, 1)
	go func() {
		dialed <- node.Each(checks, func(o op.Op) error { return v.checkSilent(ctx, op.LostNodeOf(o)) })
	}()

	err := next.Send(ctx, step)
	if answer := <-dialed; answer != nil {
		return answer
	}
	return err
}

func (v *pve) checkSilent(ctx context.Context, lost op.LostNode) error {
	ctx, cancel := context.WithTimeout(ctx, lastDialLimit)
	defer cancel()

	if !remote.HasAnswered(v.Dial(ctx, node.PlanNode{Name: lost.Name, Addresses: lost.Logins})) {
		return nil
	}
	return problem.Problems{problem.New(problem.CodeOnline, lost.Name,
		howto.Step("Power off the node, and run the command again"), "the node is responding, so its guests may be running")}
}
