package packetfilter

import "net/netip"

// Scope holds the peers that a rule blocks, if it blocks only some. Like Entry, it exports nothing, so that a released type
// can embed it.
type Scope struct{ peers []netip.Addr }

func (s *Scope) scope() *Scope { return s }

// LimitTo sets the peers in the Scope that a value embeds.
func LimitTo(holder interface{ scope() *Scope }, peers []netip.Addr) { holder.scope().peers = peers }

// PeersOf returns the peers in a scope, or nil if it is not limited.
func PeersOf(s Scope) []netip.Addr { return s.peers }
