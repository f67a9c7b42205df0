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
		Long: `Reboot nodes one at a time. Each node is first drained (Pacemaker standby or
Proxmox VE maintenance mode) and then rebooted. clusterctl waits for the cluster
to become healthy again before moving on to the next node.

On Proxmox VE, guests that are not managed by HA are shut down for a reboot. Use
--migrate to move them to other nodes instead.

If a step fails, the operation pauses and exits with 5. Use clusterctl op resume
to continue, or clusterctl op undo to cancel it.

This command asks for confirmation. Use --yes in scripts.

` + forceSuccessorHelp,
		Example: `  # reboot one node
  clusterctl reboot n3
  # reboot all nodes, one at a time
  clusterctl reboot --all`,
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 0 && !f.spec.All {
				return usageText("specify the nodes to reboot, or use --all")
			}
			f.spec.Nodes = args
			return a.takeTurns(c, "reboot", &f, (*cluster.Client).Reboot)
		},
	})
}
