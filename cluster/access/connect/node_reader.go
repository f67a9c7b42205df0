package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// nodeReader gathers the nodes for a View.
type nodeReader struct {
	*Connector
	limit time.Duration // for each call of askAll, in place of the brief wait; 0: none
	found []view.Node
	conns []node.Node // the connection to each machine that was found; nil: it is closed, or there is none
}

func (r *nodeReader) closeAll() {
	for _, n := range r.conns {
		if n != nil {
			_ = n.Close()
		}
	}
}

// keepFirst forgets all machines but those that were found first.
func (r *nodeReader) keepFirst(count int) {
	for _, n := range r.conns[count:] {
		if n != nil {
			_ = n.Close()
		}
	}
	r.found, r.conns = r.found[:count], r.conns[:count]
}

// isNode reports whether the machine that answered for a target is the node that
// was meant.
type isNode func(target node.PlanNode, f *node.Facts) bool

// isListedAs returns the isNode for targets that have their names from a nodelist.
func isListedAs(id node.Identity) isNode {
	return func(target node.PlanNode, f *node.Facts) bool {
		n := id.NodeOf(f)
		return n != nil && n.Label() == target.Name
	}
}

// askAll connects to the targets and reads their facts, all at once. If a machine
// is not the node that was meant, askAll closes the connection and tries the next
// address. If is is nil, every machine that answers counts as the node, and parked nodes are not waited for.
func (r *nodeReader) askAll(ctx context.Context, targets []node.PlanNode, is isNode) {
	if r.limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.limit)
		defer cancel()
	}
	found := make([]view.Node, len(targets))
	conns := make([]node.Node, len(targets))
	var wg sync.WaitGroup
	r.jumps().expect(targets, is == nil)
	dials := newDials(ctx, targets)
	defer dials.end()
	var hurried sync.Map
	hurry := func(answered *node.Facts) {
		if r.limit == 0 && !r.IsPatient {
			dials.hurryNonMembers(answered, &hurried)
		}
	}
	ask := func(ctx context.Context, i int) {
		found[i], conns[i] = r.findMachine(ctx, targets[i], is)
		hurry(found[i].Facts)
		if is == nil {
			dials.skipParked(found[i].Facts)
			r.jumps().settle(targets[i].Name, r.asJumpHost(found[i]))
		}
		if r.Brief && conns[i] != nil {
			conns[i].HangUp()
			conns[i] = nil
		}
	}

	for _, f := range r.foundFacts() {
		hurry(f)
	}
	for i := range targets {
		wg.Go(func() { ask(dials[i].ctx, i) })
	}
	wg.Wait()

	if slices.ContainsFunc(found, WasHurried) { // some may be alive in another partition
		members := membersOfAny((&view.View{Nodes: slices.Concat(r.found, found)}).ReachedFacts())
		for i, t := range targets {
			if WasHurried(found[i]) && slices.ContainsFunc(members, func(n corosyncconf.Node) bool { return isTargetOf(t, n) }) {
				wg.Go(func() { ask(ctx, i) })
			}
		}
		wg.Wait()
	}

	for i := range targets {
		if found[i].Facts != nil || !dials[i].wasSkipped() {
			r.found, r.conns = append(r.found, found[i]), append(r.conns, conns[i])
		}
	}
}

// findMachine tries the addresses of a target until one leads to the node that was
// meant, and reads the node's facts.
func (r *nodeReader) findMachine(ctx context.Context, target node.PlanNode, is isNode) (view.Node, node.Node) {
	v := view.Node{Name: target.Name, Reach: target}
	others := node.WrongMachines{Node: target.Name}
	var unproven error
	for next := target; ; {
		v.Local = r.isLocal(next)
		n, f, err := r.connectAndRead(ctx, next)
		switch {
		case err != nil && others.Places == nil, node.IsMachineUp(err): // the last machine may be the node
			v.Err = noteHurry(err, next, err)
			return v, nil
		case err != nil:
			v.Err = noteHurry(cmp.Or(unproven, others.AsError(err)), next, err)
			return v, nil
		case is == nil || is(target, f):
			v.Reach, v.Facts = WithReachedAddress(target, n), f
			return v, n
		case !f.Knows(node.PartAddresses): // it may be the node, but nothing proves that
			cause := f.Unread(node.PartAddresses)[0]
			doubt := view.UnreadableError{Err: fmt.Errorf("cannot verify the identity of the machine: %s", cause.Message)}
			unproven = (&problem.NodeError{Node: target.Name, Code: problem.CodeFacts, Err: doubt}).With(cause.Remedy)
		}
		others.AddMachine(n.Address(), f)
		next.Addresses = r.untriedAddresses(next, n.Address())
		n.HangUp()
		if len(next.Addresses) == 0 {
			v.Err = cmp.Or(unproven, others.AsError(nil))
			return v, nil
		}
	}
}

func (r *nodeReader) connectAndRead(ctx context.Context, target node.PlanNode) (node.Node, *node.Facts, error) {
	n, err := r.Node(ctx, target)
	if err != nil {
		return nil, nil, err
	}
	f, err := r.readFacts(ctx, n)
	if err != nil {
		_ = n.Close()
		if r.Connect == nil { // the shell is new, whereas that of a Pool may have outlived its machine
			err = node.MachineUpError{Err: err}
		}
		return nil, nil, FactsError(target.Name, err)
	}
	return n, f, nil
}

// untriedAddresses returns the addresses of a target without used, which led to
// another machine. used has the form in which the connection reports it. It is ""
// for this machine: then the same name is tried over SSH.
func (r *nodeReader) untriedAddresses(target node.PlanNode, used string) []string {
	if used == "" && r.isLocal(target) && r.Dialer != nil {
		e := r.dialerFor(target).Effective(target.Name)
		overSSH := fmt.Sprintf("%s@%s:%d", e.User, target.Name, e.Port)
		return append([]string{overSSH}, target.Addresses[min(1, len(target.Addresses)):]...)
	}
	if r.Dialer != nil {
		i := slices.IndexFunc(target.Addresses, func(a string) bool { return AddressOf(r.dialerFor(target).Effective(a)) == used })
		if i >= 0 {
			used = target.Addresses[i]
		}
	}
	return node.WithoutAddress(target.Addresses, used)
}

// leaveOtherClusters drops the seeds that belong to another cluster than the
// others. An address that was noted once may belong to another machine by now. The
// node is looked for at its ring addresses then, if another seed lists it.
func (r *nodeReader) leaveOtherClusters(id node.Identity) {
	var found []view.Node
	var conns []node.Node
	for i, v := range r.found {
		if v.Facts != nil && id.NodeOf(v.Facts) == nil && id.IsStranger(v.Facts) {
			r.jumps().demote(v.Name)
			if r.conns[i] != nil {
				r.conns[i].HangUp()
			}
			continue
		}
		found, conns = append(found, v), append(conns, r.conns[i])
	}
	r.found, r.conns = found, conns
}

// loginLike returns a member with more addresses to try, if there is only one seed or the
// cluster is saved. They have the user and the port of a seed, unless ssh_config
// names others for the member. The member's own addresses are tried after them.
func (r *nodeReader) loginLike(seeds []node.PlanNode, member node.PlanNode) node.PlanNode {
	if r.Dialer == nil || r.isLocal(member) {
		return member
	}
	model := r.loginModel(seeds)
	if model == "" {
		return member
	}
	var alike []string
	for _, address := range member.Addresses {
		if a := r.dialerFor(member).LoginLike(address, model); a != address {
			alike = append(alike, a)
		}
	}
	member.Addresses = append(alike, member.Addresses...)
	return member
}

// readFacts reads the facts of a node, and with Examine also its symptoms.
func (r *nodeReader) readFacts(ctx context.Context, n node.Node) (*node.Facts, error) {
	if r.Examine {
		return n.Examine(ctx)
	}
	return n.Facts(ctx, nil)
}

func (r *nodeReader) foundFacts() []*node.Facts { return (&view.View{Nodes: r.found}).ReachedFacts() }

// whyNobodyAnswered returns the error of each seed, if none has answered.
func (r *nodeReader) whyNobodyAnswered() error {
	if len(r.found) == 0 {
		return errors.New("no nodes to connect to")
	}
	return node.Each(r.found, func(v view.Node) error { return v.Err })
}
