package main

import (
	"github.com/spf13/cobra"

	"clusterctl/cluster"
)

func (a *app) rebootCmd() *cobra.Command {
	var f rollingFlags
	return f.addTo(a, &cobra.Command{
		Use:   "reboot NODE...|--all",
		Short: "Reboot nodes one at a time (rolling reboot)",
		Long: `Do a rolling reboot. Each node is drained (Pacemaker's standby, Proxmox VE's
maintenance mode) and rebooted. The next one follows when the cluster is healthy
again.

On Proxmox VE, guests outside HA are shut down for a reboot, unless you add
--migrate.

A failure pauses the run with exit code 5: op resume continues it, and op undo
ends it. It asks for confirmation, and needs --yes in a script.`,
		Example: `  # reboot one node
  clusterctl reboot n3
  # reboot all nodes, one after the other
  clusterctl reboot --all`,
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 0 && !f.spec.All {
				return usageText("name the nodes to reboot, or give --all")
			}
			f.spec.Nodes = args
			return a.takeTurns(c, "reboot", &f, (*cluster.Client).Reboot)
		},
	})
}
