package main

import (
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/problem"
)

type expectedOptions struct {
	ui     *console
	prompt *prompter
	runner *taskRunner
}

func expectedCmd(sh *shared) *cobra.Command {
	o := &expectedOptions{ui: sh.ui, prompt: sh.prompt, runner: sh.runner}
	return &cobra.Command{
		Use:   "expected VOTES",
		Short: "Set the expected votes to regain quorum when nodes are down",
		Long: `Set the number of votes that corosync expects, so that the remaining nodes
regain quorum while the others have failed or are powered off.

WARNING: make sure that the missing nodes are powered off. If they are running,
this causes a split brain, which can destroy shared data. The command is refused
if another partition is known to have quorum, even with --yes. Missing nodes
that can be reached, and that could form a quorum of their own, are stopped
until clusterctl start brings them back.

VOTES is the number of remaining votes. The setting lasts until corosync reloads
or restarts. To make it permanent, remove the failed nodes with:
  clusterctl delnode --offline NODE...

A cluster that is waiting for all of its nodes (wait_for_all) stops waiting. If
the cluster is split into several partitions, select one with -H.`,
		Example: `  # three of five nodes have failed permanently; let the other two continue
  clusterctl -H n1 expected 2
  # then remove the failed nodes from the cluster
  clusterctl -H n1 delnode --offline n3 n4 n5
  # one of two nodes is down and the other has lost quorum (as on Proxmox VE)
  clusterctl -H n1 expected 1`,
		Args: args(cobra.ExactArgs(1)),
		RunE: o.run,
	}
}

func (o *expectedOptions) run(c *cobra.Command, args []string) error {
	votes, err := strconv.Atoi(args[0])
	if err != nil || votes < 1 {
		return usageText("invalid number of votes %q: must be a positive integer", args[0])
	}
	if err := o.prompt.canAsk("expected"); err != nil {
		return err
	}

	question := func(t *cluster.Task) string {
		return fmt.Sprintf("Set the expected votes of %s to %d?", theCluster(t.Plan.Cluster), votes)
	}
	t, err := callCluster(c.Context(), o.runner, withRequest((*cluster.Client).Expected, votes), o.prompt.asking(question))
	if err != nil || o.runner.dryRun {
		return err
	}

	q := t.Plan.Quorum.After
	if o.ui.json() {
		return o.ui.printJSON(expectedDocument{Cluster: t.Plan.Cluster, Changed: t.Done, Quorum: q})
	}
	return o.ui.printf("the cluster now expects %s (%d present, %d needed for quorum)\n",
		problem.CountOf(q.Expected, "vote"), q.Votes, q.Quorum)
}
