package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node/risk"
	"clusterctl/internal/cli"
	"clusterctl/internal/text"
)

type drainOptions struct {
	ui     *console
	prompt *prompter
	runner *taskRunner
	spec   planner.ServiceSpec
}

func newDrainOptions(sh *shared) *drainOptions {
	return &drainOptions{ui: sh.ui, prompt: sh.prompt, runner: sh.runner}
}

func drainCmd(sh *shared) *cobra.Command {
	o := newDrainOptions(sh)
	c := &cobra.Command{
		Use:   "drain NODE...",
		Short: "Move resources and guests off nodes for maintenance",
		Long: `Move all work off the given nodes to prepare them for maintenance. With
Pacemaker, the nodes are put in standby. On Proxmox VE, they are put in
maintenance mode and their running guests are migrated: VMs are live-migrated,
and containers are restarted on the target node.

Drained nodes remain cluster members and keep their votes. They stay drained,
even after a reboot, until you run clusterctl undrain.

If a resource or guest cannot be moved and would be stopped, the command needs
your consent. It prints the words to give to --accept in scripts.

With --offline, the command recovers the guests of a Proxmox VE node that has
failed. Guests outside HA move to nodes that have their disks, and those with
onboot are started. The node must be powered off, and the cluster must have
quorum. The command always asks for confirmation, and refuses if the node
responds. Guests that have only a replica elsewhere need --from-replica, because
they lose all changes made since the last replication.

` + forceHelpFor(risk.Drain),
		Example: `  # preview where resources and guests would move
  clusterctl drain n2 --dry-run
  # drain a node, including guests with local disks
  clusterctl drain n2 --with-local-disks
  # recover the guests of a Proxmox VE node that has failed
  clusterctl drain n2 --offline`,
		Args:              args(cobra.MinimumNArgs(1)),
		ValidArgsFunction: sh.target.completeNodes(-1),
		RunE:              o.runDrain,
	}
	addOutageFlags(c, &o.spec.NoOutage, &o.spec.Force)
	addImpliedMigrateFlag(c)
	addLocalDisksFlag(c, &o.spec.WithLocalDisks)
	addParallelFlag(c, &o.spec.Parallel)
	addGuestMoveFlags(sh.target, c, &o.spec.GuestOptions)
	addStoppedFlag(c, &o.spec.GuestOptions)
	c.Flags().BoolVar(&o.spec.Offline, "offline", false, "recover the guests of a node that has failed and is powered off")
	c.Flags().BoolVar(&o.spec.FromReplica, "from-replica", false, "with --offline, also recover guests from their replicas, losing later changes")
	return c
}

func (o *drainOptions) runDrain(c *cobra.Command, names []string) error {
	o.spec.Nodes = names
	switch {
	case o.spec.Offline:
		return o.runOffline(c)
	case o.spec.FromReplica:
		return usageText("--from-replica requires --offline")
	}
	return o.changeDrain(c, "drain", (*cluster.Client).Drain)
}

// changeDrain runs drain or undrain, and prints the nodes.
func (o *drainOptions) changeDrain(c *cobra.Command, verb string, call changeCall[planner.ServiceSpec]) error {
	if err := checkMigrationFlags(c, true, o.spec.Parallel); err != nil {
		return err
	}
	t, err := callCluster(c.Context(), o.runner, withRequest(call, o.spec), nil)
	if err != nil || o.runner.dryRun {
		return err
	}
	changed := t.Plan.ChangedNodes()
	names := slices.DeleteFunc(t.View.Named(o.spec.Nodes), func(name string) bool { return !slices.Contains(changed, name) })
	switch {
	case o.ui.json():
		return o.ui.printJSON(nodesChangeDocument{Cluster: t.Plan.Cluster, Nodes: names, Changed: t.Done})
	case !t.Done:
		return o.ui.println("nothing to " + verb)
	case verb == "drain":
		fmt.Fprintln(o.ui.messages(), "drained: "+cli.Clean(strings.Join(names, ", ")))
		return o.ui.printNextStep("When the maintenance is complete, run", append([]string{"undrain"}, names...)...)
	}
	return o.ui.println("back in service: " + cli.Clean(strings.Join(names, ", ")))
}

func undrainCmd(sh *shared) *cobra.Command {
	o := newDrainOptions(sh)
	c := &cobra.Command{
		Use:   "undrain NODE...",
		Short: "Return drained nodes to service",
		Long: `Take nodes out of Pacemaker standby or Proxmox VE maintenance mode, even if
another tool put them into that state.

Guests that clusterctl drain migrated away are migrated back, and guests that it
shut down are started again. Guests that have since been stopped, moved or
replaced by someone else are reported and left unchanged.

Guests that clusterctl drain --offline recovered are migrated back too. If they
were recovered from a replica, the node's own disks are first saved under new
names.`,
		Example: `  # return a node to service after maintenance
  clusterctl undrain n2`,
		Args:              args(cobra.MinimumNArgs(1)),
		ValidArgsFunction: sh.target.completeNodes(-1),
		RunE:              o.runUndrain,
	}
	addParallelFlag(c, &o.spec.Parallel)
	addGuestTimeoutFlag(c, &o.spec.GuestOptions)
	return c
}

func (o *drainOptions) runUndrain(c *cobra.Command, names []string) error {
	o.spec.Nodes = names
	return o.changeDrain(c, "undrain", (*cluster.Client).Undrain)
}

type parkOptions struct {
	ui     *console
	prompt *prompter
	runner *taskRunner
	spec   planner.ParkSpec
}

func parkCmd(sh *shared) *cobra.Command {
	o := &parkOptions{ui: sh.ui, prompt: sh.prompt, runner: sh.runner}
	c := &cobra.Command{
		Use:   "park NODE...",
		Short: "Take nodes out of service for an extended period",
		Long: `Take nodes out of service for an extended period without removing them from the
cluster. The nodes are drained, their votes are removed, and corosync is stopped
and prevented from starting, even after a reboot. Proxmox VE guests are migrated
or shut down in the same way as with clusterctl drain.

The cluster then behaves as if it consisted of only the other nodes. status
lists parked nodes but still exits with 0, --all skips them, and no command
waits for them. If two voting nodes remain, they get the same two-node settings
as after delnode.

To bring a parked node back, run clusterctl start NODE. This works even if the
cluster has changed in the meantime: the node receives the current corosync.conf
and authkey, rejoins, and then gets its vote back.

This command asks for confirmation. Use --yes in scripts.

` + forceHelpFor(risk.Park),
		Example: `  # park a node and power it off until it is needed
  clusterctl park n3 --poweroff
  # bring the node back after it has booted
  clusterctl start n3`,
		Args:              args(cobra.MinimumNArgs(1)),
		ValidArgsFunction: sh.target.completeNodes(-1),
		RunE:              o.run,
	}
	c.Flags().BoolVar(&o.spec.PowerOff, "poweroff", false, "power off the nodes after parking them")
	addOutageFlags(c, &o.spec.NoOutage, &o.spec.Force)
	addImpliedMigrateFlag(c)
	addLocalDisksFlag(c, &o.spec.WithLocalDisks)
	addParallelFlag(c, &o.spec.Parallel)
	addGuestMoveFlags(sh.target, c, &o.spec.GuestOptions)
	addStoppedFlag(c, &o.spec.GuestOptions)
	return c
}

func (o *parkOptions) run(c *cobra.Command, args []string) error {
	if err := checkMigrationFlags(c, true, o.spec.Parallel); err != nil {
		return err
	}
	if err := o.prompt.canAsk("park"); err != nil {
		return err
	}
	o.spec.Nodes = args

	parked := func(t *cluster.Task) []string { // without those that were parked before
		names := t.View.Named(o.spec.Nodes)
		return slices.DeleteFunc(t.Plan.NodeNames(), func(name string) bool { return !slices.Contains(names, name) })
	}
	verb := "Park"
	if o.spec.PowerOff {
		verb = "Park and power off"
	}
	t, err := callCluster(c.Context(), o.runner, withRequest((*cluster.Client).Park, o.spec), o.prompt.asking(func(t *cluster.Task) string {
		return guestWarning(t.Plan) + fmt.Sprintf("%s %s in %s?", verb, nodesText(parked(t)), theCluster(t.Plan.Cluster))
	}))
	switch {
	case err != nil || o.runner.dryRun:
		return err
	case o.ui.json():
		return o.ui.printJSON(nodesChangeDocument{Cluster: t.Plan.Cluster, Nodes: parked(t), Changed: t.Done})
	case !t.Done:
		return o.ui.println("nothing to park")
	}
	fmt.Fprintln(o.ui.messages(), "parked: "+cli.Clean(strings.Join(parked(t), ", ")))
	howToReturn := text.SingularOrPlural(len(parked(t)), "To bring the node back, run", "To bring the nodes back, run")
	return o.ui.printNextStep(howToReturn, append([]string{"start"}, parked(t)...)...)
}
