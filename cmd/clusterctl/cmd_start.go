package main

import (
	"context"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
)

func (a *app) startCmd() *cobra.Command {
	var skipCheck bool
	s := cluster.ServiceSpec{}
	c := &cobra.Command{
		Use:   "start [NODE...|--all]",
		Short: "Start corosync on cluster nodes",
		Long: `Start corosync, and Pacemaker if the cluster uses it, and wait until the nodes
have joined. If neither NODE nor --all is given, the command applies to this
machine. A node whose corosync.conf differs from the cluster's is not started.

Use --all to start the whole cluster, for example after a power outage. If a
node fails to start, the other nodes are still started and keep running, and the
failures are listed at the end. The exit code is 0 only if all nodes are running
and the cluster is quorate.

To bring back a parked node, specify it by name; --all skips parked nodes. The
node receives the current corosync.conf and authkey, rejoins, and then gets its
vote back.`,
		Example: `  # start one node
  clusterctl start n3
  # start the whole cluster after a power outage
  clusterctl start --all`,
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, args []string) error {
			s.Nodes = args
			start := func(client *cluster.Client, ctx context.Context, seeds []node.PlanNode, s cluster.ServiceSpec) (*cluster.Task, error) {
				client.SkipReachTest = skipCheck
				return client.Start(ctx, seeds, s)
			}
			return a.changeServices(c.Context(), "start", s, start)
		},
	}
	c.Flags().BoolVar(&s.All, "all", false, "start all nodes in the cluster, except parked ones")
	c.Flags().BoolVar(&s.Wait, "wait", false, "wait until Pacemaker has joined the cluster and is idle")
	c.Flags().BoolVar(&skipCheck, "skip-check", false, "skip the connectivity test for a parked node")
	return c
}
