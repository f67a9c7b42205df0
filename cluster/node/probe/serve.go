//go:build linux

package probe

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// Serve runs an agent. It carries out the orders from in, and writes the answers to out.
// It returns when in ends, when no order comes for half a minute, or when ctx ends.
func Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	return serveWith(ctx, in, out, usualWaits())
}

// waits say how long an agent waits for packets before it counts them as lost.
type waits struct {
	firstAnswer time.Duration // Linux asks for a hardware address three times, a second apart
	sizeAnswer  time.Duration // for each try of a packet size
	lastEchoes  time.Duration
}

func usualWaits() waits {
	return waits{firstAnswer: 2500 * time.Millisecond, sizeAnswer: 50 * time.Millisecond, lastEchoes: 300 * time.Millisecond}
}

func serveWith(ctx context.Context, in io.Reader, out io.Writer, w waits) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	orders, failed := make(chan order), make(chan error, 1)
	go func() {
		lines := bufio.NewReader(in)
		for {
			line, err := lines.ReadBytes('\n')
			var o order
			if err == nil {
				err = json.Unmarshal(line, &o)
			}
			if err != nil {
				failed <- err
				return
			}
			select {
			case orders <- o:
			case <-ctx.Done():
				return
			}
		}
	}()

	var a *agent
	defer func() { a.closeEnds() }()
	answers := json.NewEncoder(out)
	sent := make(chan struct{}, 1)
	quiet := time.NewTimer(silence)
	for {
		var err error
		select {
		case <-ctx.Done():
			return nil
		case err := <-failed:
			if errors.Is(err, io.EOF) {
				return nil
			}
			return fmt.Errorf("failed to read the request: %w", err)
		case <-quiet.C:
			return fmt.Errorf("timed out after %s waiting for a request", silence)
		case <-sent:
			err = answers.Encode(answer{Done: true})
		case o := <-orders:
			quiet.Reset(silence)
			switch {
			case o.Task != nil:
				a.closeEnds()
				a = openEnds(*o.Task, w)
				err = answers.Encode(answer{Bound: a.bound})
			case o.Run != nil && a != nil:
				go func() {
					a.runProbes(ctx, *o.Run)
					sent <- struct{}{}
				}()
			case o.Report && a != nil:
				err = answers.Encode(answer{Report: a.makeReport()})
			}
		}
		if err != nil {
			return fmt.Errorf("failed to send the response: %w", err)
		}
	}
}

// agent has the state of a running agent.
type agent struct {
	task  Task
	waits waits
	bound []Bound
	ends  map[int]*end // by link

	mu        sync.Mutex // guards all that is counted
	paths     []*path
	multicast map[int]int
	connects  *Connects
}

// end is this machine's open end of a link.
type end struct {
	End
	a     *agent
	mtu   int
	conns []*net.UDPConn // the first one is sent from; a second one has joined the group
	got   map[int]*Got   // by node
	paths map[int]*path  // by node
}

// path is the way to one peer.
type path struct {
	Peer
	end  *end
	sent Sent
	rtts []time.Duration
	fits chan int // sizes of which the peer says that they came
}

// openEnds opens all ends of a task. If one cannot be opened, its Bound has the reason.
func openEnds(t Task, w waits) *agent {
	a := &agent{task: t, waits: w, ends: map[int]*end{}, multicast: map[int]int{}}
	for _, e := range t.Ends {
		b, opened := a.openEnd(e)
		a.bound = append(a.bound, b)
		if opened != nil {
			a.ends[e.Link] = opened
		}
	}
	for _, e := range a.ends {
		for _, c := range e.conns {
			go e.readPackets(c)
		}
	}
	return a
}

func (a *agent) closeEnds() {
	if a == nil {
		return
	}
	for _, e := range a.ends {
		for _, c := range e.conns {
			c.Close()
		}
	}
}

func networkName(a netip.Addr) string {
	if a.Is4() {
		return "udp4"
	}
	return "udp6"
}

func (a *agent) openEnd(e End) (Bound, *end) {
	b := Bound{Link: e.Link}
	device, err := deviceOf(e.Addr)
	if err != nil {
		b.Err = err.Error()
		return b, nil
	}
	conn, err := bindSocket(e)
	if err != nil {
		b.Err = err.Error()
		return b, nil
	}
	b.Port = conn.LocalAddr().(*net.UDPAddr).AddrPort().Port()
	o := &end{End: e, a: a, mtu: device.MTU, conns: []*net.UDPConn{conn}, got: map[int]*Got{}, paths: map[int]*path{}}
	if e.Group.IsValid() {
		if err := controlSocket(conn, func(fd int) error { return multicastFrom(fd, e.Addr, device) }); err != nil {
			b.Err = fmt.Sprintf("cannot send multicast packets: %v", err)
		}
		group, err := joinGroup(netip.AddrPortFrom(e.Group, b.Port), device)
		if err != nil {
			b.Err = fmt.Sprintf("cannot join multicast group %s: %v", e.Group, err)
		} else {
			o.conns = append(o.conns, group)
		}
	}
	return b, o
}

func deviceOf(a netip.Addr) (*net.Interface, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	for _, i := range all {
		addrs, err := i.Addrs()
		if err != nil {
			return nil, err
		}
		for _, have := range addrs {
			if p, err := netip.ParsePrefix(have.String()); err == nil && p.Addr().Unmap() == a {
				return &i, nil
			}
		}
	}
	return nil, fmt.Errorf("no interface has the address %s", a)
}

// bindSocket opens a socket on the requested port. If the port is in use, it takes one
// beside it, which a firewall opened for corosync may let through, and else any port.
func bindSocket(e End) (*net.UDPConn, error) {
	ports := []uint16{e.Port}
	for p := uint16(5412); p > 5404; p-- {
		ports = append(ports, p)
	}
	var conn *net.UDPConn
	var err error
	for _, port := range append(ports, 0) {
		conn, err = net.ListenUDP(networkName(e.Addr), net.UDPAddrFromAddrPort(netip.AddrPortFrom(e.Addr, port)))
		if !errors.Is(err, unix.EADDRINUSE) {
			break
		}
	}
	if err != nil {
		return nil, err
	}
	return conn, controlSocket(conn, func(fd int) error { return prepareSocket(fd, e.Addr.Is4()) })
}

func controlSocket(c *net.UDPConn, f func(fd int) error) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var inner error
	return cmp.Or(raw.Control(func(fd uintptr) { inner = f(int(fd)) }), inner)
}

// prepareSocket sets the options of a socket. The kernel notes when packets arrive, has
// room for many of them, and never splits a packet.
func prepareSocket(fd int, v4 bool) error {
	const room = 8 << 20
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, room) != nil {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, room) // not root: as much as there is
	}
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1); err != nil {
		return fmt.Errorf("cannot enable packet timestamps: %w", err)
	}
	var err error
	if v4 {
		err = unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_MTU_DISCOVER, unix.IP_PMTUDISC_PROBE)
	} else {
		err = unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_MTU_DISCOVER, unix.IPV6_PMTUDISC_PROBE)
	}
	if err != nil {
		return fmt.Errorf("cannot disable packet fragmentation: %w", err)
	}
	return nil
}

func multicastFrom(fd int, a netip.Addr, device *net.Interface) error {
	if a.Is4() {
		return errors.Join(unix.SetsockoptInet4Addr(fd, unix.IPPROTO_IP, unix.IP_MULTICAST_IF, a.As4()),
			unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_MULTICAST_LOOP, 0))
	}
	return errors.Join(unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_IF, device.Index),
		unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_LOOP, 0))
}

// joinGroup opens a socket for packets to a multicast group. It does not use package net,
// which would also receive packets on the machine's other links.
func joinGroup(group netip.AddrPort, device *net.Interface) (*net.UDPConn, error) {
	family := unix.AF_INET6
	if group.Addr().Is4() {
		family = unix.AF_INET
	}
	fd, err := unix.Socket(family, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	file := os.NewFile(uintptr(fd), "multicast")
	defer file.Close()
	if a := group.Addr(); a.Is4() {
		err = cmp.Or(unix.Bind(fd, &unix.SockaddrInet4{Addr: a.As4(), Port: int(group.Port())}),
			unix.SetsockoptIPMreqn(fd, unix.IPPROTO_IP, unix.IP_ADD_MEMBERSHIP, &unix.IPMreqn{Multiaddr: a.As4(), Ifindex: int32(device.Index)}))
	} else {
		err = cmp.Or(unix.Bind(fd, &unix.SockaddrInet6{Addr: a.As16(), Port: int(group.Port())}),
			unix.SetsockoptIPv6Mreq(fd, unix.IPPROTO_IPV6, unix.IPV6_JOIN_GROUP, &unix.IPv6Mreq{Multiaddr: a.As16(), Interface: uint32(device.Index)}))
	}
	if err != nil {
		return nil, err
	}
	conn, err := net.FilePacketConn(file)
	if err != nil {
		return nil, err
	}
	return conn.(*net.UDPConn), nil
}

// readPackets handles the packets that arrive at a socket, until the socket is closed.
func (e *end) readPackets(c *net.UDPConn) {
	buf, oob := make([]byte, 1<<16), make([]byte, 128)
	for {
		n, oobn, _, from, err := c.ReadMsgUDPAddrPort(buf, oob)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue
		}
		if h, ok := parseHeader(buf[:n], e.a.task.Session); ok {
			e.handlePacket(h, arrivalTime(oob[:oobn]), from)
		}
	}
}

// arrivalTime returns the time at which the kernel received a packet.
func arrivalTime(oob []byte) time.Time {
	messages, err := unix.ParseSocketControlMessage(oob)
	if err == nil {
		for _, m := range messages {
			if m.Header.Level == unix.SOL_SOCKET && m.Header.Type == unix.SO_TIMESTAMPNS && len(m.Data) == 16 {
				return time.Unix(int64(binary.NativeEndian.Uint64(m.Data)), int64(binary.NativeEndian.Uint64(m.Data[8:])))
			}
		}
	}
	return time.Now()
}

// handlePacket counts a packet, and echoes it if it is a probe.
func (e *end) handlePacket(h header, at time.Time, from netip.AddrPort) {
	switch h.kind {
	case kindProbe:
		e.countFrom(h, func(g *Got) { g.Probes++ })
		h.kind, h.from = kindEcho, uint16(e.a.task.Node)
		h.hold = time.Since(at)
		_ = e.sendPacket(h, packetSize, from) // what is not sent counts as lost
	case kindSize:
		h.kind, h.from = kindFits, uint16(e.a.task.Node)
		_ = e.sendPacket(h, packetSize, from)
	case kindMulticast:
		e.countFrom(h, func(g *Got) { g.Multicast++ })
	case kindEcho:
		e.a.mu.Lock()
		defer e.a.mu.Unlock()
		if p := e.paths[int(h.from)]; p != nil {
			p.sent.Echoed++
			p.rtts = append(p.rtts, max(0, at.Sub(time.Unix(0, h.sent))-h.hold))
		}
	case kindFits:
		e.a.mu.Lock()
		defer e.a.mu.Unlock()
		if p := e.paths[int(h.from)]; p != nil {
			select {
			case p.fits <- int(h.seq):
			default: // late, of a size that was tried before
			}
		}
	}
}

func (e *end) countFrom(h header, f func(*Got)) {
	e.a.mu.Lock()
	defer e.a.mu.Unlock()
	node := int(h.from)
	if e.got[node] == nil {
		e.got[node] = &Got{Link: e.Link, Node: node}
	}
	f(e.got[node])
}

// sendPacket sends a packet. A packet that the machine itself does not send counts as
// lost, like one that is lost on the way.
func (e *end) sendPacket(h header, size int, to netip.AddrPort) error {
	b := make([]byte, size)
	h.encodeTo(b)
	_, err := e.conns[0].WriteToUDPAddrPort(b, to)
	return err
}

func (a *agent) newHeader(kind byte, link int, seq int) header {
	return header{session: a.task.Session, kind: kind, link: byte(link), from: uint16(a.task.Node), seq: uint32(seq), sent: time.Now().UnixNano()}
}

const (
	joinTime = 90 * time.Millisecond // for switches to learn who has joined a multicast group
	tick     = time.Millisecond      // at least; what is due in it goes at once
	maxBurst = 64                    // packets that are caught up with after a pause
)

// runProbes carries out a Run.
func (a *agent) runProbes(ctx context.Context, r Run) {
	var others sync.WaitGroup
	defer others.Wait()
	if r.Connect != "" {
		others.Go(func() {
			connects := connectTo(ctx, r.Connect)
			a.mu.Lock()
			defer a.mu.Unlock()
			a.connects = connects
		})
	}
	a.mu.Lock()
	a.paths = nil
	for _, p := range r.Peers {
		if e := a.ends[p.Link]; e != nil {
			e.paths[p.Node] = &path{Peer: p, end: e, sent: Sent{Link: p.Link, Node: p.Node}, fits: make(chan int, 8)}
			a.paths = append(a.paths, e.paths[p.Node])
		}
	}
	paths := a.paths
	a.mu.Unlock()
	awaitPeers(ctx, paths, a.waits.firstAnswer)
	if !sleepFor(ctx, joinTime) {
		return
	}
	for _, p := range paths {
		others.Go(func() {
			mtu := p.findMTU(ctx)
			a.mu.Lock()
			defer a.mu.Unlock()
			p.sent.MTU = mtu
		})
	}
	a.streamProbes(ctx, r, paths)
	sleepFor(ctx, a.waits.lastEchoes)
}

// awaitPeers waits until every peer has answered a packet, or the limit is reached. Until Linux has
// a peer's hardware address, it holds packets back or drops them. That must not count against the network.
func awaitPeers(ctx context.Context, paths []*path, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var peers sync.WaitGroup
	for _, p := range paths {
		peers.Go(func() {
			for !p.canPass(ctx, packetSize) {
				if !sleepFor(ctx, tick) {
					return
				}
			}
		})
	}
	peers.Wait()
}

// streamProbes sends the probes to one path after the other, evenly spread over the time.
func (a *agent) streamProbes(ctx context.Context, r Run, paths []*path) {
	if len(paths) == 0 {
		return
	}
	step := r.Interval / time.Duration(len(paths))
	start := time.Now()
	for i := 0; i < r.Count*len(paths); i++ {
		due := time.Duration(i) * step
		switch now := time.Since(start); {
		case now < due:
			if !sleepFor(ctx, max(due-now, tick)) {
				return
			}
		case now > due+maxBurst*step:
			start = start.Add(now - due - maxBurst*step)
		}
		p := paths[i%len(paths)]
		if i%len(paths) == 0 {
			a.sendMulticast(r, i/len(paths))
		}
		_ = p.end.sendPacket(a.newHeader(kindProbe, p.Link, i/len(paths)), packetSize, p.Addr)
		a.mu.Lock()
		p.sent.Sent++
		a.mu.Unlock()
	}
}

func (a *agent) sendMulticast(r Run, seq int) {
	for link, ports := range r.Multicast {
		e := a.ends[link]
		if e == nil || !e.Group.IsValid() {
			continue
		}
		for _, port := range ports {
			_ = e.sendPacket(a.newHeader(kindMulticast, link, seq), packetSize, netip.AddrPortFrom(e.Group, port))
		}
		a.mu.Lock()
		a.multicast[link]++
		a.mu.Unlock()
	}
}

func sleepFor(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// smallestMTU returns the packet size that every network must carry (RFC 791; RFC 8200).
func smallestMTU(a netip.Addr) int {
	if a.Is4() {
		return 576
	}
	return 1280
}

// findMTU returns the size of the largest IP packet that reaches the peer in one piece. It
// is 0 if even the smallest one does not.
func (p *path) findMTU(ctx context.Context) int {
	over := min(p.end.mtu, 1<<16-1)
	if p.canPass(ctx, over) {
		return over
	}
	fits := smallestMTU(p.Addr.Addr())
	if fits >= over || !p.canPass(ctx, fits) {
		return 0
	}
	for over-fits > 1 {
		if mid := (fits + over) / 2; p.canPass(ctx, mid) {
			fits = mid
		} else {
			over = mid
		}
	}
	return fits
}

// canPass reports whether a packet of the size reaches the peer.
func (p *path) canPass(ctx context.Context, size int) bool {
	const tries = 5
	head := 20 + 8
	if !p.Addr.Addr().Is4() {
		head = 40 + 8
	}
	for range tries {
		if err := p.end.sendPacket(p.end.a.newHeader(kindSize, p.Link, size), size-head, p.Addr); errors.Is(err, unix.EMSGSIZE) {
			return false
		}
		late := time.NewTimer(p.end.a.waits.sizeAnswer)
		for waiting := true; waiting; {
			select {
			case got := <-p.fits:
				if got == size {
					late.Stop()
					return true
				}
			case <-late.C:
				waiting = false
			case <-ctx.Done():
				return false
			}
		}
	}
	return false
}

func (a *agent) makeReport() *Report {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := &Report{Multicast: maps.Clone(a.multicast), Connects: a.connects}
	for _, p := range a.paths {
		p.sent.RTT = summarize(p.rtts)
		r.Sent = append(r.Sent, p.sent)
	}
	for _, e := range a.ends {
		for _, g := range e.got {
			r.Got = append(r.Got, *g)
		}
	}
	slices.SortFunc(r.Got, func(a, b Got) int { return cmp.Or(cmp.Compare(a.Link, b.Link), cmp.Compare(a.Node, b.Node)) })
	return r
}
