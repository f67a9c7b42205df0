package machine

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"clusterctl/cluster/format/packetfilter"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// Traffic is corosync's UDP traffic on one link.
type Traffic struct {
	Port      int
	Transport string
	PeerCount int // how many peers each node has
	MTU       int // totem.netmtu; 0: unknown
}

// Endpoint is a node on one link. It has no interfaces or filters if the node was not examined.
type Endpoint struct {
	Name       string
	Address    netip.Addr
	Interfaces []node.Interface
	Filters    []node.Filter
}

// Block is a filter that separates a node from peers.
type Block struct {
	Filter node.Filter // its opening is limited to Peers
	Peers  []string    // nil: all
}

// UsesSCTP reports whether a link uses SCTP instead of UDP. conf may be nil.
func UsesSCTP(conf *corosyncconf.File, link int) bool {
	path := fmt.Sprintf("totem.interface[%d].knet_transport", link)
	return conf != nil && slices.ContainsFunc(conf.Settings(), func(s corosyncconf.Setting) bool {
		return s.Value == "sctp" && s.Path.String() == path
	})
}

// BlockedBy returns those of a node's filters that are certain to block the traffic with one of the peers, in either direction.
func (t Traffic) BlockedBy(own Endpoint, peers []Endpoint) []Block {
	names, addresses := map[int][]string{}, map[int][]netip.Addr{} // by index of the filter
	for _, peer := range peers {
		for _, i := range t.separating(own, peer) {
			names[i], addresses[i] = append(names[i], peer.Name), append(addresses[i], peer.Address)
		}
	}

	var blocks []Block
	for i, f := range own.Filters {
		if names[i] == nil {
			continue
		}
		block := Block{Filter: f}
		block.Filter.Sample = addresses[i][0]
		if len(names[i]) < t.PeerCount {
			block.Peers = names[i]
			block.Filter.Peers = addresses[i]
		}
		blocks = append(blocks, block)
	}
	return blocks
}

// separating returns the indexes of the node's filters that separate it from a peer.
func (t Traffic) separating(own, peer Endpoint) []int {
	if !own.Address.IsValid() || !peer.Address.IsValid() || own.Address == peer.Address {
		return nil
	}
	incoming, outgoing := t.trace(own, peer, "new")

	// knet sends from the port on which it listens. After a packet has passed, those in the other direction count as replies.
	if isOneWay := (incoming == nil) != (outgoing == nil); isOneWay && t.Transport == "knet" {
		if _, peerOutgoing := t.trace(peer, own, "new"); outgoing == nil || peerOutgoing == nil {
			incoming, outgoing = t.trace(own, peer, "established")
		}
	}
	return append(incoming, outgoing...)
}

func (t Traffic) trace(own, peer Endpoint, state string) (incoming, outgoing []int) {
	in := packetfilter.Packet{From: peer.Address, To: own.Address, Port: t.Port, Device: own.device(peer.Address), State: state}
	if t.Transport == "knet" {
		in.SourcePort = t.Port
	} else { // only knet adapts its packets to the path
		in.MTU = t.MTU
	}
	out := in
	out.From, out.To, out.IsOutgoing = own.Address, peer.Address, true
	return droppingFilters(own.Filters, in), droppingFilters(own.Filters, out)
}

// device returns the only interface in the peer's network. It returns "" if routes decide, as in a full mesh.
func (e Endpoint) device(peer netip.Addr) string {
	direct := lists.Filter(e.Interfaces, func(i node.Interface) bool {
		return slices.ContainsFunc(i.Addrs, func(p netip.Prefix) bool { return p.Contains(peer) })
	})
	if len(direct) != 1 {
		return ""
	}
	return direct[0].Name
}

// droppingFilters returns the indexes of the filters that drop a packet.
func droppingFilters(filters []node.Filter, packet packetfilter.Packet) []int {
	var dropping []int
	drops := map[*packetfilter.Entry]*packetfilter.Drop{}
	for i, f := range filters {
		if _, isTraced := drops[f.Entry]; !isTraced {
			drops[f.Entry] = packet.Trace(f.Entry)
		}
		if drop := drops[f.Entry]; drop != nil && f.Chain == drop.Chain && f.Rule == drop.Rule {
			dropping = append(dropping, i)
		}
	}
	return dropping
}

// Describe says which packets are blocked.
func (b Block) Describe(port int) string {
	peers := text.ShortList(b.Peers)
	if packetfilter.IsOutgoing(b.Filter.Hook) {
		return fmt.Sprintf("the firewall blocks outgoing packets to UDP port %d%s", port, text.OrNothing(" on ", peers))
	}
	return fmt.Sprintf("the firewall blocks incoming packets%s to UDP port %d", text.OrNothing(" from ", peers), port)
}

// MembershipProvesDelivery is false for udpu. It sends the token from the port on which it listens, so a stateful firewall
// takes that for a reply. Messages come from other ports, and are dropped.
func MembershipProvesDelivery(transport string) bool { return transport != "udpu" }

// BlocksBetween is BlockedBy for the nodes of a cluster. n must have been read.
func BlocksBetween(conf corosyncconf.Config, link int, n *view.Node, peers []*view.Node) []Block {
	endpoint := func(of *view.Node) Endpoint {
		e := Endpoint{Name: of.Name}
		e.Address, _ = view.ResolveOn(n.Facts, of.Conf.Addrs[link])
		switch f := of.Facts; {
		case f != nil && f.Symptoms != nil:
			e.Interfaces, e.Filters = f.Symptoms.Interfaces, f.Symptoms.Filter
		case f != nil:
			e.Filters = f.Filter
		}
		return e
	}

	endpoints := make([]Endpoint, len(peers))
	for i, peer := range peers {
		endpoints[i] = endpoint(peer)
	}
	traffic := Traffic{Port: node.LinkPort(conf, link), Transport: conf.Totem.Transport, PeerCount: len(conf.Nodes) - 1}
	traffic.MTU = netMTU(n.Facts.Conf.File)
	return traffic.BlockedBy(endpoint(n), endpoints)
}

// netMTU returns the size of corosync's largest packets, or 0 without a file.
func netMTU(conf *corosyncconf.File) int {
	if conf == nil {
		return 0
	}
	mtu := 1500
	for _, s := range conf.Settings() {
		if s.Path.Name() == "netmtu" {
			mtu, _ = strconv.Atoi(s.Value)
		}
	}
	return mtu
}
