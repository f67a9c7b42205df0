package netcheck

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"clusterctl/cluster/assess/splitbrain"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/quorum"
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

	Impact []status.Impact `json:"impact,omitempty"` // what is down for a client of the cluster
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

// SetMulticastLoss records how many percent of the multicast were lost on a path.
func (p *Path) SetMulticastLoss(loss float64) {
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
	cluster   *view.View // nil: the nodes are no cluster yet
	names     []string   // the nodes that answered
	facts     map[string]*node.Facts
	surveys   map[string]*Survey
	links     []checkLink
	transport string
	named     bool                 // some link address is given as a name
	device    *corosyncconf.Device // nil: there is no quorum device

	// connected reports whether corosync on one node sees another one on a link.
	connected func(link int, from, to string) bool

	impact  []status.Impact
	paths   []Path
	arbiter []ArbiterPath
	found   problem.Findings
}

// checkLink is a link to be measured.
type checkLink struct {
	number, port int
	nodeCount    int                   // including the nodes that did not answer
	addrs        map[string]netip.Addr // by node
	group        netip.Addr            // the multicast group; the zero Addr: the link has none
}

// Check returns the errors that the request has whatever the nodes are like.
func (s Spec) Check() problem.Problems {
	var ps problem.Problems
	if len(s.Nodes) == 0 && (len(s.Links) > 0 || s.Transport != "") {
		ps.Add(problem.CodeBadOption, "", howto.Step("Specify the nodes to check, or omit these flags to check the existing cluster"),
			"--link and --transport only apply to nodes that are not yet in a cluster")
	}
	switch {
	case s.Quick && s.Duration != 0:
		ps.Add(problem.CodeBadOption, "", howto.Step("Use only one of the two flags"), "--quick and --duration are mutually exclusive")
	case s.Duration != 0 && s.Duration < time.Second:
		ps.Add(problem.CodeBadOption, "", howto.Step("Specify at least one second, for example 10m"),
			"--duration %s is too short", s.Duration)
	}
	if !slices.Contains([]string{"", "knet", "udpu", "udp"}, s.Transport) {
		ps.Add(problem.CodeBadOption, "", howto.Step("Use knet, udpu or udp"), "--transport %s: unknown transport", s.Transport)
	}
	return ps
}

// Founding is the cluster that create would make of some machines.
type Founding struct {
	Nodes     []corosyncconf.Node
	Transport string
	HasNames  bool             // some link address is given as a name
	Problems  problem.Problems // what create would refuse, or warn of
}

// AddSurvey records the survey of a node.
func (c *Check) AddSurvey(name string, s *Survey) { c.surveys[name] = s }

// AddPaths records measured paths.
func (c *Check) AddPaths(paths ...Path) { c.paths = append(c.paths, paths...) }

// OfNodes begins a check of nodes whose facts are known. The facts are in the order of
// s.Nodes. unreached has the problems of the nodes that did not answer, or could not be named.
func OfNodes(s Spec, facts []*node.Facts, founding Founding, unreached problem.Problems) *Check {
	c := newCheck(s, facts)
	c.found.Problems = unreached
	c.transport = founding.Transport
	c.named = founding.HasNames
	for _, p := range founding.Problems {
		if p.Code == problem.CodeHostname && unreached.Mentions(p.Node) { // it was given by address, and its name is refused already
			continue
		}
		isSetAside := p.Code == problem.CodeOtherCluster || p.Code == problem.CodeKeyExists // create does that with old files
		isMeasured := p.Code == problem.CodeMTU                                             // the check reports it later
		if p.Severity() == problem.Error || !isSetAside && !isMeasured {
			c.found.Append(p)
		}
	}
	c.addLinks(corosyncconf.Config{Nodes: founding.Nodes}, func(n corosyncconf.Node) string { return n.Name })
	return c
}

// OfCluster begins a check of the cluster's own nodes and links.
func OfCluster(s Spec, v *view.View) *Check {
	c := newCheck(s, v.ReachedFacts())
	c.cluster = v
	c.found.Problems = append(splitbrain.Find(v), c.found.Problems...)
	conf := v.EffectiveConfig()
	c.transport, c.device = conf.Totem.Transport, conf.Quorum.Device
	for _, n := range v.Nodes {
		switch {
		case n.Facts == nil:
			c.found.Append(problem.OfNode(n.Name, n.Err))
		case n.Conf != nil && n.Conf.Name != "":
			switch {
			case node.SameLabel(n.Facts.Hostname, n.Conf.Name), v.NamesAreAliases(): // corosync needs no more than an equal first label
			case view.IsActive(&n) && n.Facts.PVE == nil: // it may have been added with name=
				c.found.Warn(problem.CodeHostname, n.Name, howto.None,
					"the node name does not match the machine's host name %s", n.Facts.Hostname)
			default:
				machine.RefuseOtherName(&c.found.Problems, n.Facts, n.Conf.Name)
			}
			machine.CheckMachine(&c.found.Problems, n.Facts, n.Conf.Name)
		default:
			machine.CheckMachine(&c.found.Problems, n.Facts, n.Facts.Hostname)
		}
	}
	machine.CheckSideBySide(&c.found.Problems, v.ReachedFacts())
	labels := map[int]string{}
	for _, n := range v.Nodes {
		if n.Conf != nil {
			labels[n.Conf.Index] = n.Name
		}
	}
	c.addLinks(conf, func(n corosyncconf.Node) string { return labels[n.Index] })
	status := status.New(v)
	c.impact = status.Impact
	c.connected = func(link int, from, to string) bool {
		for _, n := range status.Nodes {
			for _, l := range n.Links {
				if n.Name == from && l.Number == link {
					return l.Peers[to] == quorum.Connected.String()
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
	all := c.allFacts()
	for _, number := range conf.Links() {
		conf.Totem.Transport = c.transport
		l := checkLink{number: number, nodeCount: len(conf.Nodes), addrs: map[string]netip.Addr{}}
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
				if a, ok = machine.ResolveAddress(&c.found.Problems, f.Node, n.Addrs[number], number, f, []*node.Facts{f}); !ok {
					continue
				}
			}
			if !node.HasAddress(f, a) {
				if !c.found.Mentions(f.Node) {
					remedy := howto.Join(howto.Step("Configure that address on the node"),
						howto.Or(fmt.Sprintf("Alternatively, change the link address (the node has %s)", machine.UsableAddresses(f)),
							howto.Tool("link", "set", strconv.Itoa(number), "--address", f.Node+"=ADDR")))
					c.found.Add(problem.CodeAddress, f.Node, remedy,
						"link %d: the node does not have the address %s%s", number, a, machine.WhoHasAddress(a, f, all))
				}
				continue
			}
			if other := machine.WhoHasAddress(a, f, all); other != "" {
				c.found.Add(problem.CodeAddress, f.Node, howto.Step("Assign a unique address to each node"),
					"link %d: duplicate address: this node also has %s%s", number, a, other)
			}
			l.addrs[f.Node] = a
			if c.transport == "udp" {
				l.group = conf.MulticastGroup(number, a) // before the cluster has a name, any group will do
			}
		}
		c.links = append(c.links, l)
	}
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
