package netcheck

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"clusterctl/cluster/internal/machine"
	"clusterctl/cluster/internal/planner"
	"clusterctl/cluster/internal/status"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/probe"
	"clusterctl/quorum"
	"clusterctl/ssh"
)

// Spec is the request of the command check.
type Spec struct {
	Nodes     []machine.NodeSpec // the nodes that are to form a cluster
	Links     []machine.LinkSpec
	Transport string        // knet, udpu or udp; empty: the default of create
	Quick     bool          // measure for a second or two, instead of sending 10,000 probes
	Duration  time.Duration // the time over which the probes are spread; 0: as short as possible
}

// Result is the result of a check. Its JSON is that of `check -o json`.
type Result struct {
	Schema   int              `json:"schema"`
	Fit      bool             `json:"fit"` // no finding is an error
	Paths    []Path           `json:"paths"`
	Findings problem.Problems `json:"findings"`

	Arbiter []ArbiterPath `json:"arbiter,omitempty"` // nil: the cluster has no quorum device
}

// Path is a link from one node to another. A value that could not be measured is nil, or 0
// for the MTU.
type Path struct {
	Link      int      `json:"link"`
	From      string   `json:"from"`
	To        string   `json:"to"`
	Port      int      `json:"port"` // the UDP port that was used to measure
	RTTAvg    *float64 `json:"rtt_avg_ms"`
	RTTP99    *float64 `json:"rtt_p99_ms"`
	RTTMax    *float64 `json:"rtt_max_ms"`
	Jitter    *float64 `json:"jitter_ms"`
	Loss      float64  `json:"loss_percent"` // of the packets sent from From to To
	MTU       int      `json:"mtu"`          // the largest IP packet that arrives, in bytes
	PortOpen  bool     `json:"port_open"`    // at least one packet arrived
	Multicast *bool    `json:"multicast"`    // nil: the transport does not need it

	multicastLoss float64 // percent
}

func (p *Path) setMulticast(loss float64) {
	ok := loss <= maxLoss
	p.multicastLoss, p.Multicast = loss, &ok
}

// withValue returns the path as a trouble with this value.
func (p *Path) withValue(value float64) node.Trouble {
	return node.Trouble{From: p.From, To: p.To, Port: p.Port, Value: value}
}

// Check is a check in progress.
type Check struct {
	spec      Spec
	names     []string // the nodes that answered
	facts     map[string]*node.Facts
	surveys   map[string]*Survey
	links     []checkLink
	transport string
	named     bool                 // some link address is given as a name
	device    *corosyncconf.Device // nil: there is no quorum device

	// connected tells whether corosync on one node sees another one on a link.
	connected func(link int, from, to string) bool

	paths   []Path
	arbiter []ArbiterPath
	found   problem.Problems
}

// checkLink is a link to be measured.
type checkLink struct {
	number, port int
	addrs        map[string]netip.Addr // by node
	group        netip.Addr            // the multicast group; the zero Addr: the link has none
}

// Check returns the errors that the request has whatever the nodes are like.
func (s Spec) Check() problem.Problems {
	var ps problem.Problems
	if len(s.Nodes) == 0 && (len(s.Links) > 0 || s.Transport != "") {
		ps.Add(problem.CodeBadOption, "", "name the nodes; without any, the cluster is checked as it is",
			"--link and --transport are for nodes that are no cluster yet")
	}
	switch {
	case s.Quick && s.Duration != 0:
		ps.Add(problem.CodeBadOption, "", "give one of them", "--quick and --duration exclude each other")
	case s.Duration != 0 && s.Duration < time.Second:
		ps.Add(problem.CodeBadOption, "", "use a second or more, as in 10m", "--duration %s: too short", s.Duration)
	}
	if !slices.Contains([]string{"", "knet", "udpu", "udp"}, s.Transport) {
		ps.Add(problem.CodeBadOption, "", "use knet, udpu or udp", "--transport %s: no such value", s.Transport)
	}
	return ps
}

// OfNodes begins a check of nodes whose facts are known. The facts are in the order of
// s.Nodes. unreached has the problems of the nodes that did not answer.
func OfNodes(s Spec, facts []*node.Facts, unreached problem.Problems) *Check {
	c := newCheck(s, facts)
	c.found = unreached
	var ps problem.Problems
	create, nodes := planner.CheckFounders(planner.CreateSpec{
		Nodes: s.Nodes, Links: s.Links, Transport: s.Transport, LinkMode: "passive", CryptoCipher: "aes256", CryptoHash: "sha256",
	}, &ps, facts)
	c.transport = create.Transport
	c.named = len(create.Names()) > 0
	for _, p := range ps {
		isSetAside := p.Code == problem.CodeOtherCluster || p.Code == problem.CodeKeyExists // create does that with old files
		isMeasured := p.Code == problem.CodeMTU                                             // the check reports it later
		if p.Severity == problem.Error || !isSetAside && !isMeasured {
			c.found = append(c.found, p)
		}
	}
	c.addLinks(corosyncconf.Config{Nodes: nodes}, func(n corosyncconf.Node) string { return n.Name })
	return c
}

// OfCluster begins a check of the cluster's own nodes and links.
func OfCluster(s Spec, v *view.View) *Check {
	c := newCheck(s, v.ReachedFacts())
	conf := v.EffectiveConfig()
	c.transport, c.device = conf.Totem.Transport, conf.Quorum.Device
	for _, n := range v.Nodes {
		switch {
		case n.Facts == nil:
			c.found = append(c.found, view.NodeProblem(n.Name, n.Err))
		case n.Conf != nil && n.Conf.Name != "":
			if !node.SameLabel(n.Facts.Hostname, n.Conf.Name) { // corosync needs no more than an equal first label
				machine.RefuseOtherName(&c.found, n.Facts, n.Conf.Name)
			}
			machine.CheckMachine(&c.found, n.Facts, n.Conf.Name)
		default:
			machine.CheckMachine(&c.found, n.Facts, n.Facts.Hostname)
		}
	}
	machine.CheckSideBySide(&c.found, v.ReachedFacts())
	labels := map[int]string{}
	for _, n := range v.Nodes {
		if n.Conf != nil {
			labels[n.Conf.Index] = n.Name
		}
	}
	c.addLinks(conf, func(n corosyncconf.Node) string { return labels[n.Index] })
	status := status.New(v)
	c.connected = func(link int, from, to string) bool {
		for _, n := range status.Nodes {
			for _, l := range n.Links {
				if n.Name == from && l.Number == link {
					return l.Peers.State(to) == quorum.Connected.String()
				}
			}
		}
		return false
	}
	return c
}

func newCheck(s Spec, facts []*node.Facts) *Check {
	c := &Check{spec: s, facts: map[string]*node.Facts{}, surveys: map[string]*Survey{}, connected: func(int, string, string) bool { return false }}
	for _, f := range facts {
		c.names = append(c.names, f.Node)
		c.facts[f.Node] = f
	}
	return c
}

// addLinks adds the links of a configuration with the nodes' addresses. An address that its
// node does not have becomes a finding.
func (c *Check) addLinks(conf corosyncconf.Config, name func(corosyncconf.Node) string) {
	all := make([]*node.Facts, len(c.names))
	for i, n := range c.names {
		all[i] = c.facts[n]
	}
	for _, number := range conf.Links() {
		conf.Totem.Transport = c.transport
		l := checkLink{number: number, addrs: map[string]netip.Addr{}}
		l.port = node.LinkPort(conf, number)
		for _, n := range conf.Nodes {
			f := c.facts[name(n)]
			if f == nil || n.Addrs[number] == "" {
				continue
			}
			a, err := netip.ParseAddr(n.Addrs[number])
			if a = a.Unmap(); err != nil {
				c.named = true
				var ok bool
				if a, ok = machine.ResolveAddress(&c.found, f.Node, n.Addrs[number], number, f, []*node.Facts{f}); !ok {
					continue
				}
			}
			if !node.HasAddress(f, a) {
				if !c.found.Mentions(f.Node) {
					c.found.Add(problem.CodeAddress, f.Node, fmt.Sprintf("give it that address, or: %s; it has %s",
						problem.ToolCommand("link", "set", strconv.Itoa(number), "--address", f.Node+"=ADDR"), machine.UsableAddresses(f)),
						"link %d: the node does not have the address %s%s", number, a, machine.WhoHasAddress(a, f, all))
				}
				continue
			}
			if other := machine.WhoHasAddress(a, f, all); other != "" {
				c.found.Add(problem.CodeAddress, f.Node, "give each machine an address of its own",
					"link %d: it has the address %s%s too", number, a, other)
			}
			l.addrs[f.Node] = a
			if c.transport == "udp" {
				l.group = multicastGroup(conf, number, a)
			}
		}
		c.links = append(c.links, l)
	}
}

// multicastGroup is the multicast group of a link: the one in the configuration, or the one
// that corosync derives from the cluster's name (totemconfig.c:get_cluster_mcast_addr).
// Before the cluster has a name, any group is good enough for the check.
func multicastGroup(conf corosyncconf.Config, link int, a netip.Addr) netip.Addr {
	for _, i := range conf.Interfaces {
		if g, err := netip.ParseAddr(i.McastAddr); err == nil && i.Number == link {
			return g
		}
	}
	id := uint16(0)
	for _, b := range []byte(conf.Totem.ClusterName) {
		id = id<<1 + uint16(b)
	}
	id += uint16(link)
	if a.Is4() {
		return netip.AddrFrom4([4]byte{239, 192, byte(id >> 8), byte(id % 0xff)})
	}
	return netip.AddrFrom16([16]byte{0: 0xff, 1: 0x15, 14: byte(id >> 8), 15: byte(id)})
}

// Numbers of probes for each peer, and limits to what a node has to send. Together they are
// about the load of omping -c 10000 -i 0.001, however many peers there are.
const (
	fullCount    = 10000
	quickCount   = 500
	leastCount   = 100
	quickTime    = 2 * time.Second
	leastPause   = time.Millisecond // between two probes to the same peer
	mostPackets  = 2000             // per second, from one node to all peers
	measureGrace = 30 * time.Second // extra time for slow agents
)

// probePace returns how many probes each peer gets, and the time between two of them. peers
// is the number of a node's peers, counted on every link.
func (s Spec) probePace(peers int) (count int, interval time.Duration) {
	interval = max(leastPause, time.Duration(peers)*time.Second/mostPackets)
	switch {
	case s.Duration > 0:
		interval = max(interval, s.Duration/fullCount)
		return int(s.Duration / interval), interval
	case s.Quick:
		return min(quickCount, max(leastCount, int(quickTime/interval))), interval
	}
	return fullCount, interval
}

// Time is about how long Measure sends probes.
func (c *Check) Time() time.Duration {
	peers := 0
	for _, l := range c.links {
		peers += max(0, len(l.addrs)-1)
	}
	count, interval := c.spec.probePace(peers)
	return time.Duration(count) * interval
}

// surveyor is a Node that a check can survey, and on which it can start an agent.
type surveyor interface {
	survey(ctx context.Context, names []string) (*Survey, error)
	agent(ctx context.Context, p *Program) (*agent, error)
}

// ProgramRunner is a Node with a shell that can also start a program beside it.
type ProgramRunner interface {
	node.ScriptRunner
	StartProgram(ctx context.Context, script string, args ...string) (*ssh.Program, error)
}

// surveyShell is the surveyor for a machine with a shell.
type surveyShell struct{ ProgramRunner }

func surveyorOf(n node.Node) surveyor {
	if shell, ok := n.(ProgramRunner); ok {
		return surveyShell{shell}
	}
	return n.(surveyor)
}

// Measure surveys the nodes and measures the network between them. Failed measurements
// become findings. The error is only that of the context.
func (c *Check) Measure(ctx context.Context, nodes map[string]node.Node, p *Program) error {
	m := &measurement{
		Check: c, agents: map[string]*agent{}, bound: map[string]map[int]probe.Bound{},
		reports: map[string]probe.Report{}, failed: map[string]error{},
	}
	var looking sync.WaitGroup
	var mu sync.Mutex
	for _, name := range c.names {
		looking.Go(func() {
			limited, cancel := context.WithTimeoutCause(ctx, c.Time()+measureGrace, ErrSlow)
			defer cancel()
			s, err := surveyorOf(nodes[name]).survey(limited, c.names)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				c.found.Add(problem.CodeUnmeasured, name, "check the login shell and the disk of that node",
					"its interfaces, libraries and memory are not known: %v", err)
				return
			}
			c.surveys[name] = s
		})
	}
	m.run(ctx, nodes, p)
	looking.Wait()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	m.judgeReports()
	return nil
}

// measurement is the common work of the agents.
type measurement struct {
	*Check
	measured []string // nodes that share a link with another one; agents identify each other by the index here

	mu      sync.Mutex // guards what follows
	agents  map[string]*agent
	bound   map[string]map[int]probe.Bound // by node and link
	reports map[string]probe.Report
	failed  map[string]error // why the node has no agent, or lost it
}

// eachAgent calls f for all names at once, and notes in failed each node for which f fails.
func (m *measurement) eachAgent(names []string, f func(name string) error) {
	var wg sync.WaitGroup
	for _, name := range names {
		wg.Go(func() {
			if err := f(name); err != nil {
				m.mu.Lock()
				defer m.mu.Unlock()
				m.failed[name] = err
			}
		})
	}
	wg.Wait()
}

// aliveNodes returns the nodes whose agent has not failed.
func (m *measurement) aliveNodes() []string {
	return slices.DeleteFunc(slices.Clone(m.measured), func(n string) bool { return m.failed[n] != nil })
}

func (m *measurement) run(ctx context.Context, nodes map[string]node.Node, p *Program) {
	for _, name := range m.names {
		if m.device != nil || slices.ContainsFunc(m.links, func(l checkLink) bool { return l.addrs[name].IsValid() && len(l.addrs) > 1 }) {
			m.measured = append(m.measured, name)
		}
	}
	m.eachAgent(m.measured, func(name string) error {
		a, err := surveyorOf(nodes[name]).agent(ctx, p)
		if err == nil {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.agents[name] = a
		}
		return err
	})
	defer func() {
		for _, a := range m.agents {
			a.close()
		}
	}()
	// All agents have started. The time that took does not count against this limit.
	ctx, cancel := context.WithTimeoutCause(ctx, m.Time()+measureGrace, ErrSlow)
	defer cancel()
	session := rand.Uint64()
	m.eachAgent(m.aliveNodes(), func(name string) error {
		task := probe.Task{Session: session, Node: slices.Index(m.measured, name)}
		for _, l := range m.links {
			if a := l.addrs[name]; a.IsValid() {
				task.Ends = append(task.Ends, probe.End{Link: l.number, Addr: a, Port: uint16(l.port), Group: l.group})
			}
		}
		bound, err := m.agents[name].Bind(ctx, task)
		m.mu.Lock()
		defer m.mu.Unlock()
		m.bound[name] = map[int]probe.Bound{}
		for _, b := range bound {
			m.bound[name][b.Link] = b
		}
		return err
	})
	alive := m.aliveNodes()
	m.eachAgent(alive, func(name string) error { return m.agents[name].Run(ctx, m.probeOrders(name, alive)) })
	m.eachAgent(m.aliveNodes(), func(name string) error {
		r, err := m.agents[name].Report(ctx)
		if err == nil {
			err = m.checkReport(r, m.probeOrders(name, alive))
		}
		if err == nil {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.reports[name] = r
		}
		return err
	})
}

// probeOrders returns the probes that the agent on a node has to send.
func (m *measurement) probeOrders(name string, alive []string) probe.Run {
	r := probe.Run{Multicast: map[int][]uint16{}, Connect: arbiterAddress(m.device)}
	for _, l := range m.links {
		if m.bound[name][l.number].Port == 0 {
			continue
		}
		for _, peer := range alive {
			b := m.bound[peer][l.number]
			if peer == name || b.Port == 0 {
				continue
			}
			r.Peers = append(r.Peers, probe.Peer{
				Link: l.number, Node: slices.Index(m.measured, peer), Addr: netip.AddrPortFrom(l.addrs[peer], b.Port),
			})
			if l.group.IsValid() && !slices.Contains(r.Multicast[l.number], b.Port) {
				r.Multicast[l.number] = append(r.Multicast[l.number], b.Port)
			}
		}
	}
	r.Count, r.Interval = m.spec.probePace(len(r.Peers))
	return r
}

// checkReport refuses a report that lacks some of the probes that the agent had to send.
func (m *measurement) checkReport(r probe.Report, orders probe.Run) error {
	for _, p := range orders.Peers {
		if !slices.ContainsFunc(r.Sent, func(s probe.Sent) bool { return s.Link == p.Link && s.Node == p.Node }) {
			return fmt.Errorf("report: it says nothing of what was sent to %s on link %d", m.measured[p.Node], p.Link)
		}
	}
	return nil
}

// judgeReports makes paths of the reports. A missing report becomes a finding.
func (m *measurement) judgeReports() {
	for _, name := range slices.Sorted(maps.Keys(m.failed)) {
		m.found.Add(problem.CodeUnmeasured, name, "fix that, or measure with ping and omping", "its network was not measured: %v", m.failed[name])
	}
	for _, name := range m.measured {
		for _, l := range m.links {
			if b := m.bound[name][l.number]; b.Err != "" {
				m.found.Add(problem.CodeUnmeasured, name, "check the interfaces of that node", "link %d was not measured: %s", l.number, b.Err)
			}
		}
	}
	for _, name := range m.measured {
		m.addArbiterPath(name, m.reports[name].Connects)
	}
	for _, l := range m.links {
		for _, from := range m.measured {
			for _, to := range m.measured {
				sent, gone := m.reports[from]
				got, came := m.reports[to]
				if gone && came && from != to {
					m.addPath(l, from, to, sent, got)
				}
			}
		}
	}
}

func (m *measurement) addPath(l checkLink, from, to string, sender, receiver probe.Report) {
	sends, gets := slices.Index(m.measured, from), slices.Index(m.measured, to)
	i := slices.IndexFunc(sender.Sent, func(s probe.Sent) bool { return s.Link == l.number && s.Node == gets })
	if i < 0 {
		return
	}
	sent := sender.Sent[i]
	var got probe.Got
	for _, g := range receiver.Got {
		if g.Link == l.number && g.Node == sends {
			got = g
		}
	}
	p := Path{Link: l.number, From: from, To: to, Port: int(m.bound[to][l.number].Port), MTU: sent.MTU, PortOpen: got.Probes > 0,
		Loss: lossPercent(sent.Sent, got.Probes)}
	if sent.Echoed > 0 {
		p.RTTAvg, p.RTTP99 = inMilliseconds(sent.RTT.Avg), inMilliseconds(sent.RTT.P99)
		p.RTTMax, p.Jitter = inMilliseconds(sent.RTT.Max), inMilliseconds(sent.RTT.Jitter)
	}
	if l.group.IsValid() {
		p.setMulticast(lossPercent(sender.Multicast[l.number], got.Multicast))
	}
	m.paths = append(m.paths, p)
}

// lossPercent is the lost share in percent, to two decimal places.
func lossPercent(sent, got int) float64 {
	if sent == 0 {
		return 0
	}
	return float64(max(0, sent-got)*10000/sent) / 100
}

func inMilliseconds(d time.Duration) *float64 {
	v := float64(d.Microseconds()) / 1000
	return &v
}
