package bootnet

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/accept"
)

// Loss says that a node will not have an address after its next boot, or that this is not known.
type Loss struct {
	Message string
	Advice  string
	Command string // it changes only the stored settings; "": there is none
}

func (l Loss) remedy() string {
	if l.Command == "" {
		return l.Advice
	}
	return l.Advice + ": " + l.Command
}

// RingAddresses returns the addresses of a node that was reached, in the order of its links.
func RingAddresses(n *view.Node) (all []netip.Addr) {
	if n.Conf == nil || n.Facts == nil {
		return nil
	}
	for _, link := range slices.Sorted(maps.Keys(n.Conf.Addrs)) {
		if a, isKnown := view.AddressOnLink(n, link); isKnown {
			all = append(all, a)
		}
	}
	return all
}

// Losses judges addresses that a node has now.
func (c Config) Losses(n *view.Node, addresses ...netip.Addr) (losses []Loss) {
	if c.err != nil && len(addresses) > 0 {
		return []Loss{{
			Message: fmt.Sprintf("it is not known which addresses it has after the next boot: %v", c.err),
			Advice:  "run that tool there as root to see why",
		}}
	}
	for _, a := range addresses {
		d, own := c.find(a)
		reason := c.whyLost(d, own)
		if reason == "" {
			continue
		}
		l := Loss{
			Message: fmt.Sprintf("its address %s will be gone after the next boot: %s", a, reason),
			Advice:  "make it permanent",
		}
		if !own.Dynamic { // the server may lease it to another machine
			l.Command = commandOn(n, c.managerOf(d).save(d, []Change{{Add: netip.PrefixFrom(a, own.PrefixLen)}}))
		}
		losses = append(losses, l)
	}
	return losses
}

// Warn adds the Losses to ps as warnings.
func (c Config) Warn(ps *problem.Problems, n *view.Node, addresses ...netip.Addr) {
	for _, l := range c.Losses(n, addresses...) {
		ps.Warn(problem.CodeAddressAtBoot, n.Name, l.remedy(), "%s", l.Message)
	}
}

// Refuse adds the Losses to ps as refusals that --accept overrides.
func (c Config) Refuse(ps *problem.Problems, accepted *accept.List, n *view.Node, addresses ...netip.Addr) {
	for _, l := range c.Losses(n, addresses...) {
		accepted.Refuse(ps, problem.CodeAddressAtBoot, n.Name, n.Name, l.remedy()+"\n", "%s", l.Message)
	}
}

// whyLost returns "" for an address that comes back. A DHCP server is trusted to give the same one again.
func (c Config) whyLost(d device, a address) string {
	m := c.managerOf(d)
	if m == nil || slices.Contains(c.others, a.Local) || !a.Local.IsGlobalUnicast() {
		return ""
	}
	s, isKnown := m.setupOf(d)
	isLeased := a.Dynamic && (!isKnown || a.Local.Is4() && s.leases4 || a.Local.Is6() && s.leases6)
	if s.obstacle == "" && (isLeased || slices.Contains(s.addresses, a.Local)) {
		return ""
	}
	return cmp.Or(s.obstacle, "it is not in "+s.source)
}
