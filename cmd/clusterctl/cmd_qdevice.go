package main

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

func (a *app) qdeviceCmd() *cobra.Command {
	c := &cobra.Command{
		Use:   "qdevice",
		Short: "Give a cluster a quorum device, an arbiter for ties",
		Long: `A quorum device is a vote from a machine outside of the cluster, the arbiter.
With it, one of two nodes can continue alone. The arbiter runs corosync-qnetd,
and can serve many clusters.`,
		Example: `  # two nodes with an arbiter on q1
  clusterctl qdevice add q1
  # does it vote?
  clusterctl qdevice status`,
		SuggestFor: []string{"qnetd", "arbiter"},
		Args:       args(cobra.NoArgs),
		RunE:       func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(a.qdeviceAddCmd(), a.qdeviceRemoveCmd(), a.qdeviceStatusCmd())
	return c
}

func (a *app) qdeviceAddCmd() *cobra.Command {
	s, prepare := cluster.DeviceSpec{}, false
	c := &cobra.Command{
		Use:   "add HOST",
		Short: "Add a quorum device",
		Long: `Add a quorum device to the running cluster. HOST is the arbiter, as
[user@]host[:port] for SSH. It needs the package corosync-qnetd, the nodes need
corosync-qdevice, and they must reach TCP port 5403 of HOST. --prepare sees to
that.

Each node makes its own key, which never leaves it. HOST signs the certificates.
The command returns when the device votes on every member. If that fails,
everything is undone.

The algorithm ffsplit has one vote, and is for an even number of nodes. lms has
one vote less than there are nodes: a single node can then continue alone, but
only while the arbiter is up.`,
		Example: `  # two nodes with an arbiter on q1
  clusterctl qdevice add q1
  # install first what the nodes and q1 need for it
  clusterctl qdevice add q1 --prepare
  # the nodes reach it at another address than this computer
  clusterctl qdevice add root@q1 --address 192.0.2.9
  # three nodes, of which any one may be the last
  clusterctl qdevice add q1 --algorithm lms`,
		Args: args(cobra.ExactArgs(1)),
		RunE: func(c *cobra.Command, list []string) error {
			host := node.HostOf(list[0])
			if host == "" {
				return usageText("%q names no host: write it as [user@]host[:port]", list[0])
			}
			s.Host = node.PlanNode{Name: host, Addresses: []string{list[0]}}
			s.Address, s.IsTLSSet = cmp.Or(s.Address, host), c.Flags().Changed("tls")
			if err := s.Check(); err != nil {
				return err
			}
			return a.qdeviceAdd(c.Context(), s, prepare)
		},
	}
	f := c.Flags()
	f.SortFlags = false
	f.StringVar(&s.Address, "address", "", "the `address` or name by which the nodes reach HOST (default: HOST)")
	f.StringVar(&s.Algorithm, "algorithm", "ffsplit", "`ffsplit|lms`: vote for the larger half of a split cluster, or even for the last node")
	f.StringVar(&s.TLS, "tls", "required", "TLS `mode`: required, on (if HOST supports it) or off")
	f.BoolVar(&s.IfMissing, "if-missing", false, "succeed if the cluster has this device; nodes that lack a certificate get one")
	addPrepareFlag(f, &prepare)
	f.BoolVar(&s.Force, "force", false, "add the device even if the cluster survives no more failures with it")
	completeValues(c, "algorithm", "ffsplit", "lms")
	completeValues(c, "tls", "required", "on", "off")
	return c
}

func (a *app) qdeviceAdd(ctx context.Context, s cluster.DeviceSpec, prepare bool) error {
	t, err := callCluster(ctx, a, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (*cluster.Task, error) {
		c.PrepareFirst = prepare
		return c.AddDevice(ctx, seeds, s)
	}, nil)
	if err != nil || a.dryRun {
		return err
	}
	if a.json() {
		return cli.JSON(a.env.Out, deviceAddDocument{Cluster: t.Plan.Cluster, Host: s.Host.Name, Address: s.Address, Changed: t.Done})
	}
	text := "nothing to change: %s has this quorum device already, at %s\n"
	if t.Done {
		text = "the quorum device of %s votes on every member; its host is %s\n"
	}
	_, err = fmt.Fprintf(a.messages(), text, theCluster(t.Plan.Cluster), s.Host.Name)
	return err
}

func (a *app) qdeviceRemoveCmd() *cobra.Command {
	hostGone := false
	c := &cobra.Command{
		Use:     "remove",
		Aliases: []string{"rm"},
		Short:   "Remove the quorum device",
		Long: `Remove the quorum device from the cluster. Its host is not asked, so the command
works while the host or nodes are down. It is refused if the other votes are not
enough for quorum. Keys and certificates are kept as .bak on each node.

With --host-gone, the cluster need not have quorum: use it if the arbiter is
lost, and the remaining nodes have too few votes without it.

WARNING: use --host-gone only if the host is dead for good. If other nodes still
reach it, there can be two clusters (split brain). On a terminal, the command
asks first.`,
		Example: `  # back to a cluster without an arbiter
  clusterctl qdevice remove
  # the arbiter is lost, and so is quorum
  clusterctl qdevice remove --host-gone`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error { return a.qdeviceRemove(c.Context(), hostGone) },
	}
	c.Flags().BoolVar(&hostGone, "host-gone", false, "the host is dead for good: also if the cluster has no quorum")
	return c
}

func (a *app) qdeviceRemove(ctx context.Context, hostGone bool) error {
	question := func(t *cluster.Task) string { return a.hostGoneQuestion(hostGone, t) }
	t, err := callCluster(ctx, a, withRequest((*cluster.Client).RemoveDevice, hostGone), a.asking(question))
	if err != nil || a.dryRun {
		return err
	}
	if a.json() {
		return cli.JSON(a.env.Out, changeDocument{Cluster: t.Plan.Cluster, Changed: t.Done})
	}
	text := "nothing to change: %s has no quorum device\n"
	if t.Done {
		text = "%s has no quorum device any more\n"
	}
	_, err = fmt.Fprintf(a.messages(), text, theCluster(t.Plan.Cluster))
	return err
}

// hostGoneQuestion returns what is asked before a removal with --host-gone. Without a terminal
// nothing is asked, because scripts run the command without --yes.
func (a *app) hostGoneQuestion(hostGone bool, t *cluster.Task) string {
	device := t.View.Conf.Config().Quorum.Device
	if !hostGone || device == nil || !a.streams.InTTY || !a.streams.ErrTTY {
		return ""
	}
	return fmt.Sprintf("If other nodes still reach %s, this causes a split brain. "+
		"Is it dead for good, and should %s continue without it?",
		cmp.Or(device.Host, "the arbiter"), theCluster(t.Plan.Cluster))
}

func (a *app) qdeviceStatusCmd() *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show whether the quorum device votes, and what it is good for",
		Long: `Ask every node and the arbiter about the quorum device.

Exit code 0: the device votes on every member. 3: it does not, or there is none.`,
		Example: `  # does it vote, and how many nodes may fail?
  clusterctl qdevice status`,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error { return a.qdeviceStatus(c.Context()) },
	}
}

func (a *app) qdeviceStatus(ctx context.Context) error {
	s, err := callCluster(ctx, a, (*cluster.Client).DeviceStatus, nil)
	if err != nil {
		return err
	}
	if a.json() {
		err = cli.JSON(a.env.Out, s)
	} else {
		err = a.printDevice(s)
	}
	if err == nil && s.State != cluster.DeviceVotes {
		err = badNews{cli.ExitBad}
	}
	return err
}

// printDevice prints the state of a quorum device.
func (a *app) printDevice(s *cluster.DeviceStatus) error {
	w := a.env.Out
	if s.State == cluster.DeviceNone {
		_, err := fmt.Fprintln(w, "the cluster has no quorum device")
		return err
	}
	printHeading(w, "Quorum device")
	host := s.Host
	if s.Address != s.Host {
		host += ", reached at " + s.Address
	}
	printField(w, "Host", host)
	printField(w, "Algorithm", fmt.Sprintf("%s, %s", s.Algorithm, problem.CountOf(s.Votes, "vote")))
	printField(w, "TLS", s.TLS)
	arbiter := "not reached by clusterctl"
	if s.Arbiter.Reachable {
		arbiter = "corosync-qnetd " + orDash(s.Arbiter.Version)
	}
	if s.Arbiter.Clusters > 0 { // 0 may also mean that they could not be listed
		arbiter += ", serves " + problem.CountOf(s.Arbiter.Clusters, "cluster")
	}
	printField(w, "Arbiter", arbiter)
	if s.State != cluster.DeviceUnknown {
		printField(w, "May fail",
			fmt.Sprintf("%s; while the arbiter is down: %s", problem.CountOf(s.Survives, "node"), problem.CountOf(s.SurvivesWithoutHost, "node")))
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
	if err := table.RenderFolded(a.streams, cli.Fold{Name: "NODE"}); err != nil {
		return err
	}
	a.printProblemSection(w, s.Problems)
	return nil
}

// deviceVerdict says where a quorum device votes.
func deviceVerdict(s cluster.DeviceState) string {
	switch s {
	case cluster.DeviceVotes:
		return "votes on every member"
	case cluster.DevicePartial:
		return "votes on some members only"
	case cluster.DeviceUnknown:
		return "state unknown"
	}
	return "does not vote"
}
