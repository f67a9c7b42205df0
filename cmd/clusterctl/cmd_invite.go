package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cluster"
	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/change/invite"
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
)

type inviteOptions struct {
	ui           *console
	runner       *taskRunner
	lasts        time.Duration
	list, revoke bool
}

func inviteCmd(sh *shared) *cobra.Command {
	o := &inviteOptions{ui: sh.ui, runner: sh.runner}
	c := &cobra.Command{
		Use:   "invite [NODE]",
		Short: "Print a one-time command that joins a machine to the cluster",
		Long: `Create an invitation: a one-line command to run as root on a new machine. The
command joins that machine to the cluster as a voting member. If the join fails,
nothing is changed.

The new machine needs bash and an SSH client, and must be able to reach a
cluster member over SSH. It does not need clusterctl or any of your credentials.
With --prepare, corosync is installed on it first.

Invitations are not supported on Proxmox VE. Use add or join instead.

An invitation can be used only once, and the join must complete before the
invitation expires. Treat the command like a password: anyone who has it can
join one machine to the cluster. It grants no other access to the members. If
NODE is given, only a machine with that host name can join; you can specify its
addresses in the same way as for clusterctl add.

While an invitation is active, one member stores a copy of clusterctl and an SSH
key that allows root on that member to log in to the other members. Both are
removed when the machine has joined or the invitation expires.`,
		Example: `  # invite any new machine; the invitation is valid for one hour
  clusterctl invite
  # invite a machine that does not have corosync installed yet
  clusterctl invite --prepare
  # invite only n4, for ten minutes
  clusterctl invite n4 --for 10m
  # list active invitations
  clusterctl invite --list
  # revoke all invitations
  clusterctl invite --revoke`,
		Args: args(cobra.MaximumNArgs(1)),
		RunE: o.run,
	}
	f := c.Flags()
	f.SortFlags = false
	f.DurationVar(&o.lasts, "for", time.Hour, "`DURATION` for which the invitation is valid")
	o.runner.addPrepareFlag(f)
	f.BoolVar(&o.list, "list", false, "list active invitations")
	f.BoolVar(&o.revoke, "revoke", false, "revoke all invitations, or only those for NODE")
	return c
}

func (o *inviteOptions) run(c *cobra.Command, nodes []string) error {
	specs, ps := parseNodes(nodes)
	if ps = append(ps, checkAddresses(specs)...); len(ps) > 0 {
		return ps
	}
	node := strings.Join(nodes, "")
	switch {
	case o.list && o.revoke:
		return usageText("--list and --revoke cannot be used together")
	case o.list || o.revoke:
		return o.listInvitations(c.Context(), node)
	case o.lasts < time.Minute:
		return usageText("--for %s is too short; the minimum is 1m", o.lasts)
	case len(specs) > 0 && specs[0].Address != "":
		return usageText("%s: specify a host name instead of an address, or omit it to invite any machine", node)
	case len(specs) > 0 && specs[0].SSH != "":
		return usageText("%s: ssh= cannot be used with invite, because the new machine initiates the connection", node)
	}
	return o.inviteMachine(c.Context(), invite.Invitation{
		Node: node, Expires: time.Now().Add(o.lasts).Truncate(time.Second), Prepare: o.runner.prepares,
	})
}

func (o *inviteOptions) inviteMachine(ctx context.Context, i invite.Invitation) error {
	exe, err := os.Executable()
	if err != nil {
		return err
	}
	line, err := callCluster(ctx, o.runner, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) (line string, err error) {
		err = o.runner.runChange(func() error {
			line, err = c.Invite(ctx, seeds, &i, netcheck.NewProgram(exe, runtime.GOOS, runtime.GOARCH), o.runner.dryRun)
			return err
		})
		return line, err
	}, nil)
	if err != nil {
		return err
	}
	until := i.Expires.Local().Format(time.DateTime)
	switch {
	case o.ui.json():
		return o.ui.printJSON(inviteDocument{Invitation: i, Line: line})
	case o.runner.dryRun:
		_, err = fmt.Fprintf(o.ui.Out, "would create an invitation to join %s (stored on node %s, valid until %s)\n",
			theCluster(i.Cluster), i.Host, until)
		return err
	}
	fmt.Fprintf(o.ui.Wrapping(o.ui.Err),
		"Run this command as root on the new machine. It can be used once, and expires at %s:\n", until)
	_, err = fmt.Fprintln(o.ui.Out, line)
	return err
}

// listInvitations lists the invitations for a node, or all of them if it is "". With revoke, it
// ends them.
func (o *inviteOptions) listInvitations(ctx context.Context, name string) error {
	all, err := callCluster(ctx, o.runner, func(c *cluster.Client, ctx context.Context, seeds []node.PlanNode) ([]invite.Invitation, error) {
		return c.Invitations(ctx, seeds, name, o.revoke && !o.runner.dryRun)
	}, nil)
	if err != nil {
		return err
	}
	if o.ui.json() {
		return o.ui.printJSON(invitationsDocument{Invitations: all, Revoked: o.revoke && !o.runner.dryRun})
	}
	if len(all) == 0 {
		_, err = fmt.Fprintln(o.ui.Out, "no active invitations")
		return err
	}
	t := cli.NewTable("FOR", "HOST", "UNTIL")
	for _, i := range all {
		name := cmp.Or(i.Node, "any new machine")
		t.Row(cli.Cell{Text: name}, cli.Cell{Text: i.Host}, cli.Cell{Text: i.Expires.Local().Format(time.DateTime)})
	}
	if err := t.Render(o.ui.Streams); err != nil || !o.revoke || o.runner.dryRun {
		return err
	}
	_, err = fmt.Fprintln(o.ui.Out, "revoked")
	return err
}

type answerOptions struct {
	env    *Env
	ui     *console
	target *clusterTarget
	conns  *connections
	runner *taskRunner
}

// answerCmd is the command that sshd starts when the line of an invitation is used: see
// cluster.Invitation.
func answerCmd(sh *shared) *cobra.Command {
	o := &answerOptions{env: sh.env, ui: sh.ui, target: sh.target, conns: sh.conns, runner: sh.runner}
	return &cobra.Command{
		Use:    "answer ID",
		Short:  "Add an invited machine over standard input and output (internal use)",
		Hidden: true,
		Args:   args(cobra.ExactArgs(1)),
		RunE:   o.run,
	}
}

func (o *answerOptions) run(c *cobra.Command, list []string) error {
	ctx, id := c.Context(), list[0]
	out, ok := o.env.Out.(io.WriteCloser)
	if !ok {
		return errors.New("cannot close standard output")
	}
	o.ui.Out = o.ui.Err // the machine at the other end would carry out what is printed
	gone := make(chan os.Signal, 1)
	signal.Notify(gone, syscall.SIGPIPE) // if that machine disconnects, the change is undone
	defer signal.Stop(gone)
	conn, seeds, err := o.conns.seeds(ctx)
	if err != nil {
		return err
	}
	conn.Connect = o.connectWithFreshFiles()
	o.target.sshConfig = "" // remedies are read on another machine, which does not have this file
	p := o.ui.progress()
	client := o.runner.client(conn, p, nil)
	t, err := client.Answer(ctx, seeds, id, o.env.In, out)
	p.Close()
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(o.ui.Out, "this machine has joined %s\n", theCluster(t.Plan.Cluster))
	return err
}

// connectWithFreshFiles reads ssh_config for each connection. Members that join while an invitation waits are added to it.
func (o *answerOptions) connectWithFreshFiles() func(context.Context, node.PlanNode) (node.Node, error) {
	var mu sync.Mutex
	own := newShared(*o.env)
	own.ui.Streams, own.target.ssh, own.target.sshConfig = o.ui.Streams, o.target.ssh, o.target.sshConfig
	return func(ctx context.Context, n node.PlanNode) (node.Node, error) {
		mu.Lock()
		conn, err := own.conns.connector(ctx)
		if err == nil {
			o.target.dialers = append(o.target.dialers, conn.Dialer)
		}
		mu.Unlock()
		if err != nil {
			return nil, err
		}
		return conn.Node(ctx, n)
	}
}
