//go:build linux && node

package site

import "clusterctl/test/styles"

// HostsOf returns the nodes as the hosts of a style of configuration.
func HostsOf(s *Site) []styles.Host {
	var hosts []styles.Host
	for _, n := range s.Nodes() {
		hosts = append(hosts, styles.Host{Number: uint32(len(hosts) + 1), Name: n.Name(), Address: n.Addr(0)})
	}
	return hosts
}

// QualifyHosts gives the machines fully qualified names, while uname -n stays short.
const QualifyHosts = `hosts=$(sed -E 's/ (n[0-9]+)$/ \1` + styles.Domain + ` \1/' /etc/hosts); echo "$hosts" >/etc/hosts` + "\n"
