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
		Short: "Remove a node and clean it up for standalone use",
		Long: `Remove a node from a running cluster and turn it into a standalone machine,
without reinstalling it. NODE is a node name or node id.

This does everything that clusterctl delnode does. It also renames the node's
corosync and Pacemaker state to .bak, so that the node behaves as if it had
never been in a cluster.

On Proxmox VE, the node and the cluster each keep only their own guests and
jobs, and move the other side's to /var/lib/clusterctl/separated.

Any remaining manual steps are listed at the end. Most importantly, the node and
the cluster must not both keep using the same shared storage.

This command asks for confirmation. Use --yes in scripts.

` + forceRemovalHelp,
		Example: `  # turn n3 into a standalone machine
  clusterctl separate n3
  # preview the steps without making changes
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
		return fmt.Sprintf("Stop corosync on %s, remove the node from %s, and rename the node's cluster files to .bak%s?",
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
	fmt.Fprintf(a.messages(), "removed %s from %s; %[1]s is now a standalone machine\nRemaining manual steps:\n",
		r.Nodes[0], theCluster(r.Plan.Cluster))
	for _, l := range r.LeftSteps {
		fmt.Fprint(a.env.Out, a.streams.Remedy("  ", l))
	}
	return nil
}
