package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

// destroyDocument is the result of destroy.
type destroyDocument struct {
	Changed bool          `json:"changed"`
	Cluster string        `json:"cluster"`
	Left    []string      `json:"left"`
	Nodes   []string      `json:"nodes"`
	Schema  schemaVersion `json:"schema"`
}

func (a *app) destroyCmd() *cobra.Command {
	s := cluster.DestroySpec{}
	c := &cobra.Command{
		Use:        "destroy NAME",
		SuggestFor: []string{"teardown", "dissolve"},
		Short:      "Take the whole cluster apart",
		Long: `Take a cluster apart. NAME must be its name. Pacemaker stops on all nodes, with
all its resources, and then corosync. Every node ends as after separate: nothing
starts at boot, and corosync.conf, the keys and Pacemaker's configuration are
kept as .bak. If a step fails, the cluster is started again.

It asks for confirmation, and needs --yes in a script. What you must do by hand
is listed at the end.

WARNING: use --offline only for nodes that are switched off. They keep the
cluster's files, and are not stopped.

On Proxmox VE, HA is disabled and the guests keep running. Every node keeps a
copy of /etc/pve with all guests, and no lock protects shared storage any more.`,
		Example: `  # only show what would be done
  clusterctl destroy prod --dry-run
  # take the cluster of n1 apart, although a node is dead
  clusterctl -H n1 destroy prod --offline`,
		Args:              args(cobra.ExactArgs(1)),
		ValidArgsFunction: cobra.NoFileCompletions, // typing the name is the safeguard
		RunE: func(c *cobra.Command, args []string) error {
			if err := a.canAsk("destroy"); err != nil {
				return err
			}
			s.Name = args[0]
			return a.destroy(c.Context(), s)
		},
	}
	c.Flags().BoolVar(&s.Offline, "offline", false, "skip nodes that are dead")
	return c
}

func (a *app) destroy(ctx context.Context, s cluster.DestroySpec) error {
	if known, _ := a.contacts().Clusters(); a.host == "" && a.cluster == "" && !a.isNode() && slices.Contains(known, s.Name) {
		a.cluster = s.Name
	}
	var conn *cluster.Connector
	r, err := callCluster(ctx, a, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.Removal, error) {
		conn = c.Connector
		return c.Destroy(ctx, seeds, s)
	}, a.asking(destroyQuestion))
	if err != nil || !r.Done {
		return err
	}
	a.forgetDestroyed(conn, r.Plan)
	if a.json() {
		return cli.JSON(a.env.Out, destroyDocument{Cluster: r.Plan.Cluster, Nodes: r.Nodes, Changed: true, Left: r.LeftToDo})
	}
	text := fmt.Sprintf("%s is destroyed on %s\nLeft to do by hand:\n", theCluster(r.Plan.Cluster), problem.NamesOrCount(r.Nodes))
	if err := a.printText(text); err != nil {
		return err
	}
	for _, l := range r.LeftToDo {
		fmt.Fprint(a.env.Out, a.streams.Paragraph("  - ", l))
	}
	return nil
}

func destroyQuestion(t *cluster.Task) string {
	return fmt.Sprintf("Destroy %s: stop corosync and all that depends on it on %s, and set the cluster's files aside?",
		theCluster(t.Plan.Cluster), problem.NamesOrCount(t.Plan.NodeNames()))
}

// forgetDestroyed forgets how the nodes are reached, if the finished plan has destroyed their cluster.
func (a *app) forgetDestroyed(conn *cluster.Connector, p *node.Plan) {
	// The change is done, so this is not worth a longer wait.
	ctx, cancel := context.WithTimeout(context.Background(), 2*a.connect)
	defer cancel()
	a.printProblems(a.addressBook(conn).NoteDestroyed(ctx, p))
}
