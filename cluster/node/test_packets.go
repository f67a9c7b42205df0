package node

import (
	"context"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strconv"
	"strings"
	"sync"

	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// TestPacket is a UDP packet that one node sends to see whether it reaches another.
type TestPacket struct {
	Link          int
	From, To      string
	Address       string
	Port          int
	OtherPort     int  // a port on which nobody listens, for comparison
	ReachableOnly bool // corosync uses the link's port, so the test shows only whether the address is reached
}

// AnswerKey identifies the packet in the answer of the node that sends it.
func (p TestPacket) AnswerKey() string { return fmt.Sprintf("%d:%s", p.Link, p.To) }

func (n *shellNode) SendTestPackets(ctx context.Context, packets []TestPacket) (map[string]string, error) {
	// Unchecked: the script puts the outcome of each packet into words, also that of a failure.
	var args []string
	for _, packet := range packets {
		args = append(args, packet.AnswerKey(), packet.Address, strconv.Itoa(packet.Port), strconv.Itoa(packet.OtherPort))
	}
	sec, err := readSections(ctx, n, ssh.Command{Script: script.Named("test-packets"), Args: args})
	if err != nil {
		return nil, fmt.Errorf("failed to send test packets to the other nodes: %w", err)
	}
	answers := map[string]string{}
	for key, s := range sec {
		answers[key] = s.Unchecked()
	}
	return answers, nil
}

// CheckConnectivity tests whether the nodes reach each other on every link, on the port that corosync
// will use. It runs before a plan that starts nodes is carried out. facts are those of the
// members and of the new nodes.
//
// The test takes one round trip, and some seconds more if a path is silent. A certain fault
// is an error, a likely one a warning. clusterctl check measures how good a path is.
func (p *Plan) CheckConnectivity(ctx context.Context, facts []*Facts, nodes map[string]Node) problem.Problems {
	conf := p.PlannedConf()
	if conf == nil {
		return nil
	}
	by := map[string][]TestPacket{}
	config := conf.ConfigIn(OldestRelease(facts))
	for _, packet := range plannedPackets(config, facts) {
		by[packet.From] = append(by[packet.From], packet)
	}
	var mu sync.Mutex
	answers := map[TestPacket]string{}
	err := Each(slices.Sorted(maps.Keys(by)), func(name string) error {
		if nodes[name] == nil {
			return nil
		}
		got, err := sendFrom(ctx, nodes[name], config, by[name])
		mu.Lock()
		defer mu.Unlock()
		maps.Copy(answers, got)
		return WrapError(name, err)
	})
	var ps problem.Problems
	for _, failed := range problem.ProblemsOf(err) {
		ps = append(ps, failed.AsNote(untestedPath()))
	}
	return append(ps, lostPackets(answers)...)
}

func untestedPath() problem.Reason {
	return problem.Harmless("the plan waits for the nodes to connect, and is rolled back if they do not")
}

// sendFrom sends the packets of one node, and returns the answers.
//
// A firewall that blocks the spare port of a running member may still allow the link's port, so that is tried next. This is
// done only with knet, which discards stray packets before corosync parses them.
func sendFrom(ctx context.Context, n Node, conf corosyncconf.Config, packets []TestPacket) (map[TestPacket]string, error) {
	got, err := n.SendTestPackets(ctx, packets)
	if err != nil {
		return nil, err
	}

	answers := map[TestPacket]string{}
	var retries []TestPacket
	for _, packet := range packets {
		answer := got[packet.AnswerKey()]
		isBlocked := answer == "rejected" || answer == "no firewall"
		switch {
		case !packet.ReachableOnly || !isBlocked:
			answers[packet] = answer
		case conf.Totem.Transport == "knet":
			packet.Port = LinkPort(conf, packet.Link)
			retries = append(retries, packet)
		default:
			packet.Port = LinkPort(conf, packet.Link)
			answers[packet] = "untested"
		}
	}
	if len(retries) == 0 {
		return answers, nil
	}

	got, err = n.SendTestPackets(ctx, retries)
	if err != nil {
		return answers, err
	}
	for _, packet := range retries {
		answers[packet] = got[packet.AnswerKey()]
	}
	return answers, nil
}

// NewName is the name that the plan gives the cluster; "" if the name does not change.
func (p *Plan) NewName() string {
	if f := p.PlannedConf(); f != nil && f.Config().Totem.ClusterName != p.Cluster {
		return f.Config().Totem.ClusterName
	}
	return ""
}

// plannedPackets returns the packets to and from the nodes that are to be started.
func plannedPackets(conf corosyncconf.Config, facts []*Facts) []TestPacket {
	by := map[string]*Facts{}
	for _, f := range facts {
		by[f.Node] = f
	}
	runs := func(f *Facts) bool { return f.Units["corosync"].Running() && !f.Conf.IsDefault() }
	free := 5412
	for _, l := range conf.Links() {
		if LinkPort(conf, l) == free {
			free--
		}
	}
	var all []TestPacket
	for _, l := range conf.Links() {
		port := LinkPort(conf, l)
		for i, from := range conf.Nodes {
			for j, to := range conf.Nodes {
				if !isPair(i, j, len(conf.Nodes)) {
					continue
				}
				f, t := by[from.Label()], by[to.Label()]
				if f == nil || t == nil || f == t || to.Addrs[l] == "" || runs(f) && runs(t) {
					continue
				}
				packet := TestPacket{Link: l, From: f.Node, To: t.Node, Address: to.Addrs[l], Port: port, OtherPort: free}
				if runs(t) { // corosync would not answer a packet
					packet.Port, packet.ReachableOnly = free, true
				}
				all = append(all, packet)
			}
		}
	}
	return all
}

// isPair reports whether node i of n sends a packet to node j.
//
// Up to 16 nodes all test each other. Of more nodes, each sends to the nodes that are 1, 2,
// 4, ... places after it: nine of 384. A node starts a process for each packet, and a few
// packets are enough to show a firewall or a missing network.
func isPair(i, j, n int) bool {
	const all = 16
	return n <= all || bits.OnesCount(uint((j-i+n)%n)) == 1
}

// lostPackets makes problems of the packets that did not arrive.
func lostPackets(answers map[TestPacket]string) problem.Problems {
	kinds := map[string][]Trouble{}
	asked := slices.Collect(maps.Keys(answers))
	slices.SortFunc(asked, func(a, b TestPacket) int { return strings.Compare(a.From+" "+a.AnswerKey(), b.From+" "+b.AnswerKey()) })
	var links []int
	for _, packet := range asked {
		answer := answers[packet]
		isUnanswered := answer == "silent" || answer == "no port"
		if answer == "there" || packet.ReachableOnly && isUnanswered {
			continue
		}
		links = lists.AppendNew(links, packet.Link)
		key := fmt.Sprintf("%d %s", packet.Link, answer)
		kinds[key] = append(kinds[key], Trouble{From: packet.From, To: packet.To, Port: packet.Port})
	}
	slices.Sort(links)
	var ps problem.Problems
	for _, l := range links {
		note := func(kind string, remedy howto.Remedy, format string) {
			for _, g := range GroupTroubles(kinds[fmt.Sprintf("%d %s", l, kind)]) {
				ps.AddNote(untestedPath(), problem.CodePort, g.Node, remedy, format, l, g.Where)
			}
		}
		port := func(kind string) int {
			if ts := kinds[fmt.Sprintf("%d %s", l, kind)]; len(ts) > 0 {
				return ts[0].Port
			}
			return 0
		}
		refuse := func(kind, remedy, format string) {
			for _, g := range GroupTroubles(kinds[fmt.Sprintf("%d %s", l, kind)]) {
				ps.Add(problem.CodePort, g.Node, howto.Join(howto.Say(remedy), howto.Or("Use --skip-check to skip this test")), format, l, g.Where)
			}
		}
		const allowPort = "Allow UDP port %d in every firewall between the nodes."
		refuse("no neighbour", "Check the cables, the VLANs and the address.",
			"link %d: no connectivity %s: host unreachable (no reply to ARP or neighbor discovery)")
		refuse("no route", "Check the routes and firewalls between the nodes.",
			"link %d: no connectivity %s: no route to host, or rejected by a firewall")
		refuse("rejected", fmt.Sprintf(allowPort, port("rejected")),
			"link %d: no connectivity %s: packets are rejected by a firewall or router")
		note("untested", howto.Step(fmt.Sprintf("Make sure that UDP port %d is allowed", port("untested"))),
			"link %d: cannot test connectivity %s: the port is in use by corosync, and the alternate test port is blocked")
		refuse("no firewall", fmt.Sprintf("Allow outgoing traffic to UDP port %d in the sender's firewall.", port("no firewall")),
			"link %d: the sender's firewall is blocking packets %s")
		refuse("no port", fmt.Sprintf(allowPort, port("no port")),
			"link %d: the corosync UDP port is blocked %s, although another port is reachable")
		note("silent",
			howto.Step("A firewall may be dropping the test packets or their replies. To test the link, run", howto.Tool("check")),
			"link %d: could not confirm connectivity %s")
	}
	return ps
}
