package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/assess/whatif"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/editfile"
)

// whatifDocument is the result of whatif.
type whatifDocument struct {
	Failures []whatif.Outcome `json:"failures"`
	Schema   schemaVersion    `json:"schema"`
}

const failureForms = `  node NODE...      the nodes crash or hang at the same time
  link N            corosync link N fails on all nodes
  arbiter           the quorum device host fails
  split NODE,NODE   the nodes are cut off from the rest of the cluster`

func whatifCmd(sh *shared) *cobra.Command {
	o := newQueryOptions(sh)
	c := &cobra.Command{
		Use:   "whatif [FAILURE]",
		Short: "Predict which failures the cluster can survive",
		Long: `Predict the effect of a failure: which nodes would keep quorum, which would be
fenced or reset, which resources and guests would move or stop and why, and
roughly how long recovery would take.

By default, every single failure is analyzed: each node, each link, each NIC
shared by several links, and the arbiter. A power loss is listed only if its
outcome differs from that of a crash. To analyze a specific failure, specify
FAILURE as one of:

` + failureForms + `
  power NODE...     the nodes and their BMCs lose power

This command makes no changes. It tests the login to each fence device, but does
not power anything on or off.

Exits with 0 if the cluster would survive every failure that is not covered by
--accept, and 3 if it would not or if the outcome is unknown.`,
		Example: `  # analyze every single failure
  clusterctl whatif
  # predict the effect of a rack losing power
  clusterctl whatif power n1 n2
  # in a cron job, accept that app is deliberately pinned to one node
  clusterctl whatif --accept resource:app
  # predict the effect of losing the connection between two sites
  clusterctl whatif split n1,n2`,
		Args:              args(cobra.ArbitraryArgs),
		ValidArgsFunction: sh.target.completeFailure,
		RunE:              o.runWhatIf,
	}
	return sh.runner.withFenceTestFlag(c)
}

func (o *queryOptions) runWhatIf(c *cobra.Command, words []string) error {
	if _, err := whatif.ParseRequest(words); err != nil {
		return usage(c, err)
	}

	f, err := callCluster(c.Context(), o.runner, withRequest((*cluster.Client).WhatIf, words), nil)
	if err != nil {
		return err
	}
	if o.ui.json() {
		err = o.ui.printJSON(whatifDocument{Failures: f.Outcomes})
	} else {
		err = printFailures(o.ui, f)
	}
	return badNewsIf(slices.ContainsFunc(f.Outcomes, func(r whatif.Outcome) bool { return !r.Survived && !r.Accepted }), err)
}

// printFailures prints the table, and below it the reasons and remedies, which would not fit in.
func printFailures(ui *console, f *cluster.FailureForecast) error {
	table := cli.NewTable("FAILURE", "SURVIVED", "QUORUM", "FENCED", "MOVES", "STOPS", "TIME")
	nodes := func(list string) cli.Cell { return cli.Text(ui.nodeList(strings.Split(list, ", "), ", ")) }
	var weaknesses problem.Findings
	for _, r := range f.Rows {
		style, severity := cli.Bad, problem.Error
		if r.Survived == "yes" {
			style, severity = cli.OK, problem.Warning
		}
		if r.Accepted {
			style, r.Survived, r.Reasons = cli.Warn, r.Survived+", accepted", nil
		}
		table.Row(cli.Text(r.Failure), cli.Styled(style, r.Survived), nodes(r.Quorum), nodes(r.Fenced),
			cli.Text(orDash(firstOf(r.Moves, 3))), cli.Text(orDash(firstOf(r.Stops, 3))), cli.Text(r.Time))
		if len(r.Reasons) > 0 {
			message := fmt.Sprintf("%s: %s", r.Failure, strings.Join(r.Reasons, "; "))
			weaknesses.Report(severity, problem.Problem{Message: message}.With(r.Steps))
		}
	}
	if err := table.Render(ui.Streams); err != nil {
		return err
	}
	if f.Basis != "" {
		fmt.Fprint(ui.Out, "\n"+ui.Paragraph("", f.Basis))
	}
	ui.printProblemSection(ui.Out, weaknesses.Problems)
	return nil
}

// drillDocument is the result of drill.
type drillDocument struct {
	Drill  *cluster.DrillResult `json:"drill"`
	Schema schemaVersion        `json:"schema"`
}

type drillOptions struct {
	ui     *console
	prompt *prompter
	runner *taskRunner
	spec   cluster.DrillSpec
	file   string
}

func drillCmd(sh *shared) *cobra.Command {
	o := &drillOptions{ui: sh.ui, prompt: sh.prompt, runner: sh.runner}
	c := &cobra.Command{
		Use:   "drill FAILURE",
		Short: "Test failover by causing a temporary failure",
		Long: `Test failover by causing a temporary failure, and compare the outcome with the
forecast from clusterctl whatif. FAILURE is one of:

` + failureForms + `

To cause the failure, drill blocks cluster traffic with nftables; SSH is not
affected. An isolated node keeps running until it is fenced. If fencing is
configured, the node will actually be fenced.

drill shows the forecast and asks for confirmation (use --yes in scripts). It
refuses to run if the cluster is unhealthy or might not survive the failure.

Traffic is unblocked automatically after the time set with --for, even if
clusterctl is killed. drill then waits for the nodes to rejoin, starts any
cluster services that are not enabled at boot, and prints the forecast and the
observed outcome side by side.

Exits with 0 if the outcome matched the forecast, and 3 otherwise.`,
		Example: `  # test that the cluster survives the loss of link 0
  clusterctl drill link 0 --for 20s
  # test that n3 is fenced, and write a report for an audit
  clusterctl drill node n3 --report failover.html`,
		Args:              args(cobra.MinimumNArgs(1)),
		ValidArgsFunction: sh.target.completeFailure,
		RunE:              o.run,
	}
	c.Flags().DurationVar(&o.spec.For, "for", time.Minute, "`DURATION` of the failure")
	c.Flags().StringVar(&o.file, "report", "", "write an HTML report of the result to `FILE`")
	return sh.runner.withFenceTestFlag(c)
}

func (o *drillOptions) run(c *cobra.Command, words []string) error {
	o.spec.Failure = words
	if err := o.spec.Check(); err != nil {
		return usage(c, err)
	}
	if o.spec.For == 0 {
		return usageText("--for must be greater than 0")
	}
	if c.Flags().Changed("report") && (o.file == "" || o.file == "-") {
		return usageText("--report requires a file name")
	}

	if err := o.prompt.canAsk("drill"); err != nil {
		return err
	}
	if o.file != "" {
		if err := editfile.CheckWritable(o.file); err != nil { // before a node is fenced
			return fmt.Errorf("cannot write %s: %w", o.file, err)
		}
	}
	question := func(t *cluster.Task) string { return "This will " + cli.Clean(t.Plan.Steps[0].What) + ". Continue?" }
	r, err := callCluster(c.Context(), o.runner, withRequest((*cluster.Client).Drill, o.spec), o.prompt.asking(question))
	if err != nil {
		return outcomeError{err} // a node may have been fenced
	}
	if r == nil {
		return nil
	}
	if err := printDrill(o.ui, r); err != nil {
		return err
	}
	if o.file != "" {
		kept, err := writePage(o.file, r.HTML)
		if err != nil {
			return fmt.Errorf("cannot write %s: %w", o.file, err)
		}
		o.ui.printKept(kept)
	}
	return badNewsIf(!r.AsForecast, nil)
}

func printDrill(ui *console, r *cluster.DrillResult) error {
	if ui.json() {
		return ui.printJSON(drillDocument{Drill: r})
	}
	table := cli.NewTable("SUBJECT", "FORECAST", "OBSERVED")
	var differing []string
	for _, l := range r.Lines {
		observed := cli.Text(l.Observed)
		if l.Differs {
			observed, differing = cli.Styled(cli.Bad, l.Observed), append(differing, l.Subject)
		}
		table.Row(cli.Text(l.Subject), cli.Text(l.Forecast), observed)
	}
	if err := table.Render(ui.Streams); err != nil {
		return err
	}
	ui.printProblemSection(ui.Out, r.Problems)
	verdict := "the outcome matched the forecast"
	if !r.AsForecast {
		verdict = "the outcome differed from the forecast for: " + strings.Join(differing, ", ")
	}
	return ui.println("\n" + verdict)
}

// okToStopDocument is the result of ok-to-stop.
type okToStopDocument struct {
	OK       bool             `json:"ok"`
	Nodes    []string         `json:"nodes"`
	Problems problem.Problems `json:"problems"`
	Basis    string           `json:"basis"`
	Schema   schemaVersion    `json:"schema"`
}

type okToStopOptions struct {
	ui     *console
	runner *taskRunner
	spec   planner.ServiceSpec
}

func okToStopCmd(sh *shared) *cobra.Command {
	o := &okToStopOptions{ui: sh.ui, runner: sh.runner}
	c := &cobra.Command{
		Use:   "ok-to-stop NODE...",
		Short: "Check whether nodes can be stopped safely",
		Long: `Check whether the given nodes can all be stopped safely right now. They can be
stopped if the remaining nodes keep quorum, no node would be fenced, every
resource and guest can run elsewhere, and Ceph does not object. If any of this
cannot be determined, the answer is no.

This command makes no changes and does not lock the cluster, so do not run it in
parallel for different nodes: each answer assumes that the others stay up.

Exits with 0 if the nodes can be stopped. Otherwise it prints the reasons and
exits with 3.`,
		Example: `  # check before powering off n3
  clusterctl ok-to-stop n3
  # get the result as JSON for a script
  clusterctl ok-to-stop n3 -o json`,
		Args:              args(cobra.MinimumNArgs(1)),
		ValidArgsFunction: sh.target.completeNodes(-1),
		RunE:              o.run,
	}
	c.Flags().BoolVar(&o.spec.Migrate, "migrate", false, "assume that Proxmox VE guests are migrated first, as drain and reboot do")
	addLocalDisksFlag(c, &o.spec.WithLocalDisks)
	addPlacementFlags(sh.target, c, &o.spec.GuestOptions)
	return c
}

func (o *okToStopOptions) run(c *cobra.Command, names []string) error {
	if err := checkMigrationFlags(c, o.spec.Migrate, 0); err != nil {
		return err
	}
	o.spec.Nodes = names

	answer, err := callCluster(c.Context(), o.runner, withRequest((*cluster.Client).AskToStop, o.spec), nil)
	if err != nil {
		return err
	}
	o.ui.printProblems(answer.Warnings)
	reasons := append(problem.Problems{}, answer.Reasons.WithCommands(o.ui.complete)...)
	switch list := cli.Clean(strings.Join(o.spec.Nodes, ", ")); {
	case o.ui.json():
		err = o.ui.printJSON(okToStopDocument{OK: len(reasons) == 0, Nodes: o.spec.Nodes, Problems: reasons, Basis: answer.Basis})
	case len(reasons) == 0:
		_, err = fmt.Fprint(o.ui.messages(), "ok to stop: "+list+"\n"+o.ui.Paragraph("", answer.Basis))
	default:
		_, err = fmt.Fprintln(o.ui.messages(), "not ok to stop: "+list)
		o.ui.printProblemSection(o.ui.Out, reasons)
	}
	return badNewsIf(len(reasons) > 0, err)
}
