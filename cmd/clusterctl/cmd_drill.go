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
		Short: "Make a failure happen, and compare with the forecast",
		Long: `Make one failure happen for a while: a failover test. FAILURE is one of:

` + failureForms + `

The nodes drop the cluster's packets with nftables; SSH stays open. A node that
is cut off keeps running until it is fenced; a cluster with fencing does that
for real.

drill shows the forecast, and asks. It refuses a cluster that is not healthy,
and a failure that it may not survive. The nodes end the fault by themselves,
even if clusterctl is killed. Then drill waits for the nodes, starts what does
not start at boot, and prints forecast and observation side by side.

Exit code 0: all went as forecast. 3: it did not.`,
		Example: `  # does the second link carry the cluster?
  clusterctl drill link 0 --for 20s
  # get n3 fenced, with a page for the auditor
  clusterctl drill node n3 --report failover.html`,
		Args:              args(cobra.MinimumNArgs(1)),
		ValidArgsFunction: a.completeFailure,
		RunE: func(c *cobra.Command, words []string) error {
			spec.Failure = words
			if err := spec.Check(); err != nil {
				return usage(c, err)
			}
			if spec.For == 0 || c.Flags().Changed("report") && (file == "" || file == "-") {
				return usageText("--for needs a time above 0, and --report the name of a file")
			}
			return a.drill(c.Context(), spec, file)
		},
	}
	c.Flags().DurationVar(&spec.For, "for", time.Minute, "how long the fault lasts")
	c.Flags().StringVar(&file, "report", "", "also write the result to this `file`, as an HTML page")
	return a.withAcceptFlag(a.withFenceTestFlag(c))
}

func (a *app) drill(ctx context.Context, spec cluster.DrillSpec, file string) error {
	if err := a.canAsk("drill"); err != nil {
		return err
	}
	if file != "" {
		if err := editfile.CheckWritable(file); err != nil { // before a node is fenced
			return fmt.Errorf("write %s: %w", file, err)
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
			return fmt.Errorf("write %s: %w", file, err)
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
	verdict := "the drill went as forecast"
	if !r.AsForecast {
		verdict = "the drill differs from the forecast: " + strings.Join(differing, ", ")
	}
	_, err := fmt.Fprintln(a.messages(), "\n"+verdict)
	return err
}
