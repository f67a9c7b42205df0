package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"clusterctl/cluster"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

func (a *app) prepareCmd() *cobra.Command {
	var links []string
	c := &cobra.Command{
		Use:   "prepare NODE...",
		Short: "Install corosync on machines and open its ports",
		Long: `Make machines fit to be nodes of a cluster, all at once. corosync is installed
with the machine's package manager: apt, dnf or zypper. If a firewall is active,
it lets corosync's packets from the cluster's networks through. What is there
already is left as it is.

It also warns of clocks that are not synchronized, and of what an earlier
cluster has left.

If a machine cannot download the packages, nothing is installed on any. What was
installed stays if a later step fails. Ports that were opened are closed again.

` + nodeHelp,
		Example: `  # install corosync on three new machines
  clusterctl prepare n1 n2 n3 --link 10.0.0.0/24
  # see what they lack
  clusterctl prepare n1 n2 n3 --dry-run
  # the same as the first step of create
  clusterctl create prod n1 n2 n3 --link 10.0.0.0/24 --prepare`,
		SuggestFor: []string{"install", "bootstrap"},
		Args:       args(cobra.MinimumNArgs(1)),
		RunE: func(c *cobra.Command, args []string) error {
			if a.host != "" || a.cluster != "" {
				return usageText("prepare needs no cluster, only machines: leave out --host and --cluster")
			}
			s := cluster.PrepareSpec{}
			var ps, lps problem.Problems
			s.Nodes, ps = parseNodes(args)
			s.Links, lps = cluster.ParseLinks(links)
			if ps = append(append(ps, lps...), checkAddresses(s.Nodes)...); len(ps) > 0 {
				return ps
			}
			return a.prepareMachines(c.Context(), s)
		},
	}
	c.Flags().StringArrayVar(&links, "link", nil, linkFlagUsage)
	return c
}

// addPrepareFlag adds the flag by which a command prepares the machines first.
func addPrepareFlag(f *pflag.FlagSet, prepare *bool) {
	f.BoolVar(prepare, "prepare", false, "first install what is missing and open the ports: see clusterctl prepare")
}

func (a *app) prepareMachines(ctx context.Context, s cluster.PrepareSpec) error {
	ctx, cancel := a.context(ctx)
	defer cancel()
	conn, err := a.connector(ctx)
	if err != nil {
		return err
	}
	p := a.progress()
	t, err := a.client(conn, p, nil).Prepare(ctx, s)
	p.Close()
	if err != nil || a.dryRun {
		return err
	}
	names := cluster.NodeNames(s.Nodes)
	if a.json() {
		return cli.JSON(a.env.Out, prepareDocument{Nodes: names, Changed: t.Done, Warnings: t.Plan.Notes.WithCommands(a.complete)})
	}
	text := "nothing to change: all that a node needs is there on %s\n"
	if t.Done {
		text = "all that a node needs is there now on %s\n"
	}
	_, err = fmt.Fprintf(a.messages(), text, problem.AndList(names))
	return err
}
