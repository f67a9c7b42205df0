package main

import (
	"github.com/spf13/cobra"

	"clusterctl/cluster"
)

func (a *app) enableCmd(enable bool) *cobra.Command {
	s := cluster.ServiceSpec{}
	verb, short, also := "enable", "Start corosync at boot", "and pacemaker"
	call := (*cluster.Client).Enable
	if !enable {
		call = (*cluster.Client).Disable
		verb, short, also = "disable", "Do not start corosync at boot", "nor pacemaker"
	}
	c := &cobra.Command{
		Use:   verb + " [NODE...|--all]",
		Short: short,
		Long: short + ", " + also + ` if it is installed.
Nothing is started or stopped now. Without NODE and --all it is this machine.`,
		Example: `  # on one node
  clusterctl ` + verb + ` n3
  # on every node
  clusterctl ` + verb + ` --all`,
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, args []string) error {
			s.Nodes = args
			return a.changeServices(c.Context(), verb, s, call)
		},
	}
	c.Flags().BoolVar(&s.All, "all", false, "every node of the cluster")
	return c
}
