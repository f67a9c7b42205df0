package desired

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// compareLinks returns the steps for the links. New links come first and old ones go last, so
// that others connect the members meanwhile.
func (c *Comparison) compareLinks() []Step {
	var add, set, remove []Step
	have, want := c.config.Links(), c.file.linkNumbers()
	for _, link := range want {
		path, what := fmt.Sprint("links.", link), fmt.Sprint("link ", link)
		if !slices.Contains(have, link) {
			c.differ(path, "", what, "%s is not configured in the cluster", what)
			add = append(add, Step{Kind: AddLink, What: "add " + what, Link: c.linkChange(link, true)})
			continue
		}
		moving := c.movingNodes(link)
		for _, n := range moving {
			wanted := cmp.Or(c.listed[n.Name].Links[link], c.file.network(link).String())
			c.differInValue("nodes."+n.Name+"."+path, what+" address of "+n.Name, n.Conf.Addrs[link], wanted)
		}
		if port := c.wantedPort(link); len(moving) > 0 || port != nil && *port != node.LinkPort(c.config, link) {
			set = append(set, Step{Kind: SetLink, What: "change " + what, Link: c.linkChange(link, len(moving) > 0)})
		}
	}
	for _, link := range have {
		switch what := fmt.Sprint("link ", link); {
		case len(want) == 0 || slices.Contains(want, link):
		case !c.file.listsAllLinks():
			if c.options.Prune {
				c.Kept.AddUndone(problem.CodeDifferent, "", howto.Step("To remove the link, list the remaining links in the top-level links section"),
					"%s will not be removed, because the file has no links section and some nodes in it have no addresses", what)
			}
		case c.options.Prune:
			c.differ(fmt.Sprint("links.", link), what, "", "%s is not listed in the cluster file", what)
			remove = append(remove, Step{Kind: RemoveLink, What: "remove " + what, Link: c.options.linkRequest(link)})
		default:
			c.Kept.AddNote(problem.Harmless("without --prune, apply removes nothing"),
				problem.CodeDifferent, "", howto.Step("Add the link to the file, or use --prune to remove it from the cluster"),
				"%s is not listed in the cluster file", what)
		}
	}
	return slices.Concat(add, set, remove)
}

// movingNodes returns the nodes whose address on a link is not what the file says.
func (c *Comparison) movingNodes(link int) []*view.Node {
	var moving []*view.Node
	for i := range c.view.Nodes {
		if n := &c.view.Nodes[i]; n.Conf != nil && !c.hasWantedAddress(n, link) {
			moving = append(moving, n)
		}
	}
	return moving
}

// hasWantedAddress reports whether a node is on a link where the file says. A name and an
// address that it resolves to are the same.
func (c *Comparison) hasWantedAddress(n *view.Node, link int) bool {
	have, want, network := n.Conf.Addrs[link], c.listed[n.Name].Links[link], c.file.network(link)
	if want != "" {
		return SameAddress(c.view, have, want)
	}
	return !network.IsValid() || slices.ContainsFunc(Resolve(c.view, have), network.Contains)
}

// SameAddress reports whether two names or addresses lead the nodes to the same address.
func SameAddress(v *view.View, a, b string) bool {
	isOfB := func(found netip.Addr) bool { return slices.Contains(Resolve(v, b), found) }
	return hosts.Key(a) == hosts.Key(b) || slices.ContainsFunc(Resolve(v, a), isOfB)
}

// Resolve returns the addresses that the nodes have found for a host.
func Resolve(v *view.View, host string) []netip.Addr {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a.Unmap().WithZone("")}
	}
	var found []netip.Addr
	for _, f := range v.ReachedFacts() {
		for _, a := range f.Resolved[host] {
			if a = a.Unmap(); !a.IsLoopback() && !slices.Contains(found, a) {
				found = append(found, a)
			}
		}
	}
	return found
}

// NamesToResolve returns the host names that the nodes must resolve before Compare. They resolve
// those in their nodelist in any case.
func (f *File) NamesToResolve(v *view.View) []string {
	names := map[string]bool{}
	for _, n := range f.Nodes {
		entry := n.FindIn(v)
		for link, host := range n.Links {
			if !view.IsIP(host) && (entry == nil || entry.Conf.Addrs[link] != host) {
				names[host] = true
			}
		}
	}
	if have := v.EffectiveConfig().Quorum.Device; have != nil && f.Device != nil && have.Host != f.Device.address() {
		for _, host := range []string{have.Host, f.Device.address()} {
			if isHost(host) && !view.IsIP(host) {
				names[host] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// wantedPort returns the port that the file gives a link, or nil.
func (c *Comparison) wantedPort(link int) *int {
	value, isListed := c.file.setting(linkPath(link, "mcastport"))
	if isListed && value == "" {
		return new(node.LinkPort(corosyncconf.Config{Totem: c.config.Totem}, link))
	}
	if port, err := strconv.Atoi(value); err == nil && port > 0 {
		return &port
	}
	return nil
}

// linkChange returns the request that gives a link its port, and if asked its addresses.
func (c *Comparison) linkChange(link int, withAddresses bool) planner.LinkChange {
	s := c.options.linkRequest(link)
	s.Port = c.wantedPort(link)
	value, _ := c.file.setting(linkPath(link, "knet_link_priority"))
	if priority, err := strconv.Atoi(value); err == nil && c.config.Totem.Transport == "knet" && c.view.IsQuorate() {
		s.Priority = &priority
	}
	if !withAddresses {
		return s
	}
	s.Network, s.Addrs = c.file.network(link), map[string]string{}
	for _, n := range c.view.Nodes {
		if n.Conf == nil {
			continue
		}
		host := c.listed[n.Name].Links[link]
		if isSettled := n.Facts == nil && c.hasWantedAddress(&n, link); host == "" && isSettled { // it cannot be asked
			host = n.Conf.Addrs[link]
		}
		if host != "" {
			s.Addrs[n.Name] = c.ownAddress(n, host)
		}
	}
	return s
}

// ownAddress returns the node's IP address for a host, or else host, which the planner refuses.
func (c *Comparison) ownAddress(n view.Node, host string) string {
	for _, a := range Resolve(c.view, host) {
		if !view.IsIP(host) && (n.Facts == nil || node.HasAddress(n.Facts, a)) {
			return a.String()
		}
	}
	return host
}

// AddSpec returns the request that adds nodes, whose machines have the facts. They join on the
// links that the cluster has now. On a link that has yet to move, they join beside the members.
func (c *Comparison) AddSpec(nodes []Node, facts []*node.Facts) (planner.AddSpec, error) {
	var ps problem.Problems
	s := planner.AddSpec{Nodes: Specs(nodes), Wait: true}
	all, beside := slices.Concat(facts, c.view.ReachedFacts()), machine.MemberNetworks(c.view)
	for i, n := range nodes {
		bare, addresses := machine.NodeSpec{Name: n.Name, AddressSource: s.Nodes[i].AddressSource}, map[int]string{}
		var networks []machine.LinkSpec
		var others []int
		for _, link := range c.config.Links() {
			switch network := c.file.network(link); {
			case len(c.movingNodes(link)) > 0 || n.Links[link] == "" && !network.IsValid():
				others = append(others, link)
			case n.Links[link] != "":
				addresses[link] = n.Links[link]
			default:
				networks = append(networks, machine.LinkSpec{Number: link, Network: network})
			}
		}
		if len(networks) > 0 {
			maps.Copy(addresses, machine.PickAddresses(bare, &ps, networks, facts[i], all))
		}
		maps.Copy(addresses, machine.AddressesBeside(bare, &ps, others, beside, facts[i], all))
		s.Nodes[i].Links = addresses
	}
	return s, ps.Err()
}
