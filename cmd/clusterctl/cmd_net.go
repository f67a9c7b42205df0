package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/change/network"
	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

func netCmd(sh *shared) *cobra.Command {
	c := &cobra.Command{
		Use:   "net",
		Short: "Show, check and change the nodes' network interfaces",
		Long: `Show, check and change the network interfaces of the nodes: NICs, bridges, bonds
and VLANs. To choose which networks corosync uses, see clusterctl link.`,
		Example: `  # list the interfaces of all nodes
  clusterctl net list
  # check the network configuration for errors
  clusterctl net check
  # set up a dedicated corosync network on a spare NIC
  clusterctl net add eno2 10.0.1.0/24`,
	}
	return withSubcommands(c, netListCmd(sh), netCheckCmd(sh),
		netAddCmd(sh), netSetCmd(sh), netRemoveCmd(sh), netApplyCmd(sh), netIPv6Cmd(sh))
}

type netCheckOptions struct {
	ui     *console
	runner *taskRunner
	file   string
}

func netCheckCmd(sh *shared) *cobra.Command {
	o := &netCheckOptions{ui: sh.ui, runner: sh.runner}
	c := &cobra.Command{
		Use:   "check",
		Short: "Check the network configuration for errors",
		Long: `Check ` + node.InterfacesPath + ` on all nodes for invalid lines, and for settings
that would break an interface or interfere with other interfaces. The check also
reports addresses that are used by more than one node, mismatched MTUs within a
network, and corosync links that run over a bond or share an interface with
other traffic.

ifupdown, ifupdown2 and Proxmox VE each parse this file differently, so lines on
which they disagree are reported too. Each node is checked against the tools
that are installed on it. With --file, a problem counts as an error only if it
affects both ifupdown and ifupdown2.

Exits with 0 if there are no errors (even with warnings), and 3 otherwise.`,
		Example: `  # check all nodes
  clusterctl net check
  # check a local file; no cluster is required
  clusterctl net check --file interfaces`,
		Args: args(cobra.NoArgs),
		RunE: o.run,
	}
	fileFlag(c, &o.file)
	return c
}

func (o *netCheckOptions) run(c *cobra.Command, _ []string) error {
	if o.file != "" {
		return o.netCheckFile(c.Context())
	}

	s, err := callCluster(c.Context(), o.runner, (*cluster.Client).Networks, nil)
	if err != nil {
		return err
	}
	return printNetFindings(o.ui, node.InterfacesPath,
		fmt.Sprintf("%s on %s", node.InterfacesPath, problem.CountOf(len(s.Nodes), "node")), s.Findings())
}

// asConfFinding returns a finding as those of corosync.conf are printed.
func asConfFinding(f ifupdown.Finding) corosyncconf.Finding {
	programs := lists.Map(f.RefusedBy, func(p ifupdown.Program) string { return string(p) })
	return corosyncconf.Finding{Code: corosyncconf.Code(f.Code), Severity: corosyncconf.Severity(f.Severity), Line: f.Line, Col: f.Col,
		Message: f.Message, Remedy: f.Remedy, RefusedBy: corosyncconf.Refusal(strings.Join(programs, ", "))}
}

func (o *netCheckOptions) netCheckFile(ctx context.Context) error {
	data, err := readPlainFile(ctx, o.ui.In, o.file, "interfaces file")
	if err != nil {
		return err
	}
	found, err := unlessInterrupted(ctx, func() ([]network.Finding, error) {
		var all []network.Finding
		for _, f := range ifupdown.Parse(data).Check(ifupdown.Target{}) {
			all = append(all, network.Finding{Finding: f})
		}
		return all, nil
	})
	if err != nil {
		return err
	}
	return printNetFindings(o.ui, o.file, displayName(o.file), found)
}

// printNetFindings prints what is wrong with the file path, or with those of the nodes.
func printNetFindings(ui *console, path, title string, found []network.Finding) error {
	var all []shownFinding
	for _, f := range found {
		shown := shownFinding{Finding: asConfFinding(f.Finding), place: displayName(path), steps: ui.withFlags(f.HowTo())}
		shown.Remedy = shown.steps.String()
		if f.Node != "" {
			shown.place, shown.nodes = f.Node, []string{f.Node}
		}
		if f.Node != "" && f.Line != 0 {
			shown.place += ":" + path
		}
		all = append(all, shown)
	}
	return reportFindings(ui, path, title, all)
}

func netListCmd(sh *shared) *cobra.Command {
	o := newQueryOptions(sh)
	return &cobra.Command{
		Use:   "list",
		Short: "List the network interfaces of all nodes",
		Long: `List the current network interfaces of all nodes, with their addresses, ports
and MTU. Guest interfaces are omitted.

The CONFIGURED column shows whether the interface is defined in
` + node.InterfacesPath + `.`,
		Example: `  # list the interfaces of all nodes
  clusterctl net list`,
		Args: args(cobra.NoArgs),
		RunE: o.runNetList,
	}
}

func (o *queryOptions) runNetList(c *cobra.Command, _ []string) error {
	s, err := callCluster(c.Context(), o.runner, (*cluster.Client).Networks, nil)
	if err != nil {
		return err
	}
	out := []nodeNetworkJSON{}
	table := cli.NewTable("NODE", "INTERFACE", "KIND", "STATE", "ADDRESSES", "PORTS", "MTU", "CONFIGURED")
	var problems problem.Findings
	for k := range s.Nodes {
		n := &s.Nodes[k]
		info := nodeNetworkJSON{Name: n.Node, Program: n.Manager, Pending: n.Pending != nil, Interfaces: listInterfaces(n)}
		if len(n.Programs) > 0 && n.Manager == "" {
			info.Program = string(n.Programs[0])
		}
		if err := n.CheckSupported(); err != nil {
			info.Error = err.Error()
			problems.Warn(problem.CodeUnmanaged, n.Node, howto.None, "%v", err)
		}
		out = append(out, info)
		for _, i := range info.Interfaces {
			configured := "yes"
			if !i.Configured {
				configured = "no"
			}
			table.Row(cli.Text(n.Node), cli.Text(i.Name), cli.Text(i.Kind), cli.Text(i.State), cli.Text(orDash(strings.Join(i.Addresses, " "))),
				cli.Text(orDash(strings.Join(i.Ports, " "))), cli.Text(fmt.Sprint(i.MTU)), cli.Text(configured))
		}
	}
	if o.ui.json() {
		return o.ui.printJSON(netListDocument{Nodes: out})
	}
	o.ui.printProblems(problems.Problems)
	return table.Render(o.ui.Streams)
}

// interfaceInfo is an interface of a node as `net list` shows it.
type interfaceInfo struct {
	Name       string   `json:"name"`
	Kind       string   `json:"kind"` // bridge, bond, vlan or nic
	State      string   `json:"state"`
	Addresses  []string `json:"addresses"`
	Gateways   []string `json:"gateways"`
	Ports      []string `json:"ports"`
	MTU        int      `json:"mtu"`
	Configured bool     `json:"configured"`
}

// nodeNetworkJSON is the network of a node as `net list` shows it.
type nodeNetworkJSON struct {
	Name       string          `json:"name"`
	Program    string          `json:"program"` // that configures the interfaces
	Pending    bool            `json:"pending"`
	Error      string          `json:"error"`
	Interfaces []interfaceInfo `json:"interfaces"`
}

// listInterfaces returns the interfaces of a node, without those of guests.
func listInterfaces(n *network.Host) []interfaceInfo {
	all := []interfaceInfo{}
	var configured []ifupdown.Interface
	if n.File != nil && len(n.Programs) > 0 {
		configured = n.File.Read(n.Programs[0]).Interfaces()
	}
	for _, d := range n.Devices {
		if d.Name == "lo" || d.IsOfGuest() {
			continue
		}
		i := interfaceInfo{Name: d.Name, Kind: d.Kind, State: "up", Addresses: []string{}, Gateways: []string{}, Ports: []string{}, MTU: d.MTU}
		if i.Kind == "" {
			i.Kind = string(ifupdown.NIC)
		}
		switch {
		case !d.Up:
			i.State = "down"
		case !d.Carrier:
			i.State = "no carrier"
		}
		for _, p := range d.Addresses {
			i.Addresses = append(i.Addresses, p.String())
		}
		for _, g := range d.Gateways {
			i.Gateways = append(i.Gateways, g.String())
		}
		for _, p := range n.Devices {
			if p.Master == d.Name {
				i.Ports = append(i.Ports, p.Name)
			}
		}
		i.Configured = slices.ContainsFunc(configured, func(c ifupdown.Interface) bool { return n.FindDevice(c.Name) == n.FindDevice(d.Name) })
		all = append(all, i)
	}
	return all
}
