package operation

import (
	"context"
	"sync"

	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
)

// node returns the node with this name. If its connection was lost, node connects
// again and takes the lock.
func (r *run) node(ctx context.Context, name string) (node.Node, error) {
	r.mu.Lock()
	n := r.nodes[name]
	r.mu.Unlock()
	if n != nil {
		return n, nil
	}
	first, second := r.plannedNode(name), r.plannedNode(name).AfterChange()
	if _, hasMoved := r.moved.Load(name); hasMoved {
		first, second = second, first
	}
	n, err := r.connectAndLock(ctx, first)
	if err != nil && first.MovesTo.IsValid() {
		if other, err := r.connectAndLock(ctx, second); err == nil {
			return other, nil
		}
	}
	return n, err
}

// plannedNode returns the node of the plan with this name; the zero value if there is none.
func (r *run) plannedNode(name string) node.PlanNode {
	for _, planned := range r.entry.Plan.Nodes {
		if planned.Name == name {
			return planned
		}
	}
	return node.PlanNode{}
}

// connectAndLock makes the connection that the run uses for a node from now on.
func (r *run) connectAndLock(ctx context.Context, planned node.PlanNode) (node.Node, error) {
	if r.Connect == nil || planned.Name == "" {
		return nil, node.ErrGone
	}
	n, err := r.reconnect(ctx, planned)
	if err != nil {
		return nil, err
	}
	if err := r.lockNode(ctx, n); err != nil {
		_ = n.Close()
		return nil, err
	}
	if planned.IsChanged && planned.MovesTo.IsValid() {
		r.moved.Store(planned.Name, true)
	} else {
		r.moved.Delete(planned.Name)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.nodes[planned.Name] = n
	r.own = append(r.own, n)
	return n, nil
}

// isMachineOf reports whether a machine is the node that the plan means by name.
func (r *run) isMachineOf(name string, f *node.Facts) bool {
	if r.op != nil {
		return r.op.IsMachineOf(name, f)
	}
	return r.entry.IsMachineOf(name, f)
}

// reconnect connects to a node again. An address may belong to another machine by
// now. Then reconnect closes that connection and tries the next address.
func (r *run) reconnect(ctx context.Context, planned node.PlanNode) (node.Node, error) {
	others := node.WrongMachines{Node: planned.Name}
	for {
		n, err := r.Connect(ctx, planned)
		if err != nil && others.Places != nil {
			return nil, others.AsError(err)
		}
		if err != nil {
			return nil, err
		}
		f, err := n.Facts(ctx, nil)
		if err == nil && r.isMachineOf(planned.Name, f) {
			return n, nil
		}
		_ = n.Close()
		if err != nil {
			return nil, err
		}
		others.AddMachine(n.Address(), f)
		planned.Addresses = node.WithoutAddress(planned.Addresses, n.Address())
		if len(planned.Addresses) == 0 {
			return nil, others.AsError(nil)
		}
	}
}

// close ends the connections that the run made itself. That releases their locks.
func (r *run) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range r.own {
		_ = n.Close() // dropNode may have closed it before, which does no harm
	}
}

func (r *run) dropNode(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := r.nodes[name]; n != nil {
		_ = n.Close()
		r.nodes[name] = nil
	}
}

func (r *run) isConnected(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.nodes[name] != nil
}

// connectedFirst returns the names of the nodes. Those that would have to be dialled again come last.
func (r *run) connectedFirst() []string {
	lost := lists.Filter(r.names(), func(name string) bool { return !r.isConnected(name) })
	return append(lists.Without(r.names(), lost), lost...)
}

// fromEachNode asks nodes at once, and returns their answers by name.
func fromEachNode[T any](
	ctx context.Context, r *run, names []string, ask func(node.Node) (T, error),
) (map[string]T, error) {
	var mu sync.Mutex
	answers := map[string]T{}
	err := node.Each(names, func(name string) error {
		n, err := r.node(ctx, name)
		if err != nil {
			return node.WrapError(name, err)
		}
		answer, err := ask(n)
		mu.Lock()
		defer mu.Unlock()
		answers[name] = answer
		return node.WrapError(name, err)
	})
	return answers, err
}
