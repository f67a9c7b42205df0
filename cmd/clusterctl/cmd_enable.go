package main

import (
	"github.com/spf13/cobra"

	"clusterctl/cluster"
)

func (a *app) enableCmd(enable bool) *cobra.Command {
	s := cluster.ServiceSpec{}
	verb, short := "enable", "Enable corosync at boot"
	long := "Configure corosync, and Pacemaker if it is installed, to start at boot."
	call := (*cluster.Client).Enable
	if !enable {
		call = (*cluster.Client).Disable
		verb, short = "disable", "Disable corosync at boot"
		long = "Prevent corosync, and Pacemaker if it is installed, from starting at boot."
	}
	c := &cobra.Command{
		Use:   verb + " [NODE...|--all]",
		Short: short,
		Long: long + `

This command does not start or stop any services. If neither NODE nor --all is
given, it applies to this machine.`,
		Example: `  # on one node
  clusterctl ` + verb + ` n3
  # on all nodes
  clusterctl ` + verb + ` --all`,
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, args []string) error {
			s.Nodes = args
			return a.changeServices(c.Context(), verb, s, call)
		},
	}
	c.Flags().BoolVar(&s.All, "all", false, "apply to all nodes in the cluster")
	return c
}
