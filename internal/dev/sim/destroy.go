package sim

import (
	"context"
	"fmt"

	"clusterctl/cluster"
)

// Destroy takes the cluster of n1 apart. With offline it skips machines that do not answer.
func Destroy(offline bool) Command {
	return func(ctx context.Context, c *cluster.Connector) (*cluster.Plan, map[string]cluster.Node, error) {
		onlyPlans := cluster.Client{Connector: c, Approve: func(context.Context, *cluster.Task) (bool, error) { return false, nil }}
		r, err := onlyPlans.Destroy(ctx, nodeTargets("n1"), cluster.DestroySpec{Name: "prod", Offline: offline})
		if err != nil {
			return nil, nil, err
		}
		r.Plan.Command = "clusterctl destroy prod"
		_, nodes, err := c.Look(ctx, nodeTargets("n1")) // like destroy, it makes sure of each machine that answers
		for _, name := range r.Plan.NodeNames() {
			if err == nil && nodes[name] == nil {
				err = fmt.Errorf("%s no longer answers", name)
			}
		}
		return r.Plan, nodes, err
	}
}
