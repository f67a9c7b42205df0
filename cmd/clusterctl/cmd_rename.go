package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
)

// renameDocument is the result of rename.
type renameDocument struct {
	Changed bool          `json:"changed"`
	Cluster string        `json:"cluster"`
	Node    string        `json:"node"`
	Schema  schemaVersion `json:"schema"`
}

type renameOptions struct {
	ui     *console
	prompt *prompter
	conns  *connections
	runner *taskRunner
	spec   planner.RenameSpec
}

func renameCmd(sh *shared) *cobra.Command {
	o := &renameOptions{ui: sh.ui, prompt: sh.prompt, conns: sh.conns, runner: sh.runner}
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
		ValidArgsFunction: sh.target.completeNodes(1),
		RunE:              o.run,
	}
	addNoOutageFlag(c, &o.spec.NoOutage)
	return c
}

func (o *renameOptions) run(c *cobra.Command, args []string) error {
	if err := o.prompt.canAsk("rename"); err != nil {
		return err
	}
	o.spec.Node, o.spec.Name = args[0], args[1]

	ctx := c.Context()
	t, err := callCluster(ctx, o.runner, withRequest((*cluster.Client).Rename, o.spec), o.prompt.asking(func(t *cluster.Task) string {
		return fmt.Sprintf("Rename %s to %s in %s?", t.View.Named([]string{o.spec.Node})[0], o.spec.Name, theCluster(t.Plan.Cluster))
	}))
	if hasChanged(t) {
		o.ui.printProblems(o.conns.addressBook(o.runner.conn).NoteRenamed(ctx, t.Plan))
	}
	switch {
	case err != nil || o.runner.dryRun:
		return err
	case o.ui.json():
		return o.ui.printJSON(renameDocument{Changed: t.Done, Cluster: t.Plan.Cluster, Node: o.spec.Name})
	case !t.Done:
		return o.ui.printText("nothing to change: the node is already named " + o.spec.Name + "\n")
	}
	return o.ui.printText(fmt.Sprintf("renamed %s to %s\n", t.View.Named([]string{o.spec.Node})[0], o.spec.Name))
}
