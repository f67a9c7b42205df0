// Package styles writes corosync.conf as other tools and people do, for tests in the simulator and on real nodes.
//
// A Style combines the ways in which their files differ. These are the sources:
//
//	pcs 0.9           no names, host names in the rings, udpu, no key
//	pcs 0.10 to 0.12  short or fully qualified names, knet with a key
//	crmsh 4           no names, addresses, udpu or multicast, expected_votes, sometimes no ids
//	crmsh 5           names, knet, expected_votes
//	Puppet            no names, each node's own bindnetaddr
//	Juju              no names, ids from 1000, a key that is not used
//	Ansible roles     names, knet, a header that differs between nodes
//	guides            names such as "primary", each node's own bindnetaddr
//
// None of them writes a config_version by default.
package styles

import (
	"fmt"
	"slices"
	"strings"
)

// Trait is one value of a property.
type Trait string

// The traits, grouped by property.
const (
	NoNames        Trait = "no-names"
	ShortNames     Trait = "short-names"
	QualifiedNames Trait = "qualified-names"
	Aliases        Trait = "aliases"

	NoIDs    Trait = "no-ids"
	SmallIDs Trait = "small-ids"
	LargeIDs Trait = "large-ids"

	RingAddresses Trait = "ring-addresses"
	RingNames     Trait = "ring-names"

	NoVersion Trait = "no-version"
	Version   Trait = "version"

	Knet      Trait = "knet"
	Unicast   Trait = "udpu"
	Multicast Trait = "udp"

	NoKey     Trait = "no-key"
	UnusedKey Trait = "unused-key"
	InlineKey Trait = "inline-key"
	KeyFile   Trait = "key-file"

	CountedVotes  Trait = "counted-votes"
	ExpectedVotes Trait = "expected-votes"

	OneFile  Trait = "one-file"
	OwnFiles Trait = "own-files"
)

var properties = [][]Trait{
	{NoNames, ShortNames, QualifiedNames, Aliases},
	{NoIDs, SmallIDs, LargeIDs},
	{RingAddresses, RingNames},
	{NoVersion, Version},
	{Knet, Unicast, Multicast},
	{NoKey, UnusedKey, InlineKey, KeyFile},
	{CountedVotes, ExpectedVotes},
	{OneFile, OwnFiles},
}

// Style has one trait of each property.
type Style []Trait

// Has reports whether the style has any of the traits.
func (s Style) Has(traits ...Trait) bool {
	return slices.ContainsFunc(traits, func(t Trait) bool { return slices.Contains(s, t) })
}

func (s Style) String() string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint([]Trait(s)), "[]"), " ", ",")
}

// IsSound reports whether corosync 3 accepts the style. A node test compares this with the real program.
func (s Style) IsSound() bool {
	if s.Has(Knet) {
		return !s.Has(NoIDs)
	}
	return !s.Has(InlineKey, KeyFile)
}

// All returns every combination of traits, sound or not.
func All() []Style {
	all := []Style{nil}
	for _, traits := range properties {
		var longer []Style
		for _, s := range all {
			for _, t := range traits {
				longer = append(longer, append(slices.Clone(s), t))
			}
		}
		all = longer
	}
	return all
}

// Sound returns the styles that corosync accepts.
func Sound() []Style {
	return slices.DeleteFunc(All(), func(s Style) bool { return !s.IsSound() })
}

type pair [2]Trait

func (s Style) pairs() []pair {
	var pairs []pair
	for i, a := range s {
		for _, b := range s[i+1:] {
			pairs = append(pairs, pair{a, b})
		}
	}
	return pairs
}

// Pairwise returns a few sound styles in which every sound pair of traits occurs. The result is always the same.
func Pairwise() []Style {
	var chosen []Style
	candidates, covered := Sound(), map[pair]bool{}
	newPairs := func(s Style) []pair { return slices.DeleteFunc(s.pairs(), func(p pair) bool { return covered[p] }) }
	for {
		best := slices.MaxFunc(candidates, func(a, b Style) int { return len(newPairs(a)) - len(newPairs(b)) })
		if len(newPairs(best)) == 0 {
			return chosen
		}

		chosen = append(chosen, best)
		for _, p := range best.pairs() {
			covered[p] = true
		}
	}
}
