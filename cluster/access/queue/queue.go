// Package queue lets a change wait for other runs of clusterctl. It only saves attempts: the locks of the executor are what
// keeps two changes apart.
package queue

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/poll"
	"clusterctl/ssh"
)

// Reader connects to the nodes that the seeds lead to, and reads them.
type Reader func(ctx context.Context, seeds []node.PlanNode) (*view.View, map[string]node.Node, error)

// Place is a run's place in the queue.
type Place struct {
	Deadline time.Time
	// Leads makes runs that start together plan one after the other. Without it, all but one would plan in vain.
	// Anything that may stop to ask a question must then be called through Briefly.
	Leads  bool
	Who    node.Holder // what other runs see while this one is the head
	Read   Reader
	Notify func(text string)

	head       node.Node // the connection that makes this run the head of the queue
	hasYielded bool      // the run was too slow as the head, and does not lead again in this attempt
	lastNotice string
	seeds      []node.PlanNode
	snapshot   *view.View // the nodes when the attempt began; nil if they could not be read
}

// Attempt is how far an attempt at a change has come.
type Attempt struct {
	// IsPlanned is set when the plan goes to be approved. Until then, any error may come from another run's half-done work.
	IsPlanned bool
	// Reopens is set if it resumes or undoes an operation. What has changed since that began stays changed.
	Reopens bool
	// Prepared names the nodes that it has changed, and kept locked, before its plan.
	Prepared []string
	// Cause is its error before the preparation was rolled back, or nil.
	Cause error
}

// AwaitTurn reads the cluster when no other run works on it, or when the deadline has come. An interrupted or paused
// operation holds no lock, so nothing waits for it. The caller closes the nodes, and calls Leave.
func (p *Place) AwaitTurn(ctx context.Context, seeds []node.PlanNode) (*view.View, map[string]node.Node, error) {
	p.seeds = seeds
	p.snapshot = nil
	p.hasYielded = false

	var members []node.PlanNode
	for {
		v, nodes, err := p.readBriefly(ctx, seeds)
		seedsAreGone := err != nil && members != nil
		if seedsAreGone && !p.isOver(ctx) { // the other run may be rebooting the seed
			v, nodes, _ = p.readBriefly(ctx, members) // the first error is the one to report
		}

		obstacle := p.findObstacle(v, nodes)
		mustWait := obstacle != nil && !p.isOver(ctx)
		if err != nil && mustWait {
			mustWait = obstacle.Facts.Holder != nil // only a running change can explain the error
		}
		if !mustWait {
			if err != nil {
				connect.CloseAll(nodes)
				return nil, nil, err
			}
			p.snapshot = v
			return v, nodes, nil
		}

		members = nil
		for _, member := range v.Nodes {
			members = append(members, member.Reach)
		}

		// Keep only the connection on which to wait.
		conn := nodes[obstacle.Name]
		delete(nodes, obstacle.Name)
		connect.CloseAll(nodes)
		p.Leave()

		leads := p.wantsToLead() && obstacle == oldestMember(v)
		p.waitOn(ctx, conn, obstacle.Facts.Holder, leads)
		if ctx.Err() != nil {
			return nil, nil, context.Cause(ctx)
		}
	}
}

// AwaitOthers is AwaitTurn for a caller that reads the nodes itself. It fails only if ctx ends.
func (p *Place) AwaitOthers(ctx context.Context, seeds []node.PlanNode) error {
	if len(seeds) > 0 && !p.isOver(ctx) {
		_, nodes, _ := p.AwaitTurn(ctx, seeds)
		connect.CloseAll(nodes)
	}
	return context.Cause(ctx)
}

// Refresh takes a new snapshot between two changes of one attempt, so that the first is not mistaken for the work of
// another run.
func (p *Place) Refresh(ctx context.Context, seeds []node.PlanNode) {
	p.seeds = seeds
	p.snapshot = nil
	if p.isOver(ctx) {
		return
	}

	v, nodes, err := p.Read(ctx, seeds)
	connect.CloseAll(nodes)
	if err == nil {
		p.snapshot = v
	}
}

// readBriefly calls Read through Briefly, because it may ask about the host key of a member that has just joined.
func (p *Place) readBriefly(
	ctx context.Context, seeds []node.PlanNode,
) (v *view.View, nodes map[string]node.Node, err error) {
	p.Briefly(func() { v, nodes, err = p.Read(ctx, seeds) })
	return v, nodes, err
}

func (p *Place) wantsToLead() bool { return p.Leads && !p.hasYielded }

func (p *Place) isOver(ctx context.Context) bool {
	return ctx.Err() != nil || !time.Now().Before(p.Deadline)
}

// oldestMember returns the member that hosts the queue, or nil. It stays the same, because new nodes get higher ids.
func oldestMember(v *view.View) (oldest *view.Node) {
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Facts == nil || n.Conf == nil {
			continue
		}
		if oldest == nil || n.Conf.ID < oldest.Conf.ID {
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
	held := slices.IndexFunc(v.Nodes, func(n view.Node) bool {
		isLocked := n.Facts != nil && n.Facts.Holder != nil
		return isLocked && nodes[n.Name] != nil
	})
	canReachQueue := oldest != nil && nodes[oldest.Name] != nil
	mustLead := p.wantsToLead() && p.head == nil && canReachQueue

	switch {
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
		p.notifyWaiting(waitingForLock(*holder))
	}
	for !p.isOver(ctx) {
		out, err := p.ask(ctx, n, leads)
		if err != nil {
			p.Leads = p.Leads && node.LostConnection(err) // the plan reports other errors, such as a non-root login
			poll.Sleep(ctx, time.Second)
			break
		}
		if string(out) == "free\n" {
			if leads {
				p.head = n
				return
			}
			break
		}

		var current node.Holder
		err = json.Unmarshal(out, &current)
		if err == nil || p.lastNotice == "" {
			p.notifyWaiting(waitingForLock(current))
		}
	}
	_ = n.Close()
}

func (p *Place) ask(ctx context.Context, n node.Node, leads bool) ([]byte, error) {
	args := []string{"follow"}
	if leads {
		who, err := json.Marshal(map[string]string{"command": p.Who.Command, "user": p.Who.User, "host": p.Who.Host})
		if err != nil {
			return nil, err
		}
		args = []string{"lead", strings.TrimSuffix(string(who), "}")}
	}
	return remote.Run(ctx, n, ssh.Command{Script: queueScript, Args: args, InShell: true})
}

// Unlock releases the lock of a node whose connection stays open for the next attempt. That attempt reports a failure.
func Unlock(ctx context.Context, n node.Node) {
	_, _ = remote.Run(ctx, n, ssh.Command{Script: queueScript, Args: []string{"unlock"}, InShell: true})
}

func waitingForLock(holder node.Holder) string {
	return "waiting for the lock held by " + holder.String()
}

func (p *Place) notifyWaiting(notice string) {
	if notice != p.lastNotice {
		p.lastNotice = notice
		p.Notify(notice)
	}
}

// patience is how long the head may keep others waiting with one call of Briefly.
const patience = 3 * time.Second

// Briefly calls f, which may ask a person or dial a machine that is off. If that takes long, the next run goes ahead.
// Always leaving would make all others plan in vain, and most calls ask nobody. p may be nil.
func (p *Place) Briefly(f func()) {
	if p == nil || p.head == nil {
		f()
		return
	}
	head := p.head
	timer := time.AfterFunc(patience, func() { _ = head.Close() })
	f()
	if !timer.Stop() {
		p.head = nil
		p.hasYielded = true
	}
}

// Leave lets the next run go ahead. p may be nil.
func (p *Place) Leave() {
	if p != nil && p.head != nil {
		_ = p.head.Close()
		p.head = nil
	}
}

// PrepareRetry reports whether to try again: the attempt has failed because of another run, before its plan began,
// and there is time left. In that case it has left the queue, and may have paused for a moment.
func (p *Place) PrepareRetry(ctx context.Context, a Attempt, err error) bool {
	if p.isOver(ctx) {
		return false
	}

	wasDisturbed := false
	if !a.IsPlanned {
		wasDisturbed = p.recheck(ctx, a.Prepared)
	}
	p.Leave()
	if wasDisturbed {
		return true
	}

	err = cmp.Or(a.Cause, err)
	_, hadBegun := errors.AsType[*operation.UndoneError](err)
	problems := problem.ProblemsOf(err)
	i := slices.IndexFunc(problems, a.isConflict)
	if i < 0 || hadBegun {
		return false
	}

	p.notifyWaiting("waiting for another operation on " + problems[i].Node + ": " + problems[i].Message)
	poll.Sleep(ctx, time.Second)
	return true
}

// isConflict reports whether a problem says that another run holds a node, or has changed it.
func (a Attempt) isConflict(found problem.Problem) bool {
	if found.Node == "" {
		return false
	}
	wasChanged := found.Code == problem.CodeChanged && !a.Reopens
	return found.Code == problem.CodeHeld || wasChanged
}

// recheck reads the nodes again, and reports whether another run has changed one since the attempt began, or is doing
// so now. It ignores the nodes in own, which the attempt has changed itself.
func (p *Place) recheck(ctx context.Context, own []string) (wasDisturbed bool) {
	if p.snapshot == nil {
		return false
	}

	now, nodes, err := p.readBriefly(ctx, p.seeds)
	connect.CloseAll(nodes)
	if err != nil {
		return false
	}

	return slices.ContainsFunc(now.Nodes, func(n view.Node) bool {
		if n.Facts == nil || slices.Contains(own, n.Name) {
			return false
		}
		before := p.snapshot.Node(n.Name)
		if n.Facts.Holder != nil || before == nil {
			return true
		}
		return before.Facts != nil && !isSameState(before.Facts, n.Facts)
	})
}

func isSameState(a, b *node.Facts) bool {
	hasSameFile := bytes.Equal(a.Conf.Bytes, b.Conf.Bytes)
	hasSameOperations := len(a.Ops) == len(b.Ops) && maps.Equal(a.Ended, b.Ended)
	hasSameDaemonState := (a.Runtime == nil) == (b.Runtime == nil)
	return hasSameFile && hasSameOperations && hasSameDaemonState
}
