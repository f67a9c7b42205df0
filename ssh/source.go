package ssh

import (
	"fmt"
	"net"
	"strings"
)

// networkName returns what net.Dial calls the AddressFamily of ssh_config.
func (e Endpoint) networkName() string {
	switch strings.ToLower(e.AddressFamily) {
	case "inet":
		return "tcp4"
	case "inet6":
		return "tcp6"
	}
	return "tcp"
}

// sourceAddress returns the address to connect from, which ssh_config may set for a host that only lets some in. Without one it
// is nil.
func (e Endpoint) sourceAddress() (net.Addr, error) {
	if e.BindAddress != "" {
		address, err := net.ResolveTCPAddr(e.networkName(), net.JoinHostPort(e.BindAddress, "0"))
		if err != nil {
			return nil, fmt.Errorf("invalid BindAddress in ssh_config: %w", err)
		}
		return address, nil
	}
	if e.BindInterface == "" {
		return nil, nil
	}
	link, err := net.InterfaceByName(e.BindInterface)
	if err != nil {
		return nil, fmt.Errorf("invalid BindInterface %s in ssh_config: %w", e.BindInterface, err)
	}
	addresses, err := link.Addrs()
	if err != nil {
		return nil, err
	}
	wantsIPv6 := e.networkName() == "tcp6" || strings.Contains(e.HostName, ":")
	for _, a := range addresses {
		if n, ok := a.(*net.IPNet); ok && !n.IP.IsLinkLocalUnicast() && (n.IP.To4() == nil) == wantsIPv6 {
			return &net.TCPAddr{IP: n.IP}, nil
		}
	}
	return nil, fmt.Errorf("BindInterface %s in ssh_config has no address in the required address family", e.BindInterface)
}
