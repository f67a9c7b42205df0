package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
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
	all, err := callCluster(ctx, a, (*cluster.Client).History, nil)
	if err != nil {
		return err
	}
	if a.json() {
		return cli.JSON(a.env.Out, historyDocument{Versions: historyJSON(all)})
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
	return a.runConfChange(ctx, withRequest((*cluster.Client).ChangeConf, s), func(t *cluster.Task) string {
		if t.Plan.StopsAll() {
			return fmt.Sprintf("Stop corosync on every node of cluster %s, %s, and start it again?", t.Plan.Cluster, s.What)
		}
		return ""
	})
}

// runConfChange makes a call that changes corosync.conf, and prints the version that runs then.
func (a *app) runConfChange(ctx context.Context, call clientCall[*cluster.Task], question func(*cluster.Task) string) error {
	t, err := callCluster(ctx, a, call, a.asking(question))
	if hasChanged(t) {
		a.printProblems(a.addressBook(nil).NoteNewName(t.Plan))
	}
	if err != nil || a.dryRun {
		return err
	}
	version := t.View.Conf.ConfigVersion()
	if t.Done {
		version = t.Plan.Version()
	}
	if a.json() {
		return cli.JSON(a.env.Out, confChangeDocument{Cluster: t.Plan.Cluster, Changed: t.Done, ConfigVersion: version})
	}
	if !t.Done {
		_, err = fmt.Fprintf(a.messages(), "nothing to change: cluster %s is set up like this already (config_version %d)\n", t.Plan.Cluster, version)
	} else {
		_, err = fmt.Fprintln(a.messages(), describeNewConf(t.Plan))
	}
	return err
}

// describeNewConf says what the cluster runs after a plan, which may have renamed it.
func describeNewConf(p *node.Plan) string {
	return fmt.Sprintf("cluster %s runs config_version %d", cmp.Or(p.NewName(), p.Cluster), p.Version())
}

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
