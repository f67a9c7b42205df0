// Package queue lets a change wait for other runs of clusterctl. It only saves attempts: the locks of the executor are what
// keeps two changes apart.
package queue

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/remote"
	"clusterctl/internal/script"
	"clusterctl/ssh"
)

// Place is a run's place in the queue.
type Place struct {
	Deadline time.Time
	// Leads makes runs that come at the same time plan one after the other. Without it, all but one would plan in vain.
	// It is not for a run that may stop to ask a question.
	Leads bool
	Look  func(context.Context, []node.PlanNode) (*view.View, map[string]node.Node, error)
	Close func(map[string]node.Node)
	Tell  func(text string)

	head node.Node // the connection that makes this run the head of the queue
	told string
}

// AwaitTurn reads the cluster when no other run works on it, or when the deadline has come. An interrupted or paused
// operation holds no lock, so nothing waits for it. The caller closes the nodes, and calls Leave.
func (p *Place) AwaitTurn(ctx context.Context, seeds []node.PlanNode) (*view.View, map[string]node.Node, error) {
	var members []node.PlanNode
	for {
		v, nodes, err := p.Look(ctx, seeds)
		if err != nil && members != nil && !p.isOver(ctx) { // the other run may be rebooting the seed
			v, nodes, _ = p.Look(ctx, members) // err says enough
		}
		n := p.findObstacle(v, nodes)
		if n == nil || p.isOver(ctx) || err != nil && n.Facts.Holder == nil {
			if err == nil {
				return v, nodes, nil
			}
			p.Close(nodes)
			return nil, nil, err
		}
		members = nil
		for _, member := range v.Nodes {
			members = append(members, member.Reach)
		}
		kept := nodes[n.Name]
		delete(nodes, n.Name)
		p.Close(nodes)
		p.Leave()
		if p.waitOn(ctx, kept, n.Facts.Holder, p.Leads && n == oldestMember(v)); ctx.Err() != nil {
			return nil, nil, context.Cause(ctx)
		}
	}
}

func (p *Place) isOver(ctx context.Context) bool {
	return ctx.Err() != nil || !time.Now().Before(p.Deadline)
}

// oldestMember returns the member that has the queue, or nil. Nodes that join get higher ids.
func oldestMember(v *view.View) (oldest *view.Node) {
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Facts != nil && n.Conf != nil && (oldest == nil || n.Conf.ID < oldest.Conf.ID) {
			oldest = n
		}
	}
	return oldest
}

// findObstacle returns the node on which to wait, or nil.
func (p *Place) findObstacle(v *view.View, nodes map[string]node.Node) *view.Node {
	if v == nil {
		return nil
	}
	oldest := oldestMember(v)
	held := slices.IndexFunc(v.Nodes, func(n view.Node) bool { return n.Facts != nil && n.Facts.Holder != nil && nodes[n.Name] != nil })
	switch mustLead := p.Leads && p.head == nil && oldest != nil && nodes[oldest.Name] != nil; {
	case mustLead && (held < 0 || oldest.Facts.Holder != nil):
		return oldest
	case held >= 0:
		return &v.Nodes[held]
	}
	return nil
}

var queueScript = script.Named("queue.sh")

// waitOn waits until a node is free, or no longer answers. It closes the node, unless that makes this run the head.
func (p *Place) waitOn(ctx context.Context, n node.Node, holder *node.Holder, leads bool) {
	if holder != nil {
		p.tell(holder.String())
	}
	for !p.isOver(ctx) {
		out, err := ask(ctx, n, leads)
		if err != nil {
			p.Leads = p.Leads && node.LostConnection(err) // a login that is not root, say: the plan will name that
			pause(ctx)
			break
		}
		if string(out) == "free\n" {
			if leads {
				p.head = n
				return
			}
			break
		}
		var now node.Holder
		if json.Unmarshal(out, &now) == nil || p.told == "" {
			p.tell(now.String())
		}
	}
	_ = n.Close()
}

func ask(ctx context.Context, n node.Node, leads bool) ([]byte, error) {
	shell, ok := n.(remote.Shell)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	mode := "follow"
	if leads {
		mode = "lead"
	}
	return shell.RunScript(ctx, ssh.Command{Script: queueScript, Args: []string{mode}, InShell: true})
}

// Unlock releases the lock of a node whose connection stays open for the next attempt. That attempt reports a failure.
func Unlock(ctx context.Context, n node.Node) {
	if shell, ok := n.(remote.Shell); ok {
		_, _ = shell.RunScript(ctx, ssh.Command{Script: queueScript, Args: []string{"unlock"}, InShell: true})
	}
}

func (p *Place) tell(whom string) {
	if whom != p.told {
		p.told = whom
		p.Tell("waiting for " + whom)
	}
}

func pause(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(time.Second):
	}
}

// Leave lets the next run go ahead.
func (p *Place) Leave() {
	if p.head != nil {
		_ = p.head.Close()
		p.head = nil
	}
}

// MayTryAgain reports whether a change has not begun because another run came first, and there is time left. It then pauses.
func (p *Place) MayTryAgain(ctx context.Context, err error) bool {
	_, wasUndone := errors.AsType[*operation.UndoneError](err)
	_, isOpen := errors.AsType[*operation.UnfinishedOpError](err)
	problems := problem.ProblemsOf(err)
	i := slices.IndexFunc(problems, func(found problem.Problem) bool {
		return found.Node != "" && (found.Code == problem.CodeHeld || found.Code == problem.CodeChanged)
	})
	if i < 0 || wasUndone || isOpen || p.isOver(ctx) {
		return false
	}
	p.tell(problems[i].Node + ": " + problems[i].Message)
	pause(ctx)
	return true
}

// WasDisturbed reports whether another run has changed the cluster since v was read, or is doing so, and there is time left.
// v may then show that run half done, which is no reason to refuse.
func (p *Place) WasDisturbed(ctx context.Context, seeds []node.PlanNode, v *view.View) bool {
	if p.isOver(ctx) {
		return false
	}
	now, nodes, err := p.Look(ctx, seeds)
	p.Close(nodes)
	return err == nil && slices.ContainsFunc(now.Nodes, func(n view.Node) bool {
		was := v.Node(n.Name)
		return n.Facts != nil && (n.Facts.Holder != nil || was == nil || was.Facts != nil && !isSameState(was.Facts, n.Facts))
	})
}

func isSameState(a, b *node.Facts) bool {
	return bytes.Equal(a.Conf.Bytes, b.Conf.Bytes) && len(a.Ops) == len(b.Ops) && maps.Equal(a.Ended, b.Ended) &&
		(a.Runtime == nil) == (b.Runtime == nil)
}
