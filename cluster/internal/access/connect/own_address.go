package connect

import (
	"net"
	"net/netip"
	"os"
	"slices"

	"clusterctl/cluster/internal/model/machine"
)

// NameLocalMachine gives this machine's name to a node that was given by one of its IP addresses, so that it needs no SSH.
func (c *Connector) NameLocalMachine(specs []machine.NodeSpec) {
	canBeRoot := c.Sudo || os.Geteuid() == 0
	if !canBeRoot || c.Connect != nil || c.Dialer == nil {
		return
	}
	if c.Hostname == "" || slices.Contains(machine.NodeNames(specs), c.Hostname) {
		return
	}

	for i, s := range specs {
		a, isIP := machine.TypedIP(s)
		if isIP && s.SSH == s.Address && c.dialsDirectly(s) && isOwnAddress(a) {
			specs[i].Name = c.Hostname
			specs[i].SSH = ""
			return
		}
	}
}

// dialsDirectly reports whether SSH would connect to port 22 of the node's address. Behind a jump host or on another
// port, one of this machine's addresses can lead to a different machine.
func (c *Connector) dialsDirectly(s machine.NodeSpec) bool {
	e := c.Dialer.Effective(s.SSH)
	hasProxy := e.ProxyJump != "" || e.ProxyCommand != "" || c.Dialer.UsesProgram()
	return !hasProxy && e.HostName == machine.TypedHost(s) && e.Port == 22
}

func isOwnAddress(a netip.Addr) bool {
	own, err := net.InterfaceAddrs()
	if err != nil || !a.IsGlobalUnicast() {
		return false
	}
	return slices.ContainsFunc(own, func(addr net.Addr) bool {
		p, err := netip.ParsePrefix(addr.String())
		return err == nil && p.Addr() == a
	})
}
