package machine

import (
	"fmt"
	"net/netip"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
	"clusterctl/internal/packetfilter"
)

// Flow is corosync's traffic between a node and one peer on one link.
type Flow struct {
	Own, Peer  netip.Addr
	Port       int
	Transport  string
	Interfaces []node.Interface // of the node
}

// BlockedBy returns those of the node's filters that are certain to block the flow, in either direction.
func (f Flow) BlockedBy(filters []node.Filter) []node.Filter {
	if !f.Own.IsValid() || !f.Peer.IsValid() || f.Own == f.Peer {
		return nil
	}
	incoming, outgoing := f.trace(filters, "new")

	// knet sends from the port on which it listens. If one direction is open, packets in the other one count as replies.
	if isOneWay := (incoming == nil) != (outgoing == nil); isOneWay && f.Transport == "knet" {
		incoming, outgoing = f.trace(filters, "established")
	}
	return append(incoming, outgoing...)
}

func (f Flow) trace(filters []node.Filter, state string) (incoming, outgoing []node.Filter) {
	in := packetfilter.Packet{From: f.Peer, To: f.Own, Port: f.Port, Device: f.device(), State: state}
	if f.Transport == "knet" {
		in.SourcePort = f.Port
	}
	out := in
	out.From, out.To, out.IsOutgoing = f.Own, f.Peer, true
	return droppingFilters(filters, in), droppingFilters(filters, out)
}

// device returns the only interface in the peer's network. It returns "" if routes decide, as in a full mesh.
func (f Flow) device() string {
	direct := lists.Filter(f.Interfaces, func(i node.Interface) bool {
		return slices.ContainsFunc(i.Addrs, func(p netip.Prefix) bool { return p.Contains(f.Peer) })
	})
	if len(direct) != 1 {
		return ""
	}
	return direct[0].Name
}

func droppingFilters(filters []node.Filter, packet packetfilter.Packet) []node.Filter {
	var dropping []node.Filter
	entryOf := func(f node.Filter) packetfilter.Entry { return packetfilter.EntryOf(f) }
	for _, group := range lists.GroupBy(filters, entryOf) {
		if drop := packet.Trace(entryOf(group[0])); drop != nil {
			isThatRule := func(f node.Filter) bool { return f.Chain == drop.Chain && f.Rule == drop.Rule }
			dropping = append(dropping, lists.Filter(group, isThatRule)...)
		}
	}
	return dropping
}

// DescribeBlock says which packets a filter blocks.
func DescribeBlock(f node.Filter, port int) string {
	direction := "incoming"
	if packetfilter.IsOutgoing(f.Hook) {
		direction = "outgoing"
	}
	return fmt.Sprintf("the firewall blocks %s packets to UDP port %d", direction, port)
}
