package failover

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// networkLoss is the state of NetworkRisks.
type networkLoss struct {
	judge
	cut []netip.Addr
}

// NetworkRisks returns what may stop if the networks of these addresses of nodes fail as a whole, and not only for corosync.
// flaws names the resources that keep running, and lose their clients or peers in those networks.
func (s *Site) NetworkRisks(addresses []string) (risks, flaws []risk.Risk) {
	if s.err != nil {
		return s.Risks(Change{})
	}

	l := networkLoss{judge: judge{Site: s, was: placement(s.now)}}
	for _, address := range addresses {
		l.cut = append(l.cut, parseAddress(address))
	}

	setters := findSetters(s.layout)
	for _, location := range s.layout.Locations {
		l.judgeRule(location, setters)
	}

	var users, used []string
	for _, r := range s.resources {
		for _, name := range r.nodes {
			m := s.machines[name]
			switch {
			case m == nil: // a remote node has no link
			case m.err != nil:
				l.addUnknown(problem.CodeNotKnown, r.ID, howToRetry,
					"cannot tell whether %s depends on the failed network: %s: %v", r.ID, name, m.err)
			default:
				l.judgeLostServers(r, m)
				if lost := l.lostAddresses(r, m); len(lost) > 0 {
					users, used = append(users, r.ID), append(used, lost...)
				}
			}
		}
	}

	if users = slices.Compact(users); len(users) > 0 && len(l.risks) == 0 {
		slices.Sort(used)
		flaws = []risk.Risk{{
			Code: problem.CodeNotSurvived, Subject: users[0], IsByDesign: true,
			Remedy: howto.Step("Make the network redundant, for example by bonding two NICs connected to different switches"),
			Message: fmt.Sprintf("%s would keep running but lose contact with clients or peers on the failed network (floating IP: %s)",
				problem.AndList(users), problem.NamesOrCount(slices.Compact(used))),
		}}
	}
	return l.risks, flaws
}

// isCutDevice reports whether an interface of a node is on a failed network.
func (l *networkLoss) isCutDevice(m *machine, device string) bool {
	return device != "" && slices.ContainsFunc(l.cut, func(a netip.Addr) bool { return m.addresses[a] == device })
}

// isCutOff reports whether a node reaches a host over a failed network.
func (l *networkLoss) isCutOff(m *machine, host string) bool {
	found := m.resolve(host)
	return len(found) > 0 && m.addresses[found[0]] == "" && !found[0].IsLoopback() && l.isCutDevice(m, m.routeTo(found[0]).device)
}

// routeTo returns the most specific route to an address in the main table, or the zero route.
func (m *machine) routeTo(a netip.Addr) (best route) {
	for _, r := range m.routes {
		matches := r.to.Contains(a) || !r.to.IsValid() && r.isIPv6 == a.Is6()
		if r.isMain && matches && (best.device == "" || r.to.Bits() > best.to.Bits()) {
			best = r
		}
	}
	return best
}

// judgeRule finds a location rule that may stop its resources where they run.
func (l *networkLoss) judgeRule(location crm.Location, setters map[string]*crm.Primitive) {
	var ids []string
	var cause string
	for _, id := range location.Resources {
		for _, name := range l.was[id] {
			if found := l.explainRuleChange(location, l.machines[name], setters); found != "" {
				ids, cause = append(ids, id), found
			}
		}
	}

	if ids = slices.Compact(ids); len(ids) > 0 {
		l.addUnknown(problem.CodeNotKnown, ids[0], "Change the constraint to tolerate the loss of one network, or make the network redundant.",
			"constraint %s may cause %s to stop: %s", location.ID, problem.AndList(ids), cause)
	}
}

// explainRuleChange evaluates a rule again, with the attributes that ping and ethmonitor would set. It returns "" if the
// result stays. m is nil for a remote node.
func (l *networkLoss) explainRuleChange(location crm.Location, m *machine, setters map[string]*crm.Primitive) string {
	if m == nil || !location.CanBan {
		return ""
	}

	changed := map[string]string{}
	var causes []string
	for _, name := range location.Attributes {
		if value, cause := l.attributeAfter(m, name, setters[name]); cause != "" {
			changed[name], causes = value, append(causes, cause)
		}
	}

	if l.layout.Applies(location, m.name, changed) == l.layout.Applies(location, m.name, nil) {
		return ""
	}
	return strings.Join(causes, ", and ")
}

// attributeAfter returns the new value of a node attribute, and why it changes. cause is "" if it stays. setter may be nil.
func (l *networkLoss) attributeAfter(m *machine, name string, setter *crm.Primitive) (value, cause string) {
	device, _ := strings.CutPrefix(name, "ethmonitor-")
	if setter != nil {
		parameters := l.layout.Parameters(setter, m.name)
		if lost := l.lostPingHosts(m, parameters); len(lost) > 0 {
			cause = fmt.Sprintf("%s pings %s over the failed network", setter.ID, problem.AndList(lost))
			return l.pingScoreWithout(len(lost), m.name, name, parameters), cause
		}
		device = parameters["interface"] + parameters["iface"]
	}

	if l.isCutDevice(m, device) {
		return "0", fmt.Sprintf("node attribute %s tracks the link state of %s", name, device)
	}
	return "", ""
}

func (l *networkLoss) lostPingHosts(m *machine, parameters map[string]string) []string {
	return slices.DeleteFunc(strings.Fields(parameters["host_list"]), func(host string) bool { return !l.isCutOff(m, host) })
}

var serverParameter = regexp.MustCompile(`(?i)(device|portal|host|server)$`)

// judgeLostServers finds storage or a server that a resource reaches over a failed network. What a clone names, apart
// from its storage, are its peers.
func (l *networkLoss) judgeLostServers(r *resource, m *machine) {
	add := func(host, what string) {
		if l.isCutOff(m, host) {
			l.addUnknown(problem.CodeNotKnown, r.ID, "Make the network redundant, or move corosync to a separate network.",
				"%s may fail because it accesses %s over the failed network", r.ID, what)
		}
	}

	_, failsWithoutHosts := l.layout.Parameters(r.Primitive, m.name)["failure_score"] // of ping
	for _, n := range l.needs[placed{r.ID, m.name}] {
		isStorage := n.parameter == "device" || n.parameter == "portal"
		switch {
		case n.kind == aPath && l.providersOf(m, n.name) == nil:
			if point, mounted := m.mountOf(n.name); mounted.server != "" {
				add(mounted.server, point+" (mounted from "+mounted.server+")")
			}
		case n.kind != aHost:
		case isStorage, serverParameter.MatchString(n.parameter) && !r.IsCloned, n.parameter == "host_list" && failsWithoutHosts:
			add(n.name, n.name)
		}
	}
}

// lostAddresses returns the floating address of a resource, if it is on a failed network.
func (l *networkLoss) lostAddresses(r *resource, m *machine) []string {
	var lost []string
	for a, id := range l.floating {
		if id == r.ID && l.isCutDevice(m, m.addresses[a]) {
			lost = append(lost, a.String())
		}
	}
	return lost
}
