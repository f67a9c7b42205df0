package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/internal/cli"
	"clusterctl/internal/text"
)

// serviceOptions are the options of start, stop, restart, enable and disable.
type serviceOptions struct {
	env    *Env
	ui     *console
	prompt *prompter
	runner *taskRunner

	spec     planner.ServiceSpec
	powerOff bool
}

func newServiceOptions(sh *shared) *serviceOptions {
	return &serviceOptions{env: sh.env, ui: sh.ui, prompt: sh.prompt, runner: sh.runner}
}

func startCmd(sh *shared) *cobra.Command {
	o := newServiceOptions(sh)
	c := &cobra.Command{
		Use:   "start [NODE...|--all]",
		Short: "Start corosync on cluster nodes",
		Long: `Start corosync, and Pacemaker if the cluster uses it, and wait until the nodes
have joined. If neither NODE nor --all is given, the command applies to this
machine. A node that has missed a change first receives the current
corosync.conf and authkey, with or without quorum. Any other node whose
corosync.conf differs from the cluster's is not started.

Use --all to start the whole cluster, for example after a power outage. If a
node fails to start, the other nodes are still started and keep running, and the
failures are listed at the end. The exit code is 0 only if all nodes are running
and the cluster is quorate. If stop --all --poweroff has set Ceph's noout flag,
--all also waits up to two minutes for the OSDs.

To bring back a parked node, specify it by name; --all skips parked nodes. The
node receives the current corosync.conf and authkey, rejoins, and then gets its
vote back.`,
		Example: `  # start one node
  clusterctl start n3
  # start the whole cluster after a power outage
  clusterctl start --all`,
		ValidArgsFunction: sh.target.completeNodes(-1),
		RunE:              o.runStart,
	}
	c.Flags().BoolVar(&o.spec.All, "all", false, "start all nodes in the cluster, except parked ones")
	c.Flags().BoolVar(&o.spec.Wait, "wait", true, "wait until Pacemaker has joined the cluster and is idle; --wait=false returns earlier")
	c.Flags().BoolVar(&o.runner.skipsReachTest, "skip-check", false, "skip the connectivity test for a parked node")
	return c
}

func (o *serviceOptions) runStart(c *cobra.Command, args []string) error {
	o.spec.Nodes = args
	return o.changeServices(c, (*cluster.Client).Start)
}

func stopCmd(sh *shared) *cobra.Command {
	o := newServiceOptions(sh)
	c := &cobra.Command{
		Use:   "stop [NODE...|--all]",
		Short: "Stop corosync on cluster nodes",
		Long: `Stop corosync, and Pacemaker if it is running, on the given nodes. The command
refuses to run if the remaining nodes would lose quorum. If neither NODE nor
--all is given, it applies to this machine.

corosync starts again at the next boot if it is enabled, and always does on
Proxmox VE. To keep a node out of the cluster across reboots, use park.

Fencing (STONITH, sbd) stays enabled. Pacemaker is stopped first and moves its
resources to other nodes. If a resource fails to stop, Pacemaker fences the
node. The planned moves are shown beforehand, and you can preview them with
--dry-run. Resources that cannot run on any other node are listed with the
reason, and are stopped only if you accept that.

--all stops the whole cluster: first Pacemaker on all nodes, then corosync. It
asks for confirmation. Use --yes in scripts.

--all --poweroff also shuts down all guests, and powers off the machines. If a
guest takes longer than --guest-timeout, the operation pauses. Ceph gets the
noout flag until its OSDs are back, and the nodes with its monitors go down
after the others. The --last node goes down after all of them.

--within is intended for UPS shutdown scripts. Every reachable node is powered
off by this deadline, forcibly if necessary, regardless of any other activity in
the cluster. Such a shutdown is never refused, and once confirmed, it cannot be
canceled with Ctrl-C. Several calls at once become one shutdown.

` + forceHelpFor(risk.StayOff) + `

Without --poweroff, --force also skips waiting for running Proxmox VE tasks,
which can leave a migrating VM paused.`,
		Example: `  # stop one node for maintenance
  clusterctl stop n3
  # stop the whole cluster
  clusterctl stop --all
  # drain a node and power it off; start takes it out of standby again
  clusterctl stop n3 --poweroff
  # in a UPS script, power off all nodes within three minutes, n1 last
  clusterctl stop --all --poweroff --yes --within 3m --last n1`,
		ValidArgsFunction: sh.target.completeNodes(-1),
		RunE:              o.runStop,
	}
	c.Flags().BoolVar(&o.powerOff, "poweroff", false, "move resources and guests away, then power off the nodes (asks for confirmation)")
	addOutageFlags(c, &o.spec.NoOutage, &o.spec.Force)
	c.Flag("force").Usage += "; without --poweroff, " + forceSkipsTasks
	addMigrateFlags(c, &o.spec.Migrate, &o.spec.WithLocalDisks)
	addParallelFlag(c, &o.spec.Parallel)
	addGuestMoveFlags(sh.target, c, &o.spec.GuestOptions)
	c.Flags().DurationVar(&o.spec.Within, "within", 0,
		"with --all --poweroff, power off all nodes within this `DURATION`, and kill whatever still runs (default: no deadline)")
	c.Flags().StringVar(&o.spec.Last, "last", "",
		"with --all --poweroff, power off this `NODE` last, because it switches the UPS off (default: this machine)")
	completeFlag(c, "last", sh.target.completeNodes(-1))
	c.Flags().BoolVar(&o.spec.All, "all", false, "stop all nodes in the cluster")
	return c
}

func (o *serviceOptions) runStop(c *cobra.Command, args []string) error {
	o.spec.Nodes = args
	if !o.powerOff || !o.spec.All {
		for _, name := range []string{"within", "last"} {
			if c.Flags().Changed(name) {
				return usage(c, errors.New("--"+name+" requires --all and --poweroff"))
			}
		}
	}
	if !c.Flags().Changed("migrate") {
		o.spec.Migrate = o.powerOff && !o.spec.All
	}
	if o.spec.Migrate && !o.powerOff {
		return usageText("--migrate requires --poweroff; guests keep running when only corosync is stopped")
	}
	for _, name := range []string{"to", "shutdown", "with-local-disks", "parallel"} {
		if c.Flags().Changed(name) && (!o.powerOff || o.spec.All) {
			return usageText("--%s requires --poweroff and cannot be used with --all", name)
		}
	}
	if c.Flags().Changed("guest-timeout") && (!o.powerOff || o.spec.Within > 0) {
		return usageText("--guest-timeout requires --poweroff and cannot be used with --within")
	}
	if err := checkMigrationFlags(c, o.spec.Migrate, o.spec.Parallel); err != nil {
		return err
	}
	if o.powerOff {
		return o.powerOffNodes(c.Context())
	}
	if o.spec.All {
		if err := o.prompt.canAsk("stop --all"); err != nil {
			return err
		}
	}
	return o.changeServices(c, (*cluster.Client).Stop)
}

// powerOffNodes is stop --poweroff.
func (o *serviceOptions) powerOffNodes(ctx context.Context) error {
	if err := o.prompt.canAsk("stop --poweroff"); err != nil {
		return err
	}
	machines := func(t *cluster.Task) []string { return t.Plan.Steps[len(t.Plan.Steps)-1].Do.Nodes }
	call := func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.Task, error) {
		if o.spec.Within > 0 {
			c.Changing = nil // Ctrl-C undoes nothing, so it must not say so
			o.env.Activity.poweringOff.Store(true)
		}
		return c.PowerOff(ctx, seeds, o.spec)
	}
	if o.spec.All { // the hook goes on if nobody reads its output any more
		unread := make(chan os.Signal, 1)
		signal.Notify(unread, syscall.SIGPIPE)
		defer signal.Stop(unread)
	}
	t, err := callCluster(ctx, o.runner, call, o.prompt.asking(func(t *cluster.Task) string {
		return guestWarning(t.Plan) + fmt.Sprintf("Power off %s in cluster %s?", nodesText(machines(t)), t.Plan.Cluster)
	}))
	if err != nil || o.runner.dryRun {
		return err
	}
	if o.ui.json() {
		return o.ui.printJSON(nodesChangeDocument{Cluster: t.Plan.Cluster, Nodes: machines(t), Changed: t.Done})
	}
	start := append([]string{"start"}, machines(t)...)
	if o.spec.All {
		start = []string{"start", "--all"}
	}
	fmt.Fprintf(o.ui.messages(), "powering off: %s\n", cli.Clean(strings.Join(machines(t), ", ")))
	howToStart := text.SingularOrPlural(len(machines(t)), "After powering the node back on, run", "After powering the nodes back on, run")
	return o.ui.printNextStep(howToStart, start...)
}

func restartCmd(sh *shared) *cobra.Command {
	o := newServiceOptions(sh)
	c := &cobra.Command{
		Use:   "restart [NODE...|--all]",
		Short: "Restart corosync on one node at a time",
		Long: `Restart corosync, and Pacemaker if it is running, on one node at a time. Each
node must rejoin, and the cluster must be quorate, before the next node is
stopped. The command refuses to run if the cluster would lose quorum. If neither
NODE nor --all is given, it applies to this machine.

Fencing (STONITH, sbd) stays enabled. Pacemaker moves resources off each node
before it stops, and must rejoin and become idle before the next node is
restarted. The DC and nodes with promoted resources are restarted last. The
restart is aborted if a resource fails, or would unexpectedly remain stopped.

With --keep-resources, no resources are stopped or moved. Instead, Pacemaker is
put in maintenance mode during the restart, and does not fence any node.

` + forceHelpFor(risk.Restart) + `

--force also skips waiting for running Proxmox VE tasks, which can leave a
migrating VM paused.`,
		Example: `  # restart one node
  clusterctl restart n3
  # restart all nodes, one at a time
  clusterctl restart --all
  # restart all nodes without stopping or moving Pacemaker resources
  clusterctl restart --all --keep-resources`,
		ValidArgsFunction: sh.target.completeNodes(-1),
		RunE:              o.runRestart,
	}
	c.Flags().BoolVar(&o.spec.All, "all", false, "restart all nodes on which corosync is running")
	c.Flags().BoolVar(&o.spec.KeepResources, "keep-resources", false, "keep Pacemaker resources running on their current nodes")
	addPromoteTimeoutFlag(c, &o.spec.PromoteTimeout)
	addOutageFlags(c, &o.spec.NoOutage, &o.spec.Force)
	c.Flag("force").Usage += "; " + forceSkipsTasks
	return c
}

func (o *serviceOptions) runRestart(c *cobra.Command, args []string) error {
	if err := checkPromoteTimeout(o.spec.PromoteTimeout); err != nil {
		return err
	}
	o.spec.Nodes = args
	return o.changeServices(c, (*cluster.Client).Restart)
}

func enableCmd(sh *shared, enable bool) *cobra.Command {
	o := newServiceOptions(sh)
	verb, short := "enable", "Enable corosync at boot"
	long := "Configure corosync, and Pacemaker if it is installed, to start at boot."
	if !enable {
		verb, short = "disable", "Disable corosync at boot"
		long = "Prevent corosync, and Pacemaker if it is installed, from starting at boot."
	}
	c := &cobra.Command{
		Use:   verb + " [NODE...|--all]",
		Short: short,
		Long: long + `

This command does not start or stop any services. If neither NODE nor --all is
given, it applies to this machine.`,
		Example: `  # on one node
  clusterctl ` + verb + ` n3
  # on all nodes
  clusterctl ` + verb + ` --all`,
		ValidArgsFunction: sh.target.completeNodes(-1),
		RunE:              o.runEnableOrDisable,
	}
	c.Flags().BoolVar(&o.spec.All, "all", false, "apply to all nodes in the cluster")
	return c
}

func (o *serviceOptions) runEnableOrDisable(c *cobra.Command, args []string) error {
	o.spec.Nodes = args
	if c.Name() == "disable" {
		return o.changeServices(c, (*cluster.Client).Disable)
	}
	return o.changeServices(c, (*cluster.Client).Enable)
}

// forceSkipsTasks continues the help for --force of stop and restart.
const forceSkipsTasks = "also skip waiting for Proxmox VE tasks (this can leave a migrating VM paused)"

// changeServices changes the services of nodes, and prints which nodes that were.
func (o *serviceOptions) changeServices(c *cobra.Command, call changeCall[planner.ServiceSpec]) error {
	verb := c.Name()
	t, err := callCluster(c.Context(), o.runner, withRequest(call, o.spec), o.prompt.asking(func(t *cluster.Task) string {
		if verb == "stop" && o.spec.All {
			return fmt.Sprintf("Stop corosync on all nodes of cluster %s?", t.Plan.Cluster)
		}
		return ""
	}))
	if err != nil || o.runner.dryRun {
		return err
	}
	nodes := []string{}
	for _, n := range t.View.Nodes { // in the order of the cluster
		touched := func(s node.Step) bool { return slices.Contains(s.Do.Nodes, n.Name) && !isClusterWide(s) }
		if t.Done && slices.ContainsFunc(t.Plan.Steps, touched) {
			nodes = append(nodes, n.Name)
		}
	}
	if len(t.Facts) > 0 { // these were parked; the other nodes have only reloaded
		nodes = node.NamesOf(t.Facts)
	}
	isChanged := t.Done && len(nodes) > 0
	if o.ui.json() {
		return o.ui.printJSON(nodesChangeDocument{Cluster: t.Plan.Cluster, Nodes: nodes, Changed: isChanged})
	}
	if !isChanged {
		return o.ui.printf("nothing to %s\n", verb)
	}
	past := map[string]string{"start": "started", "stop": "stopped", "restart": "restarted", "enable": "enabled", "disable": "disabled"}[verb]
	return o.ui.printf("%s: %s\n", past, o.ui.nodeList(nodes, ", "))
}

// isClusterWide reports whether a step waits for Proxmox VE's tasks, Ceph or Pacemaker, or sets Pacemaker's mode. That
// changes no node's services.
func isClusterWide(s node.Step) bool {
	isWait := s.Do.HasOp(op.KindAwaitTasks) || s.Do.HasOp(op.KindReleaseOSDs)
	awaitsOnlyPacemaker := s.Do.HasOp(op.KindAwaitIdle) && (s.Do.One || len(s.Do.Ops) == 1)
	return isWait || awaitsOnlyPacemaker || s.Do.One && s.Do.HasOp(op.KindSetMaintenance)
}
