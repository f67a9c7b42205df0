package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

type statusOptions struct {
	ui     *console
	target *clusterTarget
	conns  *connections
	runner *taskRunner
	watch  bool
}

func statusCmd(sh *shared) *cobra.Command {
	o := &statusOptions{ui: sh.ui, target: sh.target, conns: sh.conns, runner: sh.runner}
	c := &cobra.Command{
		Use:   "status",
		Short: "Show quorum, members, links and problems",
		Long: `Query all nodes in parallel, and show quorum, votes, members, links and
problems. The cluster is operational as long as "Quorate" is Yes. With more than
12 nodes, nodes in the same state share a line, such as n[1-8,10-32]; use -v to
list each node separately.

--watch shows a full-screen view that refreshes continuously and lists the
changes in the last minute; press q to quit. If the output is not a terminal,
the status is printed again whenever it changes.

-o prometheus prints Prometheus metrics, even if no node is reachable.

The exit code is 0 if the cluster is healthy, 3 if there are problems, and 4 if
no node is reachable.`,
		Example: `  # show this machine's cluster, or the only saved cluster
  clusterctl status
  # show another cluster by specifying one of its nodes
  clusterctl -H n1 status
  # refresh the status continuously
  clusterctl status --watch
  # print metrics, for example for node_exporter's textfile collector
  clusterctl status -o prometheus`,
		SuggestFor: []string{"show", "info"},
		Args:       args(cobra.NoArgs),
		RunE:       o.run,
	}
	c.Flags().BoolVar(&o.watch, "watch", false, "refresh the status continuously until you press q")
	return c
}

func (o *statusOptions) run(c *cobra.Command, _ []string) error {
	if o.ui.output == prometheusFormat {
		return o.showMetrics(c.Context())
	}
	if o.watch {
		return o.watchStatus(c.Context())
	}

	s, err := callCluster(c.Context(), o.runner, briefly((*cluster.Client).Status), nil)
	if err != nil {
		return err
	}
	if o.ui.json() {
		err = o.ui.printJSON(s)
	} else {
		err = printStatus(o.ui, s)
	}
	return badNewsIf(len(s.Problems) > 0, err)
}

func printStatus(ui *console, s *status.Status) error {
	w := ui.Out
	if s.Quorum.QuoratePartitions > 1 { // the first problem has the details
		fmt.Fprintf(w, "%s\n\n", ui.Style(cli.Bad, cli.Clean(s.Problems[0].Message)))
	}
	if len(s.Impact) > 0 {
		printImpact(ui, s.Impact)
		fmt.Fprintln(w)
	}
	printClusterInformation(w, s)
	fmt.Fprintln(w)
	printQuorumInformation(ui, w, s)
	fmt.Fprintln(w)

	printHeading(w, "Membership information")
	if err := printMembers(ui, s); err != nil {
		return err
	}
	if err := printPmxcfs(ui, s); err != nil {
		return err
	}
	printPacemaker(ui, s)
	if err := printHA(ui, s); err != nil {
		return err
	}
	if err := printLinkTable(ui, s); err != nil {
		return err
	}

	if len(s.Partitions) > 1 {
		fmt.Fprintln(w)
		printHeading(w, "Partitions")
		for _, p := range s.Partitions {
			fmt.Fprintln(w, ui.nodeList(p, " "))
		}
	}
	ui.printProblemSection(w, s.Problems)
	return nil
}

func printClusterInformation(w io.Writer, s *status.Status) {
	printHeading(w, "Cluster information")
	printField(w, "Name", cmp.Or(s.Cluster.Name, "(unnamed)"))
	printField(w, "Config version", configVersion(s))
	printField(w, "Transport", fmt.Sprintf("%s, %s", s.Cluster.Transport, problem.CountOf(s.Cluster.Links, "link")))
	printField(w, "Encryption", encryptionText(s.Cluster))
}

func printQuorumInformation(ui *console, w io.Writer, s *status.Status) {
	q := s.Quorum
	printHeading(w, "Quorum information")
	printField(w, "Quorate", quorumVerdict(ui, q))
	printField(w, "Expected votes", q.ExpectedVotes)
	printField(w, "Total votes", totalVotes(s))
	printField(w, "Quorum", q.Quorum)
	printField(w, "Ring ID", orDash(q.RingID))
	printField(w, "Flags", orDash(strings.Join(q.Flags, " ")))
	if d := q.Device; d != nil {
		printField(w, "Quorum device", fmt.Sprintf("%s, %s: %s", d.Host, d.Algorithm, deviceVerdict(d.State)))
	}
}

func totalVotes(s *status.Status) string {
	if s.Quorum.Unknown && len(s.Partitions) == 0 {
		return "?"
	}
	return strconv.Itoa(s.Quorum.TotalVotes)
}

// configVersion returns the version that runs. If corosync runs nowhere, it returns the
// highest version in a file.
func configVersion(s *status.Status) string {
	if s.Cluster.ConfigVersion > 0 || len(s.Partitions) > 0 {
		return strconv.FormatUint(s.Cluster.ConfigVersion, 10)
	}

	highest := uint64(0)
	for _, n := range s.Nodes {
		highest = max(highest, n.ConfigVersionFile)
	}
	if s.Quorum.Unknown {
		return fmt.Sprintf("%d (from corosync.conf)", highest)
	}
	return fmt.Sprintf("%d (not running)", highest)
}

// quorumVerdict says whether the cluster is quorate, and how many more failures it
// survives.
func quorumVerdict(ui *console, q status.Quorum) string {
	switch {
	case q.Unknown:
		return ui.Style(cli.Warn, "unknown")
	case q.QuoratePartitions > 1:
		return ui.Style(cli.Bad, "Split brain") + fmt.Sprintf(" (%d partitions have quorum)", q.QuoratePartitions)
	case !q.Quorate:
		return ui.Style(cli.Bad, "No")
	case q.Survives == 0:
		return ui.Style(cli.Warn, "Yes") + " (cannot tolerate another node failure)"
	case q.Caveat != "":
		return ui.Style(cli.Warn, "Yes") +
			fmt.Sprintf(" (quorum would survive another node failure, but %s; see whatif)", cli.Clean(q.Caveat))
	case q.Survives == 1:
		return ui.Style(cli.OK, "Yes") + " (can tolerate 1 more node failure)"
	}
	return ui.Style(cli.OK, "Yes") + fmt.Sprintf(" (can tolerate %d more node failures)", q.Survives)
}

func encryptionText(c status.Cluster) string {
	if c.CryptoCipher == "none" && c.CryptoHash == "none" {
		return "none"
	}
	return c.CryptoCipher + "/" + c.CryptoHash
}

// printMembers prints a line for each node: its name, and whether it is a member.
func printMembers(ui *console, s *status.Status) error {
	t := cli.NewTable("ID", "VOTES", "NODE", "STATE", "COROSYNC", "CONFIG")
	for _, n := range s.Nodes {
		name := n.Name
		if n.Local {
			name += " (local)"
		}
		t.Row(cli.Text(idText(n.ID)), cli.Text(strconv.Itoa(n.Votes)), cli.Text(name),
			membershipCell(n), daemonCell(n), configCell(n))
	}
	return t.RenderFolded(ui.Streams, cli.Fold{Name: "NODE", Own: "ID"})
}

// membershipCell says in a word whether the node is a member.
func membershipCell(n status.Node) cli.Cell {
	switch {
	case n.ID == 0:
		return cli.Styled(cli.Warn, "not listed")
	case n.Parked:
		return cli.Text("parked")
	case n.Reinstalled:
		return cli.Styled(cli.Bad, "reinstalled")
	case n.Member && n.Drained:
		return cli.Styled(cli.OK, "member, drained")
	case n.Member && n.Reachable:
		return cli.Styled(cli.OK, "member")
	case n.Member:
		return cli.Styled(cli.Warn, "member, no SSH")
	case n.Corosync == "active":
		return cli.Styled(cli.Bad, "apart")
	case !n.Reachable:
		return cli.Styled(cli.Bad, "unreachable")
	case n.Corosync == "unknown":
		return cli.Styled(cli.Warn, "unknown")
	}
	return cli.Styled(cli.Bad, "absent")
}

func daemonCell(n status.Node) cli.Cell {
	switch {
	case n.Parked:
		return cli.Text("-")
	case !n.Reachable:
		return cli.Styled(cli.Dim, "?")
	case n.Corosync == "unknown":
		return cli.Styled(cli.Warn, n.Corosync)
	case n.Corosync == "active":
		return cli.Text(cmp.Or(n.Version, n.Corosync))
	}
	return cli.Styled(cli.Bad, n.Corosync)
}

func configCell(n status.Node) cli.Cell {
	switch {
	case n.Parked:
		return cli.Text("-")
	case !n.Reachable, n.Incomplete && n.ConfigSHA256 == "":
		return cli.Styled(cli.Dim, "?")
	case n.ConfigSHA256 == "":
		return cli.Styled(cli.Bad, "none")
	case n.Corosync == "active" && n.ConfigVersionRunning != n.ConfigVersionFile:
		runs := "?" // corosync does not say
		if n.ConfigVersionRunning > 0 {
			runs = strconv.FormatUint(n.ConfigVersionRunning, 10)
		}
		return cli.Styled(cli.Warn, fmt.Sprintf("%d, runs %s", n.ConfigVersionFile, runs))
	}
	return cli.Text(strconv.FormatUint(n.ConfigVersionFile, 10))
}

// printLinkTable prints the address of each node on each link, and which nodes it reaches
// there.
func printLinkTable(ui *console, s *status.Status) error {
	numbers := map[int]bool{}
	for _, n := range s.Nodes {
		for _, l := range n.Links {
			numbers[l.Number] = true
		}
	}
	if len(numbers) == 0 {
		return nil
	}

	links := slices.Sorted(maps.Keys(numbers))
	fmt.Fprintln(ui.Out)
	printHeading(ui.Out, "Link information")
	t := cli.NewTable("NODE", "LINK", "ADDRESS", "REACHES", "DOES NOT REACH")
	for _, n := range s.Nodes {
		for _, number := range links {
			for _, l := range n.Links {
				if l.Number != number {
					continue
				}
				up, down := peerCells(l.Peers)
				t.Row(cli.Text(n.Name), cli.Text(strconv.Itoa(number)), cli.Text(l.Address), up, down)
			}
		}
	}
	return t.RenderFolded(ui.Streams, cli.Fold{Name: "NODE", Own: "ADDRESS", Per: "LINK"})
}

// printPmxcfs prints a line for each node of Proxmox VE.
func printPmxcfs(ui *console, s *status.Status) error {
	hosts := lists.Filter(s.Nodes, func(n status.Node) bool { return n.Pmxcfs != nil })
	if len(hosts) == 0 {
		return nil
	}

	fmt.Fprintln(ui.Out)
	printHeading(ui.Out, "Cluster file system")
	t := cli.NewTable("NODE", "MOUNTED", "WRITABLE", "CONFIG", "ONLINE", "OFFLINE")
	for _, n := range hosts {
		p := n.Pmxcfs
		version := "-"
		if p.ConfigVersion > 0 {
			version = strconv.FormatUint(p.ConfigVersion, 10)
		}
		online, offline := pmxcfsPeerCells(ui, n)
		t.Row(cli.Text(n.Name), yesOrBadCell(p.Mounted), yesOrBadCell(p.Quorate), cli.Text(version), online, offline)
	}
	return t.RenderFolded(ui.Streams, cli.Fold{Name: "NODE"})
}

// pmxcfsPeerCells lists the nodes that pmxcfs on n sees as online, and as offline.
func pmxcfsPeerCells(ui *console, n status.Node) (online, offline cli.Cell) {
	peers := n.Pmxcfs.Peers
	var on, off []string
	for _, peer := range peers {
		if peer.Online {
			on = append(on, peer.Name)
		} else {
			off = append(off, peer.Name)
		}
	}

	onText := strings.Join(on, " ")
	if ui.Folds(len(peers)) {
		onText = shortList(on, len(peers))
	}

	offline = cli.Text("-")
	if len(off) > 0 {
		offline = cli.Styled(cli.Bad, ui.nodeList(off, " "))
	}
	return cli.Text(orDash(onText)), offline
}

func yesOrBadCell(ok bool) cli.Cell {
	if ok {
		return cli.Text("yes")
	}
	return cli.Styled(cli.Bad, "no")
}

// peerCells lists the nodes that a link reaches, and those that it does not. They are "?"
// if corosync on the node does not say.
func peerCells(peers status.Peers) (up, down cli.Cell) {
	reached := peers.In("connected")
	missed := peers.In("disconnected")
	all := len(peers)
	if len(reached)+len(missed) == 0 {
		if all == 0 {
			return cli.Text("-"), cli.Text("-")
		}
		return cli.Styled(cli.Dim, "?"), cli.Styled(cli.Dim, "?")
	}

	up, down = cli.Text("-"), cli.Text("-")
	if len(reached) > 0 {
		up = cli.Styled(cli.OK, shortList(reached, all))
	}
	if len(missed) > 0 {
		down = cli.Styled(cli.Bad, shortList(missed, all))
	}
	return up, down
}

// shortList returns the names if they are short, and otherwise how many there are.
func shortList(names []string, of int) string {
	if text := strings.Join(names, " "); len(text) <= 20 {
		return text
	}
	if len(names) == of {
		return fmt.Sprintf("all %d", of)
	}
	return fmt.Sprintf("%d of %d", len(names), of)
}

// showMetrics prints the status as metrics. Its exit code is that of status, and it prints metrics with each of them.
func (o *statusOptions) showMetrics(ctx context.Context) error {
	if o.watch {
		return &usageError{
			errors.New("--watch cannot be used with -o prometheus"),
			howto.Step("Run this command periodically instead, for example from a timer", howto.Tool("status", "-o", "prometheus")),
		}
	}

	o.ui.quiet = true // as with JSON, a program reads the output
	var text bytes.Buffer
	s, err := callCluster(ctx, o.runner, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*status.Status, error) {
		return c.WriteMetrics(ctx, seeds, &text)
	}, nil)

	if _, failed := text.WriteTo(o.ui.Out); failed != nil {
		return fmt.Errorf("failed to write the metrics: %w", failed)
	}
	if err == nil && len(s.Problems) > 0 {
		err = badNews{cli.ExitBad}
	}
	return err
}

func nodesCmd(sh *shared) *cobra.Command {
	o := newQueryOptions(sh)
	return &cobra.Command{
		Use:   "nodes",
		Short: "List the nodes with their ids, votes, state and addresses",
		Example: `  # list all nodes
  clusterctl nodes
  # print only the node names, for use in a script
  clusterctl nodes -o json | jq -r '.nodes[].name'`,
		SuggestFor: []string{"list", "ls"},
		Args:       args(cobra.NoArgs),
		RunE:       o.runNodes,
	}
}

func (o *queryOptions) runNodes(c *cobra.Command, _ []string) error {
	s, err := callCluster(c.Context(), o.runner, briefly((*cluster.Client).Status), nil)
	if err != nil {
		return err
	}
	if s.Quorum.QuoratePartitions > 1 {
		o.ui.warn(s.Problems[0].Code, s.Problems[0].Remedy, "%s", s.Problems[0].Message)
	}
	if err := printNodes(o.ui, s); err != nil {
		return err
	}

	// The list itself comes from corosync.conf. It is a failure only if the nodes are up and none shows the membership.
	var reasons problem.Findings
	for _, p := range s.Problems {
		if p.Code == problem.CodeNotRoot || p.Code == problem.CodeNoAnswer || p.Code.Class() == problem.Unreachable {
			reasons.Report(problem.WarningIf(len(s.Partitions) > 0 || s.Quorum.Known || p.Code.Class() == problem.Unreachable), p)
		}
	}
	if reasons.Err() != nil {
		return reasons.Problems
	}
	if !o.ui.json() {
		o.ui.printProblems(reasons.Problems)
	}
	return nil
}

func printNodes(ui *console, s *status.Status) error {
	if ui.json() {
		return ui.printJSON(nodesDocument{Nodes: s.Nodes})
	}
	t := cli.NewTable("ID", "VOTES", "NODE", "STATE", "ADDRESSES")
	for _, n := range s.Nodes {
		var addrs []string
		for _, l := range n.Links {
			addrs = append(addrs, l.Address)
		}
		t.Row(cli.Text(idText(n.ID)), cli.Text(strconv.Itoa(n.Votes)), cli.Text(n.Name), membershipCell(n), cli.Text(strings.Join(addrs, " ")))
	}
	return t.Render(ui.Streams)
}
