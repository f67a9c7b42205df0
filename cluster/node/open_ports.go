package node

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"clusterctl/cluster/format/packetfilter"
	"clusterctl/cluster/node/op"
	"clusterctl/internal/lists"
)

// Ports are ports that the machines of a network must reach.
type Ports struct {
	Network  netip.Prefix
	Protocol string // udp or tcp
	From, To int
}

// source returns where the packets come from, as nft and ufw show it: a single address has no length.
func (p Ports) source() string {
	if p.Network.IsSingleIP() {
		return p.Network.Addr().String()
	}
	return p.Network.String()
}

// Change is a change of a machine's firewall.
type Change struct {
	What string
	Ops  []op.Op // each adds a rule
}

// addRule adds a rule for the ports. See op.Firewall for place.
func (c *Change) addRule(firewall op.Firewall, p Ports, place ...string) {
	source := p.source()
	if firewall == op.InFirewalld || firewall == op.InFirewalldPermanent {
		source = p.Network.String()
	}
	rule := op.Rule{Firewall: firewall, Source: source, Protocol: p.Protocol, Ports: portRange(p.From, "-", p.To), Place: place}
	c.Ops = append(c.Ops, op.OpenPorts(rule))
}

// addressFamily is the address family in the words of firewalld and nft.
func (p Ports) addressFamily() (firewalld, nft string) {
	if p.Network.Addr().Is4() {
		return "ipv4", "ip"
	}
	return "ipv6", "ip6"
}

// String is "UDP ports 5404-5412 for 10.0.0.0/24".
func (p Ports) String() string {
	word := " port "
	if p.From != p.To {
		word = " ports "
	}
	return strings.ToUpper(p.Protocol) + word + portRange(p.From, "-", p.To) + " for " + p.Network.String()
}

// OpenPorts returns what opens the ports in the firewall that is active, now and for the
// next boot. It returns nil if they are open.
func (e *Equipment) OpenPorts(p Ports) *Change {
	var c Change
	switch {
	case e.firewalld != nil:
		c = e.firewalld.openPorts(p, e.networkDevice(p.Network))
	case e.hasUFW:
		c = e.openUFW(p)
	case e.filterRuns:
		c = e.openFilter(p)
	}
	if len(c.Ops) == 0 {
		return nil
	}
	return &c
}

// HasFirewall reports whether something filters the packets that the machine receives.
func (e *Equipment) HasFirewall() bool {
	return e.firewalld != nil || e.hasUFW || e.filterRuns ||
		slices.ContainsFunc(ParseFilter(e.ruleset), func(f Filter) bool { return f.Hook == "input" })
}

// BlockedBy returns a rule that keeps packets away from the ports, and that OpenPorts cannot
// change. It returns nil if there is none.
func (e *Equipment) BlockedBy(p Ports) *Filter {
	if e.firewalld != nil || e.hasUFW {
		return nil
	}
	for _, f := range e.blockingFilters(p) {
		if !e.filterRuns || !f.isOfNftService() {
			return &f
		}
	}
	return nil
}

// isOfNftService is false for the rules that nftables.service does not load.
func (f Filter) isOfNftService() bool { return f.Family != "" && f.Table != proxmoxTable }

// firewalld is the state of that firewall.
type firewalld struct {
	standard        string // the default zone
	active, lasting map[string]zone
}

// zone is what firewalld says of a zone, by label.
type zone map[string]string

// parseZones reads `firewall-cmd --list-all-zones`.
func parseZones(out string) map[string]zone {
	all := map[string]zone{}
	var at zone
	label := ""
	for line := range strings.Lines(out) {
		text := strings.TrimSpace(line)
		name, value, isField := strings.Cut(text, ":")
		switch {
		case text == "":
		case line[0] != ' ' && line[0] != '\t': // "public (active)"
			at = zone{}
			all[strings.Fields(text)[0]] = at
		case at == nil:
		case strings.HasPrefix(text, "rule "): // below "rich rules:"
			at[label] += text + "\n"
		case isField:
			label = name
			at[label] = strings.TrimSpace(value)
		}
	}
	return all
}

// zoneFor returns the zone of packets that come from a network through an interface.
func (f *firewalld) zoneFor(network netip.Prefix, device string) string {
	names := slices.Sorted(maps.Keys(f.active))
	for _, name := range names {
		for _, source := range strings.Fields(f.active[name]["sources"]) {
			if p, err := netip.ParsePrefix(source); err == nil && p.Bits() <= network.Bits() && p.Contains(network.Addr()) {
				return name
			}
		}
	}
	for _, name := range names {
		if slices.Contains(strings.Fields(f.active[name]["interfaces"]), device) {
			return name
		}
	}
	return f.standard
}

// letsThrough reports whether a zone lets packets to the ports through. The service
// high-availability has all ports that prepare opens.
func (z zone) letsThrough(p Ports, rule string) bool {
	isInService := p.From >= 5403 && p.To <= 5412 || p.Protocol == "tcp" && slices.Contains(op.PacemakerPorts(), p.From)
	return z["target"] == "ACCEPT" || strings.Contains(z["rich rules"], rule) ||
		slices.Contains(strings.Fields(z["services"]), "high-availability") && isInService
}

func (f *firewalld) openPorts(p Ports, device string) Change {
	name := f.zoneFor(p.Network, device)
	c := Change{What: fmt.Sprintf("open %s in firewalld, zone %s", p, name)}
	if place := f.active[name].placeFor(p, name); place != nil {
		c.addRule(op.InFirewalld, p, place...)
	}
	if place := f.lasting[name].placeFor(p, name); place != nil {
		c.addRule(op.InFirewalldPermanent, p, place...)
	}
	return c
}

// denyingRichRule matches a rich rule that firewalld applies before services, and before accepting rules without a priority.
var denyingRichRule = regexp.MustCompile(`(?m) (drop|reject)( |$)`)

// placeFor returns where the zone with this name needs a rule for the ports, or nil if they are open.
func (z zone) placeFor(p Ports, name string) []string {
	family, _ := p.addressFamily()
	rule := fmt.Sprintf(`family="%s" source address="%s" port port="%s" protocol="%s" accept`,
		family, p.Network, portRange(p.From, "-", p.To), p.Protocol)
	switch {
	case strings.Contains(z["rich rules"], `rule priority="-32768" `+rule):
		return nil
	case denyingRichRule.MatchString(z["rich rules"]):
		return []string{name, op.BeforeOtherRules}
	case z.letsThrough(p, "rule "+rule):
		return nil
	}
	return []string{name}
}

// denyingUFWRule matches a rule that may drop packets. ufw applies the first rule that matches.
var denyingUFWRule = regexp.MustCompile(`(?m)^ufw (deny|reject|limit) `)

func (e *Equipment) openUFW(p Ports) Change {
	rule := fmt.Sprintf("allow from %s to any port %s proto %s", p.source(), portRange(p.From, ":", p.To), p.Protocol)
	c := Change{What: fmt.Sprintf("open %s in ufw", p)}
	switch {
	case strings.Contains(e.ufwRules, rule): // ufw would skip it, even at another position
	case denyingUFWRule.MatchString(e.ufwRules):
		c.addRule(op.InUFW, p, op.BeforeOtherRules)
	default:
		c.addRule(op.InUFW, p)
	}
	return c
}

// openFilter adds a rule to each chain that drops the packets, and to the file from which
// the rules are loaded at boot.
func (e *Equipment) openFilter(p Ports) Change {
	_, family := p.addressFamily()
	rule := fmt.Sprintf(`%s saddr %s %s dport %s accept comment "corosync"`, family, p.source(), p.Protocol, portRange(p.From, "-", p.To))
	file := e.Distribution.filterFile
	c := Change{What: fmt.Sprintf("open %s in nftables and %s", p, file)}
	var done []string
	for _, f := range e.blockingFilters(p) {
		chain := []string{f.Family, f.Table, cmp.Or(f.base, f.Chain)}
		insert := strings.Join(append([]string{"insert rule"}, append(slices.Clone(chain), rule)...), " ")
		if !f.isOfNftService() || slices.Contains(done, insert) { // BlockedBy reports the others
			continue
		}
		done = append(done, insert)
		c.addRule(op.InNft, p, chain...)
		if !slices.Contains(strings.Split(e.filterFile, "\n"), insert) {
			c.addRule(op.InNftFile, p, append(chain, file)...)
		}
	}
	return c
}

// blockingFilters returns what keeps packets from the network away from the ports. A rule
// that accepts packets only from elsewhere, or from some interface, does not help.
func (e *Equipment) blockingFilters(p Ports) []Filter {
	fromAnyone := packetfilter.Packet{IsTCP: p.Protocol == "tcp", Port: p.From, State: "new"}
	fromFirst := fromAnyone
	fromFirst.From, fromFirst.NeedsCertainAccept = p.Network.Masked().Addr(), true
	fromLast := fromFirst
	fromLast.From = lastAddress(p.Network)

	return lists.Filter(ParseFilter(e.ruleset), func(f Filter) bool {
		return f.Hook == "input" && f.AppliesTo(p.Network.Addr()) && (f.mayDrop(fromAnyone) || f.mayDrop(fromFirst) || f.mayDrop(fromLast))
	})
}
