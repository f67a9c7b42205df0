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
		Short: "Restore an earlier version of corosync.conf",
		Long: `Restore an earlier corosync.conf on all nodes. VERSION is one that conf history
lists. The content is the same; its config_version is new and higher. It asks
for confirmation, and needs --yes in a script.

If the change needs a restart of corosync, add --restart. A version with other
nodes is refused: use add and delnode.`,
		Example: `  # find the version
  clusterctl conf history
  # see what would change
  clusterctl conf restore 12 --dry-run
  # restore it
  clusterctl conf restore 12`,
		Args: args(cobra.ExactArgs(1)),
		RunE: func(c *cobra.Command, args []string) error {
			if err := a.canAsk("conf restore"); err != nil {
				return err
			}
			restore := func(client *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.Task, error) {
				return client.RestoreConfWith(ctx, seeds, args[0], o.confSpec())
			}
			return a.runConfChange(c.Context(), restore, func(t *cluster.Task) string {
				return fmt.Sprintf("Restore version %s of the corosync.conf of cluster %s?", args[0], t.Plan.Cluster)
			})
		},
	}
	a.addRestartFlags(c, &o)
	return c
}
