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
		Short: "Start corosync on nodes of the cluster",
		Long: `Start corosync on nodes, with pacemaker if the cluster has it, and wait until
they are members. A node whose corosync.conf differs from the cluster's is not
started. Without NODE and --all it is this machine.

A parked node that is named gets the current corosync.conf and key, joins, and
then gets its vote back. --all leaves it parked.

With --all, as after a power cut, a node that fails does not keep the others
from starting. What has started keeps running, and the end of the output names
what is missing. The exit code is 0 only if all nodes run and the cluster has
quorum.`,
		Example: `  # start one node
  clusterctl start n3
  # start the whole cluster after a power cut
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
	c.Flags().BoolVar(&s.All, "all", false, "every node of the cluster")
	c.Flags().BoolVar(&s.Wait, "wait", false, "with Pacemaker: return when it has joined and is idle")
	c.Flags().BoolVar(&skipCheck, "skip-check", false, "skip the connectivity test for a parked node")
	return c
}
