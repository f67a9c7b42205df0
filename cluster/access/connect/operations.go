package connect

import (
	"context"
	"slices"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve"
)

// FoundOperations is the result of FindOperations.
type FoundOperations struct {
	Operations []*operation.Operation
	Nodes      map[string]node.Node
	Warnings   problem.Problems
	View       *view.View  // nil if no node that has answered is in a cluster
	Asked      []view.Node // includes the nodes that have not answered
}

// FindOperations finds the open operations that the seeds know of. It asks the
// seeds, the other nodes of their clusters, and every node that one of the
// operations names. The nodes stay connected, under the names that the operations
// give them. The caller closes them.
//
// It fails if no seed answers, or if it finds nothing and a journal could not be read.
// For every other node that does not answer there
// is a warning, since that node may know of more operations.
func (c *Connector) FindOperations(ctx context.Context, seeds []node.PlanNode) (FoundOperations, error) {
	found, err := c.findOperationsOnce(ctx, seeds)
	if found.View == nil || !found.View.HasOverlappingPartitions() {
		return found, err
	}

	CloseAll(found.Nodes) // as in ReadCluster
	return c.findOperationsOnce(ctx, seeds)
}

func (c *Connector) findOperationsOnce(ctx context.Context, seeds []node.PlanNode) (FoundOperations, error) {
	r := &nodeReader{Connector: c}
	r.askAll(ctx, seeds, nil)
	if len(r.foundFacts()) == 0 {
		return FoundOperations{}, r.whyNobodyAnswered()
	}
	for range 3 { // the nodes that the seeds name may name others in turn
		var more []node.PlanNode
		is := r.namedMatcher()
		for _, p := range r.namedNodes() {
			switch {
			case slices.ContainsFunc(r.found, func(v view.Node) bool { return v.Facts != nil && is(p, v.Facts) }):
			case !r.wasUnreachable(p):
				more = append(more, p)
			case p.MovesTo.IsValid() && !r.wasUnreachable(p.AfterChange()):
				more = append(more, p.AfterChange())
			}
		}
		if len(more) == 0 {
			break
		}
		r.askAll(ctx, more, is)
	}
	ops := operation.WithMembers(operation.Operations(r.foundFacts()), r.foundFacts())
	unread := advice.WhyUnread((&view.View{Nodes: r.found}), node.PartJournal)
	if len(ops) == 0 && len(unread) > 0 {
		r.closeAll()
		return FoundOperations{}, unread
	}

	nodes := map[string]node.Node{}
	for i, v := range r.found {
		n := r.conns[i]
		if n == nil {
			continue
		}
		name, isMeant := nameIn(ops, v)
		if nodes[name] != nil || !isMeant {
			_ = n.Close()
			continue
		}
		v.Facts.Node = name
		n.Rename(name)
		nodes[name] = n
	}
	var warnings problem.Problems
	onlyReads := problem.Harmless("the search changes nothing, and an operation stays open on the nodes that it cannot read")
	for _, p := range unread {
		warnings = append(warnings, p.AsNote(onlyReads))
	}
	for _, v := range r.found {
		if v.Err != nil && nodes[v.Name] == nil {
			p := problem.OfNode(v.Name, v.Err)
			p.Message = "could not check for open operations: " + p.Message
			for _, o := range ops {
				pve.ExplainRefusedLogin(&p, o.Plan())
			}
			warnings = append(warnings, p.AsNote(onlyReads))
		}
	}
	return FoundOperations{
		Operations: operation.WithMembers(operation.Operations(r.foundFacts()), r.foundFacts()),
		Nodes:      nodes,
		Warnings:   warnings,
		View:       viewWithHeldNodes(r.foundFacts()),
		Asked:      r.found,
	}, nil
}

// wasUnreachable reports whether a node was asked in this way, and has not answered.
func (r *nodeReader) wasUnreachable(p node.PlanNode) bool {
	return slices.ContainsFunc(r.found, func(v view.Node) bool {
		return v.Facts == nil && v.Name == p.Name && v.Reach.IsChanged == p.IsChanged
	})
}

// nameIn returns the name that open operations give to a machine. isMeant is false
// if an operation has a node with the machine's name, but means another machine.
func nameIn(ops []*operation.Operation, v view.Node) (name string, isMeant bool) {
	isMeant = true
	for _, o := range ops {
		for _, name := range o.Plan().NodeNames() {
			if o.IsMachineOf(name, v.Facts) {
				return name, true
			}
			isMeant = isMeant && name != v.Name
		}
	}
	return v.Name, isMeant
}

// namedMatcher returns a function that reports whether a machine is the node that the
// open operations or the configuration call by a given name.
func (r *nodeReader) namedMatcher() isNode {
	facts := r.foundFacts()
	ops := operation.WithMembers(operation.Operations(facts), facts)
	conf := node.ChooseReference(withoutParkedFiles(facts))
	var id node.Identity
	if conf != nil {
		id = node.NewIdentity(conf, facts)
	}
	return func(p node.PlanNode, f *node.Facts) bool {
		if slices.ContainsFunc(ops, func(o *operation.Operation) bool { return o.IsMachineOf(p.Name, f) }) {
			return true
		}
		return conf != nil && isListedAs(id)(p, f)
	}
}

// namedNodes returns the nodes that the open operations and the configuration name.
func (r *nodeReader) namedNodes() []node.PlanNode {
	var all []node.PlanNode
	add := func(p node.PlanNode) {
		if !slices.ContainsFunc(all, func(q node.PlanNode) bool { return q.Name == p.Name }) {
			all = append(all, p)
		}
	}
	for _, o := range operation.Operations(r.foundFacts()) {
		for _, p := range o.Plan().Nodes {
			// Try the name first. It may lead to the node from here, whatever it meant on the
			// machine where the operation began.
			add(node.PlanNode{Name: p.Name, MovesTo: p.MovesTo, Addresses: withFirst(p.Name, p.Addresses)})
		}
	}
	if conf := node.ChooseReference(withoutParkedFiles(r.foundFacts())); conf != nil {
		for _, n := range conf.Config().Nodes {
			add(view.MemberTarget(n))
		}
	}
	return all
}
