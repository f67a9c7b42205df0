// Package probe measures the network between machines. An agent runs on each machine
// (Serve). The program that started the agents sends them orders over their standard input
// (Agent). The agents send each other numbered packets, and echo the packets of the
// others. All of them do so at once, and count at both ends. So the loss in each direction
// is known, even if nothing comes back.
//
// Round trips do not include delays on the machines themselves: the kernel notes when a
// packet arrives, and an echo says how long it took to be sent.
package probe

import (
	"encoding/binary"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"
)

// Task describes on what an agent listens.
type Task struct {
	Session uint64 // tells the packets of this run from all others
	Node    int    // the number of the agent's machine
	Ends    []End
}

// End is a machine's end of a link.
type End struct {
	Link  int
	Addr  netip.Addr
	Port  uint16
	Group netip.Addr // of multicast, to join; the zero Addr: none
}

// Bound is the result of opening an End.
type Bound struct {
	Link int
	Port uint16 // another one than was asked for if that is in use; 0: none
	Err  string // why there is no port, or no multicast
}

// Peer is another machine's end of a link.
type Peer struct {
	Link, Node int
	Addr       netip.AddrPort
}

// Run describes what an agent sends.
type Run struct {
	Peers     []Peer
	Count     int              // probes to each peer
	Interval  time.Duration    // from one probe to the next to the same peer
	Multicast map[int][]uint16 // by link: the ports on which the others have joined the group
	Connect   string           `json:",omitempty"` // host and port to which it makes TCP connections meanwhile
}

// Report has what an agent has counted.
type Report struct {
	Sent      []Sent
	Got       []Got
	Multicast map[int]int // by link: sent to each port
	Connects  *Connects   `json:",omitempty"` // those of Run.Connect
}

// Connects are the TCP connections that an agent has tried to make, one after the other.
type Connects struct {
	Tried, Made int
	RTT         Stats  // of those made: a connection takes one round trip
	Err         string // why the last failed one failed
}

// checkPlausible refuses a report with numbers that no measurement can have.
func (r *Report) checkPlausible() error {
	const most = 1 << 30 // packets; a check of a day has less
	counts, times, sizes := slices.Collect(maps.Values(r.Multicast)), []time.Duration{}, []int{}
	for _, s := range r.Sent {
		counts = append(counts, s.Sent, s.Echoed)
		times = append(times, s.RTT.Avg, s.RTT.P99, s.RTT.Max, s.RTT.Jitter)
		sizes = append(sizes, s.MTU)
	}
	if c := r.Connects; c != nil {
		counts = append(counts, c.Tried, c.Made)
		times = append(times, c.RTT.Avg, c.RTT.P99, c.RTT.Max, c.RTT.Jitter)
	}
	for _, g := range r.Got {
		counts = append(counts, g.Probes, g.Multicast)
	}
	switch {
	case slices.ContainsFunc(counts, func(n int) bool { return n < 0 || n > most }):
		return errors.New("the probe agent reported an invalid packet count")
	case slices.ContainsFunc(times, func(d time.Duration) bool { return d < 0 || d > 24*time.Hour }):
		return errors.New("the probe agent reported an invalid round-trip time")
	case slices.ContainsFunc(sizes, func(n int) bool { return n < 0 || n >= 1<<16 }):
		return errors.New("the probe agent reported an invalid MTU")
	}
	return nil
}

// Sent has the results of the probes to one peer.
type Sent struct {
	Link, Node   int
	Sent, Echoed int
	RTT          Stats
	MTU          int // the largest IP packet that gets there whole; 0: not known
}

// Got counts what came from one peer.
type Got struct {
	Link, Node        int
	Probes, Multicast int
}

// Stats are round trip times.
type Stats struct {
	Avg, P99, Max time.Duration
	Jitter        time.Duration // the mean difference of one round trip to the next
}

// summarize returns the statistics of round trips. They are in the order of the probes.
func summarize(rtts []time.Duration) Stats {
	if len(rtts) == 0 {
		return Stats{}
	}
	var s Stats
	var sum, steps time.Duration
	for i, d := range rtts {
		sum += d
		if i > 0 {
			steps += (d - rtts[i-1]).Abs()
		}
	}
	s.Avg = sum / time.Duration(len(rtts))
	if len(rtts) > 1 {
		s.Jitter = steps / time.Duration(len(rtts)-1)
	}
	sorted := slices.Sorted(slices.Values(rtts))
	s.Max = sorted[len(sorted)-1]
	s.P99 = sorted[(len(sorted)*99-1)/100]
	return s
}

// order is one line to an agent. An order without content only shows that the sender is
// still there.
type order struct {
	Task   *Task `json:",omitempty"`
	Run    *Run  `json:",omitempty"`
	Report bool  `json:",omitempty"`
}

// answer is one line from an agent.
type answer struct {
	Bound  []Bound `json:",omitempty"`
	Done   bool    `json:",omitempty"`
	Report *Report `json:",omitempty"`
}

// An agent exits when it has received nothing for this long. It is sent a message
// several times within that period.
const (
	silence   = 30 * time.Second
	heartbeat = 5 * time.Second
)

// The kinds of packets.
const (
	kindProbe = iota + 1 // to be echoed
	kindEcho
	kindSize // of the size that is tried
	kindFits // says that it came
	kindMulticast
)

const (
	magic      = 0x63746c70 // "ctlp"
	headerSize = 40
	packetSize = 128 // about what corosync's token has
)

// header is the beginning of every packet.
type header struct {
	session uint64
	kind    byte
	link    byte
	from    uint16
	seq     uint32        // of a probe; the size that is tried
	sent    int64         // ns, on the clock of who sent the probe
	hold    time.Duration // how long the echo took after the probe had come
}

func (h header) encodeTo(b []byte) {
	binary.BigEndian.PutUint32(b, magic)
	binary.BigEndian.PutUint64(b[4:], h.session)
	b[12], b[13] = h.kind, h.link
	binary.BigEndian.PutUint16(b[14:], h.from)
	binary.BigEndian.PutUint32(b[16:], h.seq)
	binary.BigEndian.PutUint64(b[24:], uint64(h.sent))
	binary.BigEndian.PutUint64(b[32:], uint64(h.hold))
}

// parseHeader reads the header of a packet. ok is false if the packet does not belong to
// the session.
func parseHeader(b []byte, session uint64) (header, bool) {
	if len(b) < headerSize || binary.BigEndian.Uint32(b) != magic || binary.BigEndian.Uint64(b[4:]) != session {
		return header{}, false
	}
	return header{
		session: session, kind: b[12], link: b[13],
		from: binary.BigEndian.Uint16(b[14:]),
		seq:  binary.BigEndian.Uint32(b[16:]),
		sent: int64(binary.BigEndian.Uint64(b[24:])),
		hold: time.Duration(binary.BigEndian.Uint64(b[32:])),
	}, true
}
