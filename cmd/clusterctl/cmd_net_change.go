package main

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/change/network"
	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
)

const howNetworksChange = `Each node activates the new configuration provisionally, and rolls back
automatically unless the change is confirmed within the --confirm timeout. Once
all corosync links are up, clusterctl opens a new connection to the node and
confirms the change. If the interface is in use, nodes are changed one at a
time. If the change fails on any node, it is rolled back on all nodes.`

// netSetOptions are the options of net add and net set.
type netSetOptions struct {
	runner *taskRunner

	spec      network.Change
	addresses []string
	gateway   string
}

func netAddCmd(sh *shared) *cobra.Command {
	o := &netSetOptions{runner: sh.runner}
	o.spec.Action = network.AddInterface
	c := &cobra.Command{
		Use:   "add NAME [CIDR]",
		Short: "Add a bridge, bond, VLAN or NIC on the nodes",
		Long: `Add an interface to ` + node.InterfacesPath + ` on all nodes and bring it up. The
name determines the type: vmbr0 is a bridge, bond0 is a bond, eno1.5 is a VLAN,
and anything else is a NIC.

` + cidrHelp + `

` + howNetworksChange,
		Example: `  # add a bridge for guests that takes over the address of the node's NIC
  clusterctl net add vmbr0 --take eno1
  # add a private guest network with NAT on each node
  clusterctl net add vmbr1 10.10.10.1/24 --nat eno1
  # put a bond under the bridge
  clusterctl net add bond0 --port eno1 --port eno2 --under vmbr0 --confirm 60s
  # preview adding a dedicated corosync network
  clusterctl net add eno2 10.0.1.0/24 --dry-run`,
		Args: args(cobra.RangeArgs(1, 2)),
		RunE: o.run,
	}
	o.addressFlags(c)
	f := c.Flags()
	f.StringVar(&o.spec.Take, "take", "",
		"take over the address, gateway and MAC address of `INTERFACE`, and use that interface as the port unless --port is given")
	f.StringVar(&o.spec.Under, "under", "", "`BRIDGE` to attach the new interface to, replacing the bridge's current ports")
	f.StringVar(&o.spec.NAT, "nat", "", "outgoing `INTERFACE` for guest traffic, which is masqueraded with the node's address")
	f.StringVar(&o.spec.Routed, "routed", "", "uplink `INTERFACE` through which the guests' addresses are routed")
	o.optionFlags(c)
	return c
}

// run changes the nodes' networks. list has the name of the interface, and perhaps a
// network.
func (o *netSetOptions) run(c *cobra.Command, list []string) error {
	o.spec.Name = list[0]
	var err error
	if len(list) > 1 {
		if o.spec.Network, err = parseNetwork(list[1]); err != nil {
			return err
		}
	}
	if o.gateway != "" {
		if o.spec.Gateway, err = netip.ParseAddr(o.gateway); err != nil {
			return usageText("invalid --gateway %q: expected an IP address, such as 10.0.1.1", o.gateway)
		}
	}
	if o.spec.Addrs, err = parseNodeAddresses(o.addresses); err != nil {
		return err
	}
	return o.runner.netChange(c.Context(), o.spec)
}

func netSetCmd(sh *shared) *cobra.Command {
	o := &netSetOptions{runner: sh.runner}
	o.spec.Action = network.SetInterface
	c := &cobra.Command{
		Use:   "set NAME [CIDR]",
		Short: "Change the address or options of an interface",
		Long: `Change an interface in ` + node.InterfacesPath + ` on all nodes. Settings that you
do not specify are left unchanged.

` + cidrHelp + `

This command cannot change an address that corosync uses. Move the link to
another network first, with clusterctl link set. If you change the address that
clusterctl uses to reach a node, clusterctl reconnects to the new address.

` + howNetworksChange,
		Example: `  # enable jumbo frames on a bridge and its ports
  clusterctl net set vmbr0 --mtu 9000
  # make a bridge VLAN-aware
  clusterctl net set vmbr0 --vlan-aware
  # move a NIC to a different network
  clusterctl net set eno2 10.0.5.0/24`,
		Args: args(cobra.RangeArgs(1, 2)),
		RunE: o.run,
	}
	o.addressFlags(c)
	o.optionFlags(c)
	return c
}

const cidrHelp = `CIDR is the network for the interface. Each node gets an address in it with the
same host part as its link 0 address: in 10.0.1.0/24, the node with 10.0.0.12
gets 10.0.1.12. For a bridge without ports, you can instead specify a single
address to use on all nodes.`

func (o *netSetOptions) addressFlags(c *cobra.Command) {
	f := c.Flags()
	f.SortFlags = false
	f.StringArrayVar(&o.addresses, "address", nil, "address of a single node, as `NODE=ADDR/LENGTH` (can be repeated)")
	f.StringVar(&o.gateway, "gateway", "", "default gateway `ADDRESS`; replaces any gateway set on other interfaces")
	f.StringArrayVar(&o.spec.Ports, "port", nil,
		"`INTERFACE` to add to the bridge or bond, or NODE=INTERFACE for a single node (can be repeated)")
}

func (o *netSetOptions) optionFlags(c *cobra.Command) {
	f := c.Flags()
	f.StringVar(&o.spec.Mode, "mode", "", "bonding `MODE`, such as 802.3ad for LACP (default for a new bond: active-backup)")
	f.StringVar(&o.spec.Hash, "hash", "", "transmit hash `POLICY` for a bond, such as layer2+3")
	f.IntVar(&o.spec.MTU, "mtu", 0,
		"MTU of the interface and its ports in `BYTES`, such as 9000 for jumbo frames (default for a new interface: 1500)")
	f.StringVar(&o.spec.STP, "stp", "", "Spanning Tree Protocol for a bridge: `on|off` (default for a new bridge: off)")
	f.BoolVar(&o.spec.VLANs, "vlan-aware", false, "make the bridge VLAN-aware, so that guests can use VLANs")
	f.StringArrayVar(&o.spec.Run, "run", nil, "`HOOK` and command to add, such as 'post-up ip route replace ...' (can be repeated)")
	netChangeFlags(c, &o.spec)
}

type netRemoveOptions struct {
	runner  *taskRunner
	spec    network.Change
	address string
}

func netRemoveCmd(sh *shared) *cobra.Command {
	o := &netRemoveOptions{runner: sh.runner}
	o.spec.Action = network.RemoveInterface
	c := &cobra.Command{
		Use:   "remove NAME",
		Short: "Remove an interface from the nodes",
		Long: `Remove an interface from ` + node.InterfacesPath + ` on all nodes and bring it down.
An interface cannot be removed while it is used by corosync, guests, storage,
migration, another interface, the default route, or clusterctl's own connection.

` + howNetworksChange,
		Example: `  # remove a private guest network
  clusterctl net remove vmbr1
  # keep a bridge, but remove the nodes' addresses from it
  clusterctl net remove vmbr2 --address 10.0.5.0/24
  # replace the bond under a bridge with a single NIC
  clusterctl net remove bond0 --port eno1`,
		Args: args(cobra.ExactArgs(1)),
		RunE: o.run,
	}
	c.Flags().SortFlags = false
	c.Flags().StringVar(&o.address, "address", "", "remove only the address in network `CIDR`, and keep the interface")
	c.Flags().StringArrayVar(&o.spec.Ports, "port", nil,
		"`INTERFACE` that replaces the removed interface as the bridge port; use NODE=INTERFACE for a single node")
	netChangeFlags(c, &o.spec)
	return c
}

func (o *netRemoveOptions) run(c *cobra.Command, list []string) error {
	o.spec.Name = list[0]
	if c.Flags().Changed("address") {
		var err error
		if o.spec.Network, err = parseNetwork(o.address); err != nil {
			return err
		}
	}
	return o.runner.netChange(c.Context(), o.spec)
}

func netChangeFlags(c *cobra.Command, s *network.Change) {
	trialFlags(c, &s.Nodes, &s.Confirm)
	c.Flags().BoolVar(&s.Stage, "stage", false,
		"stage the change for clusterctl net apply; Proxmox VE shows it as pending and applies it at the next boot")
	c.Flags().BoolVar(&s.Force, "force", false, forceHelp)
}

const forceHelp = "accept new errors in the interfaces file, like --accept interfaces"

func trialFlags(c *cobra.Command, nodes *[]string, confirm *time.Duration) {
	c.Flags().StringArrayVar(nodes, "node", nil, "`NODE` to change (can be repeated; default: all nodes)")
	c.Flags().DurationVar(confirm, "confirm", 30*time.Second,
		"`DURATION` after which a node rolls back an unconfirmed change, from 15s to 1h")
}

// parseNodeAddresses reads NODE=ADDR/LENGTH.
func parseNodeAddresses(texts []string) (map[string]netip.Prefix, error) {
	all := map[string]netip.Prefix{}
	for _, text := range texts {
		node, addr, _ := strings.Cut(text, "=")
		p, err := netip.ParsePrefix(addr)
		if err != nil || node == "" {
			return nil, usageText("invalid --address %q: expected NODE=ADDR/LENGTH, such as n1=10.0.1.1/24", text)
		}
		if _, twice := all[node]; twice {
			return nil, usageText("--address is specified more than once for node %s", node)
		}
		all[node] = p
	}
	return all, nil
}

func (runner *taskRunner) netChange(ctx context.Context, s network.Change) error {
	if err := s.Check(); err != nil {
		return err
	}
	done := map[network.Action]string{
		network.AddInterface: "added ", network.SetInterface: "updated ", network.RemoveInterface: "removed ",
	}[s.Action] + s.Name
	if s.Action == network.RemoveInterface && s.Network.IsValid() {
		done = "removed the address from " + s.Name
	}
	if s.Stage {
		done = "staged the change"
	}
	return runner.changeNetworks(ctx, s.Name, done, withRequest((*cluster.Client).ChangeNetwork, s))
}

// changeNetworks makes a call that changes the nodes' networks. name is the interface, if it is
// about one, and done what to print at the end.
func (runner *taskRunner) changeNetworks(ctx context.Context, name, done string, call clientCall[*cluster.Task]) error {
	t, err := callCluster(ctx, runner, call, nil)
	if hasChanged(t) {
		runner.ui.printProblems(runner.conns.addressBook(nil).NoteMoves(ctx, t.Plan))
	}
	if err != nil || runner.dryRun {
		return err
	}
	if runner.ui.json() {
		return runner.ui.printJSON(netChangeDocument{Cluster: t.Plan.Cluster, Interface: name, Changed: t.Done})
	}
	text := "nothing to change: the network is already configured as requested"
	if t.Done {
		text = fmt.Sprintf("%s on %s", done, problem.NamesOrCount(t.Plan.ChangedNodes()))
	}
	_, err = fmt.Fprintln(runner.ui.messages(), text)
	if err == nil && t.Done && t.Plan.Steps[0].Do.HasOp(op.KindWriteFile) {
		return runner.ui.printNextStep("To apply the staged changes, run", "net", "apply")
	}
	return err
}

type netApplyOptions struct {
	ui     *console
	runner *taskRunner
	spec   network.File
}

func netApplyCmd(sh *shared) *cobra.Command {
	o := &netApplyOptions{ui: sh.ui, runner: sh.runner}
	c := &cobra.Command{
		Use:   "apply [FILE]",
		Short: "Apply staged network changes or an interfaces file",
		Long: `Apply the changes that are staged in ` + network.PendingPath + ` on each node.
Changes are staged by --stage and by the Proxmox VE web interface.

If FILE is given, install it as ` + node.InterfacesPath + ` on a single node
instead.

` + howNetworksChange,
		Example: `  # stage one or more changes
  clusterctl net set vmbr0 --vlan-aware --stage
  # apply all staged changes at once
  clusterctl net apply
  # preview installing a file on one node
  clusterctl net apply interfaces --node n2 --dry-run`,
		Args: args(cobra.MaximumNArgs(1)),
		RunE: o.run,
	}
	c.Flags().SortFlags = false
	trialFlags(c, &o.spec.Nodes, &o.spec.Confirm)
	c.Flags().BoolVar(&o.spec.Force, "force", false, forceHelp)
	return c
}

func (o *netApplyOptions) run(c *cobra.Command, list []string) error {
	if len(list) > 0 {
		data, err := readPlainFile(c.Context(), o.ui.In, list[0], "interfaces file")
		if err != nil {
			return err
		}
		o.spec.File = ifupdown.Parse(data)
	}
	if err := o.spec.Check(); err != nil {
		return err
	}
	return o.runner.changeNetworks(c.Context(), "", "applied the new network configuration",
		withRequest((*cluster.Client).ApplyNetwork, o.spec))
}

type netIPv6Options struct {
	runner *taskRunner
	spec   network.IPv6Change
}

func netIPv6Cmd(sh *shared) *cobra.Command {
	o := &netIPv6Options{runner: sh.runner}
	c := &cobra.Command{
		Use:   "ipv6 on|off",
		Short: "Enable or disable IPv6 on the nodes",
		Long: `Enable or disable IPv6 on all nodes, both immediately and at boot. The setting
is stored in ` + node.IPv6Path + `.

IPv6 cannot be disabled while corosync or an open connection is using it, or
while ` + node.InterfacesPath + ` contains an IPv6 address. --force overrides only
the last of these checks.

Each node rolls back automatically unless clusterctl reconnects to it within the
--confirm timeout.`,
		Example: `  # disable IPv6 on all nodes
  clusterctl net ipv6 off
  # enable IPv6 on one node
  clusterctl net ipv6 on --node n2`,
		ValidArgs: []string{"on", "off"},
		Args:      args(cobra.ExactArgs(1)),
		RunE:      o.run,
	}
	c.Flags().SortFlags = false
	trialFlags(c, &o.spec.Nodes, &o.spec.Confirm)
	c.Flags().BoolVar(&o.spec.Force, "force", false,
		"accept IPv6 addresses in the interfaces file, like --accept interfaces")
	return c
}

func (o *netIPv6Options) run(c *cobra.Command, list []string) error {
	if o.spec.Off = list[0] == "off"; !o.spec.Off && list[0] != "on" {
		return usageText("invalid argument %q: expected on or off", list[0])
	}
	if err := o.spec.Check(); err != nil {
		return err
	}
	done := map[bool]string{false: "enabled IPv6", true: "disabled IPv6"}[o.spec.Off]
	return o.runner.changeNetworks(c.Context(), "", done, withRequest((*cluster.Client).SetIPv6, o.spec))
}
