package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
	"clusterctl/internal/op"
)

// forceSkipsTasks continues the help for --force of stop and restart.
const forceSkipsTasks = "do not wait for Proxmox VE's tasks, which can leave a migrating VM paused"

func (a *app) startCmd() *cobra.Command {
	var skipCheck bool
	s := cluster.ServiceSpec{}
	c := &cobra.Command{
		Use:   "start [NODE...|--all]",
		Short: "Start corosync on nodes of the cluster",
		Long: `Start corosync on nodes, with pacemaker if the cluster has it, and wait until
they are members. A node whose corosync.conf differs from the cluster's is not
started. Without NODE and --all it is this machine.

A parked node that is named gets the current corosync.conf and key, joins, and
then gets its vote back. --all leaves it parked.

With --all, as after a power cut, a node that fails does not keep the others
from starting. What has started keeps running, and the end of the output names
what is missing. The exit code is 0 only if all nodes run and the cluster has
quorum.`,
		Example: `  # start one node
  clusterctl start n3
  # start the whole cluster after a power cut
  clusterctl start --all`,
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, args []string) error {
			s.Nodes = args
			start := func(client *cluster.Client, ctx context.Context, seeds []node.PlanNode, s cluster.ServiceSpec) (*cluster.Task, error) {
				client.SkipReachTest = skipCheck
				return client.Start(ctx, seeds, s)
			}
			return a.changeServices(c.Context(), "start", s, start)
		},
	}
	c.Flags().BoolVar(&s.All, "all", false, "every node of the cluster")
	c.Flags().BoolVar(&s.Wait, "wait", false, "with Pacemaker: return when it has joined and is idle")
	c.Flags().BoolVar(&skipCheck, "skip-check", false, "skip the connectivity test for a parked node")
	return c
}

func (a *app) stopCmd() *cobra.Command {
	s, powerOff := cluster.ServiceSpec{}, false
	c := &cobra.Command{
		Use:   "stop [NODE...|--all]",
		Short: "Stop corosync on nodes of the cluster",
		Long: `Stop corosync on nodes, with pacemaker if it runs. It is refused if the
remaining nodes would lose quorum. Without NODE and --all it is this machine.

Fencing (STONITH, sbd) stays enabled: pacemaker stops first and moves its
resources away. Where each one goes is printed before; --dry-run prints only
that plan. If a resource fails to stop, pacemaker fences its node. A resource
that no other node can run is named with the reason; --no-outage refuses then.

--all stops the whole cluster, pacemaker everywhere before corosync. It asks
for confirmation, and needs --yes in a script.

--all --poweroff is for a UPS hook. Every machine that answers is off after
--within, by force if need be, whatever else is going on in the cluster. Once
it is confirmed, Ctrl-C does not cancel it.`,
		Example: `  # stop one node for maintenance
  clusterctl stop n3
  # stop the whole cluster
  clusterctl stop --all
  # drain a node and switch it off; start ends its standby
  clusterctl stop n3 --poweroff
  # in a UPS hook: switch all machines off within three minutes
  clusterctl stop --all --poweroff --yes --within 3m`,
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, args []string) error {
			s.Nodes = args
			if !powerOff || !s.All {
				if c.Flags().Changed("within") {
					return &usageError{errors.New("--within needs --all and --poweroff"), "see: " + helpLine(c)}
				}
				s.Within = 0
			}
			if s.Migrate && !powerOff {
				return usageText("--migrate needs --poweroff: guests keep running while corosync is stopped")
			}
			for _, name := range []string{"guest-timeout", "to", "shutdown"} {
				if c.Flags().Changed(name) && (!powerOff || s.All) {
					return usageText("--%s needs --poweroff, and is not for --all", name)
				}
			}
			if err := checkMigrationFlags(c, s.Migrate, s.Parallel); err != nil {
				return err
			}
			if powerOff {
				return a.powerOff(c.Context(), s)
			}
			if s.All {
				if err := a.canAsk("stop --all"); err != nil {
					return err
				}
			}
			return a.changeServices(c.Context(), "stop", s, (*cluster.Client).Stop)
		},
	}
	c.Flags().BoolVar(&powerOff, "poweroff", false, "move resources and HA guests away, then switch the machines off; asks first")
	a.addOutageFlags(c, &s.NoOutage, &s.Force)
	c.Flag("force").Usage += "; without --poweroff, " + forceSkipsTasks
	addMigrateFlags(c, &s.Migrate, &s.WithLocalDisks)
	addParallelFlag(c, &s.Parallel)
	a.addGuestFlags(c, &s.GuestOptions)
	c.Flags().DurationVar(&s.Within, "within", 5*time.Minute, "with --all --poweroff: the machines are off after this time; 0: no limit")
	c.Flags().BoolVar(&s.All, "all", false, "every node of the cluster")
	return c
}

func (a *app) restartCmd() *cobra.Command {
	s := cluster.ServiceSpec{}
	c := &cobra.Command{
		Use:   "restart [NODE...|--all]",
		Short: "Restart corosync, one node after the other",
		Long: `Restart corosync, with pacemaker if it runs, on one node after the other. Each
node is a member again, and the cluster has quorum, before the next one is
stopped. It is refused if the cluster would lose quorum. Without NODE and --all
it is this machine.

Fencing (STONITH, sbd) stays enabled. Pacemaker moves its resources away, and
has joined again and is idle before the next node stops. The DC and the nodes
with promoted resources go last. The restart ends if a resource fails, or would
stay down although the plan did not say so. With --keep-resources no resource
stops or moves: pacemaker is in maintenance mode meanwhile, and fences no node.`,
		Example: `  # restart one node
  clusterctl restart n3
  # restart all nodes, one after the other
  clusterctl restart --all
  # the same, while Pacemaker's resources keep running
  clusterctl restart --all --keep-resources`,
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := checkPromoteTimeout(s.PromoteTimeout); err != nil {
				return err
			}
			s.Nodes = args
			return a.changeServices(c.Context(), "restart", s, (*cluster.Client).Restart)
		},
	}
	c.Flags().BoolVar(&s.All, "all", false, "every node on which corosync runs")
	c.Flags().BoolVar(&s.KeepResources, "keep-resources", false, "Pacemaker's resources keep running where they are")
	addPromoteTimeoutFlag(c, &s.PromoteTimeout)
	a.addOutageFlags(c, &s.NoOutage, &s.Force)
	c.Flag("force").Usage += "; " + forceSkipsTasks
	return c
}

func (a *app) enableCmd(enable bool) *cobra.Command {
	s := cluster.ServiceSpec{}
	verb, short, also := "enable", "Start corosync at boot", "and pacemaker"
	call := (*cluster.Client).Enable
	if !enable {
		call = (*cluster.Client).Disable
		verb, short, also = "disable", "Do not start corosync at boot", "nor pacemaker"
	}
	c := &cobra.Command{
		Use:   verb + " [NODE...|--all]",
		Short: short,
		Long: short + ", " + also + ` if it is installed.
Nothing is started or stopped now. Without NODE and --all it is this machine.`,
		Example: `  # on one node
  clusterctl ` + verb + ` n3
  # on every node
  clusterctl ` + verb + ` --all`,
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, args []string) error {
			s.Nodes = args
			return a.changeServices(c.Context(), verb, s, call)
		},
	}
	c.Flags().BoolVar(&s.All, "all", false, "every node of the cluster")
	return c
}

// changeServices changes the services of nodes, and prints which nodes that were.
func (a *app) changeServices(ctx context.Context, verb string, s cluster.ServiceSpec, call changeCall[cluster.ServiceSpec]) error {
	t, err := callCluster(ctx, a, withRequest(call, s), a.asking(func(t *cluster.Task) string {
		if verb == "stop" && s.All {
			return fmt.Sprintf("Stop corosync on every node of cluster %s?", t.Plan.Cluster)
		}
		return ""
	}))
	if err != nil || a.dryRun {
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
		nodes = nil
		for _, f := range t.Facts {
			nodes = append(nodes, f.Node)
		}
	}
	if a.json() {
		return cli.JSON(a.env.Out, nodesChangeDocument{Cluster: t.Plan.Cluster, Nodes: nodes, Changed: t.Done})
	}
	if !t.Done {
		_, err = fmt.Fprintf(a.messages(), "nothing to %s\n", verb)
	} else {
		past := map[string]string{"start": "started", "stop": "stopped", "restart": "restarted", "enable": "enabled", "disable": "disabled"}[verb]
		_, err = fmt.Fprintf(a.messages(), "%s: %s\n", past, a.nodeList(nodes, ", "))
	}
	return err
}

// isClusterWide reports whether a step waits for Proxmox VE's tasks or for Pacemaker, or sets Pacemaker's mode. That
// changes no node's services.
func isClusterWide(s node.Step) bool {
	return s.Do.HasOp(op.KindAwaitTasks) || s.Do.One && (s.Do.HasOp(op.KindAwaitIdle) || s.Do.HasOp(op.KindSetMaintenance))
}
