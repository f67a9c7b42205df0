package corosyncconf

import "net/netip"

// MulticastGroup returns the multicast group of a link with the address a: the one in the configuration, or the one
// that corosync derives from the cluster's name (totemconfig.c:get_cluster_mcast_addr).
func (c Config) MulticastGroup(link int, a netip.Addr) netip.Addr {
	for _, i := range c.Interfaces {
		if g, err := netip.ParseAddr(i.McastAddr); err == nil && i.Number == link {
			return g
		}
	}
	id := uint16(0)
	for _, b := range []byte(c.Totem.ClusterName) {
		id = id<<1 + uint16(b)
	}
	id += uint16(link)
	if a.Is4() {
		return netip.AddrFrom4([4]byte{239, 192, byte(id >> 8), byte(id % 0xff)})
	}
	return netip.AddrFrom16([16]byte{0: 0xff, 1: 0x15, 14: byte(id >> 8), 15: byte(id)})
}
