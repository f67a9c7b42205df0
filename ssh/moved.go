package ssh

import (
	"fmt"
	"net/netip"
)

// RememberMove adds the keys that are known for e to its first known_hosts file, under the host's new address. The old
// lines stay. It returns e.MovedTo(to), but without an alias for an old IP address, which another machine may get.
func (d *Dialer) RememberMove(e Endpoint, to netip.Addr) (Endpoint, error) {
	moved := e.MovedTo(to)
	plain := moved
	plain.HostKeyAlias = ""
	name := plain.hostNames()[0]

	d.knownHostsMu.Lock()
	defer d.knownHostsMu.Unlock()
	known, err := readKnownHosts(d.knownHostsFiles(e), append(e.hostNames(), name))
	if err != nil || len(e.UserKnownHostsFiles) == 0 {
		return moved, err
	}
	isKnown := false
	for _, k := range known.linesAbout(e.hostNames()...) {
		if k.marker != "" {
			continue
		}
		if isKnown = true; known.linesAbout(name).hasKey("", k.key) {
			continue
		}
		if err := e.appendKnownHost(name, k.key); err != nil {
			return moved, fmt.Errorf("failed to add the host key for %s to known_hosts: %w", to, err)
		}
	}
	if _, err := netip.ParseAddr(e.HostName); isKnown && err == nil && e.HostKeyAlias == "" {
		return plain, nil
	}
	return moved, nil
}
