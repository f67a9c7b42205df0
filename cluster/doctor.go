package cluster

import (
	"context"

	"clusterctl/cluster/internal/doctor"
	"clusterctl/cluster/node"
)

// Diagnose is the function Diagnose with follow-up questions. It asks the arbiter if the quorum device
// does not vote, and reads the routes and ARP entries of nodes that have lost a peer. nodes are the
// connected nodes of v.
func (c *Connector) Diagnose(ctx context.Context, v *View, nodes map[string]node.Node) []Cause {
	return doctor.Investigate(ctx, v.inner(), nodes, c.lookAtArbiter)
}
