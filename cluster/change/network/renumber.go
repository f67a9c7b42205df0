package network

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// Renumbering is the request of renumber.
type Renumbering struct {
	// Moves are written as OLD=NEW. With addresses, NEW may have a prefix length; otherwise that of OLD stays.
	// With networks, as in 10.0.0.0/24=10.1.0.0/24, each node keeps the host part of its address, and subnets stay subnets.
	Moves []string
	// Gateway replaces the default gateway of the interfaces that get a new address. The zero Addr leaves it.
	Gateway netip.Addr
}

// Check returns the errors that the request has whatever the cluster is like.
func (s Renumbering) Check() error {
	_, ps := s.parse()
	return ps.Err()
}

// addressRule is one OLD=NEW.
type addressRule struct {
	old    netip.Prefix // a network, or a single address
	new    netip.Addr   // the address, or the first one of the network
	length int          // of the new prefix; 0: that of the old address
}

func (r addressRule) isNetwork() bool { return !r.old.IsSingleIP() }

func (s Renumbering) parse() (rules []addressRule, ps problem.Problems) {
	const usage = "Use the form OLD=NEW, for example 10.0.0.11=10.0.0.21 or 10.0.0.0/24=10.1.0.0/24."
	if len(s.Moves) == 0 {
		ps.Add(problem.CodeBadOption, "", howto.Say(usage), "no addresses were specified")
	}
	for _, text := range s.Moves {
		rule, err := parseAddressRule(text)
		switch {
		case err != nil:
			ps.Add(problem.CodeBadOption, "", howto.Say(usage), "%q: %v", text, err)
		case slices.ContainsFunc(rules, func(earlier addressRule) bool { return earlier.old.Overlaps(rule.old) }):
			ps.Add(problem.CodeBadOption, "", howto.Step("Specify each old address only once"), "%q overlaps an earlier argument", text)
		default:
			rules = append(rules, rule)
		}
	}
	if s.Gateway.IsValid() && (!s.Gateway.IsGlobalUnicast() && !s.Gateway.IsLinkLocalUnicast() || s.Gateway.Zone() != "") {
		ps.Add(problem.CodeBadOption, "", howto.Step("Specify the address of a router"), "--gateway %s: invalid gateway address", s.Gateway)
	}
	return rules, ps
}

func parseAddressRule(text string) (addressRule, error) {
	oldText, newText, hasBoth := strings.Cut(text, "=")
	if !hasBoth {
		return addressRule{}, errors.New("the new address is missing")
	}
	old, _, err := parseRuleSide(oldText)
	if err != nil {
		return addressRule{}, err
	}
	next, length, err := parseRuleSide(newText)
	switch {
	case err != nil:
		return addressRule{}, err
	case old.Addr().Is4() != next.Addr().Is4():
		return addressRule{}, errors.New("cannot renumber between IPv4 and IPv6")
	case isNetwork(old) != isNetwork(next):
		return addressRule{}, errors.New("cannot mix a network and a single address")
	case old.Addr() == next.Addr():
		return addressRule{}, errors.New("the old and new addresses are identical")
	case !isNetwork(old):
		old = netip.PrefixFrom(old.Addr(), old.Addr().BitLen())
	}
	return addressRule{old, next.Addr(), length}, nil
}

// parseRuleSide reads ADDRESS or ADDRESS/LENGTH. length is 0 if the text has none.
func parseRuleSide(text string) (p netip.Prefix, length int, err error) {
	if a, err := netip.ParseAddr(text); err == nil && a.Zone() == "" {
		p = netip.PrefixFrom(a, a.BitLen())
	} else if p, err = netip.ParsePrefix(text); err == nil {
		length = p.Bits()
	} else {
		return p, 0, fmt.Errorf("invalid IP address or network %q", text)
	}
	if !p.Addr().IsGlobalUnicast() || p.Addr().Is4In6() || p.Bits() == 0 {
		return p, 0, fmt.Errorf("%s cannot be used as a node address", text)
	}
	return p, length, nil
}

// isNetwork reports whether a prefix has no host part. In the two longest prefixes, every address is a host's (RFC 3021).
func isNetwork(p netip.Prefix) bool { return p == p.Masked() && p.Bits() < p.Addr().BitLen()-1 }

// replace returns the address that takes the place of one that the rule matches.
func (r addressRule) replace(old netip.Prefix) (netip.Prefix, error) {
	next := netip.PrefixFrom(r.new, r.length)
	if r.length == 0 {
		next = netip.PrefixFrom(r.new, old.Bits())
	}
	if r.isNetwork() {
		bytes, host := r.new.AsSlice(), old.Addr().AsSlice()
		oldMask, newMask := net.CIDRMask(r.old.Bits(), r.new.BitLen()), net.CIDRMask(r.length, r.new.BitLen())
		for i := range bytes {
			if host[i]&^oldMask[i]&newMask[i] != 0 {
				return next, fmt.Errorf("the host part of %s does not fit into %s", old.Addr(), next)
			}
			bytes[i] |= host[i] &^ oldMask[i]
		}
		a, _ := netip.AddrFromSlice(bytes)
		next = netip.PrefixFrom(a, r.length)
		if isSubnet := old.Bits() > r.old.Bits(); isSubnet { // or separate networks would become one
			next = netip.PrefixFrom(a, max(old.Bits(), r.length))
		}
	}
	isBroadcast := next.Addr().Is4() && next.Bits() < 31 && !next.Contains(next.Addr().Next())
	if isNetwork(next) || isBroadcast {
		return next, fmt.Errorf("%s is a network or broadcast address", next)
	}
	return next, nil
}

// String returns the old side, as the admin would write it.
func (r addressRule) String() string {
	if r.isNetwork() {
		return r.old.String()
	}
	return r.old.Addr().String()
}
