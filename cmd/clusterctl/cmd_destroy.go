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
		Short:      "Stop and dismantle the whole cluster",
		Long: `Stop and dismantle a cluster. As a safeguard, NAME must match the cluster's
name.

Pacemaker and all its resources are stopped on every node, followed by corosync.
Each node is then cleaned up as with clusterctl separate: the cluster services
are disabled at boot, and corosync.conf, the keys and the Pacemaker
configuration are renamed to .bak. If a step fails, the cluster is started
again. Any remaining manual steps are listed at the end.

This command asks for confirmation. Use --yes in scripts.

WARNING: use --offline only if the unreachable nodes are powered off. They are
not stopped, and they keep their cluster configuration.

On Proxmox VE, HA is disabled and guests keep running. Each node keeps only its
own guests and jobs, and moves the others' to /var/lib/clusterctl/separated.
Shared storage is no longer protected by cluster locks.`,
		Example: `  # preview the steps without making changes
  clusterctl destroy prod --dry-run
  # destroy the cluster that n1 belongs to, even though a node is down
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
	c.Flags().BoolVar(&s.Offline, "offline", false, "skip unreachable nodes; they must be powered off")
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
	text := fmt.Sprintf("destroyed %s on %s\nRemaining manual steps:\n", theCluster(r.Plan.Cluster), problem.NamesOrCount(r.Nodes))
	if err := a.printText(text); err != nil {
		return err
	}
	for _, l := range r.LeftSteps {
		fmt.Fprint(a.env.Out, a.streams.Remedy("  ", l))
	}
	return nil
}

func destroyQuestion(t *cluster.Task) string {
	return fmt.Sprintf("This will stop corosync and all dependent services on %s, and rename the cluster's files to .bak. Destroy %s?",
		problem.NamesOrCount(t.Plan.NodeNames()), theCluster(t.Plan.Cluster))
}

// forgetDestroyed forgets how the nodes are reached, if the finished plan has destroyed their cluster.
func (a *app) forgetDestroyed(conn *cluster.Connector, p *node.Plan) {
	// The change is done, so this is not worth a longer wait.
	ctx, cancel := context.WithTimeout(context.Background(), 2*a.connect)
	defer cancel()
	a.printProblems(a.addressBook(conn).NoteDestroyed(ctx, p))
}
