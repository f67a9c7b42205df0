package main

import (
	"github.com/spf13/cobra"

	"clusterctl/cluster"
)

func (a *app) undrainCmd() *cobra.Command {
	var s cluster.ServiceSpec
	c := &cobra.Command{
		Use:   "undrain NODE...",
		Short: "Return drained nodes to service",
		Long: `Take nodes out of Pacemaker standby or Proxmox VE maintenance mode, even if
another tool put them into that state.

Guests that clusterctl drain migrated away are migrated back, and guests that it
shut down are started again. Guests that have since been stopped, moved or
replaced by someone else are reported and left unchanged.`,
		Example: `  # return a node to service after maintenance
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
