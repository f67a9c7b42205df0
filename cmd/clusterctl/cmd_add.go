package main

import (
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

// addOptions are the flags of add and join.
type addOptions struct {
	spec      cluster.AddSpec
	links     []string
	ifMissing bool
	prepare   bool
	skipCheck bool
	pvecm     pvecmNodeOptions
}

const keepGuestsUsage = "Proxmox VE: bring guests along, with their storage and backup jobs"

func (a *app) addCmd() *cobra.Command {
	o := &addOptions{}
	c := &cobra.Command{
		Use:   "add NODE...",
		Short: "Add nodes to a running cluster",
		Long: `Add nodes to a running cluster, several in one operation. They get the cluster's
files and are started. Their votes count only when they are members; with a
quorum device or last_man_standing, at once. If one node fails, everything is
undone. On Proxmox VE, the cluster's /etc/pve always replaces theirs; what only
they have is listed first, and a copy is kept.

` + nodeHelp + `
If neither names an address, the node gets its address in the members' network
on each link, whatever its name resolves to.

The node also gets the members' key for Pacemaker, their settings of sbd and
their uidgid files. It starts corosync, Pacemaker and sbd at boot if they do.
--prepare installs Pacemaker and sbd if they run them.

If a node was reinstalled and is still on the cluster's list, it gets its old
node id and votes back.

pvecm's add HOST is join HOST here. On a machine that knows no cluster, add HOST
with one of pvecm's options, such as --link0 or --use_ssh, runs join.`,
		Example: `  # add two nodes
  clusterctl add n4 n5
  # by address; the node takes the machine's own name
  clusterctl add root@10.0.0.4
  # a new machine, on which corosync is not installed yet
  clusterctl add n4 --prepare
  # a machine of Proxmox VE whose guests keep running
  clusterctl add n4 --keep-guests
  # name a node of the cluster, and how to reach the new one
  clusterctl -H n1 add n4,ssh=admin@10.0.0.4 --sudo
  # in a script that may run twice
  clusterctl -H n1 add n4 --if-missing`,
		Args: args(cobra.MinimumNArgs(1)),
		RunE: func(c *cobra.Command, args []string) error {
			if flag := firstPvecmFlag(c); flag != "" {
				return a.addLikePvecm(c, args, flag, o)
			}

			var ps problem.Problems
			o.spec.Nodes, ps = parseNodes(args)
			if err := o.finishSpec(ps); err != nil {
				return err
			}
			if isSingleHost(args) && !a.hasCluster() {
				return a.offerJoin(c, args[0], o)
			}

			conn, seeds, err := a.seeds(c.Context())
			if err != nil {
				return err
			}
			return a.addNodes(c.Context(), conn, seeds, o)
		},
	}

	f := c.Flags()
	f.SortFlags = false
	f.StringArrayVar(&o.links, "link", nil, linkFlagUsage)
	f.BoolVar(&o.spec.Force, "force", false, "replace the files of another cluster (a copy is kept)")
	f.BoolVar(&o.ifMissing, "if-missing", false, "exit 0 if the nodes are in the cluster already, as asked for")
	f.BoolVar(&o.spec.KeepGuests, "keep-guests", false, keepGuestsUsage)
	addPrepareFlag(f, &o.prepare)
	f.BoolVar(&o.skipCheck, "skip-check", false, "skip the connectivity test between the nodes")
	f.BoolVar(&o.spec.Wait, "wait", false, "with Pacemaker: return when it has joined too")
	o.pvecm.addFlags(f)
	return a.withAcceptFlag(c)
}

// finishSpec adds the flags to the spec. ps has the problems that were found before.
func (o *addOptions) finishSpec(ps problem.Problems) error {
	links, linkProblems := cluster.ParseLinks(o.links)
	o.spec.Links = links

	ps = append(ps, checkAddresses(o.spec.Nodes)...)
	ps = append(ps, linkProblems...)
	if len(ps) > 0 {
		return ps
	}
	return nil
}

// addNodes adds nodes to the cluster of the seeds. Client.Add does all the work, including the rollback after a
// failure. Like the error of every command, its error ends up in reportError (exit.go).
func (a *app) addNodes(ctx context.Context, conn *cluster.Connector, seeds []node.PlanNode, o *addOptions) error {
	ctx, cancel := a.context(ctx)
	defer cancel()

	p := a.progress()
	client := a.client(conn, p, a.askAboutOwnSettings) // it shows warnings, asks, and stops a dry run before any change
	client.PrepareFirst = o.prepare
	client.SkipReachTest = o.skipCheck
	t, err := client.Add(ctx, seeds, o.spec, o.ifMissing)
	p.Close()
	if err != nil {
		return a.withHostnameRemedies(err, conn, o.spec.Nodes, t.View)
	}

	if t.Plan != nil { // without a plan, the nodes were members already
		if !t.Done { // a dry run
			return nil
		}
		a.rememberMembers(conn, t.View, t.Plan.Nodes, nil)
	}
	return a.printAdded(t.View.Conf.Config().Totem.ClusterName, o.spec.Nodes, t.Plan)
}

// printAdded prints that the cluster has the nodes. plan is nil if it had them before.
func (a *app) printAdded(name string, nodes []cluster.NodeSpec, plan *node.Plan) error {
	names := cluster.NodeNames(nodes)
	if a.json() {
		return cli.JSON(a.env.Out, nodesChangeDocument{Cluster: name, Nodes: names, Changed: plan != nil})
	}

	text := "%s now has %s as well\n"
	switch {
	case plan == nil:
		text = "%s has %s already, as asked for\n"
	case areAllReinstalled(plan, names):
		text = "%s has %s back\n"
	}
	_, err := fmt.Fprintf(a.messages(), text, theCluster(name), a.nodeList(names, ", "))
	if err != nil || plan == nil {
		return err
	}

	if joining := cluster.StillJoining(plan); len(joining) > 0 {
		return a.printText(fmt.Sprintf("pacemaker has started on %s, and is online there in a few seconds "+
			"(crm_mon shows it; --wait waits for it)\n",
			strings.Join(joining, ", ")))
	}
	return nil
}

// areAllReinstalled reports whether all of the nodes were in the nodelist before.
func areAllReinstalled(plan *node.Plan, names []string) bool {
	for _, name := range names {
		isReinstalled := slices.ContainsFunc(plan.Notes, func(p problem.Problem) bool {
			return p.Code == problem.CodeReinstalled && p.Node == name
		})
		if !isReinstalled {
			return false
		}
	}
	return true
}
