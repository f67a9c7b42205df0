package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

func (a *app) delnodeCmd() *cobra.Command {
	s := cluster.DeleteSpec{}
	var keepKey bool
	c := &cobra.Command{
		Use:        "delnode NODE...",
		Aliases:    []string{"remove", "rm"},
		SuggestFor: []string{"delete", "del"},
		Short:      "Remove nodes from the cluster",
		Long: `Remove nodes, named by name or node id, from a running cluster. They lose their
votes, corosync is stopped on them, and it no longer starts at boot. Their
corosync.conf and key are kept as .bak. It is refused if the remaining nodes
would lose quorum, or if two would remain beside an sbd without a disk, whose
watchdog resets the survivor of the next failure.

The remaining nodes then get a new authkey, so that nobody can use the old one
(see: clusterctl key rotate). If that is not possible now, a warning says why;
the nodes are removed all the same.

WARNING: use --offline only for nodes that are dead. A removed node that comes
back with its old files can form a second cluster.

On Proxmox VE, the command prints what /etc/pve still has of the nodes. --purge
removes it: /etc/pve/nodes/NODE, SSH keys, replication jobs to the node, and its
name in the lists of HA and storages. A copy is kept. Configurations of guests
are never removed; the command that moves each one is printed. --purge also
works after a node has left.`,
		Example: `  # remove two running nodes
  clusterctl delnode n4 n5
  # remove a node that is dead
  clusterctl delnode --offline n3
  # on Proxmox VE, also remove its traces in /etc/pve
  clusterctl delnode --purge pve3`,
		ValidArgsFunction: a.completeNodes(-1),
		Args:              args(cobra.MinimumNArgs(1)),
		RunE: func(c *cobra.Command, args []string) error {
			s.Nodes = args
			if s.Offline || s.Force {
				if err := a.canAsk("delnode with --offline or --force"); err != nil {
					return err
				}
			}
			if !keepKey {
				var err error
				if s.NewKey, err = cluster.NewKey(cluster.KeySize); err != nil {
					return err
				}
			}
			return a.delnode(c.Context(), s)
		},
	}
	f := c.Flags()
	f.SortFlags = false
	f.BoolVar(&s.Offline, "offline", false, "the nodes are dead: remove them without stopping them")
	f.BoolVar(&s.Force, "force", false, "also if the remaining nodes have no quorum, or lose it")
	f.BoolVar(&s.Purge, "purge", false, "on Proxmox VE: remove what /etc/pve has of them, except guests")
	f.BoolVar(&keepKey, "keep-key", false, "do not change the authkey of the remaining nodes")
	return c
}

func (a *app) delnode(ctx context.Context, s cluster.DeleteSpec) error {
	c, err := a.changeCluster(ctx,
		func(v *cluster.View) (*cluster.Plan, error) { return cluster.PlanDelete(s, v) },
		func(c changeResult) string {
			var how string
			switch stopless := "without stopping " + themText(len(s.Nodes)); {
			case s.Force && s.Offline:
				how = stopless + ", even if the remaining nodes have no quorum"
			case s.Force:
				how = "even if the remaining nodes have no quorum"
			case s.Offline:
				how = stopless
			default:
				return ""
			}
			return fmt.Sprintf("Remove %s from %s %s?", strings.Join(c.view.Named(s.Nodes), ", "), theCluster(c.plan.Cluster), how)
		},
		func(conn *cluster.Connector, c changeResult) {
			a.rememberView(conn, c.view, nil, c.view.Named(s.Nodes))
		})
	if err = a.keyStays(c, err); err != nil || a.dryRun || c.plan == nil {
		return err
	}
	names := c.view.Named(s.Nodes)
	if !c.done && !c.stood { // they left already
		if a.json() {
			return cli.JSON(a.env.Out, map[string]any{"schema": 1, "cluster": c.plan.Cluster, "nodes": names, "changed": false, "new_key": false})
		}
		return a.printText("nothing to change: /etc/pve has nothing left of " + strings.Join(names, ", ") + " that --purge removes\n")
	}
	if a.json() {
		return cli.JSON(a.env.Out, map[string]any{
			"schema": 1, "cluster": c.plan.Cluster, "nodes": names, "changed": true, "new_key": c.done && c.plan.Rekeys(),
		})
	}
	and := ""
	if c.done && c.plan.Rekeys() {
		and = ", and with a new key"
	}
	_, err = fmt.Fprintf(a.env.Out, "%s continues without %s%s\n", theCluster(c.plan.Cluster), strings.Join(names, ", "), and)
	return err
}

func themText(n int) string {
	if n == 1 {
		return "it"
	}
	return "them"
}

func (a *app) expectedCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "expected VOTES",
		Short: "Let nodes regain quorum when the others are gone for good",
		Long: `Set how many votes corosync expects, so that the nodes that are left regain
quorum when the others are gone for good.

WARNING: make sure that the missing nodes are powered off. If they are running,
you get two clusters, which can destroy shared data.

VOTES is the number of votes that are left. It lasts until corosync reloads or
restarts; to make it last, remove the dead nodes with delnode --offline. A
cluster that waits for all of its nodes (wait_for_all) stops waiting. If the
cluster is split into several partitions, choose one with -H.`,
		Example: `  # three of five nodes are destroyed; let the other two continue
  clusterctl -H n1 expected 2
  # then remove the three from the cluster
  clusterctl -H n1 delnode --offline n3 n4 n5`,
		Args: args(cobra.ExactArgs(1)),
		RunE: func(c *cobra.Command, args []string) error {
			votes, err := strconv.Atoi(args[0])
			if err != nil || votes < 1 {
				return usageText("expected votes %q: use a number from 1 up", args[0])
			}
			if err := a.canAsk("expected"); err != nil {
				return err
			}
			return a.expected(c.Context(), votes)
		},
	}
}

func (a *app) expected(ctx context.Context, votes int) error {
	c, err := a.changeCluster(ctx,
		func(v *cluster.View) (*cluster.Plan, error) { return cluster.PlanExpected(votes, v) },
		func(c changeResult) string {
			return fmt.Sprintf("Make %s expect %s?", theCluster(c.plan.Cluster), problem.CountOf(votes, "vote"))
		}, nil)
	if err != nil || a.dryRun {
		return err
	}
	if a.json() {
		return cli.JSON(a.env.Out, map[string]any{"schema": 1, "cluster": c.plan.Cluster, "changed": c.done, "quorum": c.plan.Quorum.After})
	}
	q := c.plan.Quorum.After
	_, err = fmt.Fprintf(a.env.Out, "%s expected, %d present, %d needed for quorum\n", problem.CountOf(q.Expected, "vote"), q.Votes, q.Quorum)
	return err
}
