package main

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/probe"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
)

type checkOptions struct {
	ui     *console
	target *clusterTarget
	conns  *connections
	runner *taskRunner
	spec   netcheck.Spec
	links  []string
}

func checkCmd(sh *shared) *cobra.Command {
	o := &checkOptions{ui: sh.ui, target: sh.target, conns: sh.conns, runner: sh.runner}
	c := &cobra.Command{
		Use:   "check [NODE...]",
		Short: "Test whether nodes and networks are suitable for a cluster",
		Long: `Test whether a set of nodes, and the network between them, are suitable for a
cluster. Specify new nodes in the same way as for clusterctl create. If no nodes
are given, the nodes of an existing cluster are tested.

check measures latency, packet loss and path MTU between all nodes on each link,
using corosync's UDP port or a free port next to it. If the cluster has a quorum
device, the connection to the arbiter is measured too. It also checks software
versions, clocks, host names, addresses, interfaces, disk space and memory, and
looks for files left over from a previous cluster.

No settings are changed. The measurements are taken by a temporary copy of
clusterctl on each node, which is removed afterwards.

Exits with 0 if the nodes are suitable (even with warnings), 3 if they are not,
and 4 if no node is reachable.`,
		Example: `  # test three nodes before creating a cluster
  clusterctl check n1 n2 n3 --link 10.0.0.0/24 --link 10.0.1.0/24
  # run a shorter test that takes only a few seconds
  clusterctl check n1 n2 n3 --link 10.0.0.0/24 --quick
  # test a running cluster for ten minutes
  clusterctl -c prod check --duration 10m`,
		RunE: o.run,
	}
	f := c.Flags()
	f.SortFlags = false
	f.StringArrayVar(&o.links, "link", nil, linkFlagUsage)
	f.StringVar(&o.spec.Transport, "transport", "", "`TRANSPORT` to test: knet, udpu or udp (default: knet, or udpu with corosync 2)")
	f.BoolVar(&o.spec.Quick, "quick", false, "measure for about two seconds instead of sending 10,000 packets per path")
	f.DurationVar(&o.spec.Duration, "duration", 0,
		"`DURATION` of the test, such as 10m; a long test shows whether multicast keeps working")
	completeValues(c, "transport", "knet", "udpu", "udp")
	return c
}

func (o *checkOptions) run(c *cobra.Command, args []string) error {
	var ps, lps problem.Problems
	o.spec.Nodes, ps = parseNodes(args)
	ps = append(ps, checkAddresses(o.spec.Nodes)...)
	o.spec.Links, lps = machine.ParseLinks(o.links)
	if ps = append(append(ps, lps...), o.spec.Check()...); len(ps) > 0 {
		return ps
	}

	ctx, cancel := o.runner.commandContext(c.Context())
	defer cancel()
	exe, err := os.Executable()
	if err != nil {
		return err
	}
	var conn *connect.Connector
	var seeds []node.PlanNode
	if len(o.spec.Nodes) == 0 {
		conn, seeds, err = o.conns.seeds(ctx)
	} else {
		conn, err = o.conns.connector(ctx)
	}
	if err != nil {
		return err
	}
	p := o.ui.progress()
	fitness, err := o.runner.client(conn, p, nil).Check(ctx, seeds, o.spec, netcheck.NewProgram(exe, runtime.GOOS, runtime.GOARCH))
	p.Close()
	if err != nil {
		return err
	}
	o.target.setHostnameRemedies(fitness.Findings, conn, o.spec.Nodes, nil)
	if o.ui.json() {
		err = o.ui.printJSON(fitness)
	} else {
		err = printFitness(o.ui, fitness)
	}
	return badNewsIf(!fitness.Fit, err)
}

// probeCmd is the command that check starts on the nodes.
func probeCmd(sh *shared) *cobra.Command {
	return &cobra.Command{
		Use:    "probe",
		Short:  "Run network measurements for clusterctl check (internal use)",
		Hidden: true,
		Args:   args(cobra.NoArgs),
		RunE:   func(c *cobra.Command, _ []string) error { return probe.Serve(c.Context(), sh.env.In, sh.env.Out) },
	}
}

// printFitness prints tables that fit 80 columns, and what was found.
func printFitness(ui *console, f *netcheck.Result) error {
	if len(f.Impact) > 0 {
		printImpact(ui, f.Impact)
		fmt.Fprintln(ui.Out)
	}

	links := map[int][]netcheck.Path{}
	var numbers []int
	for _, p := range f.Paths {
		if links[p.Link] == nil {
			numbers = append(numbers, p.Link)
		}
		links[p.Link] = append(links[p.Link], p)
	}
	if len(numbers) > 0 {
		printHeading(ui.Out, "Links (worst values across all paths)")
		t := cli.NewTable("LINK", "PATHS", "PORT", "RTT AVG", "P99", "MAX", "JITTER", "LOSS", "MTU", "MULTICAST")
		for _, n := range numbers {
			t.Row(linkSummary(n, links[n])...)
		}
		if err := t.Render(ui.Streams); err != nil {
			return err
		}
	}
	for _, n := range numbers {
		fmt.Fprintln(ui.Out)
		printHeading(ui.Out, fmt.Sprintf("Link %d: average round-trip time (ms) and packet loss (%%)", n))
		if err := printPaths(ui, links[n]); err != nil {
			return err
		}
	}
	if len(f.Arbiter) > 0 {
		fmt.Fprintln(ui.Out)
		printHeading(ui.Out, fmt.Sprintf("Quorum device at %s, TCP port %d: round-trip time (ms)", f.Arbiter[0].To, f.Arbiter[0].Port))
		t := cli.NewTable("FROM", "AVG", "MAX")
		for _, p := range f.Arbiter {
			t.Row(cli.Text(p.From), arbiterCell(p, p.RTTAvg), arbiterCell(p, p.RTTMax))
		}
		if err := t.Render(ui.Streams); err != nil {
			return err
		}
	}
	if len(f.Findings) > 0 {
		if len(numbers) > 0 {
			fmt.Fprintln(ui.Out)
		}
		printHeading(ui.Out, "Findings")
		for _, p := range foldFindings(ui, f.Findings) {
			ui.printProblem(ui.Out, p)
		}
	}
	verdict := ui.Style(cli.OK, "the nodes are suitable for a cluster")
	if !f.Fit {
		verdict = ui.Style(cli.Bad, "the nodes are not suitable for a cluster")
	}
	_, err := fmt.Fprintf(ui.Out, "\n%s\n", verdict)
	return err
}

// linkSummary returns the row of a link in the table of links. It has the worst values of all
// paths.
func linkSummary(link int, paths []netcheck.Path) []cli.Cell {
	most := func(of func(netcheck.Path) *float64) string {
		var worst *float64
		for _, p := range paths {
			if v := of(p); v != nil && (worst == nil || *v > *worst) {
				worst = v
			}
		}
		if worst == nil {
			return "-"
		}
		return fmt.Sprintf("%.2f", *worst)
	}
	var ports []string
	multicast, loss, mtu := "-", 0.0, 0
	for _, p := range paths {
		ports = lists.AppendNew(ports, strconv.Itoa(p.Port))
		loss = max(loss, p.Loss)
		if p.MTU > 0 && (mtu == 0 || p.MTU < mtu) {
			mtu = p.MTU
		}
		if p.Multicast != nil && multicast != "no" {
			multicast = map[bool]string{true: "yes", false: "no"}[*p.Multicast]
		}
	}
	size := "-"
	if mtu > 0 {
		size = strconv.Itoa(mtu)
	}
	return []cli.Cell{
		cli.Text(strconv.Itoa(link)), cli.Text(strconv.Itoa(len(paths))), cli.Text(strings.Join(ports, " ")),
		cli.Text(most(func(p netcheck.Path) *float64 { return p.RTTAvg })), cli.Text(most(func(p netcheck.Path) *float64 { return p.RTTP99 })),
		cli.Text(most(func(p netcheck.Path) *float64 { return p.RTTMax })), cli.Text(most(func(p netcheck.Path) *float64 { return p.Jitter })),
		cli.Text(fmt.Sprintf("%.2f%%", loss)), cli.Text(size), cli.Text(multicast),
	}
}

// printPaths prints a table with a row for each node that sends and a column for each node that
// receives. Columns that do not fit on a line are printed in another table.
func printPaths(ui *console, paths []netcheck.Path) error {
	const width = 80
	var names []string
	cells := map[[2]string]cli.Cell{}
	for _, p := range paths {
		names = lists.AppendNew(names, p.From)
		cells[[2]string{p.From, p.To}] = pathCell(p)
	}
	if ui.Folds(len(names)) {
		return printPathSummary(ui, paths, names, cells)
	}
	widest := len("FROM")
	for _, n := range names {
		widest = max(widest, len(n))
	}
	left := slices.Clone(names)
	for len(left) > 0 {
		room, now := width-widest, []string{}
		for len(left) > 0 {
			column := len(left[0])
			for _, from := range names {
				column = max(column, len(cells[[2]string{from, left[0]}].Text))
			}
			if room -= column + 2; room < 0 && len(now) > 0 {
				break
			}
			now, left = append(now, left[0]), left[1:]
		}
		t := cli.NewTable(append([]string{"FROM"}, now...)...)
		for _, from := range names {
			row := []cli.Cell{cli.Text(from)}
			for _, to := range now {
				cell, measured := cells[[2]string{from, to}]
				if !measured && from != to {
					cell = cli.Styled(cli.Dim, "?")
				}
				row = append(row, cell)
			}
			t.Row(row...)
		}
		if err := t.Render(ui.Streams); err != nil {
			return err
		}
	}
	return nil
}

// printPathSummary prints one line for the paths that lose nothing, and a table of the others.
func printPathSummary(ui *console, paths []netcheck.Path, names []string, cells map[[2]string]cli.Cell) error {
	good := lists.Filter(paths, func(p netcheck.Path) bool { return pathCell(p).Style == cli.OK })
	if len(good) > 0 {
		slices.SortStableFunc(good, func(p, q netcheck.Path) int { return cmp.Compare(*p.RTTAvg, *q.RTTAvg) })
		slowest := good[len(good)-1]
		fmt.Fprintf(ui.messages(), "%s without packet loss: median %.2f ms, slowest %.2f ms (%s)\n",
			problem.CountOf(len(good), "path"), *good[len(good)/2].RTTAvg, *slowest.RTTAvg, cli.Clean(slowest.From+" to "+slowest.To))
	}
	var others []pathState
	for _, from := range names {
		for _, to := range names {
			cell := cmp.Or(cells[[2]string{from, to}], cli.Styled(cli.Dim, "?"))
			if from != to && cell.Style != cli.OK {
				others = append(others, pathState{from, to, cell})
			}
		}
	}
	if len(others) == 0 {
		return nil
	}
	return printPathStates(ui.Streams, "RESULT", others, len(names))
}

// arbiterCell shows a round trip time between a node and the host of the quorum device.
func arbiterCell(p netcheck.ArbiterPath, rtt *float64) cli.Cell {
	switch {
	case !p.PortOpen:
		return cli.Styled(cli.Bad, "closed")
	case rtt == nil:
		return cli.Text("-")
	}
	return cli.Text(fmt.Sprintf("%.2f", *rtt))
}

// pathCell shows a path in a few characters.
func pathCell(p netcheck.Path) cli.Cell {
	switch {
	case !p.PortOpen:
		return cli.Styled(cli.Bad, "blocked")
	case p.RTTAvg == nil:
		return cli.Styled(cli.Warn, "one way")
	case p.Loss > 0:
		return cli.Styled(cli.Warn, fmt.Sprintf("%.2f %.3g%%", *p.RTTAvg, p.Loss))
	}
	return cli.Styled(cli.OK, fmt.Sprintf("%.2f", *p.RTTAvg))
}
