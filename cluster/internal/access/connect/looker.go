package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// looker gathers the nodes for a View.
type looker struct {
	*Connector
	limit time.Duration // for each call of askAll; 0: none
	found []view.Node
	conns []node.Node // the connection to each machine that was found; nil: it is closed, or there is none
}

func (l *looker) closeAll() {
	for _, n := range l.conns {
		if n != nil {
			_ = n.Close()
		}
	}
}

// isNode reports whether the machine that answered for a target is the node that
// was meant.
type isNode func(target node.PlanNode, f *node.Facts) bool

// askAll connects to the targets and reads their facts, all at once. If a machine
// is not the node that was meant, askAll closes the connection and tries the next
// address. If is is nil, every machine that answers counts as the node, and parked nodes are not waited for.
func (l *looker) askAll(ctx context.Context, targets []node.PlanNode, is isNode) {
	if l.limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, l.limit)
		defer cancel()
	}
	found := make([]view.Node, len(targets))
	conns := make([]node.Node, len(targets))
	var wg sync.WaitGroup
	l.jumps().expect(targets, is == nil)
	dials := newDials(ctx, targets)
	defer dials.end()
	for _, f := range l.foundFacts() {
		dials.hurryNonMembers(ctx, f)
	}
	for i, t := range targets {
		wg.Go(func() {
			found[i], conns[i] = l.findMachine(dials[i].ctx, t, is)
			dials.hurryNonMembers(ctx, found[i].Facts)
			if is == nil {
				dials.skipParked(found[i].Facts)
				l.jumps().settle(t.Name, l.asJumpHost(found[i]))
			}
			if l.Brief && conns[i] != nil {
				node.HangUp(conns[i])
				conns[i] = nil
			}
		})
	}
	wg.Wait()
	for i := range targets {
		if found[i].Facts != nil || !dials[i].wasSkipped() {
			l.found, l.conns = append(l.found, found[i]), append(l.conns, conns[i])
		}
	}
}

// findMachine tries the addresses of a target until one leads to the node that was
// meant, and reads the node's facts.
func (l *looker) findMachine(ctx context.Context, target node.PlanNode, is isNode) (view.Node, node.Node) {
	v := view.Node{Name: target.Name, Reach: target}
	others := node.WrongMachines{Node: target.Name}
	var unproven error
	for next := target; ; {
		v.Local = l.isLocal(next)
		n, f, err := l.connectAndRead(ctx, next)
		switch {
		case err != nil && others.Places == nil:
			v.Err = err
			return v, nil
		case err != nil:
			v.Err = cmp.Or(unproven, others.AsError(err))
			return v, nil
		case is == nil || is(target, f):
			v.Reach, v.Facts = WithReachedAddress(target, n), f
			return v, n
		case !f.Knows(node.PartAddresses): // it may be the node, but nothing proves that
			cause := f.Unread(node.PartAddresses)[0]
			unproven = &problem.NodeError{Node: target.Name, Code: problem.CodeFacts, Remedy: cause.Remedy,
				Err: fmt.Errorf("cannot identify the machine that answers: %s", cause.Message)}
		}
		others.AddMachine(n.Address(), f)
		next.Addresses = l.untriedAddresses(next, n.Address())
		node.HangUp(n)
		if len(next.Addresses) == 0 {
			v.Err = cmp.Or(unproven, others.AsError(nil))
			return v, nil
		}
	}
}

func (l *looker) connectAndRead(ctx context.Context, target node.PlanNode) (node.Node, *node.Facts, error) {
	n, err := l.Node(ctx, target)
	if err != nil {
		return nil, nil, err
	}
	f, err := l.readFacts(ctx, n)
	if err != nil {
		_ = n.Close()
		return nil, nil, FactsError(target.Name, err)
	}
	return n, f, nil
}

// untriedAddresses returns the addresses of a target without used, which led to
// another machine. used has the form in which the connection reports it. It is ""
// for this machine: then the same name is tried over SSH.
func (l *looker) untriedAddresses(target node.PlanNode, used string) []string {
	if used == "" && l.isLocal(target) && l.Dialer != nil {
		e := l.dialerFor(target).Effective(target.Name)
		overSSH := fmt.Sprintf("%s@%s:%d", e.User, target.Name, e.Port)
		return append([]string{overSSH}, target.Addresses[min(1, len(target.Addresses)):]...)
	}
	if l.Dialer != nil {
		i := slices.IndexFunc(target.Addresses, func(a string) bool { return AddressOf(l.dialerFor(target).Effective(a)) == used })
		if i >= 0 {
			used = target.Addresses[i]
		}
	}
	return node.WithoutAddress(target.Addresses, used)
}

// leaveOtherClusters drops the seeds that belong to another cluster than the
// others. An address that was noted once may belong to another machine by now. The
// node is looked for at its ring addresses then, if another seed lists it.
func (l *looker) leaveOtherClusters(id node.Identity) {
	var found []view.Node
	var conns []node.Node
	for i, v := range l.found {
		if v.Facts != nil && id.NodeOf(v.Facts) == nil && id.IsStranger(v.Facts) {
			l.jumps().demote(v.Name)
			if l.conns[i] != nil {
				node.HangUp(l.conns[i])
			}
			continue
		}
		found, conns = append(found, v), append(conns, l.conns[i])
	}
	l.found, l.conns = found, conns
}

// loginLike returns a member with more addresses to try, if there is only one seed.
// They have the user and the port that were given for the seed, unless ssh_config
// names others for the member. The member's own addresses are tried after them.
func (l *looker) loginLike(seeds []node.PlanNode, member node.PlanNode) node.PlanNode {
	if l.Dialer == nil || l.isLocal(member) || len(seeds) != 1 || len(seeds[0].Addresses) == 0 {
		return member
	}
	var alike []string
	for _, address := range member.Addresses {
		if a := l.dialerFor(member).LoginLike(address, seeds[0].Addresses[0]); a != address {
			alike = append(alike, a)
		}
	}
	member.Addresses = append(alike, member.Addresses...)
	return member
}

// readFacts reads the facts of a node, and with Closely also its signs of trouble.
func (l *looker) readFacts(ctx context.Context, n node.Node) (*node.Facts, error) {
	if l.Closely {
		return n.Examine(ctx)
	}
	return n.Facts(ctx, nil)
}

func (l *looker) foundFacts() []*node.Facts { return (&view.View{Nodes: l.found}).ReachedFacts() }

// whyNobodyAnswered returns the error of each seed, if none has answered.
func (l *looker) whyNobodyAnswered() error {
	if len(l.found) == 0 {
		return errors.New("no node to connect to")
	}
	return node.Each(l.found, func(v view.Node) error { return v.Err })
}
