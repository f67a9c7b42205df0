package cluster

import (
	"context"

	"clusterctl/cluster/internal/change/planner"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
)

// Drain moves resources and guests away from nodes, until Undrain. The nodes stay members. Guests that cannot move are shut down.
func (c *Client) Drain(ctx context.Context, seeds []node.PlanNode, s ServiceSpec) (*Task, error) {
	return c.Change(ctx, seeds, func(ctx context.Context, v *View, nodes map[string]node.Node) (*node.Plan, error) {
		guests, err := pve.ReadInventory(ctx, v.inner(), nodes)
		if err != nil {
			return nil, err
		}
		return planner.Drain(s, v.inner(), guests)
	})
}

// Undrain ends the standby or the maintenance mode of nodes, whoever has begun it, and brings their guests back.
func (c *Client) Undrain(ctx context.Context, seeds []node.PlanNode, s ServiceSpec) (*Task, error) {
	return c.changeBy(ctx, seeds, func(v *view.View) (*node.Plan, error) { return planner.Undrain(s, v) })
}
