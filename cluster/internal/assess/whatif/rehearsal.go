package whatif

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
	"clusterctl/internal/risk"
	"clusterctl/quorum"
)

// Rehearsal is a failure as a drill makes it, with packet filters. A node does not crash then, but is cut off from all
// others and from the arbiter.
type Rehearsal struct {
	Outcome
	LeftOff []string                // the fenced nodes that stay switched off
	Votes   quorum.Tally            // of the side that keeps quorum
	Takes   time.Duration           // until the cluster has dealt with the failure, even if the membership stays
	Blocked map[string][]op.Traffic // by node, the traffic that it has to drop
}

// Rehearse forecasts a drill on a cluster whose nodes have all answered.
func Rehearse(ctx context.Context, v *view.View, nodes map[string]node.Node, options Options, f Failure) (*Rehearsal, error) {
	f.isCutOff = true
	c, failures, err := begin(ctx, v, nodes, []Failure{f})
	if err != nil {
		return nil, err
	}
	outcomes, err := c.forecastAll(ctx, nodes, options, failures)
	if err != nil {
		return nil, err
	}
	var ps problem.Problems
	r := &Rehearsal{Outcome: outcomes[0], LeftOff: outcomes[0].leftOff, Blocked: map[string][]op.Traffic{}}
	staying := lists.Filter(c.members, func(n *view.Node) bool { return slices.Contains(r.Quorate, n.Name) })
	r.Votes = c.tally(staying, lists.Filter(staying, func(n *view.Node) bool {
		return c.hasDeviceVote(n) && !c.cutsArbiter(r.Failure, n)
	}))
	r.Takes = max(time.Duration(r.Seconds)*time.Second, c.timeToNotice(r.Failure, nil))
	for _, n := range c.members {
		if traffic := c.trafficOf(&ps, r.Outcome, n); len(traffic) > 0 {
			r.Blocked[n.Name] = traffic
		}
	}
	return r, ps.Err()
}

// IsTooDangerous reports whether fencing is known to fail, or a service to lose its own quorum. The end of the drill would
// repair neither, and Pacemaker would still try to fence.
func (r *Rehearsal) IsTooDangerous() bool {
	return slices.ContainsFunc(r.risks, func(risk risk.Risk) bool {
		return !risk.IsUnknown && (risk.Code == problem.CodeCannotFence || risk.Code == problem.CodeOwnQuorum)
	})
}

// linksToBlock returns the links on which a node drops the traffic of a peer. A node that is fenced boots without its rules.
// So the losing side has the rules, and its nodes return as members: one that found itself alone might fence the winners.
// If only some losers are fenced, the winners have the rules, because a node that hears both sides would upset their membership.
func (o Outcome) linksToBlock(n, peer *view.Node) linkSet {
	cut, wins := o.cutAt(n)|o.cutAt(peer), slices.Contains(o.Quorate, n.Name)
	if o.separates(n, peer) {
		cut = allLinks
	}
	winnersBlock := len(o.Fenced) > 0 && len(o.Fenced)+len(o.Quorate) < len(o.members)
	if wins != slices.Contains(o.Quorate, peer.Name) && wins != winnersBlock {
		return 0
	}
	return cut
}

// trafficOf returns what a node has to drop.
func (c *cluster) trafficOf(ps *problem.Problems, o Outcome, n *view.Node) (traffic []op.Traffic) {
	for _, peer := range c.members {
		cut := o.linksToBlock(n, peer)
		for _, link := range c.conf.Links() {
			if peer == n || cut&(1<<link) == 0 {
				continue
			}
			address, isKnown := view.ResolveOn(n.Facts, peer.Conf.Addrs[link])
			if !isKnown {
				ps.Add(problem.CodeBadOption, n.Name, "", "the address of %s on link %d does not resolve there", peer.Name, link)
			}
			traffic = append(traffic, op.Traffic{Protocol: "udp", Peer: netip.AddrPortFrom(address, uint16(c.conf.Port(link, c.v.Release())))})
		}
	}
	if c.v.HasDevice() && c.cutsArbiter(o.Failure, n) {
		r, hasRoute := c.routes[n.Name]
		if !hasRoute {
			ps.Add(problem.CodeBadOption, n.Name, "make sure that ss works there", "its connection to the arbiter was not found")
		}
		traffic = append(traffic, op.Traffic{Protocol: "tcp", Peer: r.arbiter})
	}
	return traffic
}
