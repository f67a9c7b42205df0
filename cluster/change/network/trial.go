package network

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// planTrials returns the steps in which the nodes try their new networks and keep them.
func planTrials(v *view.View, ps *problem.Problems, p *node.Plan, changes []*nodeChange, confirm time.Duration) []node.Step {
	links := v.ConnectedLinks(v.RunningMembers(nil))
	atRisk := checkDisconnections(v, ps, p, changes, links)
	steps, startHA := outofservice.HAAround(v, atRisk)
	steps = append(outofservice.TaskSteps(v, risk.Stop{Purpose: risk.Disconnect, Nodes: atRisk}), steps...)
	setAside, drop := planSettingAside(ps, changes)
	steps = append(steps, setAside...)
	var earlier []*nodeChange
	for i, group := range groupChanges(changes) {
		var trials []op.Trial
		for _, c := range group {
			trials = append(trials, c.planTrial(p, confirm, earlier))
			earlier = append(earlier, c)
		}
		var checks []op.Op
		if len(group[0].touched) > 0 && slices.Contains(atRisk, group[0].Node) {
			checks = ha.WatchdogCheckOps(v)
		}
		try, keep := trialSteps(v, i+1, trials, confirm, checks...)
		phase := "reconfigure the network on " + problem.NamesOrCount(try.Do.Nodes)
		var stop, start []node.Step
		if c := group[0]; len(c.touched) > 0 { // then it is the only one
			try.Do.Carry = c.linksThatStay(links)
			if slices.Contains(atRisk, c.Node) {
				cut := risk.Stop{Purpose: risk.Disconnect, Nodes: []string{c.Node}}
				around := outofservice.For(v, outofservice.Request{Stop: cut, ID: strconv.Itoa(i + 1), IsTurn: true})
				stop, start = slices.Concat(around.LateTasks, around.StopHAAgain, around.StopPacemaker), around.StartServices
				steady := steadyAfterInterruption(v, *try.Do.Postcondition)
				keep.Do.Postcondition, try.Undo[0].Postcondition = steady, steady
			}
			if c.movesTo.IsValid() {
				keep.What = fmt.Sprintf("reconnect to %s at %s and confirm the new network configuration", c.Node, c.movesTo)
				phase = fmt.Sprintf("reconfigure the network on %s and reconnect at %s", c.Node, c.movesTo)
			}
		}
		phase = fmt.Sprintf("%s (the change is rolled back if a node is unreachable for %s)", phase, confirm)
		turn := slices.Concat(stop, view.InPhase(phase, try, keep), start)
		if len(group) == 1 {
			turn = view.InTurn(len(earlier), len(changes), turn...)
		}
		steps = append(steps, turn...)
	}
	steps = append(steps, startHA...)
	if len(atRisk) > 0 {
		steps = append(steps, outofservice.CompareSteps(v)...)
	}
	return append(steps, drop...)
}

// mtuRecoveryTime is how long knet can take to measure the MTU of a link again, with a token timeout of 10 s.
const mtuRecoveryTime = 30 * time.Second

// steadyAfterInterruption returns post for as long as corosync needs to notice a broken ring. If the interruption spoils a
// measurement of the MTU, knet sends no data over the link until another one succeeds, but still calls the link connected.
func steadyAfterInterruption(v *view.View, post node.Postcondition) *node.Postcondition {
	post.Steady = view.TimeoutsOf(v.Conf, v.Release()).Failover()
	post.Deadline = mtuRecoveryTime + view.FormTime(len(v.Nodes))
	return &post
}

// forgetFloatingAddresses leaves in the plan's baselines the addresses that a rollback has to restore:
// those of corosync, of the login and of the interfaces file. Others come and go by themselves, as
// those of Pacemaker, of keepalived and temporary ones of IPv6 do.
func forgetFloatingAddresses(p *node.Plan, v *view.View, networks []Host) {
	for _, n := range networks {
		baseline := p.Seen[n.Node].Baseline
		if baseline == nil {
			continue
		}
		isFixed := n.configuredAddresses()
		isFixed[n.Login.Unmap().WithZone("")] = true
		member := v.Node(n.Node)
		for link := range member.Conf.Addrs {
			if a, isKnown := view.AddressOnLink(member, link); isKnown {
				isFixed[a] = true
			}
		}
		baseline.Addrs = slices.DeleteFunc(baseline.Addrs, func(a netip.Addr) bool { return !isFixed[a] })
	}
}

// configuredAddresses returns the addresses in the node's interfaces file, and in the files that it names.
func (n *Host) configuredAddresses() map[netip.Addr]bool {
	var all []ifupdown.Interface
	if n.File != nil && len(n.Programs) > 0 {
		all = n.File.Read(n.Programs[0]).Interfaces()
	}
	if n.survey.WithSources != nil {
		all = append(all, n.survey.WithSources.Interfaces()...)
	}
	addresses := map[netip.Addr]bool{}
	for _, i := range all {
		for _, p := range i.Addresses {
			addresses[p.Addr()] = true
		}
	}
	return addresses
}

// groupChanges returns the nodes that try their networks at the same time, in their order. First
// come all on which nothing that is in use changes. Then one follows the other. This machine comes
// last, since it has to reach the others.
func groupChanges(changes []*nodeChange) [][]*nodeChange {
	var together []*nodeChange
	var single, local [][]*nodeChange
	for _, c := range changes {
		switch {
		case len(c.touched) == 0:
			together = append(together, c)
		case c.view.Local:
			local = append(local, []*nodeChange{c})
		default:
			single = append(single, []*nodeChange{c})
		}
	}
	if len(together) > 0 {
		single = slices.Insert(single, 0, together)
	}
	return append(single, local...)
}

// checkDisconnections returns the nodes that may be without quorum for a moment. It refuses if
// something would fence them that cannot be stopped before. It notes the votes that are left.
// links are those that connect all members.
func checkDisconnections(v *view.View, ps *problem.Problems, p *node.Plan, changes []*nodeChange, links []int) (atRisk []string) {
	conf := v.EffectiveConfig()
	model := v.QuorumModel()
	members, isAllAtRisk := v.RunningMembers(nil), false
	for _, c := range changes {
		switch {
		case !view.IsActive(c.view) || !slices.ContainsFunc(conf.Links(), c.isLinkInterrupted):
			continue
		case conf.Totem.Transport != "knet":
			remedy := howto.Join(howto.Step("Stop the cluster services on the node first", howto.Tool("stop", c.Node)),
				howto.Step("Then repeat the change with --node "+c.Node+", and start the services again"))
			ps.Add(problem.CodeNetwork, c.Node, remedy,
				"corosync uses this interface, and the %s transport cannot recover if an interface goes down", conf.Totem.Transport)
			continue
		case len(c.linksThatStay(links)) > 0:
			continue
		}
		atRisk = append(atRisk, c.Node)
		left := model.TallyWithout(node.MemberNames(members), []string{c.Node})
		view.NoteLowest(p, left)
		if !left.Quorate {
			isAllAtRisk = true
		}
		if !left.Quorate && len(members) > 1 {
			ps.AddHarm(problem.Outage, problem.CodeQuorum, []string{c.Node}, c.Node,
				howto.Step("Add a second link first, or make the change during a maintenance window"),
				"corosync has no other link on this node, so all nodes will lose quorum if the interruption exceeds the token timeout")
		}
	}
	for _, name := range atRisk {
		p.Stops = append(p.Stops, risk.Stop{Purpose: risk.Disconnect, Nodes: []string{name}})
	}
	if isAllAtRisk {
		atRisk = node.MemberNames(members)
	}
	for _, name := range atRisk {
		verdict.Check(ps, v, risk.Stop{Purpose: risk.Disconnect, Nodes: []string{name}, IsWholeCluster: isAllAtRisk})
	}
	return atRisk
}

// newTrial adds a node's new file to the plan. base is the hash of the old one, or Absent.
func newTrial(p *node.Plan, nodeName, path, base string, old, text []byte, confirm time.Duration) op.Trial {
	p.Diff += corosyncconf.UnifiedDiff(nodeName+":"+path, nodeName+":"+path, old, text)
	return op.Trial{Node: nodeName, Path: path, Old: base, New: p.AddBlob(text), Timeout: confirm}
}

// trialSteps returns the two steps of nodes that try their networks at the same time. checks come before the trial.
func trialSteps(v *view.View, number int, trials []op.Trial, confirm time.Duration, checks ...op.Op) (tryStep, keepStep node.Step) {
	var nodes []string
	var try, keep, back []op.Op
	for _, t := range trials {
		nodes = append(nodes, t.Node)
		try, keep, back = append(try, t.Try()), append(keep, t.Keep()), append(back, t.Revert())
	}
	members := v.RunningMembers(nil)
	post := &node.Postcondition{
		Members: members, Quorate: true, Links: v.ConnectedLinks(members), Device: v.HasDeviceVotes(), Deadline: confirm - leastConfirm/2,
	}
	return node.Step{
		ID: fmt.Sprintf("try-%d", number), Class: node.ClassSwitch,
		What: fmt.Sprintf("apply the new network configuration on %s (rolls back unless confirmed within %s)",
			problem.NamesOrCount(nodes), confirm),
		Do: node.Act{Nodes: nodes, Ops: append(checks, try...), Postcondition: post}, Undo: []node.Act{{Nodes: nodes, Ops: back}},
	}, node.Step{
		ID: fmt.Sprintf("keep-%d", number), Class: node.ClassSwitch,
		What: fmt.Sprintf("reconnect to %s and confirm the new network configuration", problem.NamesOrCount(nodes)),
		Do:   node.Act{Nodes: nodes, Ops: keep},
	}
}

// planTrial adds the node's new interfaces file to the plan. earlier are the nodes that have their
// new networks when this one keeps its own.
func (c *nodeChange) planTrial(p *node.Plan, confirm time.Duration, earlier []*nodeChange) op.Trial {
	t := newTrial(p, c.Node, node.InterfacesPath, node.Hash(c.File.Bytes()), c.File.Bytes(), c.file.Bytes(), confirm)
	// An alias is only another address of its NIC, and an alternative name may be too long for a plan.
	hasOddName := slices.ContainsFunc(c.changed, func(name string) bool { return ifupdown.CheckName(name) != nil })
	switch {
	case c.Programs[0] == ifupdown.Ifupdown:
		t.Interfaces = c.switchedInterfaces()
		t.RevertInterfaces = t.Interfaces
	case len(c.touched) == 0 && !c.hasRemoval && !hasOddName:
		t.Interfaces = c.changed // the others need not be set up again
	}
	if c.movesTo.IsValid() {
		t.MovesSSH = true
		p.Nodes[slices.Index(p.NodeNames(), c.Node)].MovesTo = c.movesTo
	}
	t.Conditions = slices.Concat(c.describePlanned(), c.describeDropped(), c.describeNeighbours(earlier), c.describeVLANs())
	return t
}

// describePlanned returns what the node must have before the new network is kept.
func (c *nodeChange) describePlanned() []op.Condition {
	var conditions []op.Condition
	was, is := c.read(c.File), c.read(c.file)
	for _, name := range c.changed {
		i := is.Interface(name)
		if i == nil || !i.Auto {
			continue
		}
		device := c.deviceName(name)
		for _, p := range globalAddresses(i) {
			conditions = append(conditions, op.HasAddress(device, p))
		}
		for _, port := range i.Ports {
			if c.FindDevice(port) != nil || is.Interface(port) != nil { // else it is a pattern
				conditions = append(conditions, op.HasPort(device, c.deviceName(port)))
			}
		}
		if i.MTU() > 0 {
			conditions = append(conditions, op.HasMTU(device, i.MTU()))
		}
		if mac := fixedMAC(i); mac != "" && mac != fixedMAC(was.Interface(name)) {
			conditions = append(conditions, op.HasMAC(device, mac))
		}
		for _, g := range i.Gateways {
			conditions = append(conditions, op.HasGateway(device, g))
		}
	}
	return conditions
}

// fixedMAC returns the MAC address that the file gives an interface, as Linux prints it; "" if there is none.
func fixedMAC(i *ifupdown.Interface) string {
	if i == nil {
		return ""
	}
	mac, _ := net.ParseMAC(strings.TrimSpace(strings.TrimPrefix(i.Value("hwaddress"), "ether")))
	return mac.String()
}

// vlanNumber matches the names that say which VLAN an interface is: eno1.5 and vlan5.
var vlanNumber = regexp.MustCompile(`(?:\.|^vlan)(\d+)$`)

// describeVLANs returns a condition for each VLAN that the node begins to use.
func (c *nodeChange) describeVLANs() []op.Condition {
	var conditions []op.Condition
	was, is := c.read(c.File), c.read(c.file)
	for _, changed := range c.changed {
		i, old := is.Interface(changed), was.Interface(changed)
		if i == nil || old != nil && slices.Equal(old.Addresses, i.Addresses) && slices.Equal(old.Ports, i.Ports) {
			continue
		}
		for _, name := range append([]string{changed}, i.NamedPorts()...) {
			id := ""
			if match := vlanNumber.FindStringSubmatch(name); match != nil {
				id = match[1]
			}
			if vlan := is.Interface(name); vlan != nil {
				id = cmp.Or(vlan.Value("vlan-id"), id)
			}
			uses := op.UsesVLAN(op.VLAN{Device: name, ID: id})
			_, err := strconv.ParseUint(id, 10, 12)
			if err == nil && ifupdown.CheckName(name) == nil && !slices.Contains(conditions, uses) {
				conditions = append(conditions, uses)
			}
		}
	}
	return conditions
}

// describeDropped returns a condition for each address that an interface must no longer have.
func (c *nodeChange) describeDropped() []op.Condition {
	var conditions []op.Condition
	planned := map[deviceAddress]bool{}
	for _, i := range c.read(c.file).Interfaces() {
		for _, p := range i.Addresses {
			planned[deviceAddress{p, c.deviceName(i.Name)}] = true
		}
	}
	for _, old := range c.read(c.File).Interfaces() {
		for _, p := range old.Addresses {
			if device := c.deviceName(old.Name); !planned[deviceAddress{p, device}] {
				conditions = append(conditions, op.LacksAddress(device, p))
			}
		}
	}
	return conditions
}

// describeNeighbours returns a condition for each new network of the node that an earlier node
// has got too. That node's address must answer.
func (c *nodeChange) describeNeighbours(earlier []*nodeChange) []op.Condition {
	var conditions []op.Condition
	for _, own := range c.gained {
		for _, other := range slices.Backward(earlier) {
			if i := slices.IndexFunc(other.gained, func(a deviceAddress) bool { return a.Masked() == own.Masked() }); i >= 0 {
				conditions = append(conditions, op.ReachesNeighbour(own.device, other.gained[i].Addr()))
				break
			}
		}
	}
	return conditions
}
