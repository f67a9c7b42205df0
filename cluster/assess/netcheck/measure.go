package netcheck

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/probe"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// AgentStarter starts the agent on a node, as Program.StartAgent does.
type AgentStarter func(ctx context.Context, n node.Node) (*Agent, error)

// Measure surveys the nodes and measures the network between them. Failed measurements
// become findings. The error is only that of the context.
func (c *Check) Measure(ctx context.Context, nodes map[string]node.Node, start AgentStarter) error {
	m := &measurement{
		Check: c, agents: map[string]*Agent{}, bound: map[string]map[int]probe.Bound{},
		reports: map[string]probe.Report{}, failed: map[string]error{},
	}
	var reading sync.WaitGroup
	var mu sync.Mutex
	for _, name := range c.names {
		reading.Go(func() {
			limited, cancel := context.WithTimeoutCause(ctx, c.Time()+measureGrace, view.ErrSlow)
			defer cancel()
			s, err := readSurvey(limited, nodes[name], c.names)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				c.found.Add(problem.CodeUnmeasured, name,
					howto.Step("Check that the node's login shell works and that its disk is not full or failing"),
					"cannot check interfaces, libraries and memory: %v", err)
				return
			}
			c.AddSurvey(name, s)
		})
	}
	m.run(ctx, nodes, start)
	reading.Wait()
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
	agents  map[string]*Agent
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
	return lists.Filter(m.measured, func(n string) bool { return m.failed[n] == nil })
}

func (m *measurement) run(ctx context.Context, nodes map[string]node.Node, start AgentStarter) {
	for _, name := range m.names {
		if m.device != nil || slices.ContainsFunc(m.links, func(l checkLink) bool { return l.addrs[name].IsValid() && len(l.addrs) > 1 }) {
			m.measured = append(m.measured, name)
		}
	}
	m.eachAgent(m.measured, func(name string) error {
		a, err := start(ctx, nodes[name])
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
	ctx, cancel := context.WithTimeoutCause(ctx, m.Time()+measureGrace, view.ErrSlow)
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
			return fmt.Errorf("the probe agent reported no results for %s on link %d", m.measured[p.Node], p.Link)
		}
	}
	return nil
}

// judgeReports makes paths of the reports. A missing report becomes a finding.
func (m *measurement) judgeReports() {
	for _, name := range slices.Sorted(maps.Keys(m.failed)) {
		m.found.Add(problem.CodeUnmeasured, name, howto.Step("Fix the error, or test the network manually with ping and omping"),
			"failed to test the network: %v", m.failed[name])
	}
	for _, name := range m.measured {
		for _, l := range m.links {
			if b := m.bound[name][l.number]; b.Err != "" {
				m.found.Add(problem.CodeUnmeasured, name, howto.Step("Check the node's network interfaces"),
					"failed to test link %d: %s", l.number, b.Err)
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
		p.SetMulticastLoss(lossPercent(sender.Multicast[l.number], got.Multicast))
	}
	m.AddPaths(p)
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
