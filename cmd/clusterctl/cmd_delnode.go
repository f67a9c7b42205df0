package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

// forceRemovalHelp explains the --force of delnode and separate.
const forceRemovalHelp = `--force removes a node even if:
  - the cluster has no quorum, or the remaining nodes would lose it
  - no other node can take over a promoted resource, so data may be lost
  - an unmanaged resource may keep running on the node and end up running twice
  - two nodes with diskless sbd would remain, so that the watchdog would reset
    the survivor when either node fails
  - a corosync.conf edit that has not been loaded yet could split the cluster
  - the node runs Ceph daemons (Proxmox VE only)

Even --force does not allow a loss of quorum that could get nodes fenced.`

func (a *app) delnodeCmd() *cobra.Command {
	s := cluster.DeleteSpec{}
	c := &cobra.Command{
		Use:        "delnode NODE...",
		Aliases:    []string{"remove", "rm"},
		SuggestFor: []string{"delete", "del"},
		Short:      "Remove nodes from the cluster",
		Long: `Remove nodes from a running cluster. Specify each node by name, node id or link
address. The nodes lose their votes, corosync is stopped and disabled on them,
and their corosync.conf and authkey are renamed to .bak.

The removal is refused if the remaining nodes would lose quorum. It is also
refused if two nodes with diskless sbd would remain, because the watchdog would
reset the survivor when either node fails.

The authkey is then rotated on the remaining nodes, so that the old key can no
longer be used. If that is not possible, the nodes are removed anyway and a
warning explains why. To rotate the key later, run:
  clusterctl key rotate

WARNING: use --offline only for nodes that are permanently down. A removed node
that comes back with its old configuration can form a second cluster.

On Proxmox VE, the command lists the data that the nodes leave in /etc/pve.
This includes /etc/pve/nodes/NODE, SSH keys, replication jobs to the node, and
the node's entries in HA and storage node lists. Use --purge to back up and
delete this data, even for a node that was removed earlier.

Guest configurations are never deleted; a command to move each one is printed
instead. If guests would be stranded on a removed node, you are asked for
confirmation when running on a terminal.

` + forceRemovalHelp,
		Example: `  # remove two running nodes
  clusterctl delnode n4 n5
  # remove a node that has failed permanently
  clusterctl delnode --offline n3
  # on Proxmox VE, also delete the node's leftover data in /etc/pve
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
			return a.delnode(c.Context(), s)
		},
	}

	f := c.Flags()
	f.SortFlags = false
	f.BoolVar(&s.Offline, "offline", false, "remove nodes that are permanently down, without stopping them")
	addRemovalFlags(c, &s.Force, &s.Purge, &s.KeepKey)
	a.addNoOutageFlag(c, &s.NoOutage)
	return c
}

// addRemovalFlags adds the flags that delnode and separate share.
func addRemovalFlags(c *cobra.Command, force, purge, keepKey *bool) {
	f := c.Flags()
	f.BoolVar(force, "force", false, "override the safety checks listed above, including the check for quorum")
	f.BoolVar(purge, "purge", false, "delete the node's leftover data from /etc/pve, except guests (Proxmox VE only)")
	f.BoolVar(keepKey, "keep-key", false, "do not rotate the authkey on the remaining nodes")
}

func (a *app) delnode(ctx context.Context, s cluster.DeleteSpec) error {
	r, err := removeNodes(ctx, a, (*cluster.Client).Delete, s, func(t *cluster.Task) string {
		if a.canAsk("") != nil { // a script gets only the warnings
			return delnodeQuestion(s, t)
		}
		return withStrandedGuests(delnodeQuestion(s, t), t.Plan)
	})
	if err != nil || a.dryRun {
		return err
	}

	if a.json() {
		return cli.JSON(a.env.Out, delnodeDocument{
			Cluster: r.Plan.Cluster, Nodes: r.Nodes, Changed: hasChanged(r.Task), NewKey: r.KeyChanged,
		})
	}

	names := strings.Join(r.Nodes, ", ")
	if !hasChanged(r.Task) { // they left already
		return a.printText(fmt.Sprintf("nothing to do: /etc/pve has no data left to purge for %s\n", names))
	}

	switch {
	case s.Purge && len(r.Plan.Stops) == 0: // they left earlier
		_, err = fmt.Fprintf(a.messages(), "purged the leftover data for %s from /etc/pve\n", names)
	case r.KeyChanged:
		_, err = fmt.Fprintf(a.messages(), "removed %s from %s and rotated the authkey\n", names, theCluster(r.Plan.Cluster))
	default:
		_, err = fmt.Fprintf(a.messages(), "removed %s from %s\n", names, theCluster(r.Plan.Cluster))
	}
	return err
}

// delnodeQuestion returns what is asked before nodes are removed, or "".
func delnodeQuestion(s cluster.DeleteSpec, t *cluster.Task) string {
	if !s.Force && !s.Offline {
		return ""
	}

	names, from, pronoun := strings.Join(t.View.Named(s.Nodes), ", "), theCluster(t.Plan.Cluster), pronounFor(len(s.Nodes))
	switch {
	case s.Force && s.Offline:
		return fmt.Sprintf("Remove %s from %s without stopping %s, %s?", names, from, pronoun, forcedRisks(t.View))
	case s.Force:
		return fmt.Sprintf("Remove %s from %s, %s?", names, from, forcedRisks(t.View))
	}
	return fmt.Sprintf("Remove %s from %s without stopping %s?", names, from, pronoun)
}

// forcedRisks says in a question what a removal with --force accepts.
func forcedRisks(v *cluster.View) string {
	if runsPacemaker(v) {
		return "even if the remaining nodes lose quorum or an unmanaged resource runs twice"
	}
	return "even if this leaves the remaining nodes without quorum"
}

func runsPacemaker(v *cluster.View) bool {
	for _, n := range v.Nodes {
		if n.Facts != nil && n.Facts.Pacemaker != nil {
			return true
		}
	}
	return false
}

// withStrandedGuests adds to a question, which may be empty, that the plan leaves guests on the nodes.
func withStrandedGuests(question string, p *node.Plan) string {
	if !slices.ContainsFunc(p.Notes, func(note problem.Problem) bool { return note.Code == problem.CodeGuests }) {
		return question
	}
	return "The guests listed above will be stranded. " + cmp.Or(question, strandedQuestion(p), "Continue?")
}

// removalCall is Delete or Separate of a Client.
type removalCall[S any] func(*cluster.Client, context.Context, []node.PlanNode, S) (*cluster.Removal, error)

// removeNodes makes a call by which nodes leave, forgets how they are reached, and prints the warnings.
func removeNodes[S any](
	ctx context.Context, a *app, call removalCall[S], request S, question func(*cluster.Task) string,
) (*cluster.Removal, error) {
	var conn *cluster.Connector
	remove := func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.Removal, error) {
		conn = c.Connector
		return call(c, ctx, seeds, request)
	}

	r, err := callCluster(ctx, a, remove, a.asking(question))
	if r != nil && hasChanged(r.Task) {
		a.rememberMembers(conn, r.View, nil, r.Nodes)
		a.printProblems(r.Warnings)
	}
	return r, err
}

// pronounFor returns the pronoun for n nodes.
func pronounFor(n int) string {
	if n == 1 {
		return "it"
	}
	return "them"
}
