package main

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/problem"
	"clusterctl/interfaces"
	"clusterctl/internal/cli"
	"clusterctl/internal/op"
)

const howNetworksChange = `
Each node tries its new network. It returns to the old one unless clusterctl
confirms the new one within --confirm. clusterctl does that over a new
connection, when all links of corosync are connected. If an interface is in use,
one node is changed after the other. If one fails, the others return, too.`

func (a *app) netAddCmd() *cobra.Command {
	s := netSettings{NetworkChange: cluster.NetworkChange{Action: cluster.AddInterface}}
	c := &cobra.Command{
		Use:   "add NAME [CIDR]",
		Short: "Add a bridge, bond, VLAN or NIC to the nodes' networks",
		Long: `Add an interface to ` + cluster.InterfacesPath + ` of all nodes, and bring it up.
Its name says what it is: vmbr0 is a bridge, bond0 a bond, eno1.5 a VLAN, and
any other one a NIC.
` + cidrHelp + howNetworksChange,
		Example: `  # a bridge for guests, in place of the NIC that the node uses
  clusterctl net add vmbr0 --take eno1
  # a private network for guests behind each node
  clusterctl net add vmbr1 10.10.10.1/24 --nat eno1
  # a bond under that bridge
  clusterctl net add bond0 --port eno1 --port eno2 --under vmbr0 --confirm 60s
  # a network for corosync alone; see what would be done
  clusterctl net add eno2 10.0.1.0/24 --dry-run`,
		Args: args(cobra.RangeArgs(1, 2)),
		RunE: func(c *cobra.Command, list []string) error { return a.netSettings(c.Context(), s, list) },
	}
	s.addressFlags(c)
	f := c.Flags()
	f.StringVar(&s.Take, "take", "", "take over the address, gateway and MAC address of this `interface`, which becomes the port if none is named")
	f.StringVar(&s.Under, "under", "", "become the port of this `bridge`, in place of its ports")
	f.StringVar(&s.NAT, "nat", "", "let guests out by this `interface`, with the node's own address")
	f.StringVar(&s.Routed, "routed", "", "route the guests' addresses, for which the node answers on this `interface`")
	s.optionFlags(c)
	return c
}

func (a *app) netSetCmd() *cobra.Command {
	s := netSettings{NetworkChange: cluster.NetworkChange{Action: cluster.SetInterface}}
	c := &cobra.Command{
		Use:   "set NAME [CIDR]",
		Short: "Change the address or the options of an interface",
		Long: `Change an interface in ` + cluster.InterfacesPath + ` of all nodes. What is not
given stays as it is.
` + cidrHelp + `
An address that corosync uses cannot be changed here: move its link to another
network first, with clusterctl link set. If the address changes at which you
reach a node, clusterctl follows it there.
` + howNetworksChange,
		Example: `  # jumbo frames, also on the ports of the bridge
  clusterctl net set vmbr0 --mtu 9000
  # guests with VLANs on the bridge
  clusterctl net set vmbr0 --vlan-aware
  # another network for a network card
  clusterctl net set eno2 10.0.5.0/24`,
		Args: args(cobra.RangeArgs(1, 2)),
		RunE: func(c *cobra.Command, list []string) error { return a.netSettings(c.Context(), s, list) },
	}
	s.addressFlags(c)
	s.optionFlags(c)
	return c
}

const cidrHelp = `
CIDR is a network. In it, each node gets the host part of its address on link 0:
10.0.0.12 becomes 10.0.1.12. A bridge without ports can also have one address,
which is then the same on all nodes.
`

// netSettings is the request of net add or net set, as it was typed.
type netSettings struct {
	cluster.NetworkChange
	addresses []string
	gateway   string
}

func (s *netSettings) addressFlags(c *cobra.Command) {
	f := c.Flags()
	f.SortFlags = false
	f.StringArrayVar(&s.addresses, "address", nil, "the address of one node, as `NODE=ADDR/LENGTH`; repeat it for more nodes")
	f.StringVar(&s.gateway, "gateway", "", "`address` of the default gateway; it is removed from all other interfaces")
	f.StringArrayVar(&s.Ports, "port", nil, "`interface` (NIC) to put into the bridge or bond, or NODE=INTERFACE for one node; repeat it for more")
}

func (s *netSettings) optionFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&s.Mode, "mode", "", "`mode` of a bond, such as 802.3ad (LACP); default for a new bond: active-backup")
	f.StringVar(&s.Hash, "hash", "", "`policy` by which a bond chooses the port, as layer2+3")
	f.IntVar(&s.MTU, "mtu", 0, "MTU in `bytes`, also of the ports: 9000 for jumbo frames; default for a new interface: 1500")
	f.StringVar(&s.STP, "stp", "", "spanning tree of a bridge: `on|off`; default for a new bridge: off")
	f.BoolVar(&s.VLANs, "vlan-aware", false, "the bridge carries the VLANs of guests")
	f.StringArrayVar(&s.Run, "run", nil, "`hook` and its command, as in 'post-up ip route replace ...'; repeat it for more")
	netChangeFlags(c, &s.NetworkChange)
}

// netSettings changes the nodes' networks. list has the name of the interface, and perhaps a
// network.
func (a *app) netSettings(ctx context.Context, s netSettings, list []string) error {
	s.Name = list[0]
	var err error
	if len(list) > 1 {
		if s.Network, err = parseNetwork(list[1]); err != nil {
			return err
		}
	}
	if s.gateway != "" {
		if s.Gateway, err = netip.ParseAddr(s.gateway); err != nil {
			return usageText("--gateway %q: write an address, as in 10.0.1.1", s.gateway)
		}
	}
	if s.Addrs, err = parseNodeAddresses(s.addresses); err != nil {
		return err
	}
	return a.netChange(ctx, s.NetworkChange)
}

func (a *app) netRemoveCmd() *cobra.Command {
	s := cluster.NetworkChange{Action: cluster.RemoveInterface}
	var address string
	c := &cobra.Command{
		Use:   "remove NAME",
		Short: "Remove an interface from the nodes' networks",
		Long: `Remove an interface from ` + cluster.InterfacesPath + ` of all nodes, and take it
down. This is refused while something uses it: corosync, guests, storage,
migrations, another interface, the default gateway, or clusterctl itself.
` + howNetworksChange,
		Example: `  # remove a private network for guests
  clusterctl net remove vmbr1
  # keep a bridge, but not the nodes' own addresses on it
  clusterctl net remove vmbr2 --address 10.0.5.0/24
  # a single NIC under the bridge, in place of the bond
  clusterctl net remove bond0 --port eno1`,
		Args: args(cobra.ExactArgs(1)),
		RunE: func(c *cobra.Command, list []string) error {
			s.Name = list[0]
			if c.Flags().Changed("address") {
				var err error
				if s.Network, err = parseNetwork(address); err != nil {
					return err
				}
			}
			return a.netChange(c.Context(), s)
		},
	}
	c.Flags().SortFlags = false
	c.Flags().StringVar(&address, "address", "", "keep the interface, and remove only its address in the network `CIDR`")
	c.Flags().StringArrayVar(&s.Ports, "port", nil,
		"`interface` that takes its place in its bridge, or NODE=INTERFACE for one node")
	netChangeFlags(c, &s)
	return c
}

func netChangeFlags(c *cobra.Command, s *cluster.NetworkChange) {
	trialFlags(c, &s.Nodes, &s.Confirm)
	c.Flags().BoolVar(&s.Stage, "stage", false,
		"only write it down, for clusterctl net apply; on Proxmox VE the GUI shows it, and the next boot uses it")
	c.Flags().BoolVar(&s.Force, "force", false, forceHelp)
}

const forceHelp = "accept errors that net check would find in the new file; the automatic rollback still applies"

func trialFlags(c *cobra.Command, nodes *[]string, confirm *time.Duration) {
	c.Flags().StringArrayVar(nodes, "node", nil, "only on this `node`; repeat it for more (default: all)")
	c.Flags().DurationVar(confirm, "confirm", 30*time.Second, "`time` after which a node rolls back an unconfirmed change, 15s to 1h")
}

// parseNodeAddresses reads NODE=ADDR/LENGTH.
func parseNodeAddresses(texts []string) (map[string]netip.Prefix, error) {
	all := map[string]netip.Prefix{}
	for _, text := range texts {
		node, addr, _ := strings.Cut(text, "=")
		p, err := netip.ParsePrefix(addr)
		if err != nil || node == "" {
			return nil, usageText("--address %q: write it as NODE=ADDR/LENGTH, as in n1=10.0.1.1/24", text)
		}
		if _, twice := all[node]; twice {
			return nil, usageText("--address: node %s is named twice", node)
		}
		all[node] = p
	}
	return all, nil
}

func (a *app) netChange(ctx context.Context, s cluster.NetworkChange) error {
	if err := s.Check(); err != nil {
		return err
	}
	what := map[cluster.NetworkAction]string{
		cluster.AddInterface: "up", cluster.SetInterface: "changed", cluster.RemoveInterface: "removed",
	}[s.Action]
	done := fmt.Sprintf("%s is %s", s.Name, what)
	if s.Action == cluster.RemoveInterface && s.Network.IsValid() {
		done = "the address of " + done
	}
	if s.Stage {
		done = "the change waits"
	}
	return a.changeNetworks(ctx, s.Name, done, withRequest((*cluster.Client).ChangeNetwork, s))
}

// changeNetworks makes a call that changes the nodes' networks. name is the interface, if it is
// about one, and done what to print at the end.
func (a *app) changeNetworks(ctx context.Context, name, done string, call clientCall[*cluster.Task]) error {
	t, err := callCluster(ctx, a, call, a.askAboutStranded)
	if hasChanged(t) {
		a.printProblems(a.addressBook(nil).NoteMoves(ctx, t.Plan))
	}
	if err != nil || a.dryRun {
		return err
	}
	if a.json() {
		return cli.JSON(a.env.Out, netChangeDocument{Cluster: t.Plan.Cluster, Interface: name, Changed: t.Done})
	}
	text := "nothing to change: the networks are as asked for"
	if t.Done {
		text = fmt.Sprintf("%s on %s", done, problem.NamesOrCount(t.Plan.ChangedNodes()))
		if t.Plan.Steps[0].Do.HasOp(op.KindWriteFile) {
			text += a.withFlags("; to use it: " + proposal("net", "apply"))
		}
	}
	_, err = fmt.Fprintln(a.messages(), text)
	return err
}

func (a *app) netApplyCmd() *cobra.Command {
	var s cluster.NetworkFile
	c := &cobra.Command{
		Use:   "apply [FILE]",
		Short: "Use a new network configuration that waits on the nodes, or a file",
		Long: `Use the configuration in ` + cluster.PendingPath + ` on each node that
has one. Changes wait there that were made with --stage, or in the GUI of
Proxmox VE.

With FILE, one node gets that file as its ` + cluster.InterfacesPath + `.
` + howNetworksChange,
		Example: `  # several changes at once: write them down first
  clusterctl net set vmbr0 --vlan-aware --stage
  # then use them
  clusterctl net apply
  # a file for one node; see first what would be done
  clusterctl net apply interfaces --node n2 --dry-run`,
		Args: args(cobra.MaximumNArgs(1)),
		RunE: func(c *cobra.Command, list []string) error {
			if len(list) > 0 {
				data, err := a.readPlainFile(c.Context(), list[0], "interfaces file")
				if err != nil {
					return err
				}
				s.File = interfaces.Parse(data)
			}
			if err := s.Check(); err != nil {
				return err
			}
			return a.changeNetworks(c.Context(), "", "the new network is in use", withRequest((*cluster.Client).ApplyNetwork, s))
		},
	}
	c.Flags().SortFlags = false
	trialFlags(c, &s.Nodes, &s.Confirm)
	c.Flags().BoolVar(&s.Force, "force", false, forceHelp)
	return c
}

func (a *app) netIPv6Cmd() *cobra.Command {
	var s cluster.IPv6Change
	c := &cobra.Command{
		Use:   "ipv6 on|off",
		Short: "Turn IPv6 on or off on the nodes",
		Long: `Turn IPv6 on or off on all nodes, now and at each start. The setting is in
` + cluster.IPv6Path + `.

IPv6 is not turned off while corosync or a connection uses it, or while
` + cluster.InterfacesPath + ` has an IPv6 address. Each node returns to its old
setting unless clusterctl reconnects to it within --confirm.`,
		Example: `  # no IPv6 on any node
  clusterctl net ipv6 off
  # on again, on one node
  clusterctl net ipv6 on --node n2`,
		ValidArgs: []string{"on", "off"},
		Args:      args(cobra.ExactArgs(1)),
		RunE: func(c *cobra.Command, list []string) error {
			if s.Off = list[0] == "off"; !s.Off && list[0] != "on" {
				return usageText("net ipv6 %q: use on or off", list[0])
			}
			if err := s.Check(); err != nil {
				return err
			}
			done := map[bool]string{false: "IPv6 is enabled", true: "IPv6 is disabled"}[s.Off]
			return a.changeNetworks(c.Context(), "", done, withRequest((*cluster.Client).SetIPv6, s))
		},
	}
	c.Flags().SortFlags = false
	trialFlags(c, &s.Nodes, &s.Confirm)
	c.Flags().BoolVar(&s.Force, "force", false,
		"turn IPv6 off although the interfaces file has IPv6 addresses; the automatic rollback still applies")
	return c
}
