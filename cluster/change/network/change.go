package network

import (
	"bytes"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// Action is what a Change does with the interface.
type Action string

// The actions, as the commands of net are called.
const (
	AddInterface    Action = "add"
	SetInterface    Action = "set"
	RemoveInterface Action = "remove"
)

// Change is the request of net add, net set and net remove. What is not given stays
// as it is, or is as usual for a new interface.
//
// In Network, each node gets the host part of its address on link 0. If Network is an address,
// all nodes get that. With RemoveInterface, only the addresses in Network go. Ports are then
// the interfaces that take the place of the removed one in its bridge or bond.
type Change struct {
	Action  Action
	Name    string   // of the interface. For a new one: vmbrN is a bridge, bondN a bond, X.VID a VLAN, and any other one a NIC
	Nodes   []string // names or node ids; empty: all nodes
	Network netip.Prefix
	Addrs   map[string]netip.Prefix // addresses by node
	Gateway netip.Addr              // the default gateway; no other interface keeps one
	Ports   []string                // of a bridge or a bond; NODE=NAME is for one node, in place of those without a node
	Take    string                  // the interface whose address and gateway the new one takes over
	Under   string                  // the bridge whose port the new one becomes, in place of its ports
	NAT     string                  // the interface by which packets of guests leave with the node's own address
	Routed  string                  // the interface that answers for the guests' addresses
	Mode    string                  // of a bond
	Hash    string                  // of a bond: bond-xmit-hash-policy
	MTU     int                     // also of what the interface is built on, where that has a smaller one
	STP     string                  // of a bridge: on or off
	VLANs   bool                    // the bridge knows VLANs
	Run     []string                // commands with the moment when they run, as "post-up ip route replace ..."
	Confirm time.Duration           // how long a node waits for clusterctl before it returns to its old network
	Stage   bool                    // only write the new file to PendingPath, on top of changes that wait there
	Force   bool                    // accept new errors in the file; the trial and all other refusals stay
}

// leastConfirm is the shortest time that is left for the checks of a new network.
const leastConfirm = 15 * time.Second

func checkConfirm(ps *problem.Problems, confirm time.Duration) {
	if confirm < leastConfirm || confirm > time.Hour {
		ps.Add(problem.CodeBadOption, "", howto.Step("Specify a duration between 15s and 1h"), "--confirm %s is out of range", confirm)
	}
}

// Check returns the errors that the request has whatever the cluster is like.
func (s Change) Check() error {
	var ps problem.Problems
	bad := func(remedy howto.Remedy, format string, args ...any) {
		ps.Add(problem.CodeBadOption, "", remedy, format, args...)
	}
	for _, name := range s.interfaceNames() {
		if err := ifupdown.CheckName(name); err != nil {
			remedy := howto.None
			if strings.Contains(name, ",") && slices.Contains(s.Ports, name) {
				remedy = howto.Step("Repeat the flag for each port, as in --port " + strings.ReplaceAll(name, ",", " --port "))
			}
			bad(remedy, "%v", err)
		}
	}
	if s.Network.IsValid() && len(s.Addrs) > 0 {
		bad(howto.Step("Specify either a network or --address"), "the argument %s cannot be combined with --address", s.Network)
	}
	if s.Take != "" && (s.Network.IsValid() || len(s.Addrs) > 0 || s.Under != "") {
		bad(howto.Step("Omit the address and --under. With --take, the new interface takes over the existing address"),
			"--take %s cannot be combined with an address or with --under", s.Take)
	}
	if s.Action == RemoveInterface && s.Network.IsValid() && len(s.Ports) > 0 {
		bad(howto.Step("Use only one of the two flags"), "--port and --address are mutually exclusive")
	}
	if s.Mode != "" && ifupdown.BondMode(s.Mode) == "" {
		remedy := "Use a Linux bonding mode, such as active-backup or 802.3ad (LACP)."
		if strings.EqualFold(s.Mode, "lacp") {
			remedy = "For LACP, use --mode 802.3ad."
		}
		bad(howto.Say(remedy), "--mode %s: unknown bonding mode", s.Mode)
	}
	if s.MTU != 0 && (s.MTU < 1280 || s.MTU > 65520) {
		bad(howto.Step("Specify an MTU between 1280 and 65520"), "--mtu %d is out of range", s.MTU)
	}
	if s.STP != "" && s.STP != "on" && s.STP != "off" {
		bad(howto.Step("Use --stp on or --stp off"), "--stp %s: invalid value", s.STP)
	}
	checkConfirm(&ps, s.Confirm)
	for _, text := range s.Run {
		if moment, command, _ := strings.Cut(text, " "); !ifupdown.IsCommand(moment) || strings.TrimSpace(command) == "" {
			bad(howto.Step("Specify a hook followed by a command, for example 'post-up ip route replace ...'"),
				"--run %q: invalid value", text)
		}
	}
	if s.Action == AddInterface {
		s.checkKind(&ps, kindOfName(s.Name))
	}
	return ps.Err()
}

// interfaceNames returns all interfaces that the request names.
func (s Change) interfaceNames() []string {
	names := []string{s.Name}
	for _, port := range s.Ports {
		_, name := splitPort(port)
		names = append(names, name)
	}
	return append(names, slices.DeleteFunc([]string{s.Take, s.Under, s.NAT, s.Routed}, func(name string) bool { return name == "" })...)
}

// splitPort splits an element of Change.Ports. nodeName is "" if it is for all nodes.
func splitPort(port string) (nodeName, name string) {
	if nodeName, name, ok := strings.Cut(port, "="); ok {
		return nodeName, name
	}
	return "", port
}

// checkKind refuses settings that an interface of this kind does not have.
func (s Change) checkKind(ps *problem.Problems, kind ifupdown.Kind) {
	if kind != ifupdown.Bond && (s.Mode != "" || s.Hash != "") {
		ps.Add(problem.CodeBadOption, "", howto.Step("Omit these flags, or specify a bond such as bond0"),
			"--mode and --hash only apply to bonds, and %s is not a bond", s.Name)
	}
	if kind != ifupdown.Bridge && (s.STP != "" || s.VLANs) {
		ps.Add(problem.CodeBadOption, "", howto.Step("Omit these flags, or specify a bridge such as vmbr0"),
			"--stp and --vlan-aware only apply to bridges, and %s is not a bridge", s.Name)
	}
	if kind != ifupdown.Bridge && kind != ifupdown.Bond && len(s.Ports) > 0 {
		ps.Add(problem.CodeBadOption, "", howto.Step("Omit --port, or specify a bridge such as vmbr0"),
			"cannot use --port: %s is not a bridge or bond", s.Name)
	}
}

var (
	bridgeName = regexp.MustCompile(`^(vm)?br\d+(v\d+)?$`) // Proxmox VE calls the bridge of VLAN 5 vmbr0v5
	bondName   = regexp.MustCompile(`^bond\d+$`)
)

// kindOfName returns what a new interface is, which its name says.
func kindOfName(name string) ifupdown.Kind {
	switch {
	case bridgeName.MatchString(name):
		return ifupdown.Bridge
	case bondName.MatchString(name):
		return ifupdown.Bond
	case strings.Contains(name, "."):
		return ifupdown.VLAN
	}
	return ifupdown.NIC
}

// PlanChange plans a change of one interface on each node.
func PlanChange(s Change, v *view.View, networks []Host) (*node.Plan, error) {
	named := slices.Sorted(maps.Keys(s.Addrs))
	ports := map[string][]string{} // by node; "": for all others
	for _, port := range s.Ports {
		nodeName, name := splitPort(port)
		if nodeName != "" {
			nodeName = v.Named([]string{nodeName})[0]
			named = append(named, nodeName)
		}
		ports[nodeName] = append(ports[nodeName], name)
	}
	if i := slices.IndexFunc(named, func(name string) bool { return v.FindNode(name) < 0 }); i >= 0 {
		var ps problem.Problems
		advice.RefuseUnknownNode(&ps, v, named[i])
		return nil, ps
	}
	t := task{command: "net " + string(s.Action), nodes: s.Nodes, confirm: s.Confirm, stage: s.Stage, force: s.Force}
	t.byHand = func(c *nodeChange) howto.Remedy { return c.howToAddByHand(s, v) }
	return planNetworks(v, t, networks, func(c *nodeChange) error {
		if c.Pending != nil && !s.Stage {
			return c.refuseForPending()
		}
		own := s
		if own.Ports = ports[c.Node]; own.Ports == nil {
			own.Ports = ports[""]
		}
		if own.Ports == nil && len(ports) > 0 && s.Action == AddInterface {
			return c.refuse(howto.Step("Add --port "+c.Node+"=NAME"), "no port was specified for this node")
		}
		return c.editFile(c.withNamesOfFile(own), v)
	})
}

// File is the request of net apply.
type File struct {
	Nodes   []string       // names or node ids; empty: all nodes, or with File this machine
	File    *ifupdown.File // for one node; nil: what waits in PendingPath on each
	Confirm time.Duration  // how long a node waits for clusterctl before it returns to its old network
	Force   bool           // accept new errors in the file; the trial and all other refusals stay
}

// Check returns the errors that the request has whatever the cluster is like.
func (s File) Check() error {
	var ps problem.Problems
	checkConfirm(&ps, s.Confirm)
	if s.File != nil && len(s.Nodes) > 1 {
		ps.Add(problem.CodeBadOption, "", howto.Step("Specify a single node with --node"),
			"an interfaces file can only be applied to one node")
	}
	return ps.Err()
}

// PlanFile plans to give nodes a whole new file.
func PlanFile(s File, v *view.View, networks []Host) (*node.Plan, error) {
	t := task{command: "net apply", nodes: s.Nodes, confirm: s.Confirm, force: s.Force}
	if s.File != nil && len(s.Nodes) == 0 {
		here := slices.IndexFunc(v.Nodes, func(n view.Node) bool { return n.Local && n.Conf != nil })
		if here < 0 {
			return nil, problem.Refusal(problem.CodeBadOption, "", howto.Step("Use --node to specify which node the file is for"),
				"no node was specified, and this machine is not a cluster node")
		}
		t.nodes = []string{v.Nodes[here].Name}
	}
	return planNetworks(v, t, networks, func(c *nodeChange) error {
		switch {
		case s.File != nil && c.Pending != nil:
			return c.refuseForPending()
		case s.File != nil:
			c.file = s.File.Clone()
		case c.Pending != nil:
			c.file = c.Pending.Clone()
		}
		return c.checkNICs()
	})
}

// task is what is the same for all nodes whose networks a command changes.
type task struct {
	command string        // for the remedies
	nodes   []string      // names or node ids; empty: all nodes
	confirm time.Duration // how long a node waits for clusterctl before it returns to its old network
	stage   bool          // only write the new files to PendingPath
	force   bool          // new errors in the files are accepted

	byHand func(*nodeChange) howto.Remedy // the remedy for a node with another network manager; may be nil
}

// chooseNetworks returns the nodes whose networks a command may change, as yet without a change.
func chooseNetworks(v *view.View, ps *problem.Problems, t task, networks []Host) []*nodeChange {
	planner.CheckReadyIgnoringAddresses(v, ps, false)
	spec := planner.ServiceSpec{Nodes: t.nodes, All: len(t.nodes) == 0}
	var chosen []*nodeChange
	for _, n := range planner.ChooseNodes(spec, ps, v, t.command) {
		switch i := slices.IndexFunc(networks, func(w Host) bool { return w.Node == n.Name }); {
		case n.IsRead() && i >= 0:
			chosen = append(chosen, &nodeChange{Host: &networks[i], view: n})
		case !v.StateOf(n).IsInPartition(): // else CheckReadyIgnoringAddresses has refused
			ps.Add(problem.CodeUnreachable, n.Name, advice.HowToReach(v, n,
				howto.Step("Bring the node back online first, or select the other nodes with --node")),
				"cannot change the network of an unreachable node")
		}
	}
	return chosen
}

// planNetworks plans new networks for nodes. change edits the file of one of them.
func planNetworks(v *view.View, t task, networks []Host, change func(*nodeChange) error) (*node.Plan, error) {
	var ps problem.Problems
	var changes, emptyPending []*nodeChange // emptyPending: nothing is left of the changes that wait there
	for _, c := range chooseNetworks(v, &ps, t, networks) {
		if t.stage && c.Pending != nil {
			c.file = c.Pending.Clone()
		}
		switch found := c.prepare(t, change); {
		case found.Err() != nil:
			ps = append(ps, found...)
		case t.stage && c.Pending != nil && bytes.Equal(c.file.Bytes(), c.Pending.Bytes()): // it waits already
		case !bytes.Equal(c.file.Bytes(), c.File.Bytes()):
			changes = append(changes, c)
			ps = append(ps, found...)
			c.warnOfEffects(&ps)
		case c.Pending != nil:
			emptyPending = append(emptyPending, c)
		}
	}
	checkNewAddresses(&ps, changes, networks)
	warnOfMTUs(&ps, changes, networks)
	p := v.NewPlan()
	forgetFloatingAddresses(p, v, networks)
	p.Quorum = v.UnchangedQuorum(v.Conf.Config())
	if t.stage {
		p.Steps = slices.Concat(planStage(p, changes), planUnstage(emptyPending))
	} else {
		p.Steps = slices.Concat(planUnstage(emptyPending), planTrials(v, &ps, p, changes, t.confirm))
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}
	p.Notes = ps
	if t.force {
		acceptFaults(p)
	}
	return p, nil
}
