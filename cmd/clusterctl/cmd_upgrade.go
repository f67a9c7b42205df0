package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

// rollingDocument is the result of upgrade and reboot.
type rollingDocument struct {
	Changed  bool                   `json:"changed"`
	Cluster  string                 `json:"cluster"`
	Nodes    []string               `json:"nodes"`
	Forecast []cluster.NodeForecast `json:"forecast"`
	Plan     *planJSON              `json:"plan,omitempty"` // only with --dry-run
	Schema   schemaVersion          `json:"schema"`
}

// rollingFlags are what upgrade and reboot have in common.
type rollingFlags struct {
	spec  cluster.RollingSpec
	hooks hookFlags
}

func (f *rollingFlags) addTo(a *app, c *cobra.Command) *cobra.Command {
	c.Flags().BoolVar(&f.spec.All, "all", false, "apply to all nodes in the cluster")
	c.Flags().DurationVar(&f.spec.HealthyFor, "healthy-for", 15*time.Second,
		"`DURATION` for which the cluster must stay healthy before the next node is processed")
	c.Flags().DurationVar(&f.spec.BootTimeout, "boot-timeout", 30*time.Minute,
		"maximum `DURATION` to wait for a node to reboot, and then for its Ceph daemons to start")
	addPromoteTimeoutFlag(c, &f.spec.PromoteTimeout)
	a.addOutageFlags(c, &f.spec.NoOutage, &f.spec.Force)
	addMigrateFlags(c, &f.spec.Migrate, &f.spec.WithLocalDisks)
	addParallelFlag(c, &f.spec.Parallel)
	a.addGuestFlags(c, &f.spec.GuestOptions)
	return f.hooks.addTo(c)
}

func (a *app) upgradeCmd() *cobra.Command {
	var f rollingFlags
	c := &cobra.Command{
		Use:   "upgrade [NODE...]",
		Short: "Update packages and reboot, one node at a time",
		Long: `Perform a rolling upgrade of the given nodes, or of all nodes, using apt, dnf or
zypper. Each node is drained (Pacemaker standby or Proxmox VE maintenance mode),
updated, and rebooted if necessary. clusterctl waits for the cluster to become
healthy again before moving on to the next node.

Nodes with no updates are skipped, and locally modified configuration files are
kept. Upgrades to a new release of the distribution, Proxmox VE or Ceph are
refused. --dry-run refreshes the package lists, but makes no other changes.

On Proxmox VE, guests that are not managed by HA are shut down for a reboot. Use
--migrate to move them to other nodes instead.

If a step fails, the operation pauses and exits with 5. Use clusterctl op resume
to continue, or clusterctl op undo to cancel it.

This command asks for confirmation. Use --yes in scripts.

` + forceSuccessorHelp,
		Example: `  # preview the package updates, reboots and migrations
  clusterctl upgrade --dry-run
  # upgrade all nodes
  clusterctl upgrade
  # on Proxmox VE, migrate guests instead of shutting them down
  clusterctl upgrade --migrate
  # continue only if your own check passes for $CLUSTERCTL_NODE
  clusterctl upgrade --yes --after-each ./check-database`,
		SuggestFor:        []string{"update", "patch"},
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, args []string) error {
			if r := f.spec.Reboot; r != "auto" && r != "always" && r != "never" {
				return usageText("invalid --reboot value %q: expected auto, always or never", r)
			}
			f.spec.Nodes, f.spec.All = args, f.spec.All || len(args) == 0
			return a.takeTurns(c, "upgrade", &f, (*cluster.Client).Upgrade)
		},
	}
	c.Flags().StringVar(&f.spec.Reboot, "reboot", "auto", "reboot `POLICY` for updated nodes: auto (only if needed), always or never")
	_ = c.RegisterFlagCompletionFunc("reboot",
		cobra.FixedCompletions([]string{"auto", "always", "never"}, cobra.ShellCompDirectiveNoFileComp))
	return f.addTo(a, c)
}

// takeTurns runs upgrade or reboot, and prints which nodes have had their turn.
func (a *app) takeTurns(c *cobra.Command, verb string, f *rollingFlags, call changeCall[cluster.RollingSpec]) error {
	if err := checkMigrationFlags(c, f.spec.Migrate, f.spec.Parallel); err != nil {
		return err
	}
	if f.spec.HealthyFor < 0 {
		return usageText("--healthy-for cannot be negative")
	}
	if f.spec.BootTimeout <= 0 {
		return usageText("--boot-timeout must be greater than 0")
	}
	if err := checkPromoteTimeout(f.spec.PromoteTimeout); err != nil {
		return err
	}
	if err := a.canAsk(verb); err != nil {
		return err
	}
	f.spec.Hooks = f.hooks.moments()
	t, err := callCluster(c.Context(), a, withHooks(a, &f.hooks, withRequest(call, f.spec)), func(ctx context.Context, t *cluster.Task) error {
		if len(t.Plan.Steps) == 0 || a.dryRun {
			return nil
		}
		if !a.json() && !a.quiet {
			printForecasts(a.streams.Wrapping(a.streams.Err), a.foldForecasts(t.Forecasts), false)
		}
		title := map[string]string{"upgrade": "Upgrade", "reboot": "Reboot"}[verb]
		return a.askToContinue(ctx, guestWarning(t.Plan)+fmt.Sprintf("%s %s in cluster %s?", title, nodesText(dueNodes(t)), t.Plan.Cluster))
	})
	switch {
	case err != nil || a.dryRun:
		return err
	case a.json():
		return cli.JSON(a.env.Out, rollingDocument{Changed: t.Done, Cluster: t.Plan.Cluster, Nodes: dueNodes(t),
			Forecast: t.Forecasts})
	case !t.Done:
		_, err = fmt.Fprintln(a.messages(), "nothing to "+verb)
	default:
		past := map[string]string{"upgrade": "upgraded", "reboot": "rebooted"}[verb]
		_, err = fmt.Fprintf(a.messages(), "%s: %s\n", past, cli.Clean(a.nodeList(dueNodes(t), ", ")))
	}
	return err
}

// dueNodes returns the nodes that are not skipped, in the order of their turns.
func dueNodes(t *cluster.Task) []string {
	names := []string{}
	for _, f := range t.Forecasts {
		if !f.Skipped {
			names = append(names, f.Node)
		}
	}
	return names
}

// printTask prints what a task would do, for --dry-run.
func (a *app) printTask(t *cluster.Task) error {
	switch {
	case t.Forecasts == nil:
	case a.json():
		return cli.JSON(a.streams.Out,
			rollingDocument{Cluster: t.Plan.Cluster, Nodes: dueNodes(t), Forecast: t.Forecasts, Plan: a.planJSON(t.Plan)})
	default:
		printForecasts(a.messages(), a.foldForecasts(t.Forecasts), true)
		fmt.Fprintln(a.streams.Out)
	}
	return a.printPlan(t.Plan)
}

// printForecasts says for each node what happens to it.
func printForecasts(w io.Writer, forecasts []cluster.NodeForecast, withPackages bool) {
	line := func(format string, args ...any) { fmt.Fprintln(w, cli.Clean(fmt.Sprintf(format, args...))) }
	for _, f := range forecasts {
		line("%s: %s", f.Node, forecastSummary(f))
		for _, p := range f.Packages {
			switch {
			case p.To == "":
				line("  %s: will be removed", p.Name)
			case withPackages && p.From != "":
				line("  %s: %s -> %s", p.Name, p.From, p.To)
			case withPackages:
				line("  %s: %s", p.Name, p.To)
			}
		}
	}
}

func forecastSummary(f cluster.NodeForecast) string {
	reboot := map[string]string{"always": "reboot", "auto": "reboot if needed", "never": "no reboot"}[f.Reboot]
	withheld := ""
	if len(f.Withheld) > 0 {
		withheld = "; " + problem.CountOf(len(f.Withheld), "update") + " held back"
	}
	switch {
	case f.Skipped && withheld != "":
		return "nothing to install" + withheld
	case f.Skipped:
		return "no updates"
	case len(f.Packages) == 0:
		return reboot
	}
	return problem.CountOf(len(f.Packages), "package") + ", " + reboot + withheld
}
