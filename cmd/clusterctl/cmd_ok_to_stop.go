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
		Short: "Ask whether the cluster can do without these nodes",
		Long: `Exit with 0 if the nodes may go down together now, and with 3 and the reasons if
not. The others must keep quorum, nothing may be fenced, every resource and
guest must have somewhere to go, and Ceph must agree. What cannot be found out
counts as a no. It changes nothing and takes no lock, so ask for one node at a
time.`,
		Example: `  # before you pull the plug of n3
  clusterctl ok-to-stop n3
  # for a script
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
