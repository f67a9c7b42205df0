package main

import (
	"context"
	"fmt"
	"os"
	"strconv"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
)

// createOptions are the flags of create.
type createOptions struct {
	spec  cluster.CreateSpec
	links []string
	// pvecm's form, for one node
	link, ring, bindnet [cluster.MaxLink + 1]string
	nodeid, votes       string

	tokenCoefficient   int
	prepare, skipCheck bool
}

func (a *app) createCmd() *cobra.Command {
	o := &createOptions{}
	c := &cobra.Command{
		Use:   "create NAME [NODE...]",
		Short: "Create a cluster and start it",
		Long: `Create cluster NAME from the given nodes. If none are given, create a
single-node cluster on this machine. When the command returns, the cluster is
running and has quorum.

You must be able to log in to each node over SSH, either as root or, with
--sudo, as a user with sudo rights. corosync must be installed on the nodes;
use --prepare to install it first.

With --pacemaker, Pacemaker is started and enabled on all nodes, and --prepare
installs it too. Afterwards, configure fencing and resources with pcs or crmsh.

` + nodeHelp + `

Without --link or link0=, a node's link 0 address is the IP address given as
NODE, or the address that its name resolves to.

For a single-node cluster, the options of pvecm create are also accepted:
--linkN ADDR[,priority=P], --ringN_addr ADDR, --bindnetN_addr ADDR, --nodeid N
and --votes N.`,
		Example: `  # three nodes on one network
  clusterctl create prod n1 n2 n3 --link 10.0.0.0/24
  # without DNS: log in by address, and use each node's address on eth2
  clusterctl create prod 10.0.0.1 10.0.0.2 10.0.0.3 --link eth2
  # three new machines that do not have corosync installed yet
  clusterctl create prod n1 n2 n3 --link 10.0.0.0/24 --prepare
  # the same with Pacemaker, like pcs cluster setup --start --enable
  clusterctl create prod n1 n2 n3 --link 10.0.0.0/24 --pacemaker --prepare
  # use two networks for redundancy
  clusterctl create prod n1 n2 n3 --link 10.0.0.0/24 --link 10.0.1.0/24
  # specify the addresses explicitly, and a different login for n2
  clusterctl create prod n1,link0=10.0.0.1 n2,link0=10.0.0.2,ssh=root@n2.example
  # show the plan without changing anything
  clusterctl create prod n1 n2 n3 --link 10.0.0.0/24 --dry-run`,
		SuggestFor: []string{"setup", "init", "new"},
		Args:       args(cobra.MinimumNArgs(1)),
		RunE: func(c *cobra.Command, args []string) error {
			if err := a.checkClusterFlags(args); err != nil {
				return err
			}
			if c.Flags().Changed("token-coefficient") {
				o.spec.TokenCoefficient = &o.tokenCoefficient
			}
			if err := o.readSpec(args); err != nil {
				return err
			}
			if err := a.checkNameGiven(c.Context(), args[0], args[1:]); err != nil {
				return err
			}
			o.spec.IsLinkModeSet = c.Flags().Changed("link-mode")
			return a.createCluster(c.Context(), o)
		},
	}

	f := c.Flags()
	f.SortFlags = false
	f.SetNormalizeFunc(normalizePvecmFlag)
	f.StringArrayVar(&o.links, "link", nil, linkFlagUsage)
	f.StringVar(&o.spec.Transport, "transport", "", "transport `protocol`: knet, udpu or udp (default: knet, or udpu with corosync 2)")
	f.StringVar(&o.spec.LinkMode, "link-mode", "passive", "knet link `mode`: passive, active or rr")
	f.StringVar(&o.spec.RRPMode, "rrp-mode", "",
		"redundant ring `mode` for corosync 2: passive, active or none (default: passive with two links)")
	f.StringVar(&o.spec.CryptoCipher, "crypto-cipher", "aes256", "encryption `cipher`: aes256, aes192, aes128 or none")
	f.StringVar(&o.spec.CryptoHash, "crypto-hash", "sha256",
		"`hash` used to authenticate packets: md5, sha1, sha256, sha384, sha512 or none")
	f.IntVar(&o.spec.Token, "token", 0, "token timeout in `ms` (default: 3000, or 1000 before corosync 3.1)")
	f.IntVar(&o.tokenCoefficient, "token-coefficient", 0,
		"time in `ms` added to the token timeout for each node after the second (default: 650, or 125 on Proxmox VE)")
	f.StringVar(&o.spec.TwoNode, "two-node", "auto",
		"two_node `mode`: auto, yes or no; auto enables it for two nodes, except on Proxmox VE or with diskless sbd")
	f.BoolVar(&o.spec.NoStart, "no-start", false, "do not start corosync")
	f.BoolVar(&o.spec.NoEnable, "no-enable", false, "do not start corosync at boot")
	f.BoolVar(&o.spec.Pacemaker, "pacemaker", false, "also start and enable Pacemaker, and wait for it to come online")
	f.BoolVar(&o.spec.Wait, "wait", false, "like --pacemaker, but skip nodes that do not have Pacemaker installed")
	f.BoolVar(&o.spec.Force, "force", false,
		"replace an existing corosync.conf and authkey (they are renamed to .bak), unless the node is an active cluster member")
	f.BoolVar(&o.spec.IfMissing, "if-missing", false, "succeed without changes if the cluster already exists as requested")
	addGuestFlags(c, &o.spec.KeepGuests, &o.spec.GuestIDs)
	addPrepareFlag(f, &o.prepare)
	f.BoolVar(&o.skipCheck, "skip-check", false, "skip the connectivity test between the nodes")
	o.addPvecmFlags(c)

	completeValues(c, "transport", "knet", "udpu", "udp")
	completeValues(c, "link-mode", "passive", "active", "rr")
	completeValues(c, "rrp-mode", "passive", "active", "none")
	completeValues(c, "crypto-cipher", "aes256", "aes192", "aes128", "none")
	completeValues(c, "crypto-hash", "sha256", "sha384", "sha512", "sha1", "md5", "none")
	completeValues(c, "two-node", "auto", "yes", "no")
	return c
}

// addPvecmFlags adds the options of pvecm create.
func (o *createOptions) addPvecmFlags(c *cobra.Command) {
	f := c.Flags()
	for n := range cluster.MaxLink + 1 {
		num := strconv.Itoa(n)
		f.StringVar(&o.link[n], "link"+num, "", "link address, as in pvecm: ADDR[,priority=P]")
		f.StringVar(&o.ring[n], "ring"+num+"_addr", "", "ring address, as in pvecm")
		f.StringVar(&o.bindnet[n], "bindnet"+num+"_addr", "", "network address to bind to, as in pvecm")
		for _, name := range []string{"link" + num, "ring" + num + "_addr", "bindnet" + num + "_addr"} {
			// This cannot fail, since the flag exists. The long help describes it.
			_ = f.MarkHidden(name)
		}
	}
	f.StringVar(&o.nodeid, "nodeid", "", "node `id`, for a single-node cluster")
	f.StringVar(&o.votes, "votes", "", "`number` of votes, for a single-node cluster")
}

// readSpec makes the spec from the arguments and flags.
func (o *createOptions) readSpec(args []string) error {
	var ps problem.Problems
	s := &o.spec
	s.Name = args[0]
	s.Nodes, ps = parseNodes(args[1:])
	links, linkProblems := cluster.ParseLinks(o.links)
	s.Links = links
	ps = append(ps, linkProblems...)

	if len(args) == 1 {
		host, err := os.Hostname()
		if err != nil {
			return fmt.Errorf("cannot determine the local hostname: %w", err)
		}
		s.Nodes = []cluster.NodeSpec{{Name: host, Links: map[int]string{}}}
		s.MayHaveGrown = true
	}

	ps = append(ps, o.readPvecmOptions()...)
	ps = append(ps, checkAddresses(s.Nodes)...)
	ps = append(ps, checkGuestIDs(s.KeepGuests, s.GuestIDs)...)
	ps = append(ps, s.Check()...)
	if len(ps.Errors()) > 0 {
		return ps
	}
	return nil
}

// readPvecmOptions adds the options that are written as for pvecm create.
func (o *createOptions) readPvecmOptions() problem.Problems {
	var ps problem.Problems
	bad := func(code problem.Code, remedy, format string, args ...any) {
		ps = append(ps, problem.Problem{Severity: problem.Error, Code: code, Message: fmt.Sprintf(format, args...), Remedy: remedy})
	}

	s := &o.spec
	if len(s.Nodes) != 1 {
		if o.hasPvecmOptions() {
			bad(problem.CodeBadOption, "Specify these options for each node, in the form NAME,link0=ADDR,id=N,votes=N.",
				"--linkN, --ringN_addr, --bindnetN_addr, --nodeid and --votes are only valid for a single-node cluster")
		}
		return ps
	}

	only := &s.Nodes[0]
	for n := range o.link {
		addr, priority := parsePvecmLink(&ps, n, o.link[n])
		if priority != nil {
			if s.Priorities == nil {
				s.Priorities = map[int]int{}
			}
			s.Priorities[n] = *priority
		}

		addr = pvecmAddress(&ps, n, only.Links[n], addr, o.ring[n])
		if addr != "" {
			only.Links[n] = addr
		}
		// In corosync 2, bindnetN_addr names the node's network. The address is enough to find it.
		if o.bindnet[n] != "" && only.Links[n] == "" {
			bad(problem.CodeBadOption, fmt.Sprintf("Specify the address with --ring%d_addr ADDR.", n),
				"--bindnet%d_addr requires the node's address on that link", n)
		}
	}

	if o.nodeid != "" {
		id, err := cluster.ParseID(o.nodeid)
		if err != nil {
			bad(problem.CodeBadID, "Use a node id between 1 and 65535.", "--nodeid: %v", err)
		}
		only.ID = id
	}
	if o.votes != "" {
		v, err := cluster.ParseVotes(o.votes)
		if err != nil {
			bad(problem.CodeBadVotes, "Give the node at least 1 vote.", "--votes: %v", err)
		} else {
			only.Votes = &v
		}
	}
	return ps
}

func (o *createOptions) hasPvecmOptions() bool {
	for n := range o.link {
		if o.link[n]+o.ring[n]+o.bindnet[n] != "" {
			return true
		}
	}
	return o.nodeid != "" || o.votes != ""
}

func (a *app) createCluster(ctx context.Context, o *createOptions) error {
	spec := o.spec
	ctx, cancel := a.commandContext(ctx)
	defer cancel()
	conn, err := a.connector(ctx)
	if err != nil {
		return err
	}

	p := a.progress()
	ask := a.joinQuestion(spec.KeepGuests, &spec.GuestIDs)
	client := a.client(conn, p, func(ctx context.Context, t *cluster.Task) error {
		if err := a.checkNewName(ctx, conn, spec.Name, t); err != nil {
			return err
		}
		return ask(ctx, t)
	})
	client.PrepareFirst = o.prepare
	client.SkipReachTest = o.skipCheck
	t, err := client.Create(ctx, spec)
	p.Close()
	if err != nil {
		return a.withHostnameRemedies(err, conn, spec.Nodes, nil)
	}

	names := cluster.NodeNames(spec.Nodes)
	if t.Plan == nil { // the cluster existed already
		return a.printCreated(spec.Name, names, false, nil)
	}
	if !t.Done { // a dry run
		return nil
	}

	a.printProblems(a.addressBook(conn).NoteCreated(spec.Name, t.Plan.Nodes))
	if err := a.printCreated(spec.Name, names, true, t.Plan); err != nil {
		return err
	}
	if !spec.Pacemaker || a.json() {
		return nil
	}
	_, err = fmt.Fprintln(a.messages(),
		"Pacemaker is running. Next, configure fencing (STONITH) with pcs or crmsh; Pacemaker will not start any resources until you do.")
	return err
}

// printCreated prints that the cluster exists. plan is nil if it existed before.
func (a *app) printCreated(name string, nodes []string, changed bool, plan *node.Plan) error {
	if a.json() {
		return cli.JSON(a.env.Out, nodesChangeDocument{Cluster: name, Nodes: nodes, Changed: changed})
	}
	if !changed {
		_, err := fmt.Fprintf(a.messages(), "nothing to do: cluster %s already exists as requested\n", name)
		return err
	}

	if plan.Starts() {
		_, err := fmt.Fprintf(a.messages(), "created cluster %s with %s; the cluster is running and has quorum\n",
			name, problem.NamesOrCount(nodes))
		return err
	}
	fmt.Fprintf(a.messages(), "created cluster %s with %s; corosync was not started\n", name, problem.NamesOrCount(nodes))
	return a.printNextStep("To start the cluster, run", "-c", name, "start", "--all")
}
