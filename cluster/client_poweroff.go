package cluster

import (
	"context"

	"clusterctl/cluster/internal/upgrade"
	"clusterctl/cluster/node"
)

// PowerOff moves the work away from nodes, stops them, and switches them off when the call
// returns. With s.All it stops the whole cluster. Start ends the standby again.
func (c *Client) PowerOff(ctx context.Context, seeds []node.PlanNode, s ServiceSpec) (*Task, error) {
	return c.Change(ctx, seeds, func(ctx context.Context, v *View, nodes map[string]node.Node) (*node.Plan, error) {
		chosen, surveys, err := surveyForStop(ctx, v.inner(), nodes, s, "stop")
		if err != nil {
			return nil, err
		}
		return upgrade.PowerOff(s, v.inner(), chosen, surveys)
	})
}
