package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

func (a *app) expectedCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "expected VOTES",
		Short: "Let the remaining nodes regain quorum when the others are down",
		Long: `Set how many votes corosync expects, so that the nodes that are left regain
quorum while the others are dead or switched off.

WARNING: make sure that the missing nodes are powered off. If they are running,
you get a split brain, which can destroy shared data.

VOTES is the number of votes that are left. It lasts until corosync reloads or
restarts; to make it last, remove the dead nodes with delnode --offline. A
cluster that waits for all of its nodes (wait_for_all) stops waiting. If the
cluster is split into several partitions, choose one with -H.`,
		Example: `  # three of five nodes are destroyed; let the other two continue
  clusterctl -H n1 expected 2
  # then remove the three from the cluster
  clusterctl -H n1 delnode --offline n3 n4 n5
  # one of two nodes is dead, and the other has lost quorum, as on Proxmox VE
  clusterctl -H n1 expected 1`,
		Args: args(cobra.ExactArgs(1)),
		RunE: func(c *cobra.Command, args []string) error {
			votes, err := strconv.Atoi(args[0])
			if err != nil || votes < 1 {
				return usageText("expected votes %q: use a number from 1 up", args[0])
			}
			if err := a.canAsk("expected"); err != nil {
				return err
			}
			return a.expected(c.Context(), votes)
		},
	}
}

func (a *app) expected(ctx context.Context, votes int) error {
	question := func(t *cluster.Task) string {
		return fmt.Sprintf("Make %s expect %s?", theCluster(t.Plan.Cluster), problem.CountOf(votes, "vote"))
	}
	t, err := callCluster(ctx, a, withRequest((*cluster.Client).Expected, votes), a.asking(question))
	if err != nil || a.dryRun {
		return err
	}

	q := t.Plan.Quorum.After
	if a.json() {
		return cli.JSON(a.env.Out, expectedDocument{Cluster: t.Plan.Cluster, Changed: t.Done, Quorum: q})
	}
	_, err = fmt.Fprintf(a.messages(), "%s expected, %d present, %d needed for quorum\n",
		problem.CountOf(q.Expected, "vote"), q.Votes, q.Quorum)
	return err
}
