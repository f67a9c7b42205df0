package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
)

// renameDocument is the result of rename.
type renameDocument struct {
	Changed bool          `json:"changed"`
	Cluster string        `json:"cluster"`
	Node    string        `json:"node"`
	Schema  schemaVersion `json:"schema"`
}

func (a *app) renameCmd() *cobra.Command {
	var s cluster.RenameSpec
	c := &cobra.Command{
		Use:        "rename NODE NAME",
		SuggestFor: []string{"hostname"},
		Short:      "Rename a node",
		Long: `Rename a node. This changes its host name, its entries in /etc/hosts on all
nodes, and its name in corosync, Pacemaker and Proxmox VE.

With Pacemaker, the node is drained and its cluster services are restarted. Node
attributes, constraints, fencing levels and fence devices are updated to use the
new name, and each fence device keeps controlling the same plug.

On Proxmox VE, guests keep running, but HA is stopped on all nodes during the
rename. A node that runs Ceph daemons cannot be renamed.

Before making any changes, clusterctl searches the nodes for the old name. If a
resource, a mount, the next boot or your login depends on that name, the command
refuses and explains what to fix. Use --accept to override this.

To complete a rename that was started manually, specify the old and new names as
usual.

This command asks for confirmation. Use --yes in scripts.`,
		Example: `  # preview the changes
  clusterctl rename n2 db2 --dry-run
  # rename n2 to db2
  clusterctl rename n2 db2`,
		Args:              args(cobra.ExactArgs(2)),
		ValidArgsFunction: a.completeNodes(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := a.canAsk("rename"); err != nil {
				return err
			}
			s.Node, s.Name = args[0], args[1]
			return a.renameNode(c.Context(), s)
		},
	}
	a.addNoOutageFlag(c, &s.NoOutage)
	return c
}

func (a *app) renameNode(ctx context.Context, s cluster.RenameSpec) error {
	var conn *cluster.Connector
	t, err := callCluster(ctx, a, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.Task, error) {
		conn = c.Connector
		return c.Rename(ctx, seeds, s)
	}, a.asking(func(t *cluster.Task) string {
		return fmt.Sprintf("Rename %s to %s in %s?", t.View.Named([]string{s.Node})[0], s.Name, theCluster(t.Plan.Cluster))
	}))
	if hasChanged(t) {
		a.printProblems(a.addressBook(conn).NoteRenamed(ctx, t.Plan))
	}
	switch {
	case err != nil || a.dryRun:
		return err
	case a.json():
		return cli.JSON(a.env.Out, renameDocument{Changed: t.Done, Cluster: t.Plan.Cluster, Node: s.Name})
	case !t.Done:
		return a.printText("nothing to change: the node is already named " + s.Name + "\n")
	}
	return a.printText(fmt.Sprintf("renamed %s to %s\n", t.View.Named([]string{s.Node})[0], s.Name))
}
