package main

import (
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
	"clusterctl/cluster/node"
	"clusterctl/internal/cli"
)

func (a *app) inviteCmd() *cobra.Command {
	lasts := time.Hour
	list, revoke, prepare := false, false, false
	c := &cobra.Command{
		Use:   "invite [NODE]",
		Short: "Print a one-time command that joins a machine to the cluster",
		Long: `Create an invitation: a one-line command to run as root on a new machine. The
command joins that machine to the cluster as a voting member. If the join fails,
nothing is changed.

The new machine needs bash and an SSH client, and must be able to reach a
cluster member over SSH. It does not need clusterctl or any of your credentials.
With --prepare, corosync is installed on it first.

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
		RunE: func(c *cobra.Command, nodes []string) error {
			specs, ps := parseNodes(nodes)
			if ps = append(ps, checkAddresses(specs)...); len(ps) > 0 {
				return ps
			}
			node := strings.Join(nodes, "")
			switch {
			case list && revoke:
				return usageText("--list and --revoke cannot be used together")
			case list || revoke:
				return a.listInvitations(c.Context(), node, revoke)
			case lasts < time.Minute:
				return usageText("--for %s is too short; the minimum is 1m", lasts)
			case len(specs) > 0 && specs[0].Address != "":
				return usageText("%s: specify a host name instead of an address, or omit it to invite any machine", node)
			case len(specs) > 0 && specs[0].SSH != "":
				return usageText("%s: ssh= cannot be used with invite, because the new machine initiates the connection", node)
			}
			return a.inviteMachine(c.Context(), cluster.Invitation{
				Node: node, Expires: time.Now().Add(lasts).Truncate(time.Second), Prepare: prepare,
			})
		},
	}
	f := c.Flags()
	f.SortFlags = false
	f.DurationVar(&lasts, "for", lasts, "`DURATION` for which the invitation is valid")
	addPrepareFlag(f, &prepare)
	f.BoolVar(&list, "list", false, "list active invitations")
	f.BoolVar(&revoke, "revoke", false, "revoke all invitations, or only those for NODE")
	return c
}

func (a *app) inviteMachine(ctx context.Context, i cluster.Invitation) error {
	ctx, cancel := a.commandContext(ctx)
	defer cancel()
	conn, seeds, err := a.seeds(ctx)
	if err != nil {
		return err
	}
	exe, err := os.Executable()
	if err != nil {
		return err
	}
	p := a.progress()
	line := ""
	err = a.runChange(func() error {
		line, err = a.client(conn, p, nil).Invite(ctx, seeds, &i, cluster.NewProgram(exe, runtime.GOOS, runtime.GOARCH), a.dryRun)
		return err
	})
	p.Close()
	if err != nil {
		return err
	}
	until := i.Expires.Local().Format(time.DateTime)
	switch {
	case a.json():
		return cli.JSON(a.env.Out, inviteDocument{Invitation: i, Line: line})
	case a.dryRun:
		_, err = fmt.Fprintf(a.env.Out, "would create an invitation to join %s (stored on node %s, valid until %s)\n",
			theCluster(i.Cluster), i.Host, until)
		return err
	}
	fmt.Fprintf(a.streams.Wrapping(a.env.Err),
		"Run this command as root on the new machine. It can be used once, and expires at %s:\n", until)
	_, err = fmt.Fprintln(a.env.Out, line)
	return err
}

// listInvitations lists the invitations for a node, or all of them if it is "". With revoke, it
// ends them.
func (a *app) listInvitations(ctx context.Context, node string, revoke bool) error {
	ctx, cancel := a.commandContext(ctx)
	defer cancel()
	conn, seeds, err := a.seeds(ctx)
	if err != nil {
		return err
	}
	p := a.progress()
	all, err := a.client(conn, p, nil).Invitations(ctx, seeds, node, revoke && !a.dryRun)
	p.Close()
	if err != nil {
		return err
	}
	if a.json() {
		return cli.JSON(a.env.Out, invitationsDocument{Invitations: all, Revoked: revoke && !a.dryRun})
	}
	if len(all) == 0 {
		_, err = fmt.Fprintln(a.env.Out, "no active invitations")
		return err
	}
	t := cli.NewTable("FOR", "HOST", "UNTIL")
	for _, i := range all {
		name := i.Node
		if name == "" {
			name = "any new machine"
		}
		t.Row(cli.Cell{Text: name}, cli.Cell{Text: i.Host}, cli.Cell{Text: i.Expires.Local().Format(time.DateTime)})
	}
	if err := t.Render(a.streams); err != nil || !revoke || a.dryRun {
		return err
	}
	_, err = fmt.Fprintln(a.env.Out, "revoked")
	return err
}

// answerCmd is the command that sshd starts when the line of an invitation is used: see
// cluster.Invitation.
func (a *app) answerCmd() *cobra.Command {
	return &cobra.Command{
		Use:    "answer ID",
		Short:  "Add an invited machine over standard input and output (internal use)",
		Hidden: true,
		Args:   args(cobra.ExactArgs(1)),
		RunE:   func(c *cobra.Command, list []string) error { return a.answerInvitation(c.Context(), list[0]) },
	}
}

func (a *app) answerInvitation(ctx context.Context, id string) error {
	out, ok := a.raw.Out.(io.WriteCloser)
	if !ok {
		return errors.New("cannot close standard output")
	}
	a.env.Out = a.env.Err // the machine at the other end would carry out what is printed
	gone := make(chan os.Signal, 1)
	signal.Notify(gone, syscall.SIGPIPE) // if that machine disconnects, the change is undone
	defer signal.Stop(gone)
	conn, seeds, err := a.seeds(ctx)
	if err != nil {
		return err
	}
	conn.Connect = a.connectWithFreshFiles()
	a.sshConfig = "" // remedies are read on another machine, which does not have this file
	p := a.progress()
	client := a.client(conn, p, nil)
	t, err := client.Answer(ctx, seeds, id, a.raw.In, out)
	p.Close()
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(a.env.Out, "this machine has joined %s\n", theCluster(t.Plan.Cluster))
	return err
}

// connectWithFreshFiles reads ssh_config for each connection. Members that join while an invitation waits are added to it.
func (a *app) connectWithFreshFiles() func(context.Context, node.PlanNode) (node.Node, error) {
	var mu sync.Mutex
	own := &app{env: a.env, streams: a.streams, ssh: a.ssh, sshConfig: a.sshConfig}
	return func(ctx context.Context, n node.PlanNode) (node.Node, error) {
		mu.Lock()
		conn, err := own.connector(ctx)
		if err == nil {
			a.dialers = append(a.dialers, conn.Dialer)
		}
		mu.Unlock()
		if err != nil {
			return nil, err
		}
		return conn.Node(ctx, n)
	}
}
