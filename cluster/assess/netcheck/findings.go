package netcheck

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/format/nic"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/text"
)

// Limits for a good network. Proxmox VE's manual asks for less than 5 ms between all nodes
// (older versions: 2 ms), and for less than 1 % of omping's packets lost. corosync sends
// lost packets again, so every loss costs time.
const (
	goodRTT       = 2 * time.Millisecond
	maxRTT        = 5 * time.Millisecond
	maxLoss       = 1.0       // percent
	leastMemoryKB = 256 << 10 // corosync uses about that much, and locks it in memory
)

// Result judges what the check has found and measured.
func (c *Check) Result() *Result {
	ps := problem.Findings{Problems: slices.Clone(c.found.Problems)}
	c.findNames(&ps)
	c.findLibraries(&ps)
	for _, name := range c.names {
		s := c.surveys[name]
		if s == nil {
			continue
		}
		var rings []netip.Addr
		for _, l := range c.links {
			rings = append(rings, l.addrs[name])
		}
		ps.Report(problem.Warning, s.Boot.Describe(c.machine(name), rings...)...)
		for _, f := range s.inFile {
			ps.Warn(problem.CodeInterfaces, name, howto.Say(f.Remedy), "%s: %s", node.InterfacesPath, f.Message)
		}
		if s.availableKB > 0 && s.availableKB < leastMemoryKB {
			ps.Warn(problem.CodeMemory, name, howto.Step("Add memory to the node, or reduce its workload"),
				"only %d MiB of memory is available, but corosync may need %d MiB", s.availableKB>>10, leastMemoryKB>>10)
		}
	}
	c.findDevices(&ps)
	for _, l := range c.links {
		c.findPaths(&ps, l)
		c.findFirewalls(&ps, l)
	}
	c.findArbiter(&ps)
	slices.SortStableFunc(ps.Problems, func(a, b problem.Problem) int { // errors first
		return strings.Compare(string(a.Severity()), string(b.Severity()))
	})
	f := &Result{Schema: 1, Fit: ps.Err() == nil, Paths: c.paths, Arbiter: c.arbiter, Findings: ps.Problems, Impact: c.impact}
	if f.Paths == nil {
		f.Paths = []Path{}
	}
	if f.Findings == nil {
		f.Findings = problem.Problems{}
	}
	return f
}

// findNames finds node names that resolve to a loopback address, to another machine, or to
// different addresses on different nodes.
func (c *Check) findNames(ps *problem.Findings) {
	report := ps.Warn
	if c.named {
		report = ps.Add
	}
	for _, name := range c.names {
		if !c.facts[name].Knows(node.PartAddresses) {
			continue
		}
		answers := map[string][]string{} // the nodes that got an answer, by answer
		for _, at := range c.names {
			s := c.surveys[at]
			if s == nil || s.hasBrokenResolver {
				continue
			}
			var loop, other []string
			for _, a := range s.resolved[name] {
				if a = a.Unmap(); a.IsLoopback() {
					loop = append(loop, a.String())
				} else {
					other = append(other, a.String())
				}
			}
			where := "locally"
			if at != name {
				where = "on " + at
			}
			if len(loop) > 0 && !ps.HasCode(problem.CodeLoopback, name) {
				ps.Warn(problem.CodeLoopback, name,
					howto.Say(fmt.Sprintf("In /etc/hosts, map the name to one of the node's real addresses (it has %s).",
						machine.UsableAddresses(c.facts[name]))),
					"the node name resolves to the loopback address %s %s", loop[0], where)
			}
			slices.Sort(other)
			if text := strings.Join(other, ", "); text != "" || len(loop) == 0 {
				answers[text] = append(answers[text], at)
			}
			for _, text := range other {
				if a := netip.MustParseAddr(text); !node.HasAddress(c.facts[name], a) &&
					!a.IsLinkLocalUnicast() && !ps.HasCode(problem.CodeAddress, name) {
					report(problem.CodeAddress, name,
						howto.Step("Correct the entry in /etc/hosts or DNS. The node has "+machine.UsableAddresses(c.facts[name])),
						"the node name resolves to %s %s, but the node does not have this address%s", a, where,
						machine.WhoHasAddress(a, c.facts[name], c.allFacts()))
				}
			}
		}
		if len(answers) > 1 {
			var texts []string
			for _, text := range slices.Sorted(maps.Keys(answers)) {
				who := problem.AndList(answers[text])
				if text == "" {
					text = "not found"
				}
				texts = append(texts, text+" on "+who)
			}
			report(problem.CodeResolve, name, howto.Step("Use the same /etc/hosts entries on all nodes"),
				"the node name does not resolve consistently: %s", problem.AndList(texts))
		}
	}
}

// machine returns how the command in a remedy reaches a node.
func (c *Check) machine(name string) *view.Node {
	if c.cluster != nil {
		return c.cluster.Node(name)
	}
	n := &view.Node{Name: name}
	for _, target := range machine.Targets(c.spec.Nodes) {
		if target.Name == name {
			n.Reach = target
		}
	}
	return n
}

func (c *Check) allFacts() []*node.Facts {
	all := make([]*node.Facts, len(c.names))
	for i, n := range c.names {
		all[i] = c.facts[n]
	}
	return all
}

func (c *Check) findLibraries(ps *problem.Findings) {
	for _, lib := range []string{"libqb", "libknet"} {
		have := map[string][]string{}
		for _, name := range c.names {
			if s := c.surveys[name]; s != nil && s.libraries[lib] != "" {
				have[s.libraries[lib]] = append(have[s.libraries[lib]], name)
			}
		}
		if len(have) > 1 {
			var texts []string
			for _, version := range slices.Sorted(maps.Keys(have)) {
				texts = append(texts, version+" on "+problem.AndList(have[version]))
			}
			ps.Warn(problem.CodeVersionMix, "", howto.Step("Install the same version on all nodes"),
				"%s versions differ: %s", lib, problem.AndList(texts))
		}
	}
}

// BondRemedy is the remedy for a bond whose mode does not suit corosync.
const BondRemedy = "Use active-backup mode, or configure two separate corosync links instead of a bond."

// findDevices finds interfaces that corosync would share with other traffic, and bonds that are
// degraded or in a mode that does not suit corosync.
func (c *Check) findDevices(ps *problem.Findings) {
	for _, name := range c.names {
		s := c.surveys[name]
		if s == nil {
			continue
		}
		for _, err := range s.failedTools {
			ps.Warn(problem.CodeNoAnswer, name, howto.Step("Run the failed command on the node to find the cause"),
				"some checks could not be completed: %v", err)
		}
		for _, f := range s.bondFaults {
			ps.Warn(problem.CodeBondDegraded, name, howto.Say(f.Remedy), "%s", f.Message)
		}
		nics := map[int][]string{} // by link
		for _, l := range c.links {
			dev := s.on[l.addrs[name]]
			if dev == "" {
				continue
			}
			findLoss(ps, name, s, l, dev)
			for _, part := range s.stack.Parts(dev) {
				mode := s.devices[part].mode
				if mode == "" || mode == "active-backup" {
					if mode = s.bondModes[part]; mode == "" || mode == "active-backup" {
						continue
					}
				}
				ps.Warn(problem.CodeBond, name, howto.Say(BondRemedy),
					"link %d uses bond %s in %s mode, which is not recommended for corosync", l.number, part, mode)
			}
			c.findSharing(ps, name, s, l.number, dev)
			nics[l.number] = s.stack.NICs(dev)
		}
		machine.CompareLinkNICs(&ps.Problems, name, nics)
	}
}

// findLoss finds addresses that a node will lose without anyone changing them: temporary
// IPv6 addresses, and those that another interface gets at the next boot.
func findLoss(ps *problem.Findings, name string, s *Survey, l checkLink, dev string) {
	a := l.addrs[name]
	if s.temporary[a] {
		ps.Add(problem.CodeAddress, name,
			howto.Join(howto.Step("Use a stable address for the link"),
				howto.Or("Alternatively, disable temporary addresses on the node",
					howto.Shell("sysctl net.ipv6.conf."+dev+".use_tempaddr=0"))),
			"link %d: %s is a temporary IPv6 address that changes every day", l.number, a)
	}
	if boot := s.atBoot[a]; boot != "" && boot != dev {
		ps.Warn(problem.CodeAddress, name, howto.Step("Correct the interface name in /etc/network/interfaces"),
			"link %d: %s is currently on %s, but /etc/network/interfaces will assign it to %s at the next boot", l.number, a, dev, boot)
	}
}

func (c *Check) findSharing(ps *problem.Findings, name string, s *Survey, link int, dev string) {
	const remedy = "Use a dedicated interface for corosync. If other traffic saturates this one, the cluster will lose its token."
	var guests []string
	for _, part := range s.stack.Parts(dev) {
		for _, lower := range s.stack[part] {
			if nic.IsOfGuest(lower) {
				guests = append(guests, lower)
			}
		}
	}
	if len(guests) > 0 {
		ps.Warn(problem.CodeShared, name, howto.Say(remedy),
			"link %d: %s also carries guest traffic (%s)", link, dev, text.ShortList(guests))
	}
	for _, a := range slices.SortedFunc(maps.Keys(s.on), netip.Addr.Compare) {
		if other := s.on[a]; !s.sharesHardware(dev, other) {
			continue
		}
		if s.Storage[a] {
			ps.Warn(problem.CodeShared, name, howto.Say(remedy),
				"link %d: %s also carries storage traffic (connections from %s)", link, dev, a)
		}
		if s.Migration.IsValid() && s.Migration.Contains(a) {
			ps.Warn(problem.CodeShared, name, howto.Say(remedy),
				"link %d: %s also carries migration traffic (network %s)", link, dev, s.Migration.Masked())
		}
	}
}

// findPaths judges the measurements of a link.
func (c *Check) findPaths(ps *problem.Findings, l checkLink) {
	wrongMTU := problem.Warning
	if c.transport != "knet" { // knet finds out the right size and sends smaller packets
		wrongMTU = problem.Error
	}
	mtus := c.mtusOnLink(l)
	FindMTUs(ps, wrongMTU, fmt.Sprintf("link %d", l.number), mtus)
	t := c.troublesOf(l, mtus)
	for _, g := range node.GroupTroubles(t.blocked) {
		text := fmt.Sprintf("link %d: no UDP packets get through %s", l.number, g.Where)
		fix := howto.Step(fmt.Sprintf("Allow UDP port %d in all firewalls between the nodes, and check the network connection", l.port))
		if s := c.surveys[g.Node]; s != nil {
			if f := s.findBlocking(l.addrs[g.Node], t.blocked[0].Port); f != nil {
				for _, b := range c.blockingFilters(l, g.Node) {
					if b.Filter.Hook == f.Hook { // the trace also knows which peers are blocked
						f = &b.Filter
						break
					}
				}
				from, to := node.PortsToOpen(l.port)
				text = fmt.Sprintf("%s (the node's firewall: %s)", text, f.RuleText())
				fix = f.OpeningFor(from, to, s.on[l.addrs[g.Node]]).HowTo()
			}
		}
		ps.Add(problem.CodePort, g.Node, fix, "%s", text)
	}
	say := func(severity problem.Severity, code problem.Code, remedy howto.Remedy, format string, ts []node.Trouble, unit string) {
		for _, g := range node.GroupTroubles(ts) {
			ps.Report(severity, problem.New(code, g.Node, remedy, format, l.number, g.Where, g.ValueRange(unit)))
		}
	}
	say(problem.Error, problem.CodeUnmeasured, howto.Step("Allow UDP ports 5405 to 5412, or run the check while corosync is stopped"),
		"link %[1]d: corosync is connected, but the UDP port used for testing is blocked %[2]s", t.hidden, "")
	say(problem.Error, problem.CodeLoss, howto.Step("Check the cables, the switches and the network load"),
		"link %[1]d: %[3]s packet loss %[2]s (the limit is 1 %%)", t.lossy, "%")
	say(problem.Warning, problem.CodeLoss, howto.Step("Check the cables, the switches and the network load"),
		"link %[1]d: %[3]s packet loss %[2]s", t.leaky, "%")
	say(problem.Error, problem.CodeLatency, howto.Step("Use a low-latency network, with the nodes located close together"),
		"link %[1]d: round-trip time is %[3]s %[2]s (the limit is 5 ms)", t.slow, "ms")
	say(problem.Warning, problem.CodeLatency, howto.Step("Use a dedicated network for corosync"),
		"link %[1]d: round-trip time is %[3]s %[2]s (2 ms or less is recommended, and the limit is 5 ms)", t.slowish, "ms")
	say(problem.Warning, problem.CodeLatency, howto.Step("Use a dedicated network for corosync"),
		"link %[1]d: the 99th percentile of the round-trip time is %[3]s %[2]s (5 ms or less is recommended)", t.spiky, "ms")
	say(wrongMTU, problem.CodeMTU, howto.Step("Set the same MTU on all interfaces and switches that the link uses"),
		"link %[1]d: packets larger than %[3]s are dropped %[2]s, although the interfaces have a higher MTU", t.narrow, "bytes")
	say(problem.Error, problem.CodeMulticast,
		howto.Join(howto.Step("Configure the switch to forward multicast. If it uses IGMP snooping, enable an IGMP querier"),
			howto.Or("Alternatively, use the knet or udpu transport")),
		"link %[1]d: %[3]s multicast packet loss %[2]s", t.deaf, "%")
}

// findFirewalls finds the rules that block a link's own port. Probes can miss them, because a running node is probed on a
// spare port.
func (c *Check) findFirewalls(ps *problem.Findings, l checkLink) {
	from, to := node.PortsToOpen(l.port)
	for _, name := range c.names {
		for _, b := range c.blockingFilters(l, name) {
			opening := b.Filter.OpeningFor(from, to, c.surveys[name].on[l.addrs[name]])
			found := problem.New(problem.CodeFirewall, name, opening.HowTo(),
				"link %d: %s (%s)", l.number, b.Describe(l.port), b.Filter.RuleText())
			if !slices.ContainsFunc(ps.Problems, func(p problem.Problem) bool { return p.Node == name && p.Remedy == found.Remedy }) {
				ps.Append(found)
			}
		}
	}
}

// blockingFilters returns the filters that are certain to separate a node from a peer. Peers that it was seen to reach are left out.
func (c *Check) blockingFilters(l checkLink, name string) []machine.Block {
	own := c.endpoint(l, name)
	if len(own.Filters) == 0 || c.cluster != nil && machine.UsesSCTP(c.cluster.Conf, l.number) {
		return nil
	}
	type pair struct{ from, to string }
	isOpen := map[pair]bool{}
	for _, p := range c.paths {
		if p.Link == l.number && p.Port == l.port {
			isOpen[pair{p.From, p.To}] = p.PortOpen
		}
	}

	var peers []machine.Endpoint
	for _, peer := range c.names {
		isMeasuredOpen := isOpen[pair{name, peer}] && isOpen[pair{peer, name}]
		if !isMeasuredOpen && !c.connected(l.number, name, peer) || !machine.MembershipProvesDelivery(c.transport) {
			peers = append(peers, c.endpoint(l, peer))
		}
	}
	return machine.Traffic{Port: l.port, Transport: c.transport, PeerCount: l.nodeCount - 1}.BlockedBy(own, peers)
}

func (c *Check) endpoint(l checkLink, name string) machine.Endpoint {
	e := machine.Endpoint{Name: name, Address: l.addrs[name]}
	if s := c.surveys[name]; s != nil {
		e.Interfaces, e.Filters = s.networks, s.filter
	}
	return e
}

// linkTroubles are the paths of a link on which something is wrong.
type linkTroubles struct {
	blocked []node.Trouble // nothing gets through
	hidden  []node.Trouble // the same, but corosync is connected: only the measured port is closed
	lossy   []node.Trouble // more packets are lost than corosync bears
	leaky   []node.Trouble // some packets are lost
	slow    []node.Trouble // a round trip takes longer than corosync bears
	slowish []node.Trouble // a round trip takes longer than is good
	spiky   []node.Trouble // the average is good, but some round trips take too long
	narrow  []node.Trouble // packets as large as the interfaces send do not get through
	deaf    []node.Trouble // multicast does not get through
}

// troublesOf sorts the measured paths of a link by what is wrong with them. mtus is what
// mtusOnLink returns.
func (c *Check) troublesOf(l checkLink, mtus map[int][]string) linkTroubles {
	var t linkTroubles
	for i := range c.paths {
		p := &c.paths[i]
		if p.Link != l.number {
			continue
		}
		if !p.PortOpen {
			if p.Port != l.port && c.connected(l.number, p.From, p.To) {
				t.hidden = append(t.hidden, p.withValue(0))
			} else {
				t.blocked = append(t.blocked, p.withValue(0))
			}
			continue
		}
		switch {
		case p.Loss > maxLoss:
			t.lossy = append(t.lossy, p.withValue(p.Loss))
		case p.Loss > 0:
			t.leaky = append(t.leaky, p.withValue(p.Loss))
		}
		switch avg, p99 := roundTrip(p.RTTAvg), roundTrip(p.RTTP99); {
		case avg > maxRTT:
			t.slow = append(t.slow, p.withValue(*p.RTTAvg))
		case avg > goodRTT:
			t.slowish = append(t.slowish, p.withValue(*p.RTTAvg))
		case p99 > maxRTT:
			t.spiky = append(t.spiky, p.withValue(*p.RTTP99))
		}
		if 0 < p.MTU && p.MTU < leastMTU(mtus, p.From, p.To) {
			t.narrow = append(t.narrow, p.withValue(float64(p.MTU)))
		}
		if p.Multicast != nil && !*p.Multicast {
			t.deaf = append(t.deaf, p.withValue(p.multicastLoss))
		}
	}
	return t
}

// roundTrip returns a time in milliseconds, or 0 if it was not measured.
func roundTrip(ms *float64) time.Duration {
	if ms == nil {
		return 0
	}
	return time.Duration(*ms * float64(time.Millisecond))
}

// mtusOnLink returns the nodes on a link by the MTU of their interface. Nodes whose MTU is
// not known are left out.
func (c *Check) mtusOnLink(l checkLink) map[int][]string {
	mtus := map[int][]string{}
	for _, name := range c.names {
		if s := c.surveys[name]; s != nil && l.addrs[name].IsValid() {
			if mtu := s.devices[s.on[l.addrs[name]]].mtu; mtu > 0 {
				mtus[mtu] = append(mtus[mtu], name)
			}
		}
	}
	return mtus
}

// leastMTU is the smallest MTU of the given nodes' interfaces; 0 if none is known.
func leastMTU(mtus map[int][]string, nodes ...string) int {
	least := 0
	for mtu, names := range mtus {
		if (least == 0 || mtu < least) && slices.ContainsFunc(nodes, func(n string) bool { return slices.Contains(names, n) }) {
			least = mtu
		}
	}
	return least
}

// FindMTUs finds interfaces whose MTU differs from that of most nodes in a network.
func FindMTUs(ps *problem.Findings, severity problem.Severity, network string, mtus map[int][]string) {
	if len(mtus) < 2 {
		return
	}
	sizes := slices.Sorted(maps.Keys(mtus))
	usual := slices.MaxFunc(sizes, func(a, b int) int { return len(mtus[a]) - len(mtus[b]) })
	for _, mtu := range sizes {
		for _, name := range mtus[mtu] {
			if mtu != usual {
				ps.Report(severity, problem.New(problem.CodeMTU, name, howto.Step("Set the same MTU on all interfaces in this network"),
					"%s: the MTU is %d on this node, but %d on %s", network, mtu, usual, problem.AndList(mtus[usual])))
			}
		}
	}
}

// CheckLinkDevices warns of the bonds and the other traffic under the links of a cluster. It
// measures nothing.
func CheckLinkDevices(ps *problem.Findings, v *view.View, surveys map[string]*Survey) {
	c := OfCluster(Spec{}, v)
	c.surveys = surveys
	c.findDevices(ps)
}
