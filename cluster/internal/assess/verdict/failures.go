package verdict

import (
	"context"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/internal/risk"
)

// ReadLostMachines asks whether Ceph can do without each of several groups of machines. No node may be in two of them.
func ReadLostMachines(ctx context.Context, v *view.View, groups [][]string, nodes map[string]node.Node) (Machines, error) {
	var stops []risk.Stop
	for _, group := range groups {
		stops = append(stops, risk.Stop{Purpose: risk.PowerOff, Nodes: group})
	}
	return readMachines(ctx, v, stops, nodes)
}
