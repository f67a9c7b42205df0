package bootnet

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Loss says that a node will not have an address after its next boot, or that this is not known.
type Loss struct {
	IsCertain bool
	Message   string
	Advice    howto.Remedy  // a complete remedy; one sentence if there is a Command
	Command   howto.Command // it changes only the saved settings; "": there is none
}

const makePersistent = "Make the address persistent"

func (l Loss) remedy() howto.Remedy {
	if l.Command == howto.NoCommand {
		return l.Advice
	}
	return howto.Step(makePersistent, l.Command)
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
			Message: fmt.Sprintf("cannot determine which addresses the node will have after a reboot: %v", c.err),
			Advice:  howto.Step("Check manually that the node's ring addresses are in its persistent network configuration"),
		}}
	}
	for _, a := range addresses {
		d, own := c.find(a)
		setups := c.setupsOf(d)
		if !a.IsGlobalUnicast() || !slices.ContainsFunc(setups, func(s setup) bool { return !s.restores(own) }) {
			continue
		}
		l := Loss{Advice: howto.Step("Make sure that the address is in the node's persistent network configuration")}
		if uncertainty := c.whyLossIsUncertain(d, own, setups); uncertainty != "" {
			l.Message = fmt.Sprintf("%s may be lost at the next boot: %s", a, uncertainty)
			losses = append(losses, l)
			continue
		}
		l.IsCertain, l.Advice = true, howto.Step(makePersistent)
		l.Message = fmt.Sprintf("%s will be lost at the next boot: %s", a,
			cmp.Or(setups[0].obstacle, "the address is not configured in "+sourcesOf(setups, " or ")))
		if saving, _, err := c.save(d, []Change{{Add: own.prefix()}}); err != nil {
			l.Advice = howto.Join(l.Advice, noCommand(err))
		} else {
			l.Command = commandOn(n, saving)
		}
		losses = append(losses, l)
	}
	return losses
}

// Describe returns the Losses as problems without a class.
func (c Config) Describe(n *view.Node, addresses ...netip.Addr) problem.Problems {
	return lists.Map(c.Losses(n, addresses...), func(l Loss) problem.Problem {
		return problem.New(problem.CodeAddressAtBoot, n.Name, l.remedy(), "%s", l.Message)
	})
}

// Refuse adds the certain Losses to ps as harms, and the others as notes.
func (c Config) Refuse(ps *problem.Problems, n *view.Node, addresses ...netip.Addr) {
	for _, l := range c.Losses(n, addresses...) {
		if l.IsCertain {
			ps.AddHarm(problem.Outage, problem.CodeAddressAtBoot, []string{n.Name}, n.Name, l.remedy(), "%s", l.Message)
		} else {
			ps.AddNote(problem.Harmless("nothing shows a loss, and a node that does not come back takes no work with it"),
				problem.CodeAddressAtBoot, n.Name, l.remedy(), "%s", l.Message)
		}
	}
}

// restores reports whether an address is sure to come back. A DHCP server is trusted to give the same one again.
func (s setup) restores(a address) bool {
	return s.obstacle == "" && s.uncertainty == "" && (slices.Contains(s.addresses, a.Local) || a.isLeased && s.leases(a.Local))
}

// mayBeLease reports whether an address that looks as if it was added by hand may be an infinite lease. A device has at most
// one lease of IPv4.
func (s setup) mayBeLease(d device, a address) bool {
	return s.leases(a.Local) && !a.isLeased && !slices.Contains(s.addresses, a.Local) && (a.Local.Is6() || !d.hasLease(a.Local))
}

// whyLossIsUncertain returns why an address may come back although one of the setups lacks it. It returns "" if the loss is certain.
func (c Config) whyLossIsUncertain(d device, a address, setups []setup) string {
	for _, s := range setups {
		switch {
		case s.uncertainty != "":
			return s.uncertainty
		case s.restores(a):
			return fmt.Sprintf("%s is configured in more than one place (%s), and not all of them include the address", d.Name,
				sourcesOf(setups, " and "))
		case s.mayBeLease(d, a):
			return fmt.Sprintf("the address is not configured in %s, and it is unknown whether it is a DHCP lease that never expires",
				s.source)
		}
	}
	switch sources := sourcesOf(setups, " or "); {
	case c.others[a.Local] != "":
		return fmt.Sprintf("the address is not configured in %s, and it is unknown whether %s will restore it", sources, c.others[a.Local])
	case a.isLeased && (c.hasDHCPClient || a.Local.Is6()):
		return fmt.Sprintf("the address is not configured in %s, and it is unknown whether a separate DHCP client will restore it", sources)
	case len(c.cloudInit) > 0:
		return fmt.Sprintf("the address is not configured in %s, and it is unknown whether cloud-init will restore it", sources)
	}
	return ""
}

func sourcesOf(setups []setup, separator string) string {
	sources := lists.Map(setups, func(s setup) string { return s.source })
	return strings.Join(sources, separator)
}
