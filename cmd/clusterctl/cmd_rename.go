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
		Short:      "Give a node another name",
		Long: `Change a node's host name, /etc/hosts on all nodes, and its name in corosync,
Pacemaker and Proxmox VE. It asks for confirmation, and needs --yes in a script.

With Pacemaker, the node is drained and restarted. Its attributes, constraints,
fencing levels and fence devices follow, and each device keeps its plug.
On Proxmox VE, guests keep running, and HA is stopped on all nodes meanwhile.
A node with Ceph daemons is refused.

It first searches the nodes for the old name. If a resource, a mount, the next
boot or the login depends on it, the rename is refused with a remedy; --accept
overrides that. To finish a rename that was begun by hand, give the old and the
new name.`,
		Example: `  # show what would change
  clusterctl rename n2 db2 --dry-run
  # give n2 the name db2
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
		return a.printText(s.Name + " has its name already\n")
	}
	return a.printText(fmt.Sprintf("%s is now called %s\n", t.View.Named([]string{s.Node})[0], s.Name))
}
