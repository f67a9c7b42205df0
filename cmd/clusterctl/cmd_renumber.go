package main

import (
	"net/netip"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/change/network"
)

type renumberOptions struct {
	ui      *console
	prompt  *prompter
	conns   *connections
	runner  *taskRunner
	gateway string
}

func renumberCmd(sh *shared) *cobra.Command {
	o := &renumberOptions{ui: sh.ui, prompt: sh.prompt, conns: sh.conns, runner: sh.runner}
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
		RunE:              o.run,
	}
	c.Flags().StringVar(&o.gateway, "gateway", "", "default gateway `ADDRESS` in the new network")
	return c
}

func (o *renumberOptions) run(c *cobra.Command, moves []string) (err error) {
	s := network.Renumbering{Moves: moves}
	if c.Flags().Changed("gateway") {
		if s.Gateway, err = netip.ParseAddr(o.gateway); err != nil {
			return usageText("invalid --gateway %q: expected an IP address, such as 10.1.0.1", o.gateway)
		}
	}
	if err := s.Check(); err != nil {
		return err
	}
	if err := o.prompt.canAsk("renumber"); err != nil {
		return err
	}

	ctx := c.Context()
	t, err := callCluster(ctx, o.runner, withRequest((*cluster.Client).Renumber, s), o.prompt.asking(o.renumberQuestion))
	if err != nil || o.runner.dryRun {
		return err
	}
	o.ui.printProblems(o.conns.addressBook(o.runner.conn).NoteMoves(ctx, t.Plan))
	if o.ui.json() {
		return o.ui.printJSON(changeDocument{Cluster: t.Plan.Cluster, Changed: t.Done})
	}
	text := theCluster(t.Plan.Cluster) + " now uses the new addresses"
	if !t.Done {
		text = "nothing to change: " + theCluster(t.Plan.Cluster) + " already uses the new addresses"
	}
	return o.ui.println(text)
}

// renumberQuestion shows the plan first, because the arguments do not say which node gets which address.
func (o *renumberOptions) renumberQuestion(t *cluster.Task) string {
	if !o.prompt.yes && !o.runner.dryRun && len(t.Plan.Steps) > 0 {
		o.ui.printPhases(o.ui.Err, t.Plan)
	}
	return "Renumber " + theCluster(t.Plan.Cluster) + "?"
}
