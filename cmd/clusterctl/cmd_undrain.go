package main

import (
	"github.com/spf13/cobra"

	"clusterctl/cluster"
)

func (a *app) undrainCmd() *cobra.Command {
	var s cluster.ServiceSpec
	c := &cobra.Command{
		Use:   "undrain NODE...",
		Short: "Give drained nodes their resources and guests back",
		Long: `End Pacemaker's standby or Proxmox VE's maintenance mode, also if another tool
has begun it. Guests that drain has moved migrate back, and those that it has
shut down are started. A guest that someone has stopped, moved or replaced
meanwhile is named, and left as it is.`,
		Example: `  # when the work on the node is done
  clusterctl undrain n2`,
		Args:              args(cobra.MinimumNArgs(1)),
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, names []string) error {
			s.Nodes = names
			return a.changeDrain(c, "undrain", s, (*cluster.Client).Undrain)
		},
	}
	addParallelFlag(c, &s.Parallel)
	addGuestTimeoutFlag(c, &s.GuestOptions)
	return c
}
