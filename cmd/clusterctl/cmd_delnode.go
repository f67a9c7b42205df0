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

func (a *app) delnodeCmd() *cobra.Command {
	s := cluster.DeleteSpec{}
	c := &cobra.Command{
		Use:        "delnode NODE...",
		Aliases:    []string{"remove", "rm"},
		SuggestFor: []string{"delete", "del"},
		Short:      "Remove nodes from the cluster",
		Long: `Remove nodes from a running cluster, by name, node id or link address. They lose
their votes, corosync is stopped on them, and it no longer starts at boot. Their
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
works after a node has left. On a terminal, it asks before it strands guests.`,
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
			return a.delnode(c.Context(), s)
		},
	}

	f := c.Flags()
	f.SortFlags = false
	f.BoolVar(&s.Offline, "offline", false, "the nodes are dead: remove them without stopping them")
	addRemovalFlags(c, &s.Force, &s.Purge, &s.KeepKey)
	a.addNoOutageFlag(c, &s.NoOutage)
	return c
}

// addRemovalFlags adds the flags that delnode and separate share.
func addRemovalFlags(c *cobra.Command, force, purge, keepKey *bool) {
	f := c.Flags()
	f.BoolVar(force, "force", false,
		"also without quorum for the remaining nodes or a successor for a promoted resource, with Ceph daemons, "+
			"if sbd may reset the last two nodes, or if an unmanaged resource may run twice")
	f.BoolVar(purge, "purge", false, "on Proxmox VE: remove what /etc/pve has of a removed node, except guests")
	f.BoolVar(keepKey, "keep-key", false, "do not change the authkey of the remaining nodes")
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
		return a.printText("nothing to change: /etc/pve has nothing left of " + names + " that --purge removes\n")
	}

	keyNote := ""
	if r.KeyChanged {
		keyNote = ", and with a new key"
	}
	_, err = fmt.Fprintf(a.messages(), "%s continues without %s%s\n", theCluster(r.Plan.Cluster), names, keyNote)
	return err
}

// delnodeQuestion returns what is asked before nodes are removed, or "".
func delnodeQuestion(s cluster.DeleteSpec, t *cluster.Task) string {
	withoutStopping := "without stopping " + pronounFor(len(s.Nodes))

	var how string
	switch {
	case s.Force && s.Offline:
		how = withoutStopping + ", " + forcedRisks(t.View)
	case s.Force:
		how = forcedRisks(t.View)
	case s.Offline:
		how = withoutStopping
	default:
		return ""
	}
	return fmt.Sprintf("Remove %s from %s %s?", strings.Join(t.View.Named(s.Nodes), ", "), theCluster(t.Plan.Cluster), how)
}

// forcedRisks says in a question what a removal with --force accepts.
func forcedRisks(v *cluster.View) string {
	risks := "even if the remaining nodes have no quorum"
	if runsPacemaker(v) {
		risks += " or an unmanaged resource then runs twice"
	}
	return risks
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
	return "The guests named above are stranded. " + cmp.Or(question, strandedQuestion(p), "Continue?")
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
