package netcheck

import (
	"fmt"
	"net"
	"strconv"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/probe"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// ArbiterPath is the way from a node to corosync-qnetd on the host of the quorum device. A
// time that could not be measured is nil.
type ArbiterPath struct {
	From     string   `json:"from"`
	To       string   `json:"to"` // the host, as corosync.conf has it
	Port     int      `json:"port"`
	RTTAvg   *float64 `json:"rtt_avg_ms"`
	RTTMax   *float64 `json:"rtt_max_ms"`
	PortOpen bool     `json:"port_open"`
}

// slowArbiter is the round-trip time from which the delay is noticeable. When members join or leave, the cluster
// blocks until the arbiter has decided, which takes several round trips.
const slowArbiter = 200 * time.Millisecond

// arbiterAddress returns where the nodes of a cluster reach corosync-qnetd, or "" without a
// quorum device.
func arbiterAddress(d *corosyncconf.Device) string {
	if d == nil || d.Host == "" {
		return ""
	}
	return net.JoinHostPort(d.Host, strconv.Itoa(d.Port))
}

// addArbiterPath adds what a node has measured.
func (c *Check) addArbiterPath(from string, got *probe.Connects) {
	if c.device == nil || got == nil {
		return
	}
	p := ArbiterPath{From: from, To: c.device.Host, Port: c.device.Port, PortOpen: got.Made > 0}
	if got.Made > 1 {
		p.RTTAvg, p.RTTMax = inMilliseconds(got.RTT.Avg), inMilliseconds(got.RTT.Max)
	}
	c.arbiter = append(c.arbiter, p)
}

// findArbiter judges the ways to the host of the quorum device.
func (c *Check) findArbiter(ps *problem.Findings) {
	var closed, slow []node.Trouble
	for _, p := range c.arbiter {
		switch t := (node.Trouble{From: p.From, To: p.To, Port: p.Port}); {
		case !p.PortOpen:
			closed = append(closed, t)
		case p.RTTAvg != nil && *p.RTTAvg > *inMilliseconds(slowArbiter):
			t.Value = *p.RTTAvg
			slow = append(slow, t)
		}
	}
	for _, g := range node.GroupTroubles(closed) {
		remedy := howto.Join(
			howto.Step(fmt.Sprintf("Make sure that corosync-qnetd is running on %s and that TCP port %d is open", c.device.Host,
				c.device.Port)),
			howto.Step("Then check the quorum device", howto.Tool("qdevice", "status")))
		ps.Add(problem.CodePort, g.Node, remedy, "quorum device: cannot connect %s on TCP port %d", g.Where, c.device.Port)
	}
	for _, g := range node.GroupTroubles(slow) {
		ps.Warn(problem.CodeLatency, g.Node, howto.Step("Use an arbiter that is closer to the cluster"),
			"quorum device: round-trip time is %s %s, which delays the cluster whenever a node joins or leaves", g.ValueRange("ms"),
			g.Where)
	}
}
