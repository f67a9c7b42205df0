package cluster

import (
	"context"
	"crypto/rand"
	"io"
	"strings"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/access/queue"
	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/change/invite"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// Invite makes an invitation to the cluster of the seeds, and returns the line that joins
// the new machine. All members must answer. p is the clusterctl that the host runs then.
// With dryRun it only checks whether the members could do it.
func (c *Client) Invite(ctx context.Context, seeds []node.PlanNode, inv *invite.Invitation, p *netcheck.Program, dryRun bool) (line string, err error) {
	_, err = c.queued(ctx, queueSpec{seeds: seeds}, func(t *Task, nodes map[string]node.Node) (err error) {
		line, err = c.invite(ctx, t, nodes, inv, p, dryRun)
		return err
	})
	return line, err
}

func (c *Client) invite(
	ctx context.Context, t *Task, nodes map[string]node.Node, inv *invite.Invitation, p *netcheck.Program, dryRun bool,
) (string, error) {
	logins, err := invite.ReadLogins(ctx, t.View, nodes)
	inv.ID = strings.ToLower(rand.Text()[:10])
	inv.Cluster = t.View.Conf.Config().Totem.ClusterName
	inv.Host = logins.Host()
	inv.Accept = strings.Trim(strings.Join(c.Accept, ","), ",")
	if err != nil || dryRun {
		return "", err
	}
	end := c.start("prepare " + problem.AndList(t.View.Names()))
	line, err := invite.Begin(ctx, inv, logins, nodes, p)
	end(err)
	if err != nil {
		return "", node.JoinErrors(err, c.endInvitation(context.WithoutCancel(ctx), inv, t.View))
	}
	return line, nil
}

// Invitations returns the open invitations to the cluster of the seeds: those for a node as it
// was named to Invite, or all if forNode is "". With end, it ends them.
func (c *Client) Invitations(ctx context.Context, seeds []node.PlanNode, forNode string, end bool) ([]invite.Invitation, error) {
	t := &Task{}
	nodes, err := c.readCluster(ctx, t, seeds)
	if err != nil {
		return nil, err
	}
	defer connect.CloseAll(nodes)
	c.warnOfSplitBrain(t.View)
	var missed problem.Problems
	for _, n := range t.View.Nodes {
		switch again := howto.Step("Run the command again when the node is back"); {
		case n.Facts != nil:
		case end:
			missed.AddUndone(problem.CodeUnreachable, n.Name, again,
				"the node is unreachable, so its invitations will remain open until they expire")
		default:
			missed.AddNote(problem.Harmless("listing changes nothing"), problem.CodeUnreachable, n.Name, again,
				"the node is unreachable, so the list may be incomplete")
		}
	}
	for _, p := range missed {
		c.warn(p)
	}
	c.reportUndone(missed)

	all, err := invite.List(ctx, nodes, forNode)
	if end {
		for _, inv := range all {
			err = node.JoinErrors(err, invite.End(ctx, &inv, nodes))
		}
	}
	return all, err
}

// Answer runs on the host of an invitation. It adds the machine at the other end of in and out,
// where the line was pasted, to the cluster of the seeds. That machine carries out commands and
// gives none. If it has joined, the invitation ends.
func (c *Client) Answer(ctx context.Context, seeds []node.PlanNode, id string, in io.ReadCloser, out io.WriteCloser) (*Task, error) {
	inv, release, err := invite.Claim(id)
	if err != nil {
		return &Task{}, err
	}
	guest, err := invite.Receive(ctx, inv, in, out)
	if err != nil {
		return &Task{}, node.JoinErrors(err, release())
	}

	runner := *c
	runner.Accept = []string{inv.Accept}
	host := runner
	host.Connector = &connect.Connector{Dialer: c.Connector.Dialer, Hostname: c.Connector.Hostname}
	host.Connector.Connect = guest.Connect(c.Connector.Node, host.Connector.Answers())
	host.PrepareFirst = inv.Prepare
	// The wait for other runs ends with the connection. A plan that has begun must still be rolled back.
	host.Execute = func(_ context.Context, p *node.Plan, nodes map[string]node.Node) error {
		if err := node.JoinErrors(invite.CheckStillOpen(inv), invite.CheckGuest(inv, p)); err != nil {
			return err
		}
		return runner.runPlan(ctx, p, nodes)
	}

	t, err := host.addInvited(guest.Connected, seeds, guest.Spec, inv.ID)
	guest.Close()
	if err != nil || !t.Done {
		return t, node.JoinErrors(withNewInvitation(err), release())
	}
	return t, c.endInvitation(ctx, inv, t.View)
}

// withNewInvitation corrects the remedy of a refusal for want of consent, because the pasted line takes no --accept.
// It returns any other error as it is. That of a rollback says whether the operation is still open, and how to finish it.
func withNewInvitation(err error) error {
	if !hasCode(err, problem.CodeNeedsAccept) || isRolledBack(err) {
		return err
	}

	refusal := problem.ProblemsOf(err)
	remedy := howto.Step("To continue anyway, create a new invitation with " + risk.AcceptFlag(refusal.AcceptWords()))
	for i, p := range refusal {
		if p.Code == problem.CodeNeedsAccept {
			refusal[i].SetRemedy(remedy)
		}
	}
	return refusal
}

// addInvited is Add for a machine that joins with an invitation.
func (c *Client) addInvited(ctx context.Context, seeds []node.PlanNode, guest machine.NodeSpec, id string) (*Task, error) {
	ctx, request := c.beginAdd(ctx, seeds, planner.AddSpec{Nodes: []machine.NodeSpec{guest}, Wait: true}, false)
	defer request.end()

	return c.queued(ctx, request.queue, func(t *Task, nodes map[string]node.Node) error {
		r := request.newRun(t, nodes)
		r.invitation = id

		// The machine has only one connection. Unlock it, but keep it open for the next attempt.
		defer func() {
			name := r.spec.Nodes[0].Name
			queue.Unlock(ctx, r.nodes[name])
			delete(r.nodes, name)
		}()
		return r.run(ctx)
	})
}

// endInvitation removes an invitation from the members, over new connections. A member that
// does not answer removes it when it expires.
func (c *Client) endInvitation(ctx context.Context, inv *invite.Invitation, v *view.View) error {
	nodes, _ := c.Connector.All(ctx, seedsOf(v))
	defer connect.CloseAll(nodes)
	return invite.End(ctx, inv, nodes)
}
