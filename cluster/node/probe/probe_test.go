//go:build linux

package probe_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/node/probe"
)

// serve starts an agent, which ends with the test.
func serve(t *testing.T) *probe.Agent {
	t.Helper()
	return servePatiently(t, 1)
}

// withEnoughPatience is for tests that count packets. An agent takes a late packet for a lost one, so a busy machine can
// spoil a measurement. One that returns an error is repeated with agents that wait longer. A wrong count fails each time.
func withEnoughPatience(t *testing.T, measure func(patience int) error) {
	t.Helper()
	var err error
	for _, patience := range []int{1, 3, 9} {
		if err = measure(patience); err == nil {
			return
		}
		t.Logf("with %d times the usual waits: %v", patience, err)
	}
	t.Error(err)
}

func servePatiently(t *testing.T, patience int) *probe.Agent {
	t.Helper()
	in, toAgent := io.Pipe()
	fromAgent, out := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		err := probe.ServePatiently(context.Background(), in, out, patience)
		out.Close()
		ended <- err
	}()
	a := probe.NewAgent(fromAgent, toAgent)
	t.Cleanup(func() {
		a.Close()
		toAgent.Close()
		if err := <-ended; err != nil {
			t.Errorf("an agent ended with %v", err)
		}
	})
	return a
}

var loopback = netip.MustParseAddr("127.0.0.1")

// bindSocket has an agent listen at an address, as node n of session 7 on link 0.
func bindSocket(t *testing.T, a *probe.Agent, n int, addr netip.Addr) probe.Bound {
	t.Helper()
	return bindEnd(t, a, n, probe.End{Addr: addr})
}

func bindEnd(t *testing.T, a *probe.Agent, n int, e probe.End) probe.Bound {
	t.Helper()
	bound, err := a.Bind(t.Context(), probe.Task{Session: 7, Node: n, Ends: []probe.End{e}})
	if err != nil {
		t.Fatal(err)
	}
	if len(bound) != 1 || bound[0].Err != "" || bound[0].Port == 0 {
		t.Fatalf("bound %+v", bound)
	}
	return bound[0]
}

// run has agents send at once; peers are whom each sends to.
func run(t *testing.T, count int, agents []*probe.Agent, peers [][]probe.Peer) []probe.Report {
	t.Helper()
	failed := make(chan error)
	for i, a := range agents {
		go func() {
			failed <- a.Run(t.Context(), probe.Run{Peers: peers[i], Count: count, Interval: 500 * time.Microsecond})
		}()
	}
	for range agents {
		if err := <-failed; err != nil {
			t.Fatal(err)
		}
	}
	var reports []probe.Report
	for _, a := range agents {
		r, err := a.Report(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		reports = append(reports, r)
	}
	return reports
}

// wire is a cable between two UDP sockets that can lose what goes through.
type wire struct {
	ends [2]*net.UDPConn
	to   [2]netip.AddrPort // the machine at each end
}

// newWire makes a cable; lose is told the end at which a packet comes in, how
// many came in there before, and the packet's size without headers.
func newWire(t *testing.T, lose func(end, before, size int) bool) *wire {
	t.Helper()
	w := &wire{}
	for i := range w.ends {
		c, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(netip.AddrPortFrom(loopback, 0)))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		if err := c.SetReadBuffer(4 << 20); err != nil { // or the wire drops packets while it waits for the processor
			t.Fatal(err)
		}
		w.ends[i] = c
	}
	for i, c := range w.ends {
		go func() {
			buf := make([]byte, 1<<16)
			for n := 0; ; n++ {
				size, _, err := c.ReadFromUDPAddrPort(buf)
				if err != nil {
					return
				}
				if other := 1 - i; size < 1<<14 && !lose(i, n, size) { // or a few would fill the sockets
					_, _ = w.ends[other].WriteToUDPAddrPort(buf[:size], w.to[other])
				}
			}
		}()
	}
	return w
}

func (w *wire) addr(end int) netip.AddrPort {
	return w.ends[end].LocalAddr().(*net.UDPAddr).AddrPort()
}

// across measures both ways between two machines with such a cable.
func across(t *testing.T, patience, count int, lose func(end, before, size int) bool) (a, b probe.Report) {
	t.Helper()
	agents := []*probe.Agent{servePatiently(t, patience), servePatiently(t, patience)}
	w := newWire(t, lose)
	for i, agent := range agents {
		w.to[i] = netip.AddrPortFrom(loopback, bindSocket(t, agent, i, loopback).Port)
	}
	reports := run(t, count, agents, [][]probe.Peer{{{Node: 1, Addr: w.addr(0)}}, {{Node: 0, Addr: w.addr(1)}}})
	return reports[0], reports[1]
}

func got(r probe.Report) int {
	if len(r.Got) == 0 {
		return 0
	}
	return r.Got[0].Probes
}

func TestACleanPathIsMeasuredClean(t *testing.T) {
	withEnoughPatience(t, func(patience int) error {
		agents := []*probe.Agent{servePatiently(t, patience), servePatiently(t, patience)}
		peers := make([][]probe.Peer, 2)
		for i, a := range agents {
			peers[1-i] = []probe.Peer{{Node: i, Addr: netip.AddrPortFrom(loopback, bindSocket(t, a, i, loopback).Port)}}
		}
		for _, r := range run(t, 200, agents, peers) {
			s := r.Sent[0]
			if s.Sent != 200 || s.Echoed != 200 || got(r) != 200 || s.MTU != 65535 {
				return fmt.Errorf("sent %d, echoed %d, got %d, MTU %d", s.Sent, s.Echoed, got(r), s.MTU)
			}
			if min(s.RTT.Avg, s.RTT.P99) <= 0 || max(s.RTT.Avg, s.RTT.P99) > s.RTT.Max {
				t.Errorf("round trips: %+v", s.RTT)
			}
		}
		return nil
	})
}

func TestRoundTripsAreSummarized(t *testing.T) {
	fast := func(count int) []time.Duration { return slices.Repeat([]time.Duration{10}, count) }
	for _, tt := range []struct {
		name string
		rtts []time.Duration
		want probe.Stats
	}{
		{"none", nil, probe.Stats{}},
		{"one", fast(1), probe.Stats{Avg: 10, P99: 10, Max: 10}},
		{"jitter follows the order of the probes", []time.Duration{10, 50, 30}, probe.Stats{Avg: 30, P99: 50, Max: 50, Jitter: 30}},
		{"one outlier lifts the mean above the 99th percentile", append(fast(99), 9910), probe.Stats{Avg: 109, P99: 10, Max: 9910, Jitter: 100}},
		{"two outliers of a hundred count", append(fast(98), 1000, 1000), probe.Stats{Avg: 29, P99: 1000, Max: 1000, Jitter: 10}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := probe.Summarize(tt.rtts); got != tt.want {
				t.Errorf("got %+v, want %+v", got, tt.want)
			}
		})
	}
}

func TestLossIsCountedForEachDirection(t *testing.T) {
	lacksATenth := func(n int) bool { return 1700 <= n && n <= 1900 }
	withEnoughPatience(t, func(patience int) error {
		// Of what a sends, every tenth packet is lost: probes, echoes, and the rest.
		a, b := across(t, patience, 2000, func(end, before, _ int) bool { return end == 0 && before%10 == 9 })
		if got(a) != 2000 || !lacksATenth(got(b)) || !lacksATenth(b.Sent[0].Echoed) {
			return fmt.Errorf("of 2000, a got %d, b got %d, and b had %d echoed", got(a), got(b), b.Sent[0].Echoed)
		}
		return nil
	})
}

// A path loses its first packets while Linux asks for the peer's hardware address.
func TestCountingStartsWhenThePeerHasAnswered(t *testing.T) {
	withEnoughPatience(t, func(patience int) error {
		a, b := across(t, patience, 100, func(end, before, _ int) bool { return end == 0 && before < 20 })
		if got(a) != 100 || got(b) != 100 {
			return fmt.Errorf("of 100, a got %d and b got %d", got(a), got(b))
		}
		return nil
	})
}

func TestAOneWayPathIsSeenFromBothEnds(t *testing.T) {
	withEnoughPatience(t, func(patience int) error {
		a, b := across(t, patience, 100, func(end, _, _ int) bool { return end == 0 })
		if got(b) != 0 || a.Sent[0].Sent != 100 || a.Sent[0].Echoed != 0 || b.Sent[0].Echoed != 0 {
			t.Errorf("b got %d; a sent %+v, b sent %+v", got(b), a.Sent, b.Sent)
		}
		if a.Sent[0].MTU != 0 {
			t.Errorf("MTU %d of a path that lets nothing through", a.Sent[0].MTU)
		}
		if got(a) != 100 {
			return fmt.Errorf("a got %d of 100", got(a))
		}
		return nil
	})
}

func TestTheLargestPacketIsFoundForEachDirection(t *testing.T) {
	withEnoughPatience(t, func(patience int) error {
		a, b := across(t, patience, 10, func(end, _, size int) bool { return end == 0 && size > 1372 || end == 1 && size > 8972 })
		if a.Sent[0].MTU != 1400 || b.Sent[0].MTU != 9000 {
			return fmt.Errorf("MTU %d and %d", a.Sent[0].MTU, b.Sent[0].MTU)
		}
		return nil
	})
}

func TestIPv6(t *testing.T) {
	withEnoughPatience(t, func(patience int) error {
		agents := []*probe.Agent{servePatiently(t, patience), servePatiently(t, patience)}
		six := netip.IPv6Loopback()
		ports := []uint16{bindSocket(t, agents[0], 0, six).Port, bindSocket(t, agents[1], 1, six).Port}
		reports := run(t, 20, agents, [][]probe.Peer{{{Node: 1, Addr: netip.AddrPortFrom(six, ports[1])}}, nil})
		if s := reports[0].Sent[0]; s.Echoed != 20 || s.MTU != 65535 || got(reports[1]) != 20 {
			return fmt.Errorf("%+v, got %+v", s, reports[1].Got)
		}
		return nil
	})
}

func TestAPortInUseIsLeftAlone(t *testing.T) {
	first := bindSocket(t, serve(t), 0, loopback)
	second := bindEnd(t, serve(t), 1, probe.End{Addr: loopback, Port: first.Port})
	if second.Port == first.Port {
		t.Error("both have the same port")
	}
}

func TestAGroupIsJoinedBesideThePort(t *testing.T) {
	agents := []*probe.Agent{serve(t), serve(t)}
	bindEnd(t, agents[0], 0, probe.End{Addr: loopback, Group: netip.MustParseAddr("239.192.7.7")})
	bindEnd(t, agents[1], 0, probe.End{Addr: netip.IPv6Loopback(), Group: netip.MustParseAddr("ff15::7")})
}

func TestPacketsOfOthersAreNotCounted(t *testing.T) {
	a := serve(t)
	to := netip.AddrPortFrom(loopback, bindSocket(t, a, 0, loopback).Port)
	other := serve(t) // of another run
	if _, err := other.Bind(t.Context(), probe.Task{Session: 8, Node: 1, Ends: []probe.End{{Addr: loopback}}}); err != nil {
		t.Fatal(err)
	}
	reports := run(t, 5, []*probe.Agent{a, other}, [][]probe.Peer{nil, {{Node: 0, Addr: to}}})
	if len(reports[0].Got) > 0 || reports[1].Sent[0].Echoed > 0 {
		t.Errorf("got %+v, and sent %+v", reports[0].Got, reports[1].Sent)
	}
}

// An agent of a client that is gone ends, whatever it is doing.
func TestTheAgentEndsWithItsInput(t *testing.T) {
	in, toAgent := io.Pipe()
	ended := make(chan error, 1)
	go func() { ended <- probe.Serve(context.Background(), in, io.Discard) }()
	for _, line := range []string{
		`{"Task":{"Session":7,"Ends":[{"Addr":"127.0.0.1"}]}}`,
		`{"Run":{"Peers":[{"Node":1,"Addr":"127.0.0.1:9"}],"Count":1000000,"Interval":1000000}}`,
	} {
		if _, err := io.WriteString(toAgent, line+"\n"); err != nil {
			t.Fatal(err)
		}
	}
	toAgent.Close()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// An agent measures TCP connections to where it is told to, and says why there are none.
func TestConnectionsToAPort(t *testing.T) {
	server, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := server.Addr().String()
	for _, open := range []bool{true, false} {
		if !open {
			server.Close()
		}
		a := serve(t)
		bindSocket(t, a, 0, loopback)
		if err := a.Run(t.Context(), probe.Run{Connect: address}); err != nil {
			t.Fatal(err)
		}
		r, err := a.Report(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if c := r.Connects; c == nil || open != (c.Made == 10 && c.RTT.Avg > 0 && c.Err == "") || open == (c.Tried == 1 && strings.Contains(c.Err, "refused")) {
			t.Errorf("open %v: %+v", open, c)
		}
	}
}
