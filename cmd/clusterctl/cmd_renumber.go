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
		Short:      "Change the IP addresses of nodes",
		Long: `Change a node's IP address, or move all nodes to a different network. This works
even on the NIC that carries SSH and the only corosync link. OLD and NEW are
either two addresses or two networks. With networks, each node keeps the host
part of its address.

The new address is first added alongside the old one. The corosync links,
/etc/hosts, and the Proxmox VE address and certificates are then updated, and
finally the old address is removed. With the knet transport, resources and
guests keep running throughout. If a node loses connectivity, it rolls back
automatically after 30 seconds, and so do the other nodes.

If clusterctl cannot edit the network configuration, for example with
NetworkManager or netplan, it tells you how to add and remove the addresses
manually, and handles the other steps itself.

Before making any changes, clusterctl searches /etc, the CIB, files used by
resources, and open connections for the old addresses. It refuses a change that
would break a resource, a mount, the next boot or your login. If a resource
fails once the old address is gone, the change is rolled back.

This command asks for confirmation. Use --yes in scripts.`,
		Example: `  # change the address of one node
  clusterctl renumber 10.0.0.12=10.0.0.22
  # preview moving all nodes to a different network
  clusterctl renumber 10.0.0.0/24=10.1.0.0/24 --gateway 10.1.0.1 --dry-run`,
		Args:              args(cobra.MinimumNArgs(1)),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(c *cobra.Command, moves []string) (err error) {
			s := cluster.RenumberSpec{Moves: moves}
			if c.Flags().Changed("gateway") {
				if s.Gateway, err = netip.ParseAddr(gateway); err != nil {
					return usageText("invalid --gateway %q: expected an IP address, such as 10.1.0.1", gateway)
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
	c.Flags().StringVar(&gateway, "gateway", "", "default gateway `ADDRESS` in the new network")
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
	text := theCluster(t.Plan.Cluster) + " now uses the new addresses"
	if !t.Done {
		text = "nothing to change: " + theCluster(t.Plan.Cluster) + " already uses the new addresses"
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
