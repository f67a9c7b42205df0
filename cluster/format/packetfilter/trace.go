package packetfilter

import (
	"cmp"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// PolicyDrop stands for a rule where the policy of a chain drops a packet.
const PolicyDrop = "policy drop"

// Packet is a unicast packet between this machine and another one.
type Packet struct {
	From, To   netip.Addr // zero: that of any node
	IsTCP      bool       // otherwise UDP
	MTU        int        // the packet nearly fills this size; 0: its length is unknown
	SourcePort int        // 0: unknown
	Port       int
	IsOutgoing bool
	Device     string // the interface by which it arrives or leaves; "": unknown
	State      string // in connection tracking: new or established; "": unknown

	// NeedsCertainAccept is for the question whether a port is open. A rule that may not match then accepts nothing.
	NeedsCertainAccept bool
}

// Entry is a chain at a hook, with the rule set that it belongs to.
type Entry struct {
	hooked *Chain
	chains []*Chain
	fates  sync.Map // by Packet
}

// NewEntry returns the entry for one of the chains.
func NewEntry(hooked *Chain, chains []*Chain) *Entry { return &Entry{hooked: hooked, chains: chains} }

// Drop is a rule that drops or rejects a packet.
type Drop struct{ Chain, Rule string }

// Trace returns the rule that drops the packet, or nil if the packet may get through.
func (p Packet) Trace(e *Entry) *Drop {
	if f := p.fateAt(e); !f.mayPass && !f.mayReturn {
		return f.drop
	}
	return nil
}

// fateAt returns what may become of the packet in the chain at a hook, including its policy.
func (p Packet) fateAt(e *Entry) fate {
	if e == nil || !p.enters(e.hooked) {
		return fate{mayPass: true}
	}
	if e.hooked.precedesTracking || slices.ContainsFunc(e.chains, p.mayBeUntrackedBy) {
		p.State = ""
	}

	t := tracer{packet: p, chains: e.chains, fates: map[*Chain]fate{}}
	f := t.follow(e.hooked)
	if !f.mayPass && f.mayReturn && e.hooked.Policy == "drop" {
		f.mayReturn, f.drop = false, &Drop{e.hooked.Name, PolicyDrop}
		f.suspects[*f.drop] = true
	}
	return f
}

var noTrack = regexp.MustCompile(`(?i)\bnotrack\b`)

// mayBeUntrackedBy reports whether a chain may exempt the packet from connection tracking.
func (p Packet) mayBeUntrackedBy(c *Chain) bool {
	return slices.ContainsFunc(c.Rules, func(rule string) bool { return noTrack.MatchString(rule) && p.matches(WithoutHandle(rule)) != no })
}

// IsOutgoing reports whether a hook sees the packets that the machine sends.
func IsOutgoing(hook string) bool { return hook == "output" || hook == "postrouting" }

func (p Packet) enters(c *Chain) bool {
	family := c.Family
	if family == "" {
		family, _, _ = strings.Cut(cmp.Or(c.Program, "iptables"), "tables")
	}
	seesFamily := family == "inet" || p.hasFamily(family) != no
	if p.IsOutgoing {
		return seesFamily && IsOutgoing(c.Hook)
	}
	return seesFamily && (c.Hook == "input" || c.Hook == "prerouting")
}

func (p Packet) hasFamily(family string) answer {
	switch a := cmp.Or(p.To, p.From); {
	case family != "ip" && family != "ip6":
		return no
	case a.IsValid():
		return answerOf(a.Is6() == (family == "ip6"))
	}
	return forSome
}

// fate is what may become of a packet in a chain. If it can neither pass nor return, drop is set.
type fate struct {
	mayPass, mayReturn bool
	drop               *Drop
	suspects           map[Drop]bool // see MayBeDroppedBy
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
	all := fate{suspects: map[Drop]bool{}}
	for _, line := range c.Rules {
		for _, rule := range Expand(line) {
			match := t.packet.matches(rule)
			if match == no {
				continue
			}

			f, continues := t.apply(c, line, rule)
			if match >= forSome && !all.mayReturn {
				maps.Copy(all.suspects, f.suspects)
			}
			if f.mayPass && (match == yes || !t.packet.NeedsCertainAccept) {
				return fate{mayPass: true, suspects: all.suspects}
			}
			if continues {
				continue
			}

			all.mayReturn = all.mayReturn || f.mayReturn
			if match == yes {
				all.drop = f.drop
				return all
			}
		}
	}
	all.mayReturn = true
	return all
}

// apply returns what a rule does with a packet that matches, and whether the packet may continue with the next rule.
func (t tracer) apply(c *Chain, line, rule string) (_ fate, continues bool) {
	does, to := Verdict(rule)
	switch {
	case does == "accept", hiddenVerdict.MatchString(rule):
		return fate{mayPass: true}, false
	case does == "drop", does == "reject":
		drop := Drop{c.Name, line}
		return fate{drop: &drop, suspects: map[Drop]bool{drop: true}}, false
	case does == "return":
		return fate{mayReturn: true}, false
	}

	f := t.jump(c, to)
	return f, f.mayReturn && !goTo.MatchString(rule)
}

// jump follows another chain of the same table.
func (t tracer) jump(from *Chain, target string) fate {
	c := findTarget(t.chains, from, target)
	if c == nil {
		return fate{mayReturn: true}
	}
	if _, isKnown := t.fates[c]; !isKnown {
		t.fates[c] = fate{mayPass: true} // ends a loop of jumps
		t.fates[c] = t.follow(c)
	}
	return t.fates[c]
}

// zoneChain matches the chain of a zone of firewalld.
var zoneChain = regexp.MustCompile(`^filter_IN_([A-Za-z0-9_-]+)$`)

// Zone returns the zone of firewalld that gets the packet, or "" if that is not known. firewalld chooses it by the source
// address or the interface, in filter_INPUT_ZONES or, since version 2, in filter_INPUT_POLICIES.
func (p Packet) Zone(e *Entry) string {
	if e == nil {
		return ""
	}

	for _, c := range e.chains {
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
