//go:build linux

package lab

import (
	"fmt"
	"slices"
)

// arbiterName is the host name of the arbiter.
const arbiterName = "q1"

// Arbiter returns the machine outside of the cluster that runs corosync-qnetd, or nil. See Options.Arbiter.
func (l *Lab) Arbiter() *Node {
	i := slices.IndexFunc(l.nodes, (*Node).isArbiter)
	if i < 0 {
		return nil
	}
	return l.nodes[i]
}

func (n *Node) isArbiter() bool { return n.name == arbiterName }

// arbiterHost is the line of /etc/hosts with the arbiter's address on a link, or "" without one.
func (l *Lab) arbiterHost(link int) string {
	if !l.options.Arbiter {
		return ""
	}
	return fmt.Sprintf("%s %s\n", address(l.options.Nodes+1, link), arbiterName)
}

// maskedUnits are the services that must not run on a machine of a lab with an arbiter.
func (n *Node) maskedUnits() []string {
	switch {
	case !n.lab.options.Arbiter, n.lab.options.Bare:
		return nil
	case n.isArbiter():
		return []string{"corosync", "corosync-qdevice"}
	}
	return []string{"corosync-qnetd"}
}
