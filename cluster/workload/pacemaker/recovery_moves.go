package pacemaker

import (
	"cmp"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker/failover"
	"clusterctl/internal/howto"
)

// addMoves compares the resources before and after. Fence devices are left out: any node can use them.
func (l *Losses) addMoves(e *risk.Effects, takeovers []takeover, after *crm.State) {
	now := l.state()
	devices := now.IDsWhere(crm.Resource.IsFenceDevice)
	risks, flaws := l.findRisks(takeovers, after)
	e.Flaws = append(e.Flaws, flaws...)
	for _, r := range risks {
		e.AddRisk(r)
	}
	var twice []string
	for _, m := range crm.Moves(now, after) {
		switch {
		case slices.Contains(devices, m.Resource), failover.StaysDown(risks, m.Resource) != nil:
		case m.Stranded:
			if !slices.ContainsFunc(e.Stops, func(s risk.Stopped) bool { return s.ID == m.Resource }) {
				l.addStop(e, m, takeovers, after)
			}
		case len(m.To) > len(m.From) && len(m.Stays) > 0:
			twice = append(twice, m.Resource)
		default:
			e.Moves = append(e.Moves, pairMoves(l.v, m)...)
		}
	}
	if len(twice) > 0 {
		e.AddHarm(howto.Say(howToEnableFencing), "split brain: both partitions would run %s", resourceList(slices.Compact(twice)))
	}
	if l.targets.site != nil {
		l.targets.site.AddEvidence(e)
	}
}

// findRisks returns what goes wrong on the side that takes over, although the scheduler sees no problem.
func (l *Losses) findRisks(takeovers []takeover, after *crm.State) (risks, flaws []risk.Risk) {
	if len(takeovers) != 1 || takeovers[0].obstacle != "" || l.targets.site == nil {
		return nil, nil
	}
	_, lost := l.membersOf(takeovers[0].Side)
	return l.targets.site.Risks(failover.Change{
		Before: l.state(), After: after, Planned: l.targets.planned[l.lossOf(takeovers[0].Side)], Off: l.x.namesOf(lost), IsCrash: true,
	})
}

// pairMoves returns a move for each instance that starts again. An instance of a clone that only stops has none.
func pairMoves(v *view.View, m crm.Move) []risk.Move {
	var moves []risk.Move
	from, to := slices.Concat(m.Restarts, m.From), slices.Concat(m.Restarts, m.To)
	for i := range min(len(from), len(to)) {
		moves = append(moves, risk.Move{ID: m.Resource, From: listedName(v, from[i]), To: listedName(v, to[i]), Role: m.Role})
	}
	return moves
}

// listedName returns the name that the nodelist has for a node of Pacemaker. A remote node keeps its name.
func listedName(v *view.View, name string) string {
	s := clusterState(v)
	if i := slices.IndexFunc(v.Nodes, func(n view.Node) bool { return nameIn(s, &n) == name }); i >= 0 {
		return v.Nodes[i].Name
	}
	return name
}

// addStop adds a resource for which the scheduler has no node.
func (l *Losses) addStop(e *risk.Effects, m crm.Move, takeovers []takeover, after *crm.State) {
	isUnmanaged := slices.ContainsFunc(l.state().Resources, func(r crm.Resource) bool { return r.ID == m.Resource && !r.Managed })
	switch {
	case len(takeovers) == 0:
		e.AddConsequence(m.Resource, "no eligible node remains")
	case takeovers[0].obstacle != "":
		e.AddConsequence(m.Resource, takeovers[0].obstacle)
	case l.state().Maintenance:
		reason, remedy := howToManage(l.x.on)
		e.AddStop(m.Resource, reason, remedy)
	case isUnmanaged:
		e.AddStop(m.Resource, "the resource is unmanaged or in maintenance mode",
			howto.Step("Put "+m.Resource+" back under Pacemaker's control"))
	default:
		e.AddRisk(l.explainStop(m, takeovers[0].Side, after))
	}
}

func (l *Losses) explainStop(m crm.Move, side risk.Side, after *crm.State) risk.Risk {
	_, lost := l.membersOf(side)
	withStopped := *after // the constraint may name a group of which nothing runs any more
	withStopped.Resources = slices.Clone(after.Resources)
	for _, r := range l.state().Resources {
		withStopped.Resources = append(withStopped.Resources, crm.Resource{ID: r.ID, Parent: r.Parent})
	}
	why := explainStranded(l.x.on, l.targets.site, m, crm.Phase{Nodes: l.x.namesOf(lost)}, l.constraints, &withStopped)
	r := risk.Risk{
		Code: problem.CodeResource, Subject: m.Resource, Resources: []string{m.Resource}, IsFault: why.isFault,
		Message: strings.Join(why.reasons, "; "), IsByDesign: why.isByDesign(l.constraints.Pins),
		Remedy: cmp.Or(why.remedy(), howto.Step("Change the constraints to allow the resource to run on another node")),
	}
	if m.Role == crm.Promoted {
		r.Message = "no other node can take over the promoted role: " + r.Message
	}
	return r
}
