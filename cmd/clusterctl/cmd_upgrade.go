package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

// rollingDocument is the result of upgrade and reboot.
type rollingDocument struct {
	Changed  bool               `json:"changed"`
	Cluster  string             `json:"cluster"`
	Nodes    []string           `json:"nodes"`
	Forecast []upgrade.Forecast `json:"forecast"`
	Plan     *planJSON          `json:"plan,omitempty"` // only with --dry-run
	Schema   schemaVersion      `json:"schema"`
}

// rollingOptions are what upgrade and reboot have in common.
type rollingOptions struct {
	ui     *console
	prompt *prompter
	runner *taskRunner

	spec  upgrade.Spec
	hooks hookFlags
}

func newRollingOptions(sh *shared) *rollingOptions {
	return &rollingOptions{ui: sh.ui, prompt: sh.prompt, runner: sh.runner}
}

func (o *rollingOptions) addTo(sh *shared, c *cobra.Command) *cobra.Command {
	c.Flags().BoolVar(&o.spec.All, "all", false, "apply to all nodes in the cluster")
	c.Flags().DurationVar(&o.spec.HealthyFor, "healthy-for", 15*time.Second,
		"`DURATION` for which the cluster must stay healthy before the next node is processed")
	c.Flags().DurationVar(&o.spec.BootTimeout, "boot-timeout", 30*time.Minute,
		"maximum `DURATION` to wait for a node to reboot, and then for its Ceph daemons to start")
	addPromoteTimeoutFlag(c, &o.spec.PromoteTimeout)
	addOutageFlags(c, &o.spec.NoOutage, &o.spec.Force)
	addMigrateFlags(c, &o.spec.Migrate, &o.spec.WithLocalDisks)
	addParallelFlag(c, &o.spec.Parallel)
	addGuestMoveFlags(sh.target, c, &o.spec.GuestOptions)
	return o.hooks.addTo(c)
}

func upgradeCmd(sh *shared) *cobra.Command {
	o := newRollingOptions(sh)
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

On Proxmox VE, the guests migrate to other nodes and back. With --migrate=false,
those that HA does not manage are shut down for the reboot instead.

If a step fails, the operation pauses and exits with 5. Use clusterctl op resume
to continue, or clusterctl op undo to cancel it.

This command asks for confirmation. Use --yes in scripts.

` + forceHelpFor(risk.Maintain),
		Example: `  # preview the package updates, reboots and migrations
  clusterctl upgrade --dry-run
  # upgrade all nodes
  clusterctl upgrade
  # on Proxmox VE, shut down guest 100 instead of migrating it
  clusterctl upgrade --shutdown 100
  # continue only if your own check passes for $CLUSTERCTL_NODE
  clusterctl upgrade --yes --after-each ./check-database`,
		SuggestFor:        []string{"update", "patch"},
		ValidArgsFunction: sh.target.completeNodes(-1),
		RunE:              o.runUpgrade,
	}
	c.Flags().StringVar(&o.spec.Reboot, "reboot", "auto", "reboot `POLICY` for updated nodes: auto (only if needed), always or never")
	completeValues(c, "reboot", "auto", "always", "never")
	return o.addTo(sh, c)
}

func (o *rollingOptions) runUpgrade(c *cobra.Command, args []string) error {
	if r := o.spec.Reboot; r != "auto" && r != "always" && r != "never" {
		return usageText("invalid --reboot value %q: expected auto, always or never", r)
	}
	if o.spec.Reboot == "never" && !c.Flags().Changed("migrate") {
		o.spec.Migrate = false // no guest would be shut down, and a container restarts when it moves
	}
	o.spec.Nodes, o.spec.All = args, o.spec.All || len(args) == 0
	return o.takeTurns(c, "upgrade", (*cluster.Client).Upgrade)
}

// takeTurns runs upgrade or reboot, and prints which nodes have had their turn.
func (o *rollingOptions) takeTurns(c *cobra.Command, verb string, call changeCall[upgrade.Spec]) error {
	if err := checkMigrationFlags(c, o.spec.Migrate, o.spec.Parallel); err != nil {
		return err
	}
	if o.spec.HealthyFor < 0 {
		return usageText("--healthy-for cannot be negative")
	}
	if o.spec.BootTimeout <= 0 {
		return usageText("--boot-timeout must be greater than 0")
	}
	if err := checkPromoteTimeout(o.spec.PromoteTimeout); err != nil {
		return err
	}
	if err := o.prompt.canAsk(verb); err != nil {
		return err
	}
	o.spec.Hooks = o.hooks.moments()
	hookedCall := withHooks(o.runner, &o.hooks, withRequest(call, o.spec))
	t, err := callCluster(c.Context(), o.runner, hookedCall, func(ctx context.Context, t *cluster.Task) error {
		if len(t.Plan.Steps) == 0 || o.runner.dryRun {
			return nil
		}
		if !o.ui.json() && !o.ui.quiet {
			printForecasts(o.ui.Wrapping(o.ui.Err), foldForecasts(o.ui, t.Forecasts), false)
		}
		title := map[string]string{"upgrade": "Upgrade", "reboot": "Reboot"}[verb]
		return o.prompt.askToContinue(ctx, guestWarning(t.Plan)+fmt.Sprintf("%s %s in cluster %s?", title, nodesText(dueNodes(t)), t.Plan.Cluster))
	})
	switch {
	case err != nil || o.runner.dryRun:
		return err
	case o.ui.json():
		return o.ui.printJSON(rollingDocument{Changed: t.Done, Cluster: t.Plan.Cluster, Nodes: dueNodes(t),
			Forecast: t.Forecasts})
	case !t.Done:
		return o.ui.println("nothing to " + verb)
	}
	past := map[string]string{"upgrade": "upgraded", "reboot": "rebooted"}[verb]
	return o.ui.printf("%s: %s\n", past, cli.Clean(o.ui.nodeList(dueNodes(t), ", ")))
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

// printForecasts says for each node what happens to it.
func printForecasts(w io.Writer, forecasts []upgrade.Forecast, withPackages bool) {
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

func forecastSummary(f upgrade.Forecast) string {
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

func rebootCmd(sh *shared) *cobra.Command {
	o := newRollingOptions(sh)
	return o.addTo(sh, &cobra.Command{
		Use:   "reboot NODE...|--all",
		Short: "Reboot nodes one at a time (rolling reboot)",
		Long: `Reboot nodes one at a time. Each node is first drained (Pacemaker standby or
Proxmox VE maintenance mode) and then rebooted. clusterctl waits for the cluster
to become healthy again before moving on to the next node.

On Proxmox VE, the guests migrate to other nodes and back. With --migrate=false,
those that HA does not manage are shut down for the reboot instead.

If a step fails, the operation pauses and exits with 5. Use clusterctl op resume
to continue, or clusterctl op undo to cancel it.

This command asks for confirmation. Use --yes in scripts.

` + forceHelpFor(risk.Maintain),
		Example: `  # reboot one node
  clusterctl reboot n3
  # reboot all nodes, one at a time
  clusterctl reboot --all`,
		ValidArgsFunction: sh.target.completeNodes(-1),
		RunE:              o.runReboot,
	})
}

func (o *rollingOptions) runReboot(c *cobra.Command, args []string) error {
	if len(args) == 0 && !o.spec.All {
		return usageText("specify the nodes to reboot, or use --all")
	}
	o.spec.Nodes = args
	return o.takeTurns(c, "reboot", (*cluster.Client).Reboot)
}
