package failover

import (
	"fmt"
	"slices"
	"strconv"

	"clusterctl/internal/howto"
	"clusterctl/internal/packetfilter"
)

// firewall is the packet filter of a node.
type firewall struct {
	chains []*packetfilter.Chain
	err    error
}

// mayBlock reports whether the firewall drops the packets of all clients to a port, in at least one IP version.
func (f firewall) mayBlock(l listener) bool {
	packet := packetfilter.Packet{IsTCP: l.protocol == "tcp", State: "new"}
	packet.Port, _ = strconv.Atoi(l.port)
	return slices.ContainsFunc(f.chains, func(c *packetfilter.Chain) bool { return packet.Trace(packetfilter.NewEntry(c, f.chains)) != nil })
}

// checkFirewall finds a port that is open only on the present node.
func (c *comparison) checkFirewall(l listener) {
	managesRules := func(r *resource) bool { return r.Type == "portblock" && r.Top == c.r.Top }
	switch here, there := c.here.firewall, c.there.firewall; {
	case l.address.IsLoopback():
	case there.err != nil:
		c.add(unchecked, howto.Say(howToRetry), "failed to read the firewall rules: %v", there.err)
	case there.mayBlock(l) && !here.mayBlock(l) && !slices.ContainsFunc(c.resources, managesRules):
		c.add(mayFail, howto.Step(fmt.Sprintf("Open %s port %s in the firewall on %s to match %s", l.protocol, l.port, c.there.name, c.here.name)),
			"the firewall may block %s port %s", l.protocol, l.port)
	}
}
