package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/cluster/internal/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
)

// guestAddress stands for the connection that a new machine has opened.
const guestAddress = "(the new machine)"

// Answer runs on the host of an invitation. It adds the machine at the other end of in and out,
// where the line was pasted, to the cluster of the seeds. That machine carries out commands and
// gives none. If it has joined, the invitation ends. Execute must be set.
func (c *Client) Answer(ctx context.Context, seeds []node.PlanNode, id string, in io.ReadCloser, out io.WriteCloser) (*Task, error) {
	inv, release, err := claim(id)
	if err != nil {
		return &Task{}, err
	}
	t, err := c.addGuest(ctx, seeds, inv, in, out)
	if err != nil || !t.Done {
		return t, node.JoinErrors(err, release())
	}
	return t, c.endInvitation(ctx, inv, t.View.inner())
}

// claim takes an invitation, so that only one machine at a time uses it. release gives it back.
func claim(id string) (_ *Invitation, release func() error, err error) {
	free := filepath.Join(invitationsDir, filepath.Base(id), "invitation")
	taken := free + ".taken"
	if err := os.Rename(free, taken); errors.Is(err, fs.ErrNotExist) {
		var ps problem.Problems
		ps.Add(problem.CodeHeld, "", "if that one has not joined, make another line: "+problem.ToolCommand("invite"),
			"another machine joins with this line")
		return nil, nil, ps
	} else if err != nil {
		return nil, nil, fmt.Errorf("take the invitation: %w", err)
	}
	release = func() error { return os.Rename(taken, free) }
	text, err := os.ReadFile(taken)
	inv := &Invitation{}
	if err == nil {
		err = json.Unmarshal(text, inv)
	}
	if err != nil {
		return nil, nil, node.JoinErrors(fmt.Errorf("read the invitation: %w", err), release())
	}
	return inv, release, nil
}

// addGuest adds the machine at the other end of in and out.
func (c *Client) addGuest(ctx context.Context, seeds []node.PlanNode, inv *Invitation, in io.ReadCloser, out io.WriteCloser) (*Task, error) {
	if _, err := fmt.Fprintln(out, inv.ID); err != nil { // what was printed before it, by a shell's profile, is ignored
		return &Task{}, err
	}
	host := ssh.Peer("the new machine", in, out)
	shell, err := host.Shell(ctx)
	if err != nil {
		return &Task{}, err
	}
	defer func() { _ = shell.Close() }()
	spec, err := inv.guestSpec(ctx, shell)
	if err != nil {
		return &Task{}, err
	}

	members := c.Connector
	conn := &Connector{Dialer: members.Dialer, Hostname: members.Hostname}
	conn.Connect = func(ctx context.Context, n node.PlanNode) (node.Node, error) {
		if slices.Contains(n.Addresses, guestAddress) {
			return node.NewShellNode(n.Name, "", host, shell, &conn.answers), nil
		}
		return members.Node(ctx, n)
	}
	with := *c
	with.Connector = conn
	with.PrepareFirst = inv.Prepare
	with.Execute = func(ctx context.Context, p *node.Plan, nodes map[string]node.Node) error {
		if err := inv.checkGuest(p); err != nil {
			return err
		}
		return c.Execute(ctx, p, nodes)
	}
	return with.Add(ctx, seeds, AddSpec{Nodes: []NodeSpec{spec}}, false)
}

// checkGuest refuses a plan if the invitation is not for the machine that it adds. It takes
// guestAddress out of the plan, which other machines will read in the journal.
func (i *Invitation) checkGuest(p *node.Plan) error {
	var ps problem.Problems
	for j := range p.Nodes {
		n := &p.Nodes[j]
		if !slices.Contains(n.Addresses, guestAddress) {
			continue
		}
		n.Addresses = node.WithoutAddress(n.Addresses, guestAddress)
		isListed := slices.ContainsFunc(p.Notes, func(note problem.Problem) bool { return note.Code == problem.CodeReinstalled })
		switch {
		case !machine.IsNodeName(n.Name):
			ps.Add(problem.CodeBadName, "", "give it another name: hostnamectl set-hostname NAME", "%q is not a node name", n.Name)
		case i.Node == "" && isListed:
			ps.Add(problem.CodeExists, n.Name, "invite it by its name: "+problem.ToolCommand("invite", n.Name),
				"it is in the cluster already, and this line is for a machine that is not")
		}
	}
	return asError(ps)
}

// guestSpec returns what is asked of add for the new machine. Its name is checked, since it
// comes from the machine itself.
func (i *Invitation) guestSpec(ctx context.Context, shell *ssh.Shell) (NodeSpec, error) {
	arg := i.Node
	if arg == "" {
		r, err := shell.Run(ctx, ssh.Command{Script: "uname -n"})
		if err != nil {
			return NodeSpec{}, err
		}
		arg, _, _ = strings.Cut(strings.TrimSpace(string(r.Stdout)), ",")
	}
	spec, ps := machine.ParseNode(arg)
	spec.SSH = guestAddress
	spec.AddressOption = problem.ToolCommand("invite", spec.Name+",linkN=ADDR")
	return spec, asError(ps)
}
