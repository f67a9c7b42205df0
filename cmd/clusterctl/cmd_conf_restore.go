package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
)

func (a *app) confRestoreCmd() *cobra.Command {
	var o restartOptions
	c := &cobra.Command{
		Use:   "restore VERSION",
		Short: "Restore a previous version of corosync.conf",
		Long: `Restore a previous version of corosync.conf on all nodes. Use clusterctl conf
history to list the available versions. The restored file has the same content,
but a new, higher config_version.

If the change requires a corosync restart, add --restart. A version with a
different set of nodes cannot be restored; use add or delnode instead.

This command asks for confirmation. Use --yes in scripts.`,
		Example: `  # list the available versions
  clusterctl conf history
  # preview the changes
  clusterctl conf restore 12 --dry-run
  # restore version 12
  clusterctl conf restore 12`,
		Args: args(cobra.ExactArgs(1)),
		RunE: func(c *cobra.Command, args []string) error {
			if err := a.canAsk("conf restore"); err != nil {
				return err
			}
			restore := func(client *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.Task, error) {
				return client.RestoreConfWith(ctx, seeds, args[0], o.confSpec())
			}
			return a.runConfChange(c.Context(), restore, describeNewConf, func(t *cluster.Task) string {
				return fmt.Sprintf("Restore corosync.conf version %s on cluster %s?", args[0], t.Plan.Cluster)
			})
		},
	}
	a.addRestartFlags(c, &o)
	return c
}
