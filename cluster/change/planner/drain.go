package planner

import (
	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/internal/howto"
)

// Drain plans to move all work away from nodes. They stay members.
func Drain(s ServiceSpec, v *view.View, guests guest.Inventory) (*node.Plan, error) {
	var ps problem.Problems
	s.Migrate = true
	p, stop := beginDrain(&ps, s, v, risk.Drain, "drain")
	if err := ps.Err(); err != nil {
		return nil, err
	}

	stop = guest.NewSite(v, guests).Place(stop, nil)
	verdict.Add(&ps, v, p, stop)
	if err := ps.Err(); err != nil {
		return nil, err
	}

	request := outofservice.Request{Stop: stop}
	p.Notes = ps
	p.Steps = append(outofservice.For(v, request).Drain, outofservice.GuestSteps(v, request)...)
	return p, nil
}

// Undrain plans to give nodes their work back. A plan without steps means that none of them is drained.
func Undrain(s ServiceSpec, v *view.View) (*node.Plan, error) {
	var ps problem.Problems
	p, stop := beginDrain(&ps, s, v, risk.Undrain, "undrain")
	guest.CheckReturnsOfHA(&ps, v, stop.Nodes, nil)
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p.Notes = ps
	p.Steps = outofservice.For(v, outofservice.Request{Stop: stop}).Undrain
	return p, nil
}

// checkReturnOfGuests is for a start, which ends any drain that the admin has not asked for.
func checkReturnOfGuests(ps *problem.Problems, v *view.View, n *view.Node) {
	if n.Facts.IsDrained && !n.Facts.IsDrainedByHand {
		guest.CheckReturnsOfHA(ps, v, []string{n.Name}, nil)
	}
}

// beginDrain returns a plan without steps. The nodes must be members of a cluster with quorum.
func beginDrain(
	ps *problem.Problems, s ServiceSpec, v *view.View, purpose risk.Purpose, verb string,
) (*node.Plan, risk.Stop) {
	chosen := ChooseNodes(s, ps, v, verb)
	if ps.Err() != nil || !advice.CheckAnswered(ps, v) {
		return nil, risk.Stop{}
	}

	for _, n := range chosen {
		if purpose == risk.Drain && v.StateOf(n) == view.Unreachable && guest.AnyUnmanagedOn(v, n.Name) {
			offline := problem.OfNode(n.Name, n.Err)
			offline.SetRemedy(howto.Join(offline.Remedy, guest.HowToRecover(n.Name)))
			*ps = append(*ps, offline)
			continue
		}

		isUsable := advice.CheckUsable(n, ps)
		if isUsable && !view.IsActive(n) {
			ps.Add(problem.CodeInactive, n.Name, howToStartFirst(n.Name), "corosync is not running")
		}
	}

	if ps.Err() == nil {
		isWhole := advice.CheckOnePartition(v, ps, view.Partitions(v))
		if isWhole && !v.IsQuorate() {
			ps.Add(problem.CodeNotQuorate, "", howToSeeStatus(),
				"cannot move resources or guests: the cluster is not quorate")
		}
	}

	p := v.NewPlan()
	p.Quorum = v.UnchangedQuorum(v.EffectiveConfig())
	return p, s.stopOf(purpose, view.NamesOf(chosen))
}
