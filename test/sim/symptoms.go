package sim

import (
	"fmt"
	"net/netip"

	"clusterctl/cluster/node"
)

// Symptoms returns what doctor reads on the machine in addition to its Facts. The key, the interfaces and the disks are sound.
func (m *Machine) Symptoms() *node.Symptoms {
	s := &node.Symptoms{Result: "success"}
	if m.File(node.KeyPath) != "" {
		s.KeyMode, s.KeyOwner, s.KeySize = "400", "root", node.KeySize
	}
	for n, a := range m.addrs[1:] {
		s.Interfaces = append(s.Interfaces, node.Interface{
			Name: fmt.Sprintf("eth%d", n), Up: true, Carrier: true, MTU: 1500, Addrs: []netip.Prefix{a},
		})
	}
	if m.w.parseConfig(m.File(node.ConfPath)).Quorum.Device != nil {
		s.Device = m.deviceMember()
	}
	return s
}
