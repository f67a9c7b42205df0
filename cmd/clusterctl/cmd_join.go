package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

func (a *app) joinCmd() *cobra.Command {
	o := &addOptions{}
	c := &cobra.Command{
		Use:   "join HOST",
		Short: "Add this machine to the cluster of HOST",
		Long: `Add this machine to the cluster that HOST is a member of. It does the same as
add, but is started on the new machine. It logs in to HOST, and reaches the
other members through it. A machine that was reinstalled gets its old node id
back.

As with pvecm add, --ringN_addr ADDR is another name for --linkN ADDR.`,
		Example: `  # on the new machine; n1 is a node of the cluster
  clusterctl join n1
  # corosync is not installed yet
  clusterctl join n1 --prepare
  # with the addresses of this machine, in a script that may run twice
  clusterctl join root@10.0.0.1 --link0 10.0.0.4 --link1 10.0.1.4 --if-missing`,
		Args: args(cobra.ExactArgs(1)),
		RunE: func(c *cobra.Command, args []string) error {
			return a.joinCluster(c, args[0], o)
		},
	}

	f := c.Flags()
	f.SortFlags = false
	f.StringArrayVar(&o.links, "link", nil, linkFlagUsage)
	o.pvecm.addFlags(f, "link0", "link1", "nodeid", "votes")
	f.BoolVar(&o.spec.Force, "force", false, "replace the files of another cluster (a copy is kept)")
	f.BoolVar(&o.ifMissing, "if-missing", false, "exit 0 if this machine is in the cluster already, as asked for")
	f.BoolVar(&o.spec.KeepGuests, "keep-guests", false, keepGuestsUsage)
	addPrepareFlag(f, &o.prepare)
	f.BoolVar(&o.skipCheck, "skip-check", false, "skip the connectivity test between the nodes")
	f.BoolVar(&o.spec.Wait, "wait", false, "with Pacemaker: return when it has joined too")
	return a.withAcceptFlag(c)
}

// joinCluster adds this machine to the cluster of host.
func (a *app) joinCluster(c *cobra.Command, host string, o *addOptions) error {
	ctx := c.Context()
	if c.Flags().Changed("fingerprint") {
		return a.refuseFingerprint(c, host)
	}
	if a.host != "" || a.cluster != "" {
		return usageText("join finds the cluster by HOST: leave out --host and --cluster")
	}
	if a.ssh.Login != "" && !strings.Contains(host, "@") {
		host = a.ssh.Login + "@" + host // HOST is also the jump host, and -l does not apply to that
	}

	name, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("find this machine's name: %w", err)
	}

	var ps problem.Problems
	arg := o.pvecm.nodeArgument(&ps, name)
	nodes, nodeProblems := cluster.ParseNodes([]string{arg})
	ps = append(ps, nodeProblems...)
	o.spec.Nodes = nodes
	for i := range o.spec.Nodes {
		o.spec.Nodes[i].AddressOption = "--linkN ADDR or --link CIDR"
	}
	if err := o.finishSpec(ps); err != nil {
		return err
	}
	a.printProblems(o.pvecm.priorityWarnings())

	conn, err := a.connectorThrough(ctx, host)
	if err != nil {
		return err
	}
	return a.addNodes(ctx, conn, []node.PlanNode{{Name: host, Addresses: []string{host}}}, o)
}
