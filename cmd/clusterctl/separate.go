package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/internal/cli"
)

func (a *app) separateCmd() *cobra.Command {
	return &cobra.Command{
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
			return a.separateNode(c.Context(), args[0])
		},
	}
}

func (a *app) separateNode(ctx context.Context, node string) error {
	key, err := cluster.NewKey(cluster.KeySize)
	if err != nil {
		return err
	}
	named := func(c changeResult) []string { return c.view.Named([]string{node}) }
	c, err := a.changeCluster(ctx,
		func(v *cluster.View) (*cluster.Plan, error) { return cluster.PlanSeparate(node, key, v) },
		func(c changeResult) string {
			return fmt.Sprintf("Stop corosync on %s, remove it from %s, and set aside the cluster's files on it?",
				named(c)[0], theCluster(c.plan.Cluster))
		},
		func(conn *cluster.Connector, c changeResult) { a.rememberView(conn, c.view, nil, named(c)) })
	if err = a.keyStays(c, err); err != nil || !c.done && !c.stood {
		return err
	}
	name := named(c)[0]
	left := cluster.LeftToDoBy(name, c.view, a.complete)
	if a.json() {
		return cli.JSON(a.env.Out, map[string]any{
			"schema": 1, "cluster": c.plan.Cluster, "node": name, "changed": true, "new_key": c.done && c.plan.Rekeys(), "left": left,
		})
	}
	fmt.Fprintf(a.env.Out, "%s continues without %s, which is on its own now\nLeft to do by hand:\n", theCluster(c.plan.Cluster), name)
	for _, l := range left {
		fmt.Fprint(a.env.Out, a.streams.Paragraph("  - ", l))
	}
	return nil
}

// keyStays handles a change that failed when the key was changed, after nodes had left. That
// they left is not undone, so the failure is printed as warnings. Any other failure is
// returned.
func (a *app) keyStays(c changeResult, err error) error {
	u, ok := errors.AsType[*cluster.UndoneError](err)
	if !ok || !c.stood || !c.plan.Rekeys() || errors.Is(err, errInterrupted) {
		return err
	}
	for _, p := range cluster.ProblemsOf(u.Cause) {
		p.Severity = cluster.Warning
		a.printProblems(cluster.Problems{p})
	}
	a.printProblems(cluster.Problems{{Severity: cluster.Warning, Code: cluster.CodeKeyOwed,
		Message: u.Stood + ", but the key is still the old one: changing it failed and was undone",
		Remedy:  "when the cause is fixed: " + proposal("key", "rotate")}})
	return nil
}
