package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// createOptions are the options of create.
type createOptions struct {
	ui     *console
	prompt *prompter
	target *clusterTarget
	conns  *connections
	runner *taskRunner

	spec  planner.CreateSpec
	links []string
	// pvecm's form, for one node
	link, ring, bindnet [view.MaxLink + 1]string
	nodeid, votes       string

	tokenCoefficient int
}

func createCmd(sh *shared) *cobra.Command {
	o := &createOptions{ui: sh.ui, prompt: sh.prompt, target: sh.target, conns: sh.conns, runner: sh.runner}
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
		RunE:       o.run,
	}

	f := c.Flags()
	f.SortFlags = false
	f.SetNormalizeFunc(normalizePvecmFlag)
	f.StringArrayVar(&o.links, "link", nil, linkFlagUsage)
	f.StringVar(&o.spec.Transport, "transport", "",
		"transport `protocol`: knet, udpu or udp (default: knet, or udpu with corosync 2); with corosync 3, udpu and udp require --crypto-cipher none")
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
		"two_node `mode`: auto, yes or no; auto enables it for two nodes that will run Pacemaker, except with diskless sbd")
	f.BoolVar(&o.spec.NoStart, "no-start", false, "do not start corosync")
	f.BoolVar(&o.spec.NoEnable, "no-enable", false, "do not start corosync at boot")
	f.BoolVar(&o.spec.Pacemaker, "pacemaker", false, "also start and enable Pacemaker, and wait for it to come online")
	f.BoolVar(&o.spec.Wait, "wait", false,
		"like --pacemaker, but skip nodes that do not have Pacemaker installed; with --wait=false, --pacemaker does not wait")
	f.BoolVar(&o.spec.Force, "force", false,
		"replace an existing corosync.conf and authkey (they are renamed to .bak), unless the node is an active cluster member")
	f.BoolVar(&o.spec.IfMissing, "if-missing", false, "succeed without changes if the cluster already exists as requested")
	addGuestFlags(c, &o.spec.KeepGuests, &o.spec.GuestIDs)
	o.runner.addArrivalFlags(f)
	o.addPvecmFlags(c)

	completeValues(c, "transport", "knet", "udpu", "udp")
	completeValues(c, "link-mode", "passive", "active", "rr")
	completeValues(c, "rrp-mode", "passive", "active", "none")
	completeValues(c, "crypto-cipher", "aes256", "aes192", "aes128", "none")
	completeValues(c, "crypto-hash", "sha256", "sha384", "sha512", "sha1", "md5", "none")
	completeValues(c, "two-node", "auto", "yes", "no")
	return c
}

func (o *createOptions) run(c *cobra.Command, args []string) error {
	if err := o.checkClusterFlags(args); err != nil {
		return err
	}
	if c.Flags().Changed("token-coefficient") {
		o.spec.TokenCoefficient = &o.tokenCoefficient
	}
	if err := o.readSpec(args); err != nil {
		return err
	}
	if err := o.checkNameGiven(c.Context(), args[0], args[1:]); err != nil {
		return err
	}
	o.spec.NoWait = c.Flags().Changed("wait") && !o.spec.Wait
	o.spec.IsLinkModeSet = c.Flags().Changed("link-mode")
	return o.createCluster(c.Context())
}

// addPvecmFlags adds the options of pvecm create.
func (o *createOptions) addPvecmFlags(c *cobra.Command) {
	f := c.Flags()
	for n := range view.MaxLink + 1 {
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
	links, linkProblems := machine.ParseLinks(o.links)
	s.Links = links
	ps = append(ps, linkProblems...)

	if len(args) == 1 {
		host, err := os.Hostname()
		if err != nil {
			return fmt.Errorf("cannot determine the local hostname: %w", err)
		}
		s.Nodes = []machine.NodeSpec{{Name: host, Links: map[int]string{}}}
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

	s := &o.spec
	if len(s.Nodes) != 1 {
		if o.hasPvecmOptions() {
			ps.Add(problem.CodeBadOption, "", howto.Step("Specify these options for each node, in the form NAME,link0=ADDR,id=N,votes=N"),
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
			ps.Add(problem.CodeBadOption, "", howto.Step(fmt.Sprintf("Specify the address with --ring%d_addr ADDR", n)),
				"--bindnet%d_addr requires the node's address on that link", n)
		}
	}

	if o.nodeid != "" {
		id, err := machine.ParseID(o.nodeid)
		if err != nil {
			ps.Add(problem.CodeBadID, "", howto.Step("Use a node id between 1 and 65535"), "--nodeid: %v", err)
		}
		only.ID = id
	}
	if o.votes != "" {
		v, err := machine.ParseVotes(o.votes)
		if err != nil {
			ps.Add(problem.CodeBadVotes, "", howto.Step("Give the node at least 1 vote"), "--votes: %v", err)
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

func (o *createOptions) createCluster(ctx context.Context) error {
	spec := o.spec
	ask := o.prompt.joinQuestion(spec.KeepGuests, &spec.GuestIDs)
	t, err := callMachines(ctx, o.runner, (*cluster.Client).Create, spec, func(ctx context.Context, t *cluster.Task) error {
		if err := o.conns.checkNewName(ctx, o.runner.conn, spec.Name, t); err != nil {
			return err
		}
		return ask(ctx, t)
	})
	if err != nil {
		return o.target.withHostnameRemedies(err, o.runner.conn, spec.Nodes, nil)
	}

	names := machine.NodeNames(spec.Nodes)
	if t.Plan == nil { // the cluster existed already
		return printCreated(o.ui, spec.Name, names, nil)
	}
	if !t.Done { // a dry run
		return nil
	}

	o.ui.printProblems(o.conns.addressBook(o.runner.conn).NoteCreated(spec.Name, t.Plan.Nodes))
	if err := printCreated(o.ui, spec.Name, names, t.Plan); err != nil {
		return err
	}
	if !spec.Pacemaker || o.ui.json() {
		return nil
	}
	return o.ui.println(
		"Pacemaker is running. Next, configure fencing (STONITH) with pcs or crmsh; Pacemaker will not start any resources until you do.")
}

// printCreated prints that the cluster exists. plan is nil if it existed before.
func printCreated(ui *console, name string, nodes []string, plan *node.Plan) error {
	if ui.json() {
		return ui.printJSON(nodesChangeDocument{Cluster: name, Nodes: nodes, Changed: plan != nil})
	}
	if plan == nil {
		return ui.printf("nothing to do: cluster %s already exists as requested\n", name)
	}

	if plan.Starts() {
		return ui.printf("created cluster %s with %s; the cluster is running and has quorum\n",
			name, problem.NamesOrCount(nodes))
	}
	fmt.Fprintf(ui.messages(), "created cluster %s with %s; corosync was not started\n", name, problem.NamesOrCount(nodes))
	return ui.printNextStep("To start the cluster, run", "-c", name, "start", "--all")
}

// checkClusterFlags refuses -c and -H where create would not do what they say.
func (o *createOptions) checkClusterFlags(list []string) error {
	switch {
	case o.target.cluster != "" && o.target.cluster != list[0]:
		return &usageError{fmt.Errorf("create takes the cluster name as its first argument, not from -c"),
			howto.Step("Run this command instead, with your other flags", howto.Tool(append([]string{"create", o.target.cluster}, list...)...))}
	case o.target.host != "" && len(list) == 1:
		return &usageError{fmt.Errorf("no nodes were given, so create would set up the cluster on this machine instead of %s", o.target.host),
			howto.Step("Specify the node as an argument", howto.Tool("create", list[0], "NODE"))}
	}
	return nil
}

// checkNameGiven asks for confirmation if the name of the new cluster looks like one more node.
// The name of the cluster was then probably forgotten. No node is contacted for this.
func (o *createOptions) checkNameGiven(ctx context.Context, name string, list []string) error {
	var nodes []string
	for _, arg := range list {
		first, _, _ := strings.Cut(arg, ",")
		nodes = append(nodes, node.HostOf(first))
	}
	if len(nodes) == 0 || o.prompt.yes {
		return nil
	}
	// A cluster may have the name of its service address, which resolves. A script that creates
	// such a cluster must not fail.
	interactive := o.prompt.canInteract()
	if isLikeNode := isSimilarName(name, nodes) || interactive && isHostName(ctx, name); !isLikeNode {
		return nil
	}
	const message = "the cluster name may be missing: this would create a cluster named %s with %s"
	remedy := howto.Join(
		howto.Step("Specify the cluster name before the nodes", howto.Tool(append([]string{"create", "NAME", name}, list...)...)),
		howto.If(fmt.Sprintf("If %s really is the cluster name, use --yes to confirm it", name)))
	if !interactive && !o.runner.dryRun {
		return problem.Refusal(problem.CodeNeedsYes, "", remedy, message, name, problem.NamesOrCount(nodes))
	}
	o.ui.warn(problem.CodeNeedsYes, remedy, message, name, problem.NamesOrCount(nodes))
	return o.prompt.askToContinue(ctx, fmt.Sprintf("Use %s as the cluster name?", name))
}

// isHostName reports whether name is that of a host.
func isHostName(ctx context.Context, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // it is only for a question
	defer cancel()
	addrs, err := net.DefaultResolver.LookupHost(ctx, name)
	return err == nil && len(addrs) > 0
}
