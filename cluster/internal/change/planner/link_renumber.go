package planner

import (
	"maps"
	"net/netip"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// RenumberLinks plans that corosync uses new addresses, on all links that have one of the old ones. moves has the new
// address for each old one, and the nodes of v must have both. The caller has run CheckReadyForChange.
//
// knet's links move one after the other, as in SetLink. With other transports, all nodes stop and start once.
func RenumberLinks(v *view.View, moves map[netip.Addr]netip.Addr) (*node.Plan, error) {
	return planTwice(func(rollouts int) (*rollout, error) {
		l := newLinkPlan(v, &problem.Problems{}, LinkChange{}, rollouts)
		wanted := v.Conf.Clone()
		needsRestart := false
		for _, link := range l.conf.Links() {
			l.Number = link
			addrs := l.movedAddresses(moves)
			if maps.Equal(addrs, l.presentAddresses()) {
				continue
			}
			if !l.hot {
				if err := l.writeLink(wanted, addrs); err != nil {
					return nil, err
				}
				l.r.planReachTest(l.Number, wanted.Config())
				needsRestart = true
				continue
			}
			var ps problem.Problems
			l.checkTemporaryNumber(&ps)
			if ps.Err() != nil {
				return nil, ps
			}
			if err := l.planMove(addrs, true); err != nil {
				return nil, err
			}
			l.base = l.r.conf
		}
		if !needsRestart {
			return l.r, nil
		}

		l.r.plan.Notes.Warn(problem.CodeNeedsRestart, "", "Run this command during a maintenance window.",
			"corosync and all services that depend on it will be stopped on all nodes: only knet supports changing links at runtime")
		return l.r, l.planFullRestart("switch to the new addresses", wanted, nil)
	})
}

// movedAddresses returns the addresses of the link after the moves, by node id. A name that resolves to an
// old address is replaced too, because corosync refuses to reload once it resolves to another.
func (l *linkPlan) movedAddresses(moves map[netip.Addr]netip.Addr) map[node.ID]string {
	addrs := l.presentAddresses()
	for _, n := range l.v.Nodes {
		if n.Conf == nil || n.Facts == nil {
			continue
		}
		if old, _ := view.AddressOnLink(&n, l.Number); moves[old].IsValid() {
			addrs[n.Conf.ID] = moves[old].String()
		}
	}
	return addrs
}
