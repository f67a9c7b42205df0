package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/internal/cli"
)

func (a *app) separateCmd() *cobra.Command {
	var s cluster.SeparateSpec
	c := &cobra.Command{
		Use:   "separate NODE",
		Short: "Remove a node and clean it up for use on its own",
		Long: `Remove a node, named by name or node id, from a running cluster, and clean it up
for use on its own, without reinstalling it. This does what delnode does. What
corosync and pacemaker remember of the cluster is set aside as well, so that the
node is as if it had never been in one.

What you must do by hand is listed at the end. Above all, storage that the node
and the cluster share must not be used by both.`,
		Example: `  # turn n3 into a machine of its own
  clusterctl separate n3
  # only show what would be done
  clusterctl separate n3 --dry-run`,
		Args:              args(cobra.ExactArgs(1)),
		ValidArgsFunction: a.completeNodes(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := a.canAsk("separate"); err != nil {
				return err
			}
			s.Node = args[0]
			return a.separateNode(c.Context(), s)
		},
	}
	addRemovalFlags(c, &s.Force, &s.Purge, &s.KeepKey)
	a.addNoOutageFlag(c, &s.NoOutage)
	return c
}

func (a *app) separateNode(ctx context.Context, s cluster.SeparateSpec) error {
	r, err := removeNodes(ctx, a, (*cluster.Client).SeparateWith, s, func(t *cluster.Task) string {
		risk := ""
		if s.Force {
			risk = ", " + forcedRisks(t.View)
		}
		return fmt.Sprintf("Stop corosync on %s, remove it from %s, and set aside the cluster's files on it%s?",
			t.View.Named([]string{s.Node})[0], theCluster(t.Plan.Cluster), risk)
	})
	if err != nil || !hasChanged(r.Task) {
		return err
	}
	if a.json() {
		return cli.JSON(a.env.Out, separateDocument{
			Cluster: r.Plan.Cluster, Node: r.Nodes[0], Changed: true, NewKey: r.KeyChanged, Left: r.LeftToDo,
		})
	}
	fmt.Fprintf(a.messages(), "%s continues without %s, which is on its own now\nLeft to do by hand:\n", theCluster(r.Plan.Cluster), r.Nodes[0])
	for _, l := range r.LeftToDo {
		fmt.Fprint(a.env.Out, a.streams.Paragraph("  - ", l))
	}
	return nil
}
