package machine

import (
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// FindUndelivered returns the reasons why the members cannot deliver messages, although they may have quorum.
func FindUndelivered(v *view.View) problem.Problems {
	var ps problem.Problems
	remedy := howto.Step("To see the repair, run", howto.Tool("doctor"))

	// The members that accept the new node never agree with the others on a membership.
	added, source := v.HalfAdded()
	for _, n := range added {
		if view.IsActive(n) && view.HasLoadedNode(source, n.Conf.ID) {
			ps.Add(problem.CodeUndelivered, n.Name, remedy, "messages are not delivered, because only some members accept this node")
		}
	}

	conf := v.EffectiveConfig()
	if MembershipProvesDelivery(conf.Totem.Transport) {
		return ps
	}

	members := v.NodesIn(view.Member)
	for _, n := range members {
		if !n.IsRead() || len(n.Facts.Filter) == 0 {
			continue
		}

		var blocks []string
		for _, link := range conf.Links() {
			if found := BlocksBetween(conf, link, n, members); len(found) > 0 {
				blocks = append(blocks, found[0].Describe(node.LinkPort(conf, link)))
			}
		}
		if len(blocks) > 0 && len(blocks) == len(conf.Links()) {
			ps.Add(problem.CodeUndelivered, n.Name, remedy, "the node is a member, but messages are not delivered: %s", blocks[0])
		}
	}
	return ps
}

// CheckDelivery refuses a plan that would wait for messages which cannot arrive. A power-off and the end of a split brain
// cannot wait for a repair.
func CheckDelivery(v *view.View, p *node.Plan) problem.Problems {
	acts := p.StepActs()
	added, _ := v.HalfAdded()
	elsewhere := lists.Without(view.NamesOf(v.NodesIn(view.Apart)), view.NamesOf(added))
	needsMessages := func(a node.Act) bool {
		return op.Means(op.SpreadsConf|op.AwaitsIdle|op.StopsManager, a.Ops...) && len(lists.Without(a.Nodes, elsewhere)) > 0
	}
	powersOff := func(a node.Act) bool { return a.HasOp(op.KindPowerOff) }
	if !slices.ContainsFunc(acts, needsMessages) || slices.ContainsFunc(acts, powersOff) || v.QuorumState() == view.SplitBrain {
		return nil
	}
	return FindUndelivered(v)
}
