package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
)

// prometheusFormat is the value of --output that only status takes.
const prometheusFormat = "prometheus"

// outputFormats returns the values of --output that a command takes.
func outputFormats(c *cobra.Command) []string {
	if commandPath(c) == "status" {
		return []string{"table", "json", prometheusFormat}
	}
	return []string{"table", "json"}
}

// checkOutput refuses a value of --output that the command does not take.
func (a *app) checkOutput(c *cobra.Command) error {
	formats := outputFormats(c)
	switch {
	case slices.Contains(formats, a.output):
		return nil
	case a.output == prometheusFormat:
		return usageText("--output prometheus is only supported by status; use %s", problem.OrList(formats))
	default:
		return usageText("invalid value %q for --output: use %s", a.output, problem.OrList(formats))
	}
}

func completeOutput(c *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	return outputFormats(c), cobra.ShellCompDirectiveNoFileComp
}

// showMetrics prints the status as metrics. Its exit code is that of status, and it prints metrics with each of them.
func (a *app) showMetrics(ctx context.Context, watch bool) error {
	if watch {
		return &usageError{
			errors.New("--watch cannot be used with -o prometheus"),
			howto.Step("Run this command periodically instead, for example from a timer", proposal("status", "-o", "prometheus")),
		}
	}

	a.quiet = true // as with JSON, a program reads the output
	var text bytes.Buffer
	s, err := callCluster(ctx, a, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.Status, error) {
		return c.WriteMetrics(ctx, seeds, &text)
	}, nil)

	if _, failed := text.WriteTo(a.env.Out); failed != nil {
		return fmt.Errorf("failed to write the metrics: %w", failed)
	}
	if err == nil && len(s.Problems) > 0 {
		err = badNews{cli.ExitBad}
	}
	return err
}
