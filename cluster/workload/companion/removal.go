package companion

import (
	"context"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/ceph"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve"
	"clusterctl/cluster/workload/pve/guest"
)

// WarnOfRemoval warns of what the removal of nodes leaves behind in Pacemaker and Ceph. On Proxmox VE, it names the guests
// that would lose their backups or disks, or that more users could access.
func WarnOfRemoval(ctx context.Context, ps *problem.Problems, v *view.View, nodes map[string]node.Node, leaving []string) {
	warnOfLeftovers(ctx, ps, v, nodes, leaving)
	guest.WarnOfHarmOfRemoval(ctx, ps, v, nodes, v.Named(leaving))
}

// WarnOfSeparation is WarnOfRemoval for a node that keeps its guests.
func WarnOfSeparation(ctx context.Context, ps *problem.Problems, v *view.View, nodes map[string]node.Node, leaving string) {
	names := []string{leaving}
	warnOfLeftovers(ctx, ps, v, nodes, names)
	if n := v.Node(v.Named(names)[0]); n != nil {
		pve.SidesOfSeparation(v, n).WarnOfHarm(ctx, ps, nodes)
	}
}

func warnOfLeftovers(ctx context.Context, ps *problem.Problems, v *view.View, nodes map[string]node.Node, leaving []string) {
	pacemaker.WarnOfReferences(ctx, ps, v, nodes, leaving)
	ceph.WarnOfRemoval(ctx, ps, v, nodes, v.Named(leaving))
}
