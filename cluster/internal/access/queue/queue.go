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

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/script"
	"clusterctl/ssh"
)

// Place is a run's place in the queue.
type Place struct {
	Deadline time.Time
	// Leads makes runs that come at the same time plan one after the other. Without it, all but one would plan in vain.
	// Whatever may stop to ask a question must then be called through Briefly.
	Leads bool
	Who   node.Holder // what others are told while this run is the head
	Look  func(context.Context, []node.PlanNode) (*view.View, map[string]node.Node, error)
	Close func(map[string]node.Node)
	Tell  func(text string)

	head    node.Node // the connection that makes this run the head of the queue
	isAside bool      // it was slow, and does not lead again in this attempt
	told    string
	seeds   []node.PlanNode
	basis   *view.View // what the seeds showed when the attempt began; nil: nothing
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
	p.seeds, p.basis, p.isAside = seeds, nil, false
	var members []node.PlanNode
	for {
		v, nodes, err := p.look(ctx, seeds)
		if err != nil && members != nil && !p.isOver(ctx) { // the other run may be rebooting the seed
			v, nodes, _ = p.look(ctx, members) // err says enough
		}
		n := p.findObstacle(v, nodes)
		if n == nil || p.isOver(ctx) || err != nil && n.Facts.Holder == nil {
			if err == nil {
				p.basis = v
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
		if p.waitOn(ctx, kept, n.Facts.Holder, p.Leads && !p.isAside && n == oldestMember(v)); ctx.Err() != nil {
			return nil, nil, context.Cause(ctx)
		}
	}
}

// AwaitOthers is AwaitTurn for a caller that reads the nodes itself. It fails only if ctx ends.
func (p *Place) AwaitOthers(ctx context.Context, seeds []node.PlanNode) error {
	if len(seeds) > 0 && !p.isOver(ctx) {
		_, nodes, _ := p.AwaitTurn(ctx, seeds)
		p.Close(nodes)
	}
	return context.Cause(ctx)
}

// LookAgain is called between two changes of one attempt, so that the first does not count as that of another run.
func (p *Place) LookAgain(ctx context.Context, seeds []node.PlanNode) {
	if p.seeds, p.basis = seeds, nil; !p.isOver(ctx) {
		v, nodes, err := p.Look(ctx, seeds)
		if p.Close(nodes); err == nil {
			p.basis = v
		}
	}
}

// look may ask about the host key of a member that has just joined.
func (p *Place) look(ctx context.Context, seeds []node.PlanNode) (v *view.View, nodes map[string]node.Node, err error) {
	p.Briefly(func() { v, nodes, err = p.Look(ctx, seeds) })
	return v, nodes, err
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
	switch mustLead := p.Leads && !p.isAside && p.head == nil && oldest != nil && nodes[oldest.Name] != nil; {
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
		out, err := p.ask(ctx, n, leads)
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

func (p *Place) ask(ctx context.Context, n node.Node, leads bool) ([]byte, error) {
	shell, ok := n.(script.Shell)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	args := []string{"follow"}
	if leads {
		who, err := json.Marshal(map[string]string{"command": p.Who.Command, "user": p.Who.User, "host": p.Who.Host})
		if err != nil {
			return nil, err
		}
		args = []string{"lead", strings.TrimSuffix(string(who), "}")}
	}
	return shell.RunScript(ctx, ssh.Command{Script: queueScript, Args: args, InShell: true})
}

// Unlock releases the lock of a node whose connection stays open for the next attempt. That attempt reports a failure.
func Unlock(ctx context.Context, n node.Node) {
	if shell, ok := n.(script.Shell); ok {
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

// patience is how long the head may keep others waiting with one call of Briefly.
const patience = 3 * time.Second

// Briefly calls f, which may ask a person or dial a machine that is off. If that takes long, the next run goes ahead.
// To leave in any case would make all others plan in vain, although most calls ask nobody. p may be nil.
func (p *Place) Briefly(f func()) {
	if p == nil || p.head == nil {
		f()
		return
	}
	head := p.head
	timer := time.AfterFunc(patience, func() { _ = head.Close() })
	f()
	if !timer.Stop() {
		p.head, p.isAside = nil, true
	}
}

// Leave lets the next run go ahead. p may be nil.
func (p *Place) Leave() {
	if p != nil && p.head != nil {
		_ = p.head.Close()
		p.head = nil
	}
}

// MayTryAgain reports whether an attempt has failed because of another run, before its plan began, and there is time left.
// The run has then left its place.
func (p *Place) MayTryAgain(ctx context.Context, a Attempt, err error) bool {
	if p.isOver(ctx) {
		return false
	}
	wasDisturbed := !a.IsPlanned && p.wasDisturbed(ctx, a.Prepared)
	if p.Leave(); wasDisturbed {
		return true
	}
	err = cmp.Or(a.Cause, err)
	problems := problem.ProblemsOf(err)
	i := slices.IndexFunc(problems, func(found problem.Problem) bool {
		return found.Node != "" && (found.Code == problem.CodeHeld || found.Code == problem.CodeChanged && !a.Reopens)
	})
	if _, hadBegun := errors.AsType[*operation.UndoneError](err); i < 0 || hadBegun {
		return false
	}
	p.tell(problems[i].Node + ": " + problems[i].Message)
	pause(ctx)
	return true
}

// wasDisturbed reports whether another run has changed a node since the attempt began, or is doing so. It leaves out those
// that the attempt has changed itself.
func (p *Place) wasDisturbed(ctx context.Context, own []string) bool {
	if p.basis == nil {
		return false
	}
	now, nodes, err := p.look(ctx, p.seeds)
	p.Close(nodes)
	return err == nil && slices.ContainsFunc(now.Nodes, func(n view.Node) bool {
		was := p.basis.Node(n.Name)
		return n.Facts != nil && !slices.Contains(own, n.Name) &&
			(n.Facts.Holder != nil || was == nil || was.Facts != nil && !isSameState(was.Facts, n.Facts))
	})
}

func isSameState(a, b *node.Facts) bool {
	return bytes.Equal(a.Conf.Bytes, b.Conf.Bytes) && len(a.Ops) == len(b.Ops) && maps.Equal(a.Ended, b.Ended) &&
		(a.Runtime == nil) == (b.Runtime == nil)
}
