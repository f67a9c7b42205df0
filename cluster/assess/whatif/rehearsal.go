package whatif

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// Rehearsal is the forecast for a drill, which simulates a failure with packet filters.
// In a drill a node does not crash, but is cut off from all other nodes and from the arbiter.
type Rehearsal struct {
	Outcome
	LeftOff []string                // the fenced nodes that stay switched off
	Votes   quorum.Tally            // of the side that keeps quorum
	Takes   time.Duration           // until the cluster has dealt with the failure, even if the membership stays
	Blocked map[string][]op.Traffic // by node, the traffic that it has to drop
}

// Rehearse forecasts a drill on a cluster whose nodes have all answered.
func Rehearse(
	ctx context.Context, v *view.View, nodes map[string]node.Node, options Options, f Failure,
) (*Rehearsal, error) {
	f.isCutOff = true
	c, failures, err := begin(ctx, v, nodes, []Failure{f})
	if err != nil {
		return nil, err
	}
	outcomes, err := c.forecastAll(ctx, nodes, options, failures)
	if err != nil {
		return nil, err
	}

	r := &Rehearsal{Outcome: outcomes[0], LeftOff: outcomes[0].leftOff, Blocked: map[string][]op.Traffic{}}
	r.Takes = max(time.Duration(r.Seconds)*time.Second, c.timeToNotice(r.Failure, nil))

	staying := lists.Filter(c.members, func(n *view.Node) bool { return slices.Contains(r.Quorate, n.Name) })
	voters := lists.Filter(staying, func(n *view.Node) bool { return c.hasDeviceVote(n) && !c.cutsArbiter(r.Failure, n) })
	r.Votes = c.tally(staying, voters)

	var ps problem.Problems
	for _, n := range c.members {
		traffic := c.trafficOf(&ps, r.Outcome, n)
		if len(traffic) > 0 {
			r.Blocked[n.Name] = traffic
		}
	}
	return r, ps.Err()
}

// IsTooDangerous reports whether fencing is known to fail, or a service is known to lose its own quorum.
// Ending the drill would repair neither, and Pacemaker would keep trying to fence.
func (r *Rehearsal) IsTooDangerous() bool {
	return slices.ContainsFunc(r.risks, func(found risk.Risk) bool {
		outlastsDrill := found.Code == problem.CodeCannotFence || found.Code == problem.CodeOwnQuorum
		return outlastsDrill && !found.IsUnknown
	})
}

// linksToBlock returns the links on which a node drops the traffic of a peer.
//
// Between the side that keeps quorum (the winners) and the losers, only one side gets filter rules. Normally that is
// the losing side: a fenced node boots without its rules, and so rejoins as a member. If it found itself alone, it
// might fence the winners. If only some of the losers are fenced, the winners get the rules instead, because a
// rebooted node that hears both sides would disturb their membership.
func (o Outcome) linksToBlock(n, peer *view.Node) linkSet {
	cut := o.cutAt(n) | o.cutAt(peer)
	if o.separates(n, peer) {
		cut = allLinks
	}

	wins := slices.Contains(o.Quorate, n.Name)
	isOnSameSide := wins == slices.Contains(o.Quorate, peer.Name)
	winnersBlock := len(o.Fenced) > 0 && len(o.Fenced)+len(o.Quorate) < len(o.members)
	isOnBlockingSide := wins == winnersBlock

	if isOnSameSide || isOnBlockingSide {
		return cut
	}
	return 0
}

// trafficOf returns the traffic that a node has to drop.
func (c *cluster) trafficOf(ps *problem.Problems, o Outcome, n *view.Node) (traffic []op.Traffic) {
	for _, peer := range c.members {
		if peer == n {
			continue
		}

		cut := o.linksToBlock(n, peer)
		for _, link := range lists.Filter(c.conf.Links(), cut.has) {
			address, isKnown := view.ResolveOn(n.Facts, peer.Conf.Addrs[link])
			if !isKnown {
				ps.Add(problem.CodeBadOption, n.Name, howto.None,
					"cannot resolve the address of %s on link %d", peer.Name, link)
			}
			port := uint16(c.conf.Port(link, c.v.Release()))
			traffic = append(traffic, op.Traffic{Protocol: "udp", Peer: netip.AddrPortFrom(address, port)})
		}
	}

	if c.v.HasDevice() && c.cutsArbiter(o.Failure, n) {
		r, hasRoute := c.routes[n.Name]
		if !hasRoute {
			ps.Add(problem.CodeBadOption, n.Name, howto.Step("Make sure that the ss command works on the node"),
				"cannot find the node's connection to the arbiter")
		}
		traffic = append(traffic, op.Traffic{Protocol: "tcp", Peer: r.arbiter})
	}
	return traffic
}
