package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

// whatifDocument is the result of whatif.
type whatifDocument struct {
	Failures []cluster.FailureOutcome `json:"failures"`
	Schema   schemaVersion            `json:"schema"`
}

const failureForms = `  node NODE...      the nodes crash or hang at the same time
  link N            corosync link N fails on all nodes
  arbiter           the quorum device host fails
  split NODE,NODE   the nodes are cut off from the rest of the cluster`

func (a *app) whatifCmd() *cobra.Command {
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
		ValidArgsFunction: a.completeFailure,
		RunE: func(c *cobra.Command, words []string) error {
			spec := cluster.FailureSpec{Failure: words}
			if err := spec.Check(); err != nil {
				return usage(c, err)
			}
			return a.whatif(c.Context(), spec)
		},
	}
	return a.withAcceptFlag(a.withFenceTestFlag(c))
}

func (a *app) completeFailure(c *cobra.Command, words []string, begun string) ([]string, cobra.ShellCompDirective) {
	switch {
	case len(words) == 0 && c.Name() == "whatif":
		return []string{"node", "power", "link", "arbiter", "split"}, cobra.ShellCompDirectiveNoFileComp
	case len(words) == 0:
		return []string{"node", "link", "arbiter", "split"}, cobra.ShellCompDirectiveNoFileComp
	case words[0] == "node" || words[0] == "power" || words[0] == "split" && len(words) == 1:
		return a.completeNodes(-1)(c, words[1:], begun)
	}
	return nil, cobra.ShellCompDirectiveNoFileComp
}

func (a *app) whatif(ctx context.Context, spec cluster.FailureSpec) error {
	f, err := callCluster(ctx, a, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.FailureForecast, error) {
		return c.WhatIf(ctx, seeds, spec)
	}, nil)
	if err != nil {
		return err
	}
	if a.json() {
		err = cli.JSON(a.env.Out, whatifDocument{Failures: f.Outcomes})
	} else {
		err = a.printFailures(f)
	}
	if err == nil && slices.ContainsFunc(f.Outcomes, func(o cluster.FailureOutcome) bool { return !o.Survived && !o.Accepted }) {
		return badNews{cli.ExitBad}
	}
	return err
}

// printFailures prints the table, and below it the reasons and remedies, which would not fit in.
func (a *app) printFailures(f *cluster.FailureForecast) error {
	table := cli.NewTable("FAILURE", "SURVIVED", "QUORUM", "FENCED", "MOVES", "STOPS", "TIME")
	nodes := func(list string) cli.Cell { return cli.Text(a.nodeList(strings.Split(list, ", "), ", ")) }
	var weaknesses problem.Problems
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
			weaknesses = append(weaknesses, problem.Problem{Severity: severity, Message: message}.With(r.Steps))
		}
	}
	if err := table.Render(a.streams); err != nil {
		return err
	}
	if f.Basis != "" {
		fmt.Fprint(a.env.Out, "\n"+a.streams.Paragraph("", f.Basis))
	}
	a.printProblemSection(a.env.Out, weaknesses)
	return nil
}
