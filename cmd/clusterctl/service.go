package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/internal/cli"
)

func (a *app) startCmd() *cobra.Command {
	s := cluster.ServiceSpec{}
	c := &cobra.Command{
		Use:   "start [NODE...|--all]",
		Short: "Start corosync on nodes of the cluster",
		Long: `Start corosync on nodes, with pacemaker if the cluster has it, and wait until
they are members. A node whose corosync.conf differs from the cluster's is not
started. Without NODE and --all it is this machine.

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
			return a.changeServices(c.Context(), "start", s, cluster.PlanStart)
		},
	}
	c.Flags().BoolVar(&s.All, "all", false, "every node of the cluster")
	return c
}

func (a *app) stopCmd() *cobra.Command {
	s := cluster.ServiceSpec{}
	c := &cobra.Command{
		Use:   "stop [NODE...|--all]",
		Short: "Stop corosync on nodes of the cluster",
		Long: `Stop corosync on nodes, with pacemaker if it runs. It is refused if the
remaining nodes would lose quorum. Without NODE and --all it is this machine.

--all stops the whole cluster. It asks for confirmation, and needs --yes in a
script.`,
		Example: `  # stop one node for maintenance
  clusterctl stop n3
  # stop the whole cluster
  clusterctl stop --all`,
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, args []string) error {
			s.Nodes = args
			if s.All {
				if err := a.canAsk("stop --all"); err != nil {
					return err
				}
			}
			return a.changeServices(c.Context(), "stop", s, cluster.PlanStop)
		},
	}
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
it is this machine.`,
		Example: `  # restart one node
  clusterctl restart n3
  # restart all nodes, one after the other
  clusterctl restart --all`,
		ValidArgsFunction: a.completeNodes(-1),
		RunE: func(c *cobra.Command, args []string) error {
			s.Nodes = args
			return a.changeServices(c.Context(), "restart", s, cluster.PlanRestart)
		},
	}
	c.Flags().BoolVar(&s.All, "all", false, "every node on which corosync runs")
	return c
}

func (a *app) enableCmd(enable bool) *cobra.Command {
	s := cluster.ServiceSpec{}
	verb, short, also := "enable", "Start corosync at boot", "and pacemaker"
	if !enable {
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
			return a.changeServices(c.Context(), verb, s, func(s cluster.ServiceSpec, v *cluster.View) (*cluster.Plan, error) {
				return cluster.PlanEnable(s, v, enable)
			})
		},
	}
	c.Flags().BoolVar(&s.All, "all", false, "every node of the cluster")
	return c
}

// changeServices plans and carries out a change to the services of nodes.
func (a *app) changeServices(
	ctx context.Context, verb string, s cluster.ServiceSpec, makePlan func(cluster.ServiceSpec, *cluster.View) (*cluster.Plan, error),
) error {
	c, err := a.changeCluster(ctx,
		func(v *cluster.View) (*cluster.Plan, error) { return makePlan(s, v) },
		func(c changeResult) string {
			if verb == "stop" && s.All {
				return fmt.Sprintf("Stop corosync on every node of cluster %s?", c.plan.Cluster)
			}
			return ""
		}, nil)
	if err != nil || a.dryRun {
		return err
	}
	var nodes []string
	for _, n := range c.view.Nodes { // in the order of the cluster
		touched := func(s cluster.Step) bool { return slices.Contains(s.Do.Nodes, n.Name) }
		if c.done && slices.ContainsFunc(c.plan.Steps, touched) {
			nodes = append(nodes, n.Name)
		}
	}
	if a.json() {
		return cli.JSON(a.env.Out, map[string]any{"schema": 1, "cluster": c.plan.Cluster, "nodes": append([]string{}, nodes...), "changed": c.done})
	}
	if !c.done {
		_, err = fmt.Fprintf(a.env.Out, "nothing to %s\n", verb)
	} else {
		past := map[string]string{"start": "started", "stop": "stopped", "restart": "restarted", "enable": "enabled", "disable": "disabled"}[verb]
		_, err = fmt.Fprintf(a.env.Out, "%s: %s\n", past, strings.Join(nodes, ", "))
	}
	return err
}
