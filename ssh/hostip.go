package ssh

import (
	"errors"
	"fmt"
	"net"

	gossh "golang.org/x/crypto/ssh"
)

// verifyHostIP refuses a host whose name is known with its key, but whose IP address is known with another one. ssh_config
// asks for that with CheckHostIP. An address that is not known is added to known_hosts, as by ssh(1). Like ssh(1) it leaves
// out hosts with a certificate, loopback addresses, and hosts that are reached through another host or a command.
func (d *Dialer) verifyHostIP(e Endpoint, address net.Addr, key gossh.PublicKey) error {
	tcp, isTCP := address.(*net.TCPAddr)
	_, hasCertificate := key.(*gossh.Certificate)
	if !e.CheckHostIP || hasCertificate || !isTCP || tcp.IP.IsLoopback() || tcp.IP.IsUnspecified() || tcp.IP.String() == e.HostName {
		return nil
	}
	byIP := e
	byIP.HostName, byIP.HostKeyAlias = tcp.IP.String(), ""
	d.knownHostsMu.Lock()
	defer d.knownHostsMu.Unlock()
	hosts, err := readKnownHosts(d.knownHostsFiles(byIP), byIP.hostNames())
	if err != nil {
		return err
	}
	err = hosts.verifyKey(byIP, key)
	if errors.Is(err, ErrUnknownHostKey) {
		d.rememberKey(byIP, key)
		return nil
	}
	if changed, ok := errors.AsType[*remedyError](err); ok {
		return &remedyError{fmt.Errorf("CheckHostIP failed for %s: %w", tcp.IP, changed.error), changed.remedy}
	}
	return err
}
