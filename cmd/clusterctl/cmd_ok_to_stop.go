package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

// okToStopDocument is the result of ok-to-stop.
type okToStopDocument struct {
	OK       bool             `json:"ok"`
	Nodes    []string         `json:"nodes"`
	Problems problem.Problems `json:"problems"`
	Basis    string           `json:"basis"`
	Schema   schemaVersion    `json:"schema"`
}

func (a *app) okToStopCmd() *cobra.Command {
	var s cluster.ServiceSpec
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
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, names []string) error {
			if err := checkMigrationFlags(c, s.Migrate, 0); err != nil {
				return err
			}
			s.Nodes = names
			return a.okToStop(c.Context(), s)
		},
	}
	addMigrateFlags(c, &s.Migrate, &s.WithLocalDisks)
	a.addPlacementFlags(c, &s.GuestOptions)
	return a.withAcceptFlag(c)
}

func (a *app) okToStop(ctx context.Context, s cluster.ServiceSpec) error {
	answer, err := callCluster(ctx, a, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.StopAnswer, error) {
		return c.AskToStop(ctx, seeds, s)
	}, nil)
	if err != nil {
		return err
	}
	a.printProblems(answer.Warnings)
	reasons := append(problem.Problems{}, answer.Reasons.WithCommands(a.complete)...)
	switch list := cli.Clean(strings.Join(s.Nodes, ", ")); {
	case a.json():
		err = cli.JSON(a.env.Out, okToStopDocument{OK: len(reasons) == 0, Nodes: s.Nodes, Problems: reasons, Basis: answer.Basis})
	case len(reasons) == 0:
		_, err = fmt.Fprint(a.messages(), "ok to stop: "+list+"\n"+a.streams.Paragraph("", answer.Basis))
	default:
		_, err = fmt.Fprintln(a.messages(), "not ok to stop: "+list)
		a.printProblemSection(a.env.Out, reasons)
	}
	if err == nil && len(reasons) > 0 {
		return badNews{cli.ExitBad}
	}
	return err
}
