package whatif

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// route is a node's connection to the arbiter.
type route struct {
	source  netip.Addr
	arbiter netip.AddrPort
	mac     string // the arbiter's; "" if it is behind a router
}

// readRoutes asks the members how they reach the arbiter. A node without a connection has no route.
func (c *cluster) readRoutes(ctx context.Context, nodes map[string]node.Node) {
	c.routes = map[string]route{}
	if !c.v.HasDevice() {
		return
	}

	command := ssh.Command{Script: script.Named("arbiter-route"), Args: []string{strconv.Itoa(c.conf.Quorum.Device.Port)}}

	// Errors are ignored, because findDeviceVoters reports a missing route where it matters.
	answers, _ := remote.Collect(view.NamesOf(c.members), func(name string) (remote.Sections, error) {
		return remote.Read(ctx, nodes[name], command)
	})
	for name, sec := range answers {
		answer := node.NewReader(sec)
		connection := answer.Text("connection", "ss")
		var neighbours string
		if c.v.IsPVE() { // the arbiter may be a guest
			neighbours = answer.Text("neighbours", "ip neigh")
		}

		r, isFound := parseRoute(connection, neighbours)
		if isFound && answer.Err() == nil {
			c.routes[name] = r
		}
	}
}

// parseRoute reads a line of ss, which ends with both addresses, and the output of ip neigh.
func parseRoute(connection, neighbours string) (r route, isFound bool) {
	var ends []netip.AddrPort
	for word := range strings.FieldsSeq(connection) {
		if end, err := netip.ParseAddrPort(word); err == nil {
			ends = append(ends, netip.AddrPortFrom(end.Addr().Unmap().WithZone(""), end.Port()))
		}
	}
	if len(ends) < 2 {
		return r, false
	}
	r.source = ends[0].Addr()
	r.arbiter = ends[1]

	for line := range strings.Lines(neighbours) {
		words := strings.Fields(line)
		i := slices.Index(words, "lladdr")
		hasMAC := i > 0 && i+1 < len(words)
		if hasMAC && words[0] == r.arbiter.Addr().String() {
			r.mac = words[i+1]
		}
	}
	return r, true
}

// arbiterHome is the member on which the arbiter runs. The zero value means that it runs elsewhere.
type arbiterHome struct {
	node  string
	guest string // "": it runs on the node itself
}

// findArbiterHome searches the members for the arbiter's IP address, and then the guests for its MAC address.
// guests may be nil.
func (c *cluster) findArbiterHome(guests *guest.Site) (home arbiterHome) {
	r := c.bestRoute()

	isArbiter := func(a netip.Prefix) bool { return a.Addr() == r.arbiter.Addr() }
	for _, n := range c.members {
		if n.Facts != nil && slices.ContainsFunc(n.Facts.Addrs, isArbiter) {
			return arbiterHome{node: n.Name}
		}
	}

	if guests != nil && c.v.HasDevice() {
		home.guest, home.node = guests.FindGuest(r.mac, c.conf.Quorum.Device.Host, r.arbiter.Addr())
	}
	return home
}

// bestRoute returns the first route that has the arbiter's MAC address, or else the last route.
// It skips routes to a loopback address, which identifies no machine.
func (c *cluster) bestRoute() route {
	var best route
	for _, n := range c.members {
		r, hasRoute := c.routes[n.Name]
		if !hasRoute || r.arbiter.Addr().IsLoopback() {
			continue
		}

		best = r
		if best.mac != "" {
			break
		}
	}
	return best
}

// describeLoss explains why quorum is lost when the arbiter's home fails.
func (h arbiterHome) describeLoss() string {
	if h.guest == "" {
		return fmt.Sprintf("the arbiter runs on %s and goes down with that node, so no partition keeps quorum", h.node)
	}
	return fmt.Sprintf("the arbiter runs in guest %s on %s and goes down with that node, so no partition keeps quorum", h.guest, h.node)
}

// cutsArbiter reports whether a failure cuts a node's connection to the arbiter.
func (c *cluster) cutsArbiter(f Failure, n *view.Node) bool {
	r, hasRoute := c.routes[n.Name]
	isNamed := f.names(n)

	switch {
	case f.Kind == Arbiter, f.losesNodes() && isNamed:
		return true
	case hasRoute && f.Kind == Link:
		address, _ := view.AddressOnLink(n, *f.Link)
		return address == r.source
	case hasRoute && f.Kind == NIC && isNamed:
		return slices.Equal(n.Facts.NICs[r.source], []string{f.NIC})
	}
	return false
}

// findDeviceVoters returns the nodes on which the quorum device votes after a failure.
// The arbiter chooses at most one group (qnetd-algo-ffsplit.c, qnetd-algo-lms.c).
func (c *cluster) findDeviceVoters(e *risk.Effects, f Failure, groups [][]*view.Node, isArbiterLost bool) []*view.Node {
	device := c.conf.Quorum.Device
	if device == nil {
		return nil
	}
	c.reportMissingRoutes(e, f, groups)

	isLMS := strings.HasSuffix(device.Algorithm, "lms")
	keepsVoteWithoutArbiter := device.Algorithm == "lms" && c.conf.Quorum.WaitForAll // see qdevice-net-algo-lms.c

	var voters []*view.Node
	var contenders []contender
	for _, group := range groups {
		var clients []*view.Node
		for _, n := range lists.Filter(group, c.hasDeviceVote) {
			reachesArbiter := !isArbiterLost && !c.cutsArbiter(f, n)
			if reachesArbiter {
				clients = append(clients, n)
			} else if keepsVoteWithoutArbiter {
				voters = append(voters, n)
			}
		}

		isLargeEnough := isLMS || votequorum.MayWinFFSplit(len(group), len(c.conf.Nodes))
		if len(clients) > 0 && isLargeEnough {
			contenders = append(contenders, contender{members: group, clients: clients})
		}
	}
	if len(contenders) == 0 {
		return voters
	}

	if len(contenders) > 1 && c.usesHeuristics() {
		e.AddUnknown(howto.Step("Review the configured heuristics", howto.Tool("conf", "show")),
			"the quorum device's heuristics decide which partition wins")
	}
	winners := c.chooseContender(e, contenders)
	return append(voters, winners...)
}

// reportMissingRoutes marks the forecast as uncertain where it depends on a route that could not be read.
func (c *cluster) reportMissingRoutes(e *risk.Effects, f Failure, groups [][]*view.Node) {
	needsArbiterHome := f.losesNodes() && slices.ContainsFunc(c.members, c.hasDeviceVote)
	if needsArbiterHome && len(c.routes) == 0 {
		e.AddUnknown(howto.Step("Make sure that the ss and ip commands work on the nodes"),
			"cannot determine whether the arbiter runs on the failed node")
	}

	// In a split, both sides reach the arbiter by definition.
	if len(groups) <= 1 || f.Kind == Split {
		return
	}
	for _, n := range slices.Concat(groups...) {
		_, hasRoute := c.routes[n.Name]
		if !hasRoute && c.hasDeviceVote(n) {
			e.AddUnknown(howto.Step("Make sure that the ss command works on "+n.Name),
				"cannot determine which network %s uses to reach the arbiter", n.Name)
		}
	}
}

func (c *cluster) usesHeuristics() bool {
	mode, _ := c.runtime.CmapValue("quorum.device.heuristics.mode")
	return mode.Text != "" && mode.Text != "off"
}

// contender is a group that may get the vote of the quorum device.
type contender struct {
	members []*view.Node
	clients []*view.Node // those that reach the arbiter
}

// tieBreaker returns the id of the node that wins a tie, and whether the configuration names that id.
// ffsplit chooses the node from the nodelist, and lms from its clients.
func (c *cluster) tieBreaker(contenders []contender) (id string, isNamed bool) {
	var ids []node.ID
	for _, n := range c.conf.Nodes {
		isClient := func(group contender) bool { return findByID(group.clients, fmt.Sprint(n.ID)) != nil }
		if c.conf.Quorum.Device.Algorithm != "lms" || slices.ContainsFunc(contenders, isClient) {
			ids = append(ids, n.ID)
		}
	}

	setting := c.conf.Quorum.Device.TieBreaker
	switch {
	case len(ids) > 0 && (setting == "" || setting == "lowest"):
		return fmt.Sprint(slices.Min(ids)), false
	case len(ids) > 0 && setting == "highest":
		return fmt.Sprint(slices.Max(ids)), false
	default:
		return setting, true
	}
}

func findByID(nodes []*view.Node, id string) *view.Node {
	for _, n := range nodes {
		if fmt.Sprint(n.Conf.ID) == id {
			return n
		}
	}
	return nil
}

// chooseContender returns the clients of the group that has most of them. Among equals, tie_breaker decides.
func (c *cluster) chooseContender(e *risk.Effects, contenders []contender) []*view.Node {
	most := 0
	for _, group := range contenders {
		most = max(most, len(group.clients))
	}
	largest := lists.Filter(contenders, func(group contender) bool { return len(group.clients) >= most })
	if len(largest) == 1 {
		return largest[0].clients
	}

	id, isNamed := c.tieBreaker(contenders)
	for _, group := range largest {
		winner := findByID(group.members, id)
		if winner == nil {
			continue
		}

		// qnetd-algo-lms.c compares a configured id only with the node that is asking.
		favoursOnlyWinner := isNamed && c.conf.Quorum.Device.Algorithm == "lms"
		if favoursOnlyWinner && len(group.members) > 1 {
			e.AddHarm(howto.Step("Set quorum.device.net.tie_breaker to lowest or highest"),
				"tie_breaker is set to a node id and the algorithm is lms, so only %s gets the arbiter's vote; "+
					"the rest of its partition loses quorum",
				winner.Name)
			return []*view.Node{winner}
		}
		return group.clients
	}

	e.AddUnknown(howto.Step("Set quorum.device.net.tie_breaker to a node that is running"),
		"the largest partitions are the same size, and none of them contains the tie-breaker node")
	return nil
}

func (c *cluster) hasDeviceVote(n *view.Node) bool {
	status := c.runtime.Quorum
	status.NodeID = n.Conf.ID
	return node.HasDeviceVote(status)
}

// timeToMissArbiter returns the average time until a lost connection to the arbiter is noticed.
// The arbiter drops a node 1.5 heartbeats after its last message. A node notices the loss only when an echo request
// is still unanswered at the time of the next one.
func (c *cluster) timeToMissArbiter(f Failure) time.Duration {
	const defaultTimeout = 10000
	value, _ := c.runtime.CmapValue("quorum.device.timeout")
	timeout, _ := strconv.Atoi(value.Text)
	heartbeat := time.Duration(cmp.Or(timeout, defaultTimeout)) * time.Millisecond * 8 / 10

	if f.losesNodes() {
		return heartbeat
	}
	return heartbeat * 3 / 2
}
