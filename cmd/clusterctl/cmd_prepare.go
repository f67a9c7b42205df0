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
		Short: "Install corosync and open its firewall ports",
		Long: `Prepare machines to become cluster nodes. All machines are prepared in parallel:
corosync is installed with apt, dnf or zypper, and any active firewall is
configured to allow corosync traffic from the cluster networks. Anything that is
already set up is left unchanged.

The command also warns about unsynchronized clocks and files left over from a
previous cluster.

If any machine cannot download the packages, nothing is installed anywhere. If a
later step fails, the firewall ports are closed again, but installed packages
are kept.

` + nodeHelp,
		Example: `  # install corosync on three new machines
  clusterctl prepare n1 n2 n3 --link 10.0.0.0/24
  # preview what would be installed
  clusterctl prepare n1 n2 n3 --dry-run
  # prepare the machines as part of creating a cluster
  clusterctl create prod n1 n2 n3 --link 10.0.0.0/24 --prepare`,
		SuggestFor: []string{"install", "bootstrap"},
		Args:       args(cobra.MinimumNArgs(1)),
		RunE: func(c *cobra.Command, args []string) error {
			if a.host != "" || a.cluster != "" {
				return usageText("--host and --cluster cannot be used with prepare; specify the machines as arguments")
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
	f.BoolVar(prepare, "prepare", false, "install missing packages and open firewall ports first (see clusterctl prepare)")
}

func (a *app) prepareMachines(ctx context.Context, s cluster.PrepareSpec) error {
	ctx, cancel := a.commandContext(ctx)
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
	text := "nothing to change: no preparation is needed on %s\n"
	if t.Done {
		text = "prepared %s for use in a cluster\n"
	}
	_, err = fmt.Fprintf(a.messages(), text, problem.AndList(names))
	return err
}
