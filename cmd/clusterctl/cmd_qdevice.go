package main

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

func qdeviceCmd(sh *shared) *cobra.Command {
	c := &cobra.Command{
		Use:   "qdevice",
		Short: "Manage the quorum device (an external tie-breaker)",
		Long: `Manage the cluster's quorum device. A quorum device provides an additional vote
from a machine outside the cluster, called the arbiter. This allows a two-node
cluster to keep running when one node fails.

The arbiter runs corosync-qnetd and can serve multiple clusters.`,
		Example: `  # add a quorum device, with q1 as the arbiter
  clusterctl qdevice add q1
  # check that the device is voting
  clusterctl qdevice status`,
		SuggestFor: []string{"qnetd", "arbiter"},
	}
	return withSubcommands(c, qdeviceAddCmd(sh), qdeviceRemoveCmd(sh), qdeviceStatusCmd(sh))
}

type qdeviceAddOptions struct {
	ui     *console
	runner *taskRunner
	spec   planner.DeviceSpec
}

func qdeviceAddCmd(sh *shared) *cobra.Command {
	o := &qdeviceAddOptions{ui: sh.ui, runner: sh.runner}
	c := &cobra.Command{
		Use:   "add HOST",
		Short: "Add a quorum device",
		Long: `Add a quorum device to the running cluster. HOST is the arbiter's SSH address,
in the form [user@]host[:port].

The arbiter needs the corosync-qnetd package. The nodes need corosync-qdevice,
and must be able to reach TCP port 5403 on the arbiter. Use --prepare to install
the packages and open the port.

Each node generates its own private key, which never leaves the node, and the
arbiter signs the certificates. The command waits until the device is voting on
all members. If that fails, all changes are rolled back.

The default algorithm, ffsplit, provides one vote and is intended for an even
number of nodes. The lms algorithm provides N-1 votes in a cluster of N nodes.
It allows a single node to keep quorum, but only while the arbiter is up.

--force allows ffsplit with an odd number of nodes. This does not improve fault
tolerance, and reduces it while the arbiter is down.`,
		Example: `  # add a quorum device, with q1 as the arbiter
  clusterctl qdevice add q1
  # install the required packages on the nodes and on q1 first
  clusterctl qdevice add q1 --prepare
  # specify the address that the nodes use, if it differs from the SSH address
  clusterctl qdevice add root@q1 --address 192.0.2.9
  # let any one of three nodes keep quorum on its own
  clusterctl qdevice add q1 --algorithm lms`,
		Args: args(cobra.ExactArgs(1)),
		RunE: o.run,
	}
	f := c.Flags()
	f.SortFlags = false
	f.StringVar(&o.spec.Address, "address", "", "`ADDRESS` or host name that the nodes use to reach the arbiter (default: HOST)")
	f.StringVar(&o.spec.Algorithm, "algorithm", "ffsplit",
		"voting `ALGORITHM`: ffsplit (fifty-fifty split) or lms (last man standing)")
	f.StringVar(&o.spec.TLS, "tls", "required", "TLS `MODE`: required, on (if the arbiter supports it) or off")
	f.BoolVar(&o.spec.IfMissing, "if-missing", false, "succeed if this device is already configured, and issue any missing certificates")
	o.runner.addPrepareFlag(f)
	f.BoolVar(&o.spec.Force, "force", false, "allow ffsplit with an odd number of nodes, even though it does not improve fault tolerance")
	completeValues(c, "algorithm", "ffsplit", "lms")
	completeValues(c, "tls", "required", "on", "off")
	return c
}

func (o *qdeviceAddOptions) run(c *cobra.Command, list []string) error {
	host := node.HostOf(list[0])
	if host == "" {
		return usageText("invalid host %q: expected [user@]host[:port]", list[0])
	}
	o.spec.Host = node.PlanNode{Name: host, Addresses: []string{list[0]}}
	o.spec.Address, o.spec.IsTLSSet = cmp.Or(o.spec.Address, host), c.Flags().Changed("tls")
	if err := o.spec.Check(); err != nil {
		return err
	}

	t, err := callCluster(c.Context(), o.runner, withRequest((*cluster.Client).AddDevice, o.spec), nil)
	if err != nil || o.runner.dryRun {
		return err
	}
	if o.ui.json() {
		return o.ui.printJSON(deviceAddDocument{Cluster: t.Plan.Cluster, Host: o.spec.Host.Name, Address: o.spec.Address, Changed: t.Done})
	}
	text := "nothing to change: %s already uses the quorum device on %s\n"
	if t.Done {
		text = "%s now uses the quorum device on %s, which is voting on all members\n"
	}
	return o.ui.printf(text, theCluster(t.Plan.Cluster), o.spec.Host.Name)
}

type qdeviceRemoveOptions struct {
	ui       *console
	runner   *taskRunner
	hostGone bool
}

func qdeviceRemoveCmd(sh *shared) *cobra.Command {
	o := &qdeviceRemoveOptions{ui: sh.ui, runner: sh.runner}
	c := &cobra.Command{
		Use:     "remove",
		Aliases: []string{"rm"},
		Short:   "Remove the quorum device",
		Long: `Remove the quorum device from the cluster. The arbiter is not contacted, so this
works even if the arbiter or some nodes are down. The device cannot be removed
if the remaining votes are not enough for quorum, or if diskless sbd would then
reset the only running node of two. Its keys and certificates are kept as .bak
on each node.

If the arbiter has failed permanently and the cluster has lost quorum as a
result, use --host-gone to remove the device anyway.

WARNING: use --host-gone only if the arbiter has failed permanently. If other
nodes can still reach it, the cluster can split into two quorate partitions
(split brain).`,
		Example: `  # remove the quorum device
  clusterctl qdevice remove
  # remove the device after losing both the arbiter and quorum
  clusterctl qdevice remove --host-gone`,
		Args: args(cobra.NoArgs),
		RunE: o.run,
	}
	c.Flags().BoolVar(&o.hostGone, "host-gone", false,
		"remove the device even without quorum; use only if the arbiter has failed permanently")
	return c
}

func (o *qdeviceRemoveOptions) run(c *cobra.Command, _ []string) error {
	t, err := callCluster(c.Context(), o.runner, withRequest((*cluster.Client).RemoveDevice, o.hostGone), nil)
	if err != nil || o.runner.dryRun {
		return err
	}
	if o.ui.json() {
		return o.ui.printJSON(changeDocument{Cluster: t.Plan.Cluster, Changed: t.Done})
	}
	text := "nothing to change: %s has no quorum device\n"
	if t.Done {
		text = "removed the quorum device from %s\n"
	}
	return o.ui.printf(text, theCluster(t.Plan.Cluster))
}

func qdeviceStatusCmd(sh *shared) *cobra.Command {
	o := newQueryOptions(sh)
	return &cobra.Command{
		Use:   "status",
		Short: "Show the status of the quorum device",
		Long: `Show the status of the quorum device as reported by each node and by the
arbiter, and how many node failures the cluster can tolerate.

Exits with 0 if the device is voting on all members, and 3 if it is not or if
the cluster has no quorum device.`,
		Example: `  # check that the device is voting, and how many nodes can fail
  clusterctl qdevice status`,
		Args: args(cobra.NoArgs),
		RunE: o.runDeviceStatus,
	}
}

func (o *queryOptions) runDeviceStatus(c *cobra.Command, _ []string) error {
	s, err := callCluster(c.Context(), o.runner, (*cluster.Client).DeviceStatus, nil)
	if err != nil {
		return err
	}
	if o.ui.json() {
		err = o.ui.printJSON(s)
	} else {
		err = printDevice(o.ui, s)
	}
	return badNewsIf(s.State != status.DeviceVotes, err)
}

// printDevice prints the state of a quorum device.
func printDevice(ui *console, s *status.Device) error {
	w := ui.Out
	if s.State == status.DeviceNone {
		_, err := fmt.Fprintln(w, "the cluster has no quorum device")
		return err
	}
	printHeading(w, "Quorum device")
	host := s.Host
	if s.Address != s.Host {
		host += " (" + s.Address + ")"
	}
	printField(w, "Host", host)
	printField(w, "Algorithm", fmt.Sprintf("%s, %s", s.Algorithm, problem.CountOf(s.Votes, "vote")))
	printField(w, "TLS", s.TLS)
	arbiter := "not reachable from this machine"
	if s.Arbiter.Reachable {
		arbiter = "corosync-qnetd " + orDash(s.Arbiter.Version)
	}
	if s.Arbiter.Clusters > 0 { // 0 may also mean that they could not be listed
		arbiter += ", serving " + problem.CountOf(s.Arbiter.Clusters, "cluster")
	}
	printField(w, "Arbiter", arbiter)
	if s.State != status.DeviceUnknown {
		printField(w, "May fail", fmt.Sprintf("%s (%s while the arbiter is down)",
			problem.CountOf(s.Survives, "node"), problem.CountOf(s.SurvivesWithoutHost, "node")))
	}
	fmt.Fprintln(w)
	table := cli.NewTable("NODE", "VOTES", "DAEMON", "CERTIFICATE")
	for _, n := range s.Nodes {
		votes := cli.Styled(cli.Bad, "no")
		if n.Voting {
			votes = cli.Styled(cli.OK, "yes")
		} else if n.State == "unknown" {
			votes = cli.Styled(cli.Dim, "?")
		}
		table.Row(cli.Text(n.Name), votes, cli.Text(n.State), cli.Text(n.Certificate))
	}
	if err := table.RenderFolded(ui.Streams, cli.Fold{Name: "NODE"}); err != nil {
		return err
	}
	ui.printProblemSection(w, s.Problems)
	return nil
}

// deviceVerdict says where a quorum device votes.
func deviceVerdict(s status.DeviceState) string {
	switch s {
	case status.DeviceVotes:
		return "votes on every member"
	case status.DevicePartial:
		return "votes on some members only"
	case status.DeviceUnknown:
		return "state unknown"
	}
	return "does not vote"
}
