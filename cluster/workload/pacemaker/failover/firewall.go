package failover

import (
	"fmt"
	"slices"
	"strconv"

	"clusterctl/cluster/format/packetfilter"
	"clusterctl/internal/howto"
)

// firewall is the packet filter of a node.
type firewall struct {
	chains []*packetfilter.Chain
	err    error
}

func (f firewall) drops(p packetfilter.Packet) bool {
	return slices.ContainsFunc(f.chains, func(c *packetfilter.Chain) bool { return p.Trace(packetfilter.NewEntry(c, f.chains)) != nil })
}

// isStricterThan reports whether a port is open for all clients, or for any, only in the other firewall.
func (f firewall) isStricterThan(other firewall, l listener) bool {
	port, _ := strconv.Atoi(l.port)
	for _, isForAll := range []bool{true, false} {
		p := packetfilter.Packet{IsTCP: l.protocol == "tcp", Port: port, State: "new", NeedsCertainAccept: isForAll}
		if f.drops(p) && !other.drops(p) {
			return true
		}
	}
	return false
}

// checkFirewall finds a port that is open only on the present node.
func (c *comparison) checkFirewall(l listener) {
	managesRules := func(r *resource) bool { return r.Type == "portblock" && r.Top == c.r.Top }
	switch here, there := c.here.firewall, c.there.firewall; {
	case l.address.IsLoopback():
	case there.err != nil:
		c.add(unchecked, howto.Say(howToRetry), "failed to read the firewall rules: %v", there.err)
	case there.isStricterThan(here, l) && !slices.ContainsFunc(c.resources, managesRules):
		c.add(mayFail, howto.Step(fmt.Sprintf("Open %s port %s in the firewall on %s to match %s", l.protocol, l.port, c.there.name, c.here.name)),
			"the firewall may block %s port %s", l.protocol, l.port)
	}
}
