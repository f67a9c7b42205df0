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
		Long: `Add this machine to the cluster that HOST belongs to. This is the same as add,
except that you run it on the new machine. It logs in to HOST and uses HOST as a
jump host to reach the other members. A reinstalled machine keeps its previous
node id.

` + acceptArrivalHelp + `

As in pvecm add, --ringN_addr ADDR is an alias for --linkN ADDR.`,
		Example: `  # run on the new machine; n1 is an existing cluster node
  clusterctl join n1
  # install corosync first
  clusterctl join n1 --prepare
  # with explicit link addresses, in a script that must be safe to run again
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
	f.BoolVar(&o.spec.Force, "force", false, forceJoinUsage)
	f.BoolVar(&o.ifMissing, "if-missing", false, "succeed without changes if this machine is already in the cluster as requested")
	addGuestFlags(c, &o.spec.KeepGuests, &o.spec.GuestIDs)
	addPrepareFlag(f, &o.prepare)
	f.BoolVar(&o.skipCheck, "skip-check", false, "skip the connectivity test between the nodes")
	f.BoolVar(&o.spec.Wait, "wait", false, waitJoinUsage)
	return a.withAcceptFlag(c)
}

// joinCluster adds this machine to the cluster of host.
func (a *app) joinCluster(c *cobra.Command, host string, o *addOptions) error {
	ctx := c.Context()
	if c.Flags().Changed("fingerprint") {
		return a.refuseFingerprint(c, host)
	}
	if a.host != "" || a.cluster != "" {
		return usageText("--host and --cluster cannot be used with join: the HOST argument selects the cluster")
	}
	if a.ssh.Login != "" && !strings.Contains(host, "@") {
		host = a.ssh.Login + "@" + host // HOST is also the jump host, and -l does not apply to that
	}

	name, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("cannot determine the local hostname: %w", err)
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
