package main

import (
	"context"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/nic"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// linkOptions are the options of link add, link set and link remove.
type linkOptions struct {
	runner *taskRunner

	addresses []string
	network   string
	priority  int
	port      int
	restartFlags
}

func newLinkOptions(sh *shared) *linkOptions {
	return &linkOptions{runner: sh.runner}
}

func linkCmd(sh *shared) *cobra.Command {
	c := &cobra.Command{
		Use:   "link",
		Short: "Show and change the cluster's links (rings)",
		Long: `Show and change the cluster's links (rings): the addresses and UDP ports that
corosync uses to communicate. The addresses must already be configured on the
nodes. To configure NICs, bridges, bonds and VLANs, use clusterctl net.`,
		Example: `  # show the connectivity between nodes on each link
  clusterctl link list
  # add a second link
  clusterctl link add 1 10.0.1.0/24`,
		SuggestFor: []string{"ring", "rings"},
	}
	return withSubcommands(c, linkListCmd(sh), linkAddCmd(sh), linkRemoveCmd(sh), linkSetCmd(sh))
}

func (o *linkOptions) addFlags(sh *shared, c *cobra.Command) {
	f := c.Flags()
	f.SortFlags = false
	f.StringVar(&o.network, "network", "", "network in which each node has an address; same as the `CIDR` argument")
	f.StringArrayVar(&o.addresses, "address", nil, "address of a single node, as `NODE=ADDR` (can be repeated)")
	f.IntVar(&o.priority, "priority", 0, "link `PRIORITY`, from 0 to 255; passive mode uses the link with the highest priority")
	f.IntVar(&o.port, "port", 0, "UDP `PORT` for the link")
	o.addRestartFlags(c)
	completeFlag(c, "address", sh.target.completeAddresses)
}

func (o *linkOptions) addRestartFlags(c *cobra.Command) {
	addRestartFlags(c, &o.restartFlags)
	c.Flag("restart").Usage = "allow stopping and restarting the whole cluster (required with corosync 2, udpu and udp)"
}

// toLinkChange returns the change that the flags and the arguments N [CIDR] ask for.
func (o *linkOptions) toLinkChange(c *cobra.Command, list []string) (planner.LinkChange, error) {
	l := planner.LinkChange{Addrs: map[string]string{}, Restart: o.restart, KeepResources: o.keepResources, NoOutage: o.noOutage}
	var err error
	isOnlyInterface := c.Name() == "add" && len(list) == 1 && nic.IsName(list[0])
	if _, err := netip.ParsePrefix(list[0]); err == nil || isOnlyInterface {
		remedy := howto.Step("To list the link numbers, run", howto.Tool("link", "list"))
		if c.Name() == "add" {
			remedy = howto.Step("To add a second link, run", howto.Tool("link", "add", "1", list[0]))
		}
		return l, &usageError{fmt.Errorf("%s requires a link number as its first argument", commandPath(c)), remedy}
	}
	if l.Number, err = linkNumber(list[0]); err != nil {
		return l, err
	}
	if len(list) == 2 {
		if o.network != "" {
			return l, usageText("%s %s: specify the network either as an argument (%s) or with --network, not both",
				commandPath(c), list[0], list[1])
		}
		o.network = list[1]
	}
	if nic.IsName(o.network) {
		l.Interface = o.network
	} else if o.network != "" {
		if l.Network, err = parseNetwork(o.network); err != nil {
			return l, err
		}
		l.Network = l.Network.Masked()
	}
	for _, text := range o.addresses {
		node, addr, ok := strings.Cut(text, "=")
		if !ok || node == "" || addr == "" {
			return l, usageText("invalid --address %q: expected NODE=ADDR, such as n1=10.0.1.1", text)
		}
		if _, twice := l.Addrs[node]; twice {
			return l, usageText("--address is specified more than once for node %s", node)
		}
		l.Addrs[node] = addr
	}
	if c.Flags().Changed("priority") {
		l.Priority = &o.priority
	}
	if c.Flags().Changed("port") {
		l.Port = &o.port
	}
	return l, nil
}

// parseNetwork reads a network in CIDR form.
func parseNetwork(text string) (netip.Prefix, error) {
	network, err := netip.ParsePrefix(text)
	if addr, wrong := netip.ParseAddr(text); err != nil && wrong == nil {
		bits := 24
		if addr.Is6() {
			bits = 64
		}
		return network, usageText("missing prefix length in %s; did you mean %s/%d?", text, text, bits)
	}
	if err != nil {
		return network, usageText("invalid network %q: expected CIDR notation, such as 10.0.0.0/24", text)
	}
	return network, nil
}

func linkNumber(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 || n > view.MaxLink {
		return 0, usageText("invalid link number %q: must be between 0 and %d", text, view.MaxLink)
	}
	return n, nil
}

func linkAddCmd(sh *shared) *cobra.Command {
	o := newLinkOptions(sh)
	c := &cobra.Command{
		Use:   "add N [CIDR]",
		Short: "Add a link to the running cluster",
		Long: `Add link N (0 to 7) to the running cluster with a single reload. If any member
fails to connect on the new link, the change is rolled back.

CIDR is a network in which each node has exactly one address. You can also
specify an interface name instead of a network, or set each node's address
explicitly with --address.

corosync 2 supports only one additional link (ring 1), and requires --restart.
clusterctl tests the connections and asks for confirmation, then stops corosync
on all nodes and starts it again.`,
		Example: `  # add a second link, using each node's address in 10.0.1.0/24
  clusterctl link add 1 10.0.1.0/24
  # use each node's address on eth2
  clusterctl link add 1 eth2
  # specify the addresses explicitly
  clusterctl link add 1 --address n1=10.0.1.1 --address n2=10.0.1.2`,
		Args: args(cobra.RangeArgs(1, 2)),
		RunE: o.runAdd,
	}
	o.addFlags(sh, c)
	return c
}

func (o *linkOptions) runAdd(c *cobra.Command, list []string) error {
	l, err := o.toLinkChange(c, list)
	if err != nil {
		return err
	}
	if o.network == "" && len(l.Addrs) == 0 {
		return usageText("link add %s requires a network, such as 10.0.1.0/24, or --address NODE=ADDR for each node", list[0])
	}
	return o.linkChange(c.Context(), (*cluster.Client).AddLink, l, "added link %d to %s")
}

func linkRemoveCmd(sh *shared) *cobra.Command {
	o := newLinkOptions(sh)
	c := &cobra.Command{
		Use:     "remove N",
		Aliases: []string{"rm"},
		Short:   "Remove a link from the running cluster",
		Long: `Remove link N from the running cluster. A link can be removed only if another
link connects all members. With corosync 2, this requires --restart (see link
add).`,
		Example: `  # remove the second link
  clusterctl link remove 1`,
		Args: args(cobra.ExactArgs(1)),
		RunE: o.runRemove,
	}
	o.addRestartFlags(c)
	return c
}

func (o *linkOptions) runRemove(c *cobra.Command, list []string) error {
	l, err := o.toLinkChange(c, list)
	if err != nil {
		return err
	}
	return o.linkChange(c.Context(), (*cluster.Client).RemoveLink, l, "removed link %d from %s")
}

func linkSetCmd(sh *shared) *cobra.Command {
	o := newLinkOptions(sh)
	c := &cobra.Command{
		Use:   "set N [CIDR]",
		Short: "Change the addresses, port or priority of a link",
		Long: `Change the addresses, port or priority of link N. To move the link to a
different network, specify that network as CIDR, or specify an interface name.

The cluster keeps running during the change. Its traffic uses another link, or a
temporary link on the new network. The old addresses are removed only after all
members have connected on the new ones.

If a node is cut off because its address has already changed, corosync is
restarted on that node with the new configuration. If the cluster has lost
quorum as a result, all nodes must be stopped and started again, and you are
asked to confirm this.

With corosync 2, or with the udpu or udp transport, changing a link requires
--restart (see link add).`,
		Example: `  # move link 0 to a network in which each node already has an address
  clusterctl link set 0 10.0.7.0/24
  # change n2's address on link 1
  clusterctl link set 1 --address n2=10.0.1.22
  # prefer link 1 (passive mode uses the link with the highest priority)
  clusterctl link set 1 --priority 10`,
		Args: args(cobra.RangeArgs(1, 2)),
		RunE: o.runSet,
	}
	o.addFlags(sh, c)
	return c
}

func (o *linkOptions) runSet(c *cobra.Command, list []string) error {
	l, err := o.toLinkChange(c, list)
	if err != nil {
		return err
	}
	if o.network == "" && len(l.Addrs) == 0 && l.Priority == nil && l.Port == nil {
		return usageText("link set %s requires a network (such as 10.0.7.0/24), --address, --priority or --port", list[0])
	}
	return o.linkChange(c.Context(), (*cluster.Client).SetLink, l, "changed link %d of %s")
}

// linkChange makes a call that changes a link. summaryFormat takes the number of the link and the cluster.
func (o *linkOptions) linkChange(
	ctx context.Context, call changeCall[planner.LinkChange], l planner.LinkChange, summaryFormat string,
) error {
	summary := func(p *node.Plan) string { return fmt.Sprintf(summaryFormat, l.Number, theCluster(p.Cluster)) }

	return o.runner.runConfChange(ctx, withRequest(call, l), summary, func(t *cluster.Task) string {
		if t.Plan.StopsAll() {
			return fmt.Sprintf("Stop corosync on all nodes of %s, change link %d, and start corosync again?",
				theCluster(t.Plan.Cluster), l.Number)
		}
		return ""
	})
}

func linkListCmd(sh *shared) *cobra.Command {
	o := newQueryOptions(sh)
	return &cobra.Command{
		Use:   "list",
		Short: "List links with their addresses, connectivity and latency",
		Example: `  # show the connectivity between nodes on each link
  clusterctl link list`,
		Args: args(cobra.NoArgs),
		RunE: o.runLinkList,
	}
}

func (o *queryOptions) runLinkList(c *cobra.Command, _ []string) error {
	links, err := callCluster(c.Context(), o.runner, (*cluster.Client).Links, nil)
	if err != nil {
		return err
	}
	if o.ui.json() {
		return o.ui.printJSON(linksDocument{Links: links})
	}
	return printLinks(o.ui.Streams, links)
}

// printLinks prints a table for each link. If a link is down, or there are more than two, it
// also prints a table that shows which node reaches which.
func printLinks(s *cli.Streams, links []status.LinkInfo) error {
	down := false
	for i, l := range links {
		if i > 0 {
			fmt.Fprintln(s.Out)
		}
		what := fmt.Sprintf("Link %d: port %d", l.Number, l.Port)
		if l.Priority > 0 {
			what += fmt.Sprintf(", priority %d", l.Priority)
		}
		if l.Mode != "" {
			what += ", " + l.Mode
		}
		printHeading(s.Out, what)
		table := cli.NewTable("NODE", "ADDRESS", "REACHES", "DOES NOT REACH", "LATENCY", "MTU")
		for _, n := range l.Nodes {
			states := status.Peers{}
			for name, p := range n.Peers {
				states[name] = p.State
				down = down || p.State == "disconnected"
			}
			reached, not := peerCells(states)
			latency, mtu := worstMeasurements(n)
			table.Row(cli.Text(n.Name), cli.Text(n.Address), reached, not, cli.Text(latency), cli.Text(mtu))
		}
		if err := table.Render(s); err != nil {
			return err
		}
	}
	if len(links) <= 2 && !down {
		return nil
	}
	fmt.Fprintln(s.Out)
	printHeading(s.Out, "Connected links between nodes")
	return printLinkMatrix(s, links)
}

// worstMeasurements returns the longest latency and the smallest MTU between a node and the
// others.
func worstMeasurements(n status.LinkNode) (latency, mtu string) {
	longest, smallest := 0.0, 0
	for _, p := range n.Peers {
		longest = max(longest, p.Latency)
		if p.MTU > 0 && (smallest == 0 || p.MTU < smallest) {
			smallest = p.MTU
		}
	}
	latency, mtu = "-", "-"
	if longest > 0 {
		latency = fmt.Sprintf("%.2f ms", longest)
	}
	if smallest > 0 {
		mtu = strconv.Itoa(smallest)
	}
	return latency, mtu
}

// printLinkMatrix prints a table with a row and a column for each node. If that is too wide, it
// prints a row for each pair of nodes between which a link is down.
func printLinkMatrix(s *cli.Streams, links []status.LinkInfo) error {
	reach := map[[2]string][]string{} // from, to: the links that are connected, "-" for one that is not
	var names, numbers []string
	for _, l := range links {
		numbers = append(numbers, strconv.Itoa(l.Number))
		for _, n := range l.Nodes {
			names = lists.AppendNew(names, n.Name)
			for to, p := range n.Peers {
				text := "-"
				if p.State == "connected" {
					text = strconv.Itoa(l.Number)
				}
				reach[[2]string{n.Name, to}] = append(reach[[2]string{n.Name, to}], text)
			}
		}
	}
	cell := func(from, to string) cli.Cell {
		switch text := strings.Join(reach[[2]string{from, to}], " "); {
		case from == to:
			return cli.Text("")
		case text == "":
			return cli.Styled(cli.Dim, "?")
		case strings.Contains(text, "-"):
			return cli.Styled(cli.Bad, text)
		default:
			return cli.Styled(cli.OK, text)
		}
	}
	all := strings.Join(numbers, " ")
	width := 0
	for _, n := range append([]string{"FROM"}, names...) {
		width = max(width, len(n))
	}
	for _, n := range names {
		width += 2 + max(len(n), len(all))
	}
	table := cli.NewTable(append([]string{"FROM"}, names...)...)
	wide := width > 80
	var broken []pathState
	for _, from := range names {
		row := []cli.Cell{cli.Text(from)}
		for _, to := range names {
			c := cell(from, to)
			if row = append(row, c); wide && from != to && c.Text != all {
				broken = append(broken, pathState{from, to, c})
			}
		}
		if !wide {
			table.Row(row...)
		}
	}
	if len(broken) > 0 {
		return printPathStates(s, "LINKS", broken, len(names))
	}
	if wide {
		_, err := fmt.Fprintf(s.Out, "all nodes are connected to each other on links %s\n", all)
		return err
	}
	return table.Render(s)
}
