package packetfilter

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// PolicyDrop stands for a rule where the policy of a chain drops a packet.
const PolicyDrop = "policy drop"

// Packet is a unicast UDP packet between this machine and another one.
type Packet struct {
	From, To   netip.Addr
	SourcePort int // 0: unknown
	Port       int
	IsOutgoing bool
	Device     string // the interface by which it arrives or leaves; "": unknown
	State      string // in connection tracking: new or established; "": unknown
}

// Entry is a chain at a hook, with the rule set that it belongs to. It exports nothing, so that a released type can embed
// it without adding to the API.
type Entry struct {
	hooked *Chain
	chains *[]*Chain // a pointer keeps entries comparable
}

// NewEntry returns the entry for one of the chains.
func NewEntry(hooked *Chain, chains []*Chain) Entry { return Entry{hooked, &chains} }

// EntryOf returns the Entry that a value embeds.
func EntryOf(holder interface{ embedded() Entry }) Entry { return holder.embedded() }

func (e Entry) embedded() Entry { return e }

// Drop is a rule that drops or rejects a packet.
type Drop struct{ Chain, Rule string }

// Trace returns the rule that drops the packet, or nil if the packet may get through.
func (p Packet) Trace(e Entry) *Drop {
	if e.hooked == nil || !p.enters(e.hooked) {
		return nil
	}
	if e.hooked.precedesTracking || slices.ContainsFunc(*e.chains, p.mayBeUntrackedBy) {
		p.State = ""
	}

	t := tracer{packet: p, chains: *e.chains, fates: map[*Chain]fate{}}
	f := t.follow(e.hooked)
	switch {
	case f.mayPass:
		return nil
	case !f.mayReturn:
		return f.drop
	case e.hooked.Policy == "drop":
		return &Drop{e.hooked.Name, PolicyDrop}
	}
	return nil
}

var noTrack = regexp.MustCompile(`(?i)\bnotrack\b`)

// mayBeUntrackedBy reports whether a chain may exempt the packet from connection tracking.
func (p Packet) mayBeUntrackedBy(c *Chain) bool {
	return slices.ContainsFunc(c.Rules, func(rule string) bool { return noTrack.MatchString(rule) && p.matches(WithoutHandle(rule)) != no })
}

// IsOutgoing reports whether a hook sees the packets that the machine sends.
func IsOutgoing(hook string) bool { return hook == "output" || hook == "postrouting" }

func (p Packet) enters(c *Chain) bool {
	seesFamily := c.Family == "inet" || c.Family == p.family()
	if c.Family == "" {
		seesFamily = strings.HasPrefix(c.Program, "ip6") == p.To.Is6()
	}
	if p.IsOutgoing {
		return seesFamily && IsOutgoing(c.Hook)
	}
	return seesFamily && (c.Hook == "input" || c.Hook == "prerouting")
}

func (p Packet) family() string {
	if p.To.Is6() {
		return "ip6"
	}
	return "ip"
}

// fate is what may become of a packet in a chain. If it can neither pass nor return, drop is set.
type fate struct {
	mayPass, mayReturn bool
	drop               *Drop
}

type tracer struct {
	packet Packet
	chains []*Chain
	fates  map[*Chain]fate
}

var (
	hiddenVerdict = regexp.MustCompile(`\b(?:queue|vmap)\b|QUEUE\b`) // a program or a named map decides
	goTo          = regexp.MustCompile(`(?:^| )(?:goto|-g) `)
)

func (t tracer) follow(c *Chain) fate {
	mayReturn := false
	for _, line := range c.Rules {
		for _, rule := range Expand(line) {
			match := t.packet.matches(rule)
			if match == no {
				continue
			}

			var f fate
			switch does, to := Verdict(rule); {
			case does == "accept", hiddenVerdict.MatchString(rule):
				f.mayPass = true
			case does == "drop", does == "reject":
				f.drop = &Drop{c.Name, line}
			case does == "return":
				f.mayReturn = true
			default:
				f = t.jump(c, to)
				if f.mayReturn && !goTo.MatchString(rule) {
					continue
				}
			}

			if f.mayPass {
				return f
			}
			mayReturn = mayReturn || f.mayReturn
			if match == yes {
				return fate{mayReturn: mayReturn, drop: f.drop}
			}
		}
	}
	return fate{mayReturn: true}
}

// jump follows another chain of the same table. A target that is no chain, such as LOG, returns the packet.
func (t tracer) jump(from *Chain, target string) fate {
	for _, c := range t.chains {
		isInSameTable := c.Program == from.Program && c.Family == from.Family && c.Table == from.Table
		if !isInSameTable || c.Name != target {
			continue
		}
		if _, isKnown := t.fates[c]; !isKnown {
			t.fates[c] = fate{mayPass: true} // ends a loop of jumps
			t.fates[c] = t.follow(c)
		}
		return t.fates[c]
	}
	return fate{mayReturn: true}
}

// zoneChain matches the chain of a zone of firewalld.
var zoneChain = regexp.MustCompile(`^filter_IN_([A-Za-z0-9_-]+)$`)

// Zone returns the zone of firewalld that gets the packet, or "" if that is not known. firewalld chooses it by the source
// address or the interface, in filter_INPUT_ZONES or, since version 2, in filter_INPUT_POLICIES.
func (p Packet) Zone(e Entry) string {
	if e.chains == nil {
		return ""
	}

	for _, c := range *e.chains {
		if c.Table != "firewalld" || !strings.HasPrefix(c.Name, "filter_INPUT_") {
			continue
		}
		for _, rule := range c.Rules {
			_, target := Verdict(rule)
			m := zoneChain.FindStringSubmatch(target)
			if m != nil && !strings.HasPrefix(m[1], "policy_") && p.matches(WithoutHandle(rule)) == yes {
				return m[1]
			}
		}
	}
	return ""
}
