//go:build linux && node

package test

import (
	"fmt"
)

// readdress gives a node another address on a link, in place of the one it has.
func (s *site) readdress(node string, link int, from, to string) {
	s.t.Helper()
	s.on(node, fmt.Sprintf("ip addr del %s/24 dev link%d && ip addr add %s/24 dev link%d", from, link, to, link))
}

// apart waits until the cluster is in so many partitions.
func (s *site) apart(partitions int) {
	s.t.Helper()
	s.await(fmt.Sprintf("there are %d partitions", partitions), func() bool {
		return len(s.status("-H", s.names()[0]).Partitions) == partitions
	})
}
