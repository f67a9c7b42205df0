package main

import (
	"context"
	"fmt"
	"strings"
	"time"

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
--from. Every node then gets its file under a new config_version, and the
members reload.`,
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
	c, err := a.changeClusterWith(ctx, func(ctx context.Context, v *cluster.View, nodes map[string]cluster.Node) (*cluster.Plan, error) {
		key, err := cluster.SyncKey(ctx, s, v, nodes)
		if err != nil {
			return nil, err
		}
		return cluster.PlanSync(s, v, key)
	}, func(changeResult) string { return "" }, nil)
	if err != nil || a.dryRun {
		return err
	}
	if a.json() {
		return cli.JSON(a.env.Out, map[string]any{"schema": 1, "cluster": c.plan.Cluster, "changed": c.done})
	}
	text := "all nodes that answer have the same corosync.conf already"
	if c.done {
		text = "all nodes that answer have the same corosync.conf now"
	}
	_, err = fmt.Fprintln(a.env.Out, text)
	return err
}

func (a *app) confHistoryCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "history",
		Short: "List earlier versions of corosync.conf",
		Long: `List the versions of corosync.conf that the nodes have kept: those before each
of the last 50 changes by clusterctl. A version without a command was written by
another program, or by a change that is no longer kept.`,
		Example: `  # which versions there are, who wrote them, and when
  clusterctl conf history`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error { return a.confHistory(c.Context()) },
	}
}

func (a *app) confHistory(ctx context.Context) error {
	ctx, cancel := a.context(ctx)
	defer cancel()
	p := a.progress()
	defer p.Close()
	t := p.Start("ask the nodes")
	view, nodes, err := a.look(ctx)
	if err != nil {
		failStep(t, err)
		return err
	}
	defer cluster.CloseAll(nodes)
	all, err := cluster.History(ctx, view, nodes)
	if err != nil && len(all) == 0 {
		t.Fail()
		return err
	}
	t.Clear()
	if err != nil {
		p.Warn("warning: " + err.Error())
	}
	p.Close()
	if a.json() {
		return cli.JSON(a.env.Out, map[string]any{"schema": 1, "versions": historyJSON(all)})
	}
	table := cli.NewTable("VERSION", "WRITTEN", "BY", "COMMAND")
	for _, c := range all {
		written, by := "", ""
		if !c.Written.IsZero() {
			written, by = c.Written.Local().Format("2006-01-02 15:04:05"), c.User+"@"+c.Host
		}
		label := c.Label(all)
		if c.Current {
			label += " (current)"
		}
		table.Row(cli.Text(label), cli.Text(written), cli.Text(by), cli.Text(strings.TrimPrefix(c.Command, "clusterctl ")))
	}
	return table.Render(a.streams)
}

type versionJSON struct {
	Version   uint64   `json:"version"`
	Label     string   `json:"label"`
	SHA256    string   `json:"sha256"`
	Current   bool     `json:"current"`
	Written   string   `json:"written"` // RFC 3339; empty when not known
	User      string   `json:"user"`
	Host      string   `json:"host"`
	Command   string   `json:"command"`
	Operation string   `json:"operation"`
	Nodes     []string `json:"nodes"`
}

func historyJSON(all []cluster.ConfVersion) []versionJSON {
	out := []versionJSON{}
	for _, c := range all {
		written := ""
		if !c.Written.IsZero() {
			written = c.Written.Format(time.RFC3339)
		}
		out = append(out, versionJSON{c.Version, c.Label(all), c.Hash, c.Current, written, c.User, c.Host, c.Command, c.Operation, c.Nodes})
	}
	return out
}

// changeConf carries out a change of corosync.conf on the running cluster.
func (a *app) changeConf(ctx context.Context, s cluster.ConfSpec) error {
	return a.runConfPlan(ctx, func(_ context.Context, v *cluster.View, _ map[string]cluster.Node) (*cluster.Plan, error) {
		return cluster.PlanConf(s, v)
	}, func(c changeResult) string {
		if c.plan.StopsAll() {
			return fmt.Sprintf("Stop corosync on every node of cluster %s, %s, and start it again?", c.plan.Cluster, s.What)
		}
		return ""
	})
}

// runConfPlan carries out a plan that changes corosync.conf.
func (a *app) runConfPlan(ctx context.Context, plan planMaker, question func(changeResult) string) error {
	c, err := a.changeClusterWith(ctx, plan, question, func(_ *cluster.Connector, c changeResult) {
		if err := a.contacts().Rename(c.plan.Cluster, c.plan.NewName()); err != nil {
			a.warnNotRemembered(err)
		}
	})
	if err != nil || a.dryRun {
		return err
	}
	version := c.view.Conf.ConfigVersion()
	if c.done {
		version = c.plan.Version()
	}
	if a.json() {
		return cli.JSON(a.env.Out, map[string]any{"schema": 1, "cluster": c.plan.Cluster, "changed": c.done, "config_version": version})
	}
	if !c.done {
		_, err = fmt.Fprintf(a.env.Out, "nothing to change: cluster %s is set up like this already (config_version %d)\n", c.plan.Cluster, version)
	} else {
		_, err = fmt.Fprintf(a.env.Out, "cluster %s runs config_version %d\n", c.plan.Cluster, version)
	}
	return err
}

func (a *app) confRestoreCmd() *cobra.Command {
	restart := false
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
			return a.runConfPlan(c.Context(), func(ctx context.Context, v *cluster.View, nodes map[string]cluster.Node) (*cluster.Plan, error) {
				all, err := cluster.History(ctx, v, nodes)
				if err != nil {
					return nil, err
				}
				was, err := cluster.FindVersion(all, args[0])
				if err != nil {
					return nil, err
				}
				return cluster.PlanRestore(was, restart, v)
			}, func(c changeResult) string {
				return fmt.Sprintf("Restore version %s of the corosync.conf of cluster %s?", args[0], c.plan.Cluster)
			})
		},
	}
	c.Flags().BoolVar(&restart, "restart", false, "allow changes that need a restart of corosync")
	return c
}
