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
		Short: "Copy the cluster's corosync.conf and key to every node",
		Long: `Copy the corosync.conf with which the cluster runs, and its key, to every node
that answers. Use it before you start a node that was offline during a change,
or if a file was edited on one node only. Files that are replaced are kept as
.bak.

If no node has quorum, or the right file is on one node, name that node with
--from. Every node then gets its file. The file gets a new config_version if the
members have to reload it. In a stopped cluster, it gets one if a node that
answers could start with a different file of the same version.`,
		Example: `  # n3 was offline during a change: give it the file, then start it
  clusterctl conf sync && clusterctl start n3
  # the file of n1 is the right one
  clusterctl conf sync --from n1`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error { return a.confSync(c.Context(), s) },
	}
	c.Flags().StringVar(&s.From, "from", "", "the `node` whose file is right, by name or id")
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
	text := "all nodes that answer have the same corosync.conf already"
	if t.Done {
		text = "all nodes that answer have the same corosync.conf now"
	}
	_, err = fmt.Fprintln(a.messages(), text)
	return err
}
