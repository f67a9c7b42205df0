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
		Short: "Print a line that joins a new machine to the cluster",
		Long: `Print a line to paste on a new machine, as root. The machine then joins the
cluster as a voting member, or nothing changes. It needs bash and the ssh
program, and must reach a member by SSH. It needs neither clusterctl nor a login
of yours. With --prepare, corosync is installed there first.

The line works once and for a limited time, within which the join must end.
Treat it like a password: whoever has it can join one machine. It gives no other
access to the members. With NODE, only a machine of that name may join; its
addresses are named as for add.

Until then, one member keeps a copy of clusterctl and a key with which root
there can log in to the other members. All of it is removed when the machine has
joined or the time is over.`,
		Example: `  # a line for any new machine, for an hour
  clusterctl invite
  # corosync is not installed there yet
  clusterctl invite --prepare
  # only for n4, and only for ten minutes
  clusterctl invite n4 --for 10m
  # the lines that still work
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
				return usageText("use either --list or --revoke, not both")
			case list || revoke:
				return a.listInvitations(c.Context(), node, revoke)
			case lasts < time.Minute:
				return usageText("--for %s: use a minute or more", lasts)
			case len(specs) > 0 && specs[0].Address != "":
				return usageText("%s: invite takes the machine's host name, or no argument for any machine", node)
			case len(specs) > 0 && specs[0].SSH != "":
				return usageText("%s: leave out ssh=, since the new machine connects by itself", node)
			}
			return a.inviteMachine(c.Context(), cluster.Invitation{
				Node: node, Expires: time.Now().Add(lasts).Truncate(time.Second), Prepare: prepare,
			})
		},
	}
	f := c.Flags()
	f.SortFlags = false
	f.DurationVar(&lasts, "for", lasts, "how long the line works, as a `time`")
	addPrepareFlag(f, &prepare)
	f.BoolVar(&list, "list", false, "list the lines that still work")
	f.BoolVar(&revoke, "revoke", false, "end all of them, or those for NODE")
	return c
}

func (a *app) inviteMachine(ctx context.Context, i cluster.Invitation) error {
	ctx, cancel := a.context(ctx)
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
		_, err = fmt.Fprintf(a.env.Out, "%s would let one new machine join %s until %s\n", i.Host, theCluster(i.Cluster), until)
		return err
	}
	fmt.Fprintf(a.streams.Wrapping(a.env.Err), "Paste this line on the new machine, as root. It works once, until %s:\n", until)
	_, err = fmt.Fprintln(a.env.Out, line)
	return err
}

// listInvitations lists the invitations for a node, or all of them if it is "". With revoke, it
// ends them.
func (a *app) listInvitations(ctx context.Context, node string, revoke bool) error {
	ctx, cancel := a.context(ctx)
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
		_, err = fmt.Fprintln(a.env.Out, "no invitation is open")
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
		Short:  "Add the machine at the other end of standard input and output",
		Hidden: true,
		Args:   args(cobra.ExactArgs(1)),
		RunE:   func(c *cobra.Command, list []string) error { return a.answerInvitation(c.Context(), list[0]) },
	}
}

func (a *app) answerInvitation(ctx context.Context, id string) error {
	out, ok := a.raw.Out.(io.WriteCloser)
	if !ok {
		return errors.New("standard output cannot be closed")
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
	_, err = fmt.Fprintf(a.env.Out, "this machine is a member of %s now\n", theCluster(t.Plan.Cluster))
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
