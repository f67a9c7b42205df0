package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// forceRemovalHelp explains the --force of delnode and separate.
func forceRemovalHelp() string {
	return forceHelpFor(risk.Leave) + "\n\nA loss of quorum that could get nodes fenced cannot be accepted."
}

type delnodeOptions struct {
	ui     *console
	prompt *prompter
	runner *taskRunner
	spec   planner.DeleteSpec
}

func delnodeCmd(sh *shared) *cobra.Command {
	o := &delnodeOptions{ui: sh.ui, prompt: sh.prompt, runner: sh.runner}
	c := &cobra.Command{
		Use:        "delnode NODE...",
		Aliases:    []string{"remove", "rm"},
		SuggestFor: []string{"delete", "del"},
		Short:      "Remove nodes from the cluster",
		Long: `Remove nodes from a running cluster. Specify each node by name, node id or link
address. The nodes lose their votes, corosync is stopped and disabled on them,
and their corosync.conf and authkey are renamed to .bak.

The removal needs your consent if the remaining nodes would lose quorum, or if
a watchdog would reset the survivor of their next failure.

The authkey is then rotated on the remaining nodes, so that the old key can no
longer be used. If that is not possible, the nodes are removed anyway and the
exit code is 3. To rotate the key later, run:
  clusterctl key rotate

WARNING: use --offline only for nodes that are permanently down. A removed node
that comes back with its old configuration can form a second cluster.

A removed node loses Pacemaker's authkey and pcsd's tokens. On Proxmox VE, its
root key is revoked. If it is reachable, its shared storage is disabled, the
other nodes' guests and jobs are moved out of its /etc/pve, and it gets a CA of
its own in place of the cluster's secrets.

On Proxmox VE, the command also lists the data that the nodes leave in /etc/pve.
This includes /etc/pve/nodes/NODE, host keys, replication jobs to the node, and
the node's entries in HA and storage node lists. Use --purge to back up and
delete this data, even for a node that was removed earlier.

Guest configurations are never deleted. A reachable node that still has guests
is removed only if you accept that, as in --accept guests:vm:100.

` + forceRemovalHelp(),
		Example: `  # remove two running nodes
  clusterctl delnode n4 n5
  # remove a node that has failed permanently
  clusterctl delnode --offline n3
  # on Proxmox VE, also delete the node's leftover data in /etc/pve
  clusterctl delnode --purge pve3`,
		ValidArgsFunction: sh.target.completeNodes(-1),
		Args:              args(cobra.MinimumNArgs(1)),
		RunE:              o.run,
	}

	f := c.Flags()
	f.SortFlags = false
	f.BoolVar(&o.spec.Offline, "offline", false, "remove nodes that are permanently down, without stopping them")
	addRemovalFlags(c, &o.spec.Force, &o.spec.Purge, &o.spec.KeepKey)
	addNoOutageFlag(c, &o.spec.NoOutage)
	return c
}

func (o *delnodeOptions) run(c *cobra.Command, args []string) error {
	o.spec.Nodes = args
	if o.spec.Offline || o.spec.Force {
		if err := o.prompt.canAsk("delnode with --offline or --force"); err != nil {
			return err
		}
	}

	r, err := removeNodes(c.Context(), o.runner, (*cluster.Client).Delete, o.spec, func(t *cluster.Task) string {
		return delnodeQuestion(o.spec, t)
	})
	if err != nil || o.runner.dryRun {
		return err
	}

	if o.ui.json() {
		return o.ui.printJSON(delnodeDocument{
			Cluster: r.Plan.Cluster, Nodes: r.Nodes, Changed: hasChanged(r.Task), NewKey: r.KeyChanged,
		})
	}

	names := strings.Join(r.Nodes, ", ")
	if !hasChanged(r.Task) { // they left already
		return o.ui.printText(fmt.Sprintf("nothing to do: /etc/pve has no data left to purge for %s\n", names))
	}

	switch {
	case o.spec.Purge && len(r.Plan.Stops) == 0: // they left earlier
		return o.ui.printf("purged the leftover data for %s from /etc/pve\n", names)
	case r.KeyChanged:
		return o.ui.printf("removed %s from %s and rotated the authkey\n", names, theCluster(r.Plan.Cluster))
	}
	return o.ui.printf("removed %s from %s\n", names, theCluster(r.Plan.Cluster))
}

// addRemovalFlags adds the flags that delnode and separate share.
func addRemovalFlags(c *cobra.Command, force, purge, keepKey *bool) {
	f := c.Flags()
	f.BoolVar(force, "force", false, "accept the risks listed above, and no others")
	f.BoolVar(purge, "purge", false, "delete the node's leftover data from /etc/pve, except guests (Proxmox VE only)")
	f.BoolVar(keepKey, "keep-key", false, "do not rotate the authkey on the remaining nodes")
}

// delnodeQuestion returns what is asked before nodes are removed, or "".
func delnodeQuestion(s planner.DeleteSpec, t *cluster.Task) string {
	names, from := strings.Join(t.View.Named(s.Nodes), ", "), theCluster(t.Plan.Cluster)
	switch {
	case s.Offline:
		return fmt.Sprintf("Remove %s from %s without stopping %s%s?", names, from, pronounFor(len(s.Nodes)), despiteHarms(t.Plan))
	case s.Force:
		return fmt.Sprintf("Remove %s from %s%s?", names, from, despiteHarms(t.Plan))
	}
	return ""
}

// despiteHarms continues a question with the harms that the flags have accepted, if there are any.
func despiteHarms(p *node.Plan) string {
	accepted := lists.Filter(lists.Without(p.Notes, p.Harms()), func(note problem.Problem) bool { return note.Harm != "" })
	if len(accepted) == 0 {
		return ""
	}
	return ", despite the accepted risks (" + cli.Clean(describeHarms(accepted)) + ")"
}

// removeNodes makes a call by which nodes leave, forgets how they are reached, and prints the warnings.
func removeNodes[S any](
	ctx context.Context, runner *taskRunner, call requestCall[S, *cluster.Removal], request S, question func(*cluster.Task) string,
) (*cluster.Removal, error) {
	r, err := callCluster(ctx, runner, withRequest(call, request), runner.prompt.asking(question))
	if r != nil && hasChanged(r.Task) {
		runner.conns.rememberMembers(runner.conn, r.View, nil, r.Nodes)
		runner.ui.printProblems(r.Warnings)
	}
	return r, err
}

// pronounFor returns the pronoun for n nodes.
func pronounFor(n int) string { return text.SingularOrPlural(n, "it", "them") }

type separateOptions struct {
	ui     *console
	prompt *prompter
	runner *taskRunner
	spec   planner.DeleteSpec
}

func separateCmd(sh *shared) *cobra.Command {
	o := &separateOptions{ui: sh.ui, prompt: sh.prompt, runner: sh.runner}
	c := &cobra.Command{
		Use:   "separate NODE",
		Short: "Remove a node and clean it up for standalone use",
		Long: `Remove a node from a running cluster and turn it into a standalone machine,
without reinstalling it. NODE is a node name or node id.

This does everything that clusterctl delnode does. It also renames the node's
corosync and Pacemaker state to .bak, so that the node behaves as if it had
never been in a cluster.

On Proxmox VE, the node and the cluster each keep only their own guests and
jobs, and move the other side's to /var/lib/clusterctl/separated.

Any remaining manual steps are listed at the end. The node and the cluster must
not both keep using the same shared storage, so on Proxmox VE it is disabled on
the node.

This command asks for confirmation. Use --yes in scripts.

` + forceRemovalHelp(),
		Example: `  # turn n3 into a standalone machine
  clusterctl separate n3
  # preview the steps without making changes
  clusterctl separate n3 --dry-run`,
		Args:              args(cobra.ExactArgs(1)),
		ValidArgsFunction: sh.target.completeNodes(1),
		RunE:              o.run,
	}
	addRemovalFlags(c, &o.spec.Force, &o.spec.Purge, &o.spec.KeepKey)
	addNoOutageFlag(c, &o.spec.NoOutage)
	return c
}

func (o *separateOptions) run(c *cobra.Command, args []string) error {
	if err := o.prompt.canAsk("separate"); err != nil {
		return err
	}
	o.spec.Nodes = args

	r, err := removeNodes(c.Context(), o.runner, (*cluster.Client).Separate, o.spec, func(t *cluster.Task) string {
		return fmt.Sprintf("Stop corosync on %s, remove the node from %s, and rename the node's cluster files to .bak%s?",
			t.View.Named(o.spec.Nodes)[0], theCluster(t.Plan.Cluster), despiteHarms(t.Plan))
	})
	if err != nil || !hasChanged(r.Task) {
		return err
	}
	if o.ui.json() {
		return o.ui.printJSON(separateDocument{
			Cluster: r.Plan.Cluster, Node: r.Nodes[0], Changed: true, NewKey: r.KeyChanged, Left: textsOf(r.LeftToDo),
		})
	}
	fmt.Fprintf(o.ui.messages(), "removed %s from %s; %[1]s is now a standalone machine\nRemaining manual steps:\n",
		r.Nodes[0], theCluster(r.Plan.Cluster))
	for _, l := range r.LeftToDo {
		fmt.Fprint(o.ui.Out, o.ui.Remedy("  ", l))
	}
	return nil
}

// destroyDocument is the result of destroy.
type destroyDocument struct {
	Changed bool          `json:"changed"`
	Cluster string        `json:"cluster"`
	Left    []string      `json:"left"`
	Nodes   []string      `json:"nodes"`
	Schema  schemaVersion `json:"schema"`
}

type destroyOptions struct {
	ui     *console
	prompt *prompter
	target *clusterTarget
	conns  *connections
	runner *taskRunner
	spec   planner.DestroySpec
}

func destroyCmd(sh *shared) *cobra.Command {
	o := &destroyOptions{ui: sh.ui, prompt: sh.prompt, target: sh.target, conns: sh.conns, runner: sh.runner}
	c := &cobra.Command{
		Use:        "destroy NAME",
		SuggestFor: []string{"teardown", "dissolve"},
		Short:      "Stop and dismantle the whole cluster",
		Long: `Stop and dismantle a cluster. As a safeguard, NAME must match the cluster's
name.

Pacemaker and all its resources are stopped on every node, followed by corosync.
Each node is then cleaned up as with clusterctl separate: the cluster services
are disabled at boot, and corosync.conf, the keys and the Pacemaker
configuration are renamed to .bak. If a step fails, the cluster is started
again. Finally, Pacemaker's authkey and pcsd's tokens are deleted. Any remaining
manual steps are listed at the end.

This command asks for confirmation. Use --yes in scripts.

WARNING: use --offline only if the unreachable nodes are powered off. They are
not stopped, and they keep their cluster configuration.

On Proxmox VE, HA is disabled and guests keep running. Each node keeps only its
own guests and jobs, and moves the others' to /var/lib/clusterctl/separated.
Shared storage is disabled on every node. The nodes lose their SSH access to
each other and the cluster's API tokens, and each gets a CA of its own.`,
		Example: `  # preview the steps without making changes
  clusterctl destroy prod --dry-run
  # destroy the cluster that n1 belongs to, even though a node is down
  clusterctl -H n1 destroy prod --offline`,
		Args:              args(cobra.ExactArgs(1)),
		ValidArgsFunction: cobra.NoFileCompletions, // typing the name is the safeguard
		RunE:              o.run,
	}
	c.Flags().BoolVar(&o.spec.Offline, "offline", false, "skip unreachable nodes; they must be powered off")
	return c
}

func (o *destroyOptions) run(c *cobra.Command, args []string) error {
	if err := o.prompt.canAsk("destroy"); err != nil {
		return err
	}
	o.spec.Name = args[0]

	if known, _ := o.target.contacts().Clusters(); !o.target.isNamed() && !o.target.isNode() && slices.Contains(known, o.spec.Name) {
		o.target.cluster = o.spec.Name
	}
	r, err := callCluster(c.Context(), o.runner, withRequest((*cluster.Client).Destroy, o.spec), o.prompt.asking(destroyQuestion))
	if err != nil || !r.Done {
		return err
	}
	o.conns.forgetDestroyed(o.runner.conn, r.Plan)
	if o.ui.json() {
		return o.ui.printJSON(destroyDocument{Cluster: r.Plan.Cluster, Nodes: r.Nodes, Changed: true, Left: textsOf(r.LeftToDo)})
	}
	text := fmt.Sprintf("destroyed %s on %s\nRemaining manual steps:\n", theCluster(r.Plan.Cluster), problem.NamesOrCount(r.Nodes))
	if err := o.ui.printText(text); err != nil {
		return err
	}
	for _, l := range r.LeftToDo {
		fmt.Fprint(o.ui.Out, o.ui.Remedy("  ", l))
	}
	return nil
}

func destroyQuestion(t *cluster.Task) string {
	return fmt.Sprintf("This will stop corosync and all dependent services on %s, and rename the cluster's files to .bak. Destroy %s?",
		problem.NamesOrCount(t.Plan.NodeNames()), theCluster(t.Plan.Cluster))
}

func textsOf(remedies []howto.Remedy) []string {
	return lists.Map(remedies, howto.Remedy.String)
}
