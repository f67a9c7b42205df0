package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/internal/cli"
)

func (a *app) confSyncCmd() *cobra.Command {
	s := cluster.SyncSpec{}
	c := &cobra.Command{
		Use:   "sync",
		Short: "Copy the cluster's corosync.conf and authkey to all nodes",
		Long: `Copy the corosync.conf that the cluster is running, and its authkey, to all
reachable nodes. Use this command before starting a node that was offline during
a change, or after the file was edited on only one node. Replaced files are kept
as .bak.

If no node is quorate, or only one node has the correct file, use --from to copy
the file from that node to all others.

config_version is incremented if the members have to reload the file. In a
stopped cluster, it is incremented if necessary to prevent reachable nodes from
starting with different files under the same version number.`,
		Example: `  # update n3, which was offline during a change, and then start it
  clusterctl conf sync && clusterctl start n3
  # copy the file from n1 to all other nodes
  clusterctl conf sync --from n1`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error { return a.confSync(c.Context(), s) },
	}
	c.Flags().StringVar(&s.From, "from", "", "name or id of the `NODE` to copy the file from")
	completeFlag(c, "from", a.completeNodes(-1))
	return c
}

func (a *app) confSync(ctx context.Context, s cluster.SyncSpec) error {
	t, err := callCluster(ctx, a, withRequest((*cluster.Client).SyncConf, s), nil)
	if err != nil || a.dryRun {
		return err
	}
	if a.json() {
		return cli.JSON(a.env.Out, changeDocument{Cluster: t.Plan.Cluster, Changed: t.Done})
	}
	text := "all reachable nodes already have the same corosync.conf"
	if t.Done {
		text = "all reachable nodes now have the same corosync.conf"
	}
	_, err = fmt.Fprintln(a.messages(), text)
	return err
}
