package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/internal/editfile"
)

// drillDocument is the result of drill.
type drillDocument struct {
	Drill  *cluster.DrillResult `json:"drill"`
	Schema schemaVersion        `json:"schema"`
}

func (a *app) drillCmd() *cobra.Command {
	var spec cluster.DrillSpec
	var file string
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
		ValidArgsFunction: a.completeFailure,
		RunE: func(c *cobra.Command, words []string) error {
			spec.Failure = words
			if err := spec.Check(); err != nil {
				return usage(c, err)
			}
			if spec.For == 0 {
				return usageText("--for must be greater than 0")
			}
			if c.Flags().Changed("report") && (file == "" || file == "-") {
				return usageText("--report requires a file name")
			}
			return a.drill(c.Context(), spec, file)
		},
	}
	c.Flags().DurationVar(&spec.For, "for", time.Minute, "`DURATION` of the failure")
	c.Flags().StringVar(&file, "report", "", "write an HTML report of the result to `FILE`")
	return a.withAcceptFlag(a.withFenceTestFlag(c))
}

func (a *app) drill(ctx context.Context, spec cluster.DrillSpec, file string) error {
	if err := a.canAsk("drill"); err != nil {
		return err
	}
	if file != "" {
		if err := editfile.CheckWritable(file); err != nil { // before a node is fenced
			return fmt.Errorf("cannot write %s: %w", file, err)
		}
	}
	r, err := callCluster(ctx, a, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.DrillResult, error) {
		return c.Drill(ctx, seeds, spec)
	}, a.asking(func(t *cluster.Task) string { return "This will " + cli.Clean(t.Plan.Steps[0].What) + ". Continue?" }))
	if err != nil {
		return outcomeError{err} // a node may have been fenced
	}
	if r == nil {
		return nil
	}
	if err := a.printDrill(r); err != nil {
		return err
	}
	if file != "" {
		kept, err := writePage(file, r.HTML)
		if err != nil {
			return fmt.Errorf("cannot write %s: %w", file, err)
		}
		a.printKept(kept)
	}
	if !r.AsForecast {
		return badNews{cli.ExitBad}
	}
	return nil
}

func (a *app) printDrill(r *cluster.DrillResult) error {
	if a.json() {
		return cli.JSON(a.env.Out, drillDocument{Drill: r})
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
	if err := table.Render(a.streams); err != nil {
		return err
	}
	a.printProblemSection(a.env.Out, r.Problems)
	verdict := "the outcome matched the forecast"
	if !r.AsForecast {
		verdict = "the outcome differed from the forecast for: " + strings.Join(differing, ", ")
	}
	_, err := fmt.Fprintln(a.messages(), "\n"+verdict)
	return err
}
