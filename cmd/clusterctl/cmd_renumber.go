package main

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
)

func (a *app) renumberCmd() *cobra.Command {
	var gateway string
	c := &cobra.Command{
		Use:        "renumber OLD=NEW...",
		SuggestFor: []string{"readdress", "change-ip"},
		Short:      "Give nodes new IP addresses, or move them to another network",
		Long: `Give a node a new IP address, or move all nodes to another network, also on the
NIC that carries SSH and the only link. OLD and NEW are two addresses, or two
networks; then each node keeps the host part of its address.

Each node first gets the new address beside the old one. Then corosync's links,
/etc/hosts and Proxmox VE's address and certificates follow. The old address
goes last. With knet, resources and guests keep running. A node that is cut off
rolls back by itself after 30 seconds, and the others follow.

Where clusterctl cannot edit /etc/network/interfaces, as with NetworkManager or
netplan, it says how to add and remove the addresses, and does the rest.

It searches /etc, the CIB, the files of resources and the open connections, and
refuses what would break a resource, a mount, the next boot or your login. If a
resource fails without the old address, it rolls back. It asks for confirmation,
and needs --yes in a script.`,
		Example: `  # give one node another address
  clusterctl renumber 10.0.0.12=10.0.0.22
  # see what a move of all nodes to another network would do
  clusterctl renumber 10.0.0.0/24=10.1.0.0/24 --gateway 10.1.0.1 --dry-run`,
		Args:              args(cobra.MinimumNArgs(1)),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(c *cobra.Command, moves []string) (err error) {
			s := cluster.RenumberSpec{Moves: moves}
			if c.Flags().Changed("gateway") {
				if s.Gateway, err = netip.ParseAddr(gateway); err != nil {
					return usageText("--gateway %q: write an address, as in 10.1.0.1", gateway)
				}
			}
			if err := s.Check(); err != nil {
				return err
			}
			if err := a.canAsk("renumber"); err != nil {
				return err
			}
			return a.renumber(c.Context(), s)
		},
	}
	c.Flags().StringVar(&gateway, "gateway", "", "`address` of the default gateway in the new network")
	return a.withAcceptFlag(c)
}

func (a *app) renumber(ctx context.Context, s cluster.RenumberSpec) error {
	var conn *cluster.Connector
	t, err := callCluster(ctx, a, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.Task, error) {
		conn = c.Connector
		return c.Renumber(ctx, seeds, s)
	}, a.asking(a.renumberQuestion))
	if err != nil || a.dryRun {
		return err
	}
	a.printProblems(a.addressBook(conn).NoteMoves(ctx, t.Plan))
	if a.json() {
		return cli.JSON(a.env.Out, changeDocument{Cluster: t.Plan.Cluster, Changed: t.Done})
	}
	text := theCluster(t.Plan.Cluster) + " uses the new addresses"
	if !t.Done {
		text = "nothing to change: " + text + " already"
	}
	_, err = fmt.Fprintln(a.messages(), text)
	return err
}

// renumberQuestion shows the plan first, because the arguments do not say which node gets which address.
func (a *app) renumberQuestion(t *cluster.Task) string {
	if !a.yes && !a.dryRun && len(t.Plan.Steps) > 0 {
		a.printPhases(a.streams.Err, t.Plan)
	}
	return "Renumber " + theCluster(t.Plan.Cluster) + "?"
}
