package main

import (
	"github.com/spf13/cobra"

	"clusterctl/cluster"
)

func (a *app) restartCmd() *cobra.Command {
	s := cluster.ServiceSpec{}
	c := &cobra.Command{
		Use:   "restart [NODE...|--all]",
		Short: "Restart corosync on one node at a time",
		Long: `Restart corosync, and Pacemaker if it is running, on one node at a time. Each
node must rejoin, and the cluster must be quorate, before the next node is
stopped. The command refuses to run if the cluster would lose quorum. If neither
NODE nor --all is given, it applies to this machine.

Fencing (STONITH, sbd) stays enabled. Pacemaker moves resources off each node
before it stops, and must rejoin and become idle before the next node is
restarted. The DC and nodes with promoted resources are restarted last. The
restart is aborted if a resource fails, or would unexpectedly remain stopped.

With --keep-resources, no resources are stopped or moved. Instead, Pacemaker is
put in maintenance mode during the restart, and does not fence any node.

` + forceSuccessorHelp + `

--force also skips waiting for running Proxmox VE tasks, which can leave a
migrating VM paused.`,
		Example: `  # restart one node
  clusterctl restart n3
  # restart all nodes, one at a time
  clusterctl restart --all
  # restart all nodes without stopping or moving Pacemaker resources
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
	c.Flags().BoolVar(&s.All, "all", false, "restart all nodes on which corosync is running")
	c.Flags().BoolVar(&s.KeepResources, "keep-resources", false, "keep Pacemaker resources running on their current nodes")
	addPromoteTimeoutFlag(c, &s.PromoteTimeout)
	a.addOutageFlags(c, &s.NoOutage, &s.Force)
	c.Flag("force").Usage += "; " + forceSkipsTasks
	return c
}
