package main

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"clusterctl/cluster"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/problem"
)

type prepareOptions struct {
	ui     *console
	target *clusterTarget
	runner *taskRunner
	links  []string
}

func prepareCmd(sh *shared) *cobra.Command {
	o := &prepareOptions{ui: sh.ui, target: sh.target, runner: sh.runner}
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
		RunE:       o.run,
	}
	c.Flags().StringArrayVar(&o.links, "link", nil, linkFlagUsage)
	return c
}

func (o *prepareOptions) run(c *cobra.Command, args []string) error {
	if o.target.isNamed() {
		return usageText("--host and --cluster cannot be used with prepare; specify the machines as arguments")
	}
	s := cluster.PrepareSpec{}
	var ps, lps problem.Problems
	s.Nodes, ps = parseNodes(args)
	s.Links, lps = machine.ParseLinks(o.links)
	if ps = append(append(ps, lps...), checkAddresses(s.Nodes)...); len(ps) > 0 {
		return ps
	}

	t, err := callMachines(c.Context(), o.runner, (*cluster.Client).Prepare, s, nil)
	if err != nil || o.runner.dryRun {
		return err
	}
	names := machine.NodeNames(s.Nodes)
	if o.ui.json() {
		return o.ui.printJSON(prepareDocument{Nodes: names, Changed: t.Done, Warnings: t.Plan.Notes.WithCommands(o.ui.complete)})
	}
	text := "nothing to change: no preparation is needed on %s\n"
	if t.Done {
		text = "prepared %s for use in a cluster\n"
	}
	return o.ui.printf(text, problem.AndList(names))
}

// addPrepareFlag adds the flag by which a command prepares the machines first.
func (runner *taskRunner) addPrepareFlag(f *pflag.FlagSet) {
	f.BoolVar(&runner.prepares, "prepare", false, "install missing packages and open firewall ports first (see clusterctl prepare)")
}
