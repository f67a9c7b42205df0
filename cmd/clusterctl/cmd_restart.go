package main

import (
	"github.com/spf13/cobra"

	"clusterctl/cluster"
)

func (a *app) restartCmd() *cobra.Command {
	s := cluster.ServiceSpec{}
	c := &cobra.Command{
		Use:   "restart [NODE...|--all]",
		Short: "Restart corosync, one node after the other",
		Long: `Restart corosync, with pacemaker if it runs, on one node after the other. Each
node is a member again, and the cluster has quorum, before the next one is
stopped. It is refused if the cluster would lose quorum. Without NODE and --all
it is this machine.

Fencing (STONITH, sbd) stays enabled. Pacemaker moves its resources away, and
has joined again and is idle before the next node stops. The DC and the nodes
with promoted resources go last. The restart ends if a resource fails, or would
stay down although the plan did not say so. With --keep-resources no resource
stops or moves: pacemaker is in maintenance mode meanwhile, and fences no node.`,
		Example: `  # restart one node
  clusterctl restart n3
  # restart all nodes, one after the other
  clusterctl restart --all
  # the same, while Pacemaker's resources keep running
  clusterctl restart --all --keep-resources`,
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := checkPromoteTimeout(s.PromoteTimeout); err != nil {
				return err
			}
			s.Nodes = args
			return a.changeServices(c.Context(), "restart", s, (*cluster.Client).Restart)
		},
	}
	c.Flags().BoolVar(&s.All, "all", false, "every node on which corosync runs")
	c.Flags().BoolVar(&s.KeepResources, "keep-resources", false, "Pacemaker's resources keep running where they are")
	addPromoteTimeoutFlag(c, &s.PromoteTimeout)
	a.addOutageFlags(c, &s.NoOutage, &s.Force)
	c.Flag("force").Usage += "; " + forceSkipsTasks
	return c
}
