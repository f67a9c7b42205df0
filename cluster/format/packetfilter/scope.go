package packetfilter

import "net/netip"

// Scope holds the peers that a rule blocks, if it blocks only some. Like Entry, it exports nothing, so that a released type
// can embed it.
type Scope struct {
	peers  []netip.Addr
	sample netip.Addr // one of the blocked peers, even if all are blocked
}

func (s *Scope) scope() *Scope { return s }

// LimitTo sets the peers in the Scope that a value embeds.
func LimitTo(holder interface{ scope() *Scope }, peers []netip.Addr) { holder.scope().peers = peers }

// PeersOf returns the peers in a scope, or nil if it is not limited.
func PeersOf(s Scope) []netip.Addr { return s.peers }

// SetSample notes one of the blocked peers in the Scope that a value embeds.
func SetSample(holder interface{ scope() *Scope }, peer netip.Addr) { holder.scope().sample = peer }

// SampleOf returns that peer, or the zero address.
func SampleOf(s Scope) netip.Addr { return s.sample }
