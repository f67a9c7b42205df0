package clustertest

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/format/csync2"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/corosyncconf"
	"clusterctl/quorum"
	"clusterctl/test/sim"
	"clusterctl/test/styles"
)

// A Situation is a kind of cluster with at most one fault, as n1 shows it.
type Situation struct {
	Name      string
	IsHealthy bool
	World     *World
	View      *view.View
	Spares    []*node.Facts // of two machines outside the cluster
	OddSpares []OddSpare    // only in some healthy clusters
}

// An OddSpare is the first spare machine with a fault.
type OddSpare struct {
	Name  string
	Facts *node.Facts
}

// Situations returns the first kind of cluster with every fault, and the others with the main faults and a share of the rest.
func Situations(t *testing.T) iter.Seq[Situation] {
	const share = 5
	return func(yield func(Situation) bool) {
		for k, kind := range clusterKinds(t) {
			faults := slices.Concat(mainFaults(), kind.faults)
			for i, f := range slices.Concat(fileFaults(t), machineFaults(t)) {
				if k == 0 || (k+i)%share == 0 {
					faults = append(faults, f)
				}
			}
			if kind.isAlone {
				faults = faults[:2]
			}
			for _, f := range faults {
				if !yield(newSituation(t, kind, f)) {
					return
				}
			}
		}
	}
}

func newSituation(t *testing.T, kind clusterKind, f fault) Situation {
	w := kind.form()
	w.Trouble = nil
	w.Settle()
	all := w.Machines()
	members, spares := all[:len(all)-2], all[len(all)-2:]
	first, end := len(members)-1, len(members)
	switch f.hits {
	case firstNode:
		first, end = 0, 1
	case otherNodes:
		first = 1
	case allNodes:
		first = 0
	case spareMachine:
		first, end = end, end+1
	}

	if f.happen != nil {
		for _, m := range all[first:end] {
			f.happen(w, m)
		}
		w.Settle()
	}
	s := Situation{Name: kind.name + ", " + f.name, IsHealthy: f.happen == nil && f.show == nil, World: w}
	seeds := []node.PlanNode{{Name: "n1", Addresses: []string{"n1"}}}
	if f.hits == spareMachine {
		seeds = append(seeds, node.PlanNode{Name: spares[0].Name(), Addresses: []string{spares[0].Name()}})
	}
	v, nodes, err := (&connect.Connector{Connect: w.Admin.Connect}).ReadCluster(t.Context(), seeds)
	if err != nil {
		t.Fatalf("%s: %v", s.Name, err)
	}
	connect.CloseAll(nodes)
	s.View = v
	showPacemaker(s.View)
	showUsedAddresses(w, s.View)
	if f.show != nil {
		for _, n := range s.View.Nodes[first:end] {
			f.show(n.Facts)
		}
	}
	s.Spares = []*node.Facts{spares[0].Facts(), spares[1].Facts()}
	if s.IsHealthy && kind.hasOddSpares {
		s.OddSpares = oddSpares(t, spares[0], s.View)
	}
	return s
}

func oddSpares(t *testing.T, m *sim.Machine, v *view.View) []OddSpare {
	var all []OddSpare
	for _, f := range append(machineFaults(t),
		inFacts("another cluster's file", spareMachine, Carrying(OtherConf)),
		inFacts("this cluster's file", spareMachine, Carrying(string(v.Conf.Bytes()))),
		inFacts("an invalid file", spareMachine, Carrying("totem {\n")),
		inFacts("a key", spareMachine, func(f *node.Facts) { f.Key = node.FileState{Exists: true, Hash: node.Hash(NewKey)} }),
		inFacts("no pmxcfs", spareMachine, func(f *node.Facts) { f.PVE = &node.PVE{} }),
		inFacts("enabled", spareMachine, unitIs("corosync", node.Unit{Loaded: true, Enabled: true})),
		inFacts("a clone", spareMachine, func(f *node.Facts) { f.Machine = v.Nodes[0].Facts.Machine }),
		inFacts("a quorum device", spareMachine, unitIs("corosync-qdevice", node.Unit{Loaded: true, Enabled: true})),
	) {
		if f.show != nil {
			facts := m.Facts()
			f.show(facts)
			all = append(all, OddSpare{f.name, facts})
		}
	}
	return all
}

// showPacemaker adds what Pacemaker would report, where it runs.
func showPacemaker(v *view.View) {
	state := &crm.State{}
	for _, n := range v.Nodes {
		if n.Conf == nil {
			continue
		}
		runs := n.Facts != nil && n.Facts.Units["pacemaker"].Running()
		state.Nodes = append(state.Nodes, crm.Node{Name: n.Name, ID: fmt.Sprint(n.Conf.ID), Online: runs})
		if runs {
			state.DC = n.Name
			n.Facts.Pacemaker = state
		}
	}
}

// showUsedAddresses adds the addresses that corosync has found for the names on link 0.
func showUsedAddresses(w *World, v *view.View) {
	for _, n := range v.Nodes {
		if n.Conf == nil || view.IsIP(n.Conf.Addrs[0]) {
			continue
		}
		used := quorum.Value{Type: "str", Text: fmt.Sprintf("r(0) ip(%s) ", w.Machines()[n.Conf.Index].Facts().Addrs[1].Addr())}
		for _, f := range v.ReachedFacts() {
			if f.Runtime != nil {
				f.Runtime.Cmap = maps.Clone(f.Runtime.Cmap)
				f.Runtime.Cmap[fmt.Sprintf("runtime.members.%d.ip", n.Conf.ID)] = used
			}
		}
	}
}

type clusterKind struct {
	name   string
	form   func() *World // the last two machines are no members
	faults []fault       // those that only this kind can have

	hasOddSpares bool
	isAlone      bool // most faults need a second node
}

func clusterKinds(t *testing.T) []clusterKind {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	plain := func(members int, settings ...string) func() *World {
		return func() *World { return Running(t, members, members+2, Setting(settings...)) }
	}
	withDevice := func(members int, algorithm string) func() *World {
		return func() *World {
			w := plain(members)()
			w.Trouble = nil
			must(w.Device(algorithm, NodeNames(1, members)...))
			return w
		}
	}
	inStyle := func(traits ...styles.Trait) func() *World {
		return func() *World {
			w := NewWorld(FiveNames...)
			must(w.FormInStyle(traits, 3))
			return w
		}
	}
	withHA := func() *World {
		w := WithPVE(t, 3, 5)
		for _, m := range w.Machines()[:3] {
			m.Guard()
		}
		return w
	}
	corosync2 := func() *World {
		w := NewWorld(FiveNames...).Install(node.Version{Major: 2, Minor: 4, Patch: 6})
		spec := Request("n1", "n2", "n3")
		spec.Transport, spec.Links = "", spec.Links[:1]
		must(w.Form(string(NewConf(t, PlanOf(t, spec, Corosync2())).Bytes()), string(Key), "n1", "n2", "n3"))
		return w
	}
	withParkedNode := func() *World {
		w := plain(3)()
		p, err := w.PlanAdd(t, "n4")
		w.MustRun(t, p, err)
		must(w.Admin.Run(t.Context(), sim.Park("n4")))
		return w
	}

	return []clusterKind{
		{name: "three nodes", form: plain(3), hasOddSpares: true},
		{name: "two nodes", form: plain(2)},
		{name: "tie breaker", form: plain(4, "quorum.auto_tie_breaker=1")},
		{name: "two with a tie breaker", form: plain(2, "quorum.two_node=", "quorum.auto_tie_breaker=1")},
		{name: "last man standing", form: plain(4, "quorum.last_man_standing=1", "quorum.wait_for_all=1")},
		{name: "unequal votes", form: plain(3, "nodelist.node[n1].quorum_votes=2", "nodelist.node[n2].quorum_votes=0")},
		{name: "one link", form: func() *World { return Running(t, 3, 5, OneLink) }},
		{name: "parked node", form: withParkedNode, hasOddSpares: true},
		{name: "ffsplit", form: withDevice(2, "ffsplit"), faults: deviceFaults()},
		{name: "lms", form: withDevice(3, "lms"), faults: deviceFaults()},
		{name: "Pacemaker", form: func() *World { return WithPacemaker(t, 3, 5) }, faults: pacemakerFaults()},
		{name: "Pacemaker on two", form: func() *World { return WithPacemaker(t, 2, 4) }, faults: pacemakerFaults()},
		{name: "Proxmox VE with HA", form: withHA, hasOddSpares: true, faults: pveFaults()},
		{name: "Proxmox VE on two", form: func() *World { return WithPVE(t, 2, 4) }, faults: pveFaults()},
		{name: "corosync 2", form: corosync2},
		{name: "no ids", form: inStyle(styles.NoNames, styles.NoIDs, styles.RingAddresses, styles.NoVersion, styles.Unicast, styles.NoKey)},
		{name: "ring names", form: inStyle(styles.QualifiedNames, styles.SmallIDs, styles.RingNames, styles.NoVersion, styles.Knet, styles.KeyFile), faults: nameFaults()},
		{name: "only ring names", form: inStyle(styles.NoNames, styles.LargeIDs, styles.RingNames, styles.Version, styles.Multicast, styles.NoKey, styles.OwnFiles), faults: nameFaults()},
		{name: "one node", form: plain(1), isAlone: true},
	}
}

// Setting returns an edit that applies settings of the form PATH=VALUE. An empty value removes the key.
func Setting(settings ...string) func(*corosyncconf.File) error {
	return func(f *corosyncconf.File) error {
		for _, setting := range settings {
			name, value, _ := strings.Cut(setting, "=")
			path, err := corosyncconf.ParsePath(name)
			switch {
			case err != nil:
			case value == "":
				_, err = f.Unset(path)
			default:
				err = f.Set(path, value)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
}

type victims int

const (
	lastNode victims = iota
	firstNode
	otherNodes // all but the first
	allNodes
	spareMachine // the admin has named it too
)

type fault struct {
	name   string
	hits   victims
	happen func(*World, *sim.Machine)
	show   func(*node.Facts) // for a fault that the simulator lacks
}

func onMachines(name string, hits victims, events ...func(*World, *sim.Machine)) fault {
	return fault{name: name, hits: hits, happen: func(w *World, m *sim.Machine) {
		for _, happen := range events {
			happen(w, m)
		}
	}}
}

func inFacts(name string, hits victims, show func(*node.Facts)) fault {
	return fault{name: name, hits: hits, show: show}
}

func stopCorosync(_ *World, m *sim.Machine) {
	m.Stop("pacemaker")
	m.Stop("corosync")
}
func cutPower(w *World, m *sim.Machine) { w.Die(m.Name()) }
func cutLinks(_ *World, m *sim.Machine) { m.Side(1) }
func blockSSH(_ *World, m *sim.Machine) { m.Deaf = true }

func unitIs(name string, state node.Unit) func(*node.Facts) {
	return func(f *node.Facts) { f.Units[name] = state }
}

func mainFaults() []fault {
	return []fault{
		{name: "healthy"},
		onMachines("one stopped", lastNode, stopCorosync),
		onMachines("all stopped", allNodes, stopCorosync),
		onMachines("one dead", lastNode, cutPower),
		onMachines("the others dead", otherNodes, cutPower),
		onMachines("one cut off", lastNode, cutLinks),
	}
}

func fileFaults(t *testing.T) []fault {
	edit := func(settings ...string) func(*World, *sim.Machine) {
		return func(w *World, m *sim.Machine) { w.Change(t, m.Name(), Setting(settings...)) }
	}
	write := func(path, text string) func(*World, *sim.Machine) {
		return func(_ *World, m *sim.Machine) { m.SetFile(path, text) }
	}
	reload := func(_ *World, m *sim.Machine) { m.Reload() }
	newer := edit("totem.token=7000", "totem.config_version=20")
	otherKey := write(node.KeyPath, string(NewKey))
	asFormerNode := func(w *World, m *sim.Machine) {
		m.Side(2)
		m.SetFile(node.KeyPath, string(Key))
		m.SetFile(node.ConfPath, w.Machines()[0].File(node.ConfPath))
		w.Change(t, m.Name(), func(f *corosyncconf.File) error {
			entry := corosyncconf.Node{Name: m.Name(), ID: 8, Votes: 1, Addrs: map[int]string{}}
			for _, link := range f.Config().Links() {
				entry.Addrs[link] = m.Facts().Addrs[1+link].Addr().String()
			}
			return f.AddNode(entry)
		})
	}
	dropSecond := func(w *World, m *sim.Machine) {
		w.Change(t, m.Name(), func(f *corosyncconf.File) error {
			list := f.Root().Section("nodelist")
			list.RemoveSection(list.Sections("node")[1])
			return f.SetConfigVersion(20)
		})
	}

	return []fault{
		onMachines("a stranger is named", spareMachine),
		onMachines("a former node is named", spareMachine, asFormerNode),
		onMachines("a former node runs", spareMachine, asFormerNode, func(_ *World, m *sim.Machine) { _ = m.Start("corosync") }), // it may exit at once
		inFacts("csync2 has a former node", allNodes, func(f *node.Facts) {
			f.Owed = node.KeyOwed{Hash: f.Key.Hash, Nodes: []string{"n2", "n9"}}
			f.Csync2 = csync2.Files{"/etc/csync2/csync2.cfg": {Text: "group ha {\nhost n1 n2 n3 n9 backup;\ninclude /etc/corosync;\n}\n"}}
		}),
		onMachines("one file edited", lastNode, edit("totem.token=7000")),
		onMachines("one file newer", lastNode, newer),
		onMachines("one runs a newer file", lastNode, newer, reload),
		onMachines("one is cut off with a newer file", lastNode, cutLinks, newer, reload),
		onMachines("the others are cut off with a newer file", otherNodes, cutLinks, newer, reload),
		onMachines("one stopped with a newer file", lastNode, stopCorosync, newer),
		onMachines("the others stopped with a newer file", otherNodes, stopCorosync, newer),
		onMachines("a reload is due", allNodes, newer),
		onMachines("a rolling restart is due", allNodes, edit("quorum.wait_for_all=1")),
		onMachines("a full restart is due", allNodes, edit("totem.netmtu=1400")),
		onMachines("a member is not listed", allNodes, dropSecond),
		onMachines("one file lacks a node", lastNode, dropSecond),
		onMachines("one file invalid", lastNode, write(node.ConfPath, "totem {\n")),
		onMachines("one file missing", lastNode, write(node.ConfPath, "")),
		onMachines("one in another cluster", lastNode, stopCorosync, write(node.ConfPath, OtherConf)),
		onMachines("one key differs", lastNode, otherKey),
		onMachines("one stopped with another key", lastNode, stopCorosync, otherKey),
		onMachines("one cut off with another key", lastNode, cutLinks, otherKey),
		onMachines("one key missing", firstNode, write(node.KeyPath, "")),
		onMachines("the key is elsewhere", allNodes, edit("totem.keyfile=/etc/key"), reload),
		onMachines("raised expected votes", allNodes, edit("quorum.expected_votes=5"), reload),
		onMachines("one reinstalled", lastNode, func(w *World, m *sim.Machine) { w.Reinstall(t, m.Name(), false) }),
		inFacts("a key is not loaded", allNodes, func(f *node.Facts) { f.KeyUnloaded = true }),
		inFacts("a key is unreadable", lastNode, func(f *node.Facts) { *f = *WithUnreadKey(t, f) }),
		inFacts("a former node has the key", allNodes, func(f *node.Facts) { f.Owed = node.KeyOwed{Hash: f.Key.Hash, Nodes: []string{"n9"}} }),
		onMachines("no quorum provider", allNodes, edit("quorum.provider=")),
		onMachines("no cluster name", allNodes, edit("totem.cluster_name="), reload),
		inFacts("the last id is used", allNodes, func(f *node.Facts) { f.IDs = node.UsedIDs{Cluster: "prod", Highest: 65534, Version: 30} }),
	}
}

func machineFaults(t *testing.T) []fault {
	timeOut := func(f *node.Facts) { f.Runtime = TimedOutRuntime(t) }
	notRoot := func(f *node.Facts) { f.UID, f.Runtime = 1000, &node.Runtime{Err: errors.New("permission denied")} }
	moveAddress := func(f *node.Facts) {
		address := f.Addrs[1].Addr().As4()
		address[3] += 100
		f.Addrs[1] = netip.PrefixFrom(netip.AddrFrom4(address), 24)
	}
	openOperation := func(f *node.Facts) {
		var entry node.Entry
		if err := json.Unmarshal([]byte(EntryOf(Harmless)), &entry); err != nil {
			t.Fatal(err)
		}
		entry.Log = []node.Note{{Phase: node.Doing, Step: "swap"}}
		f.Ops = []node.Entry{entry}
	}

	return []fault{
		onMachines("the first stopped", firstNode, stopCorosync),
		onMachines("the others stopped", otherNodes, stopCorosync),
		onMachines("the first cut off", firstNode, cutLinks),
		onMachines("one killed", lastNode, func(_ *World, m *sim.Machine) { m.Kill() }),
		onMachines("one without SSH", lastNode, blockSSH),
		onMachines("link 0 down", lastNode, func(_ *World, m *sim.Machine) { m.Plug(false, 0) }),
		onMachines("link 1 down", allNodes, func(_ *World, m *sim.Machine) { m.Plug(false, 1) }),
		{name: "the others are cut off and silent", hits: otherNodes, happen: cutLinks, show: timeOut},
		{name: "one is cut off with a new address", happen: cutLinks, show: moveAddress},
		{name: "one is starting", happen: stopCorosync, show: unitIs("corosync", node.Unit{Loaded: true, Active: "activating"})},
		{name: "one is masked", happen: stopCorosync, show: unitIs("corosync", node.Unit{Loaded: true, Masked: true, Active: "inactive"})},
		{name: "one without corosync", happen: stopCorosync, show: func(f *node.Facts) { f.Corosync = node.Version{} }},
		inFacts("one silent", lastNode, timeOut),
		inFacts("all silent", allNodes, timeOut),
		inFacts("not root on one", lastNode, notRoot),
		inFacts("not root", allNodes, notRoot),
		inFacts("one has a new address", lastNode, moveAddress),
		inFacts("all have new addresses", allNodes, moveAddress),
		inFacts("an operation is open", allNodes, openOperation),
		inFacts("one started by hand", lastNode, func(f *node.Facts) { f.IsUnmanaged = true }),
		inFacts("one locked", lastNode, func(f *node.Facts) { f.Holder = &node.Holder{Command: "clusterctl stop", User: "root", Host: "desk"} }),
		inFacts("one disk full", lastNode, func(f *node.Facts) { f.FreeKB["/etc"] = 0 }),
		inFacts("one clock wrong", lastNode, func(f *node.Facts) { f.Skew = time.Hour }),
		inFacts("one with corosync 3.0", lastNode, func(f *node.Facts) { f.Corosync = node.Version{Major: 3, Patch: 1} }),
		inFacts("corosync 3.1.0", allNodes, func(f *node.Facts) { f.Corosync = node.Version{Major: 3, Minor: 1} }),
		inFacts("the others not enabled", otherNodes, unitIs("corosync", node.Unit{Loaded: true, Active: "active"})),
		inFacts("one half parked", lastNode, func(f *node.Facts) { f.IsParked = true }),
		inFacts("one drained", lastNode, func(f *node.Facts) { f.IsDrained, f.IsDrainedByHand = true, true }),
		inFacts("other host names", allNodes, func(f *node.Facts) { f.Hostname = "host-" + f.Hostname }),
		inFacts("DLM", allNodes, func(f *node.Facts) { f.DLM = true }),
	}
}

func nameFaults() []fault {
	moveNames := func(f *node.Facts) {
		for name, addresses := range f.Resolved {
			f.Resolved[name] = []netip.Addr{netip.AddrFrom4([4]byte{10, 0, 2, addresses[0].As16()[15]})}
		}
	}
	return []fault{
		inFacts("the names have moved", allNodes, moveNames),
		inFacts("the names have moved for one", lastNode, moveNames),
		inFacts("the names do not resolve", allNodes, func(f *node.Facts) { f.Resolved = nil }),
	}
}

func deviceFaults() []fault {
	stopDevice := func(_ *World, m *sim.Machine) { m.Stop("corosync-qdevice") }
	return []fault{
		onMachines("the device is stopped on one", lastNode, stopDevice),
		onMachines("the device is stopped", allNodes, stopDevice),
		onMachines("the device and one are dead", lastNode, func(w *World, _ *sim.Machine) { w.ArbiterDead = true }, cutPower),
		inFacts("one has no certificate", lastNode, func(f *node.Facts) { f.Certified = false }),
	}
}

func pacemakerFaults() []fault {
	stopPacemaker := func(_ *World, m *sim.Machine) { m.Stop("pacemaker") }
	startSBD := func(_ *World, m *sim.Machine) { m.Sbd() }
	fence := func(f *node.Facts) { f.Fencing = node.FencingOn }
	return []fault{
		onMachines("Pacemaker is stopped on the others", otherNodes, stopPacemaker),
		onMachines("Pacemaker is stopped", allNodes, stopPacemaker),
		inFacts("fencing", allNodes, fence),
		inFacts("maintenance mode", allNodes, func(f *node.Facts) { f.Maintenance, f.Pacemaker.Maintenance = true, true }),
		inFacts("Pacemaker is not enabled", allNodes, unitIs("pacemaker", node.Unit{Loaded: true, Active: "active"})),
		{name: "diskless sbd", hits: allNodes, happen: startSBD, show: fence},
		{name: "sbd with a disk", hits: allNodes, happen: startSBD, show: func(f *node.Facts) { f.SBDDisk = true }},
	}
}

func pveFaults() []fault {
	return []fault{
		inFacts("pmxcfs is not mounted", lastNode, func(f *node.Facts) { f.PVE.Mounted, f.PVE.Writable = false, false }),
		inFacts("pmxcfs is read-only", lastNode, func(f *node.Facts) { f.PVE.Writable = false }),
		inFacts("one started by hand beside pmxcfs", lastNode, func(f *node.Facts) { f.IsUnmanaged = true }),
		inFacts("one has guests", lastNode, func(f *node.Facts) { f.PVE.Guests = []string{"100"} }),
		inFacts("guests were moved away", lastNode, func(f *node.Facts) { f.PVE.Displaced = []string{"vm:100"} }),
		inFacts("a former node has files", allNodes, func(f *node.Facts) { f.PVE.Homes = map[string][]string{"n9": nil} }),
		inFacts("HA is stopped on one", lastNode, unitIs("pve-ha-lrm", node.Unit{Loaded: true, Active: "inactive"})),
		{name: "pmxcfs is local", happen: stopCorosync, show: func(f *node.Facts) { f.PVE.Writable, f.PVE.Peers = true, nil }},
	}
}

// A DeviceAnswer is what the nodes and the arbiter say about a quorum device.
type DeviceAnswer struct {
	Name    string
	Arbiter *node.Arbiter
	Members map[string]*node.DeviceMember
}

// DeviceAnswers returns the answer of a sound setup, and then those of setups with one fault.
func DeviceAnswers(v *view.View) []DeviceAnswer {
	var all []DeviceAnswer
	add := func(name string, spoil func(*node.Arbiter, *node.DeviceMember)) {
		arbiter := &node.Arbiter{
			Facts: &node.Facts{Machine: "another", Hostname: "witness"}, Installed: true, Active: true, TLS: "Supported", Authority: "ours",
		}
		member := &node.DeviceMember{
			Daemon: map[string]string{"State": "Connected"}, Reached: true, Certificate: "prod", Valid: true, Authority: "ours",
		}
		spoil(arbiter, member)
		answer := DeviceAnswer{Name: name, Arbiter: arbiter, Members: map[string]*node.DeviceMember{}}
		for _, f := range v.ReachedFacts() {
			answer.Members[f.Node] = member
		}
		all = append(all, answer)
	}
	serving := func(id node.ID, address string) func(*node.Arbiter, *node.DeviceMember) {
		return func(a *node.Arbiter, _ *node.DeviceMember) {
			a.Clusters = map[string]map[node.ID]node.ArbiterClient{"prod": {id: {Address: address}}}
		}
	}

	add("sound", func(*node.Arbiter, *node.DeviceMember) {})
	add("serves a member", serving(2, "10.0.0.2"))
	add("serves a stranger", serving(9, "10.0.0.9"))
	add("qnetd stopped", func(a *node.Arbiter, m *node.DeviceMember) { a.Active, a.TLS, m.Reached = false, "", false })
	add("qnetd missing", func(a *node.Arbiter, m *node.DeviceMember) { *a, m.Reached = node.Arbiter{Facts: a.Facts}, false })
	add("no unit", func(a *node.Arbiter, m *node.DeviceMember) { a.Active, a.NoUnit, m.Reached = false, true, false })
	add("no authority", func(a *node.Arbiter, _ *node.DeviceMember) { a.Authority = "" })
	add("no authority and no unit", func(a *node.Arbiter, _ *node.DeviceMember) { a.Authority, a.NoUnit = "", true })
	add("new authority", func(a *node.Arbiter, _ *node.DeviceMember) { a.Authority = "new" })
	add("no TLS", func(a *node.Arbiter, _ *node.DeviceMember) { a.TLS = "Unsupported" })
	add("only TLS", func(a *node.Arbiter, _ *node.DeviceMember) { a.TLS = "Required" })
	add("not root", func(a *node.Arbiter, _ *node.DeviceMember) { a.Facts.UID, a.Authority = 1000, "" })
	add("port closed", func(_ *node.Arbiter, m *node.DeviceMember) { m.Reached = false })
	add("no session", func(_ *node.Arbiter, m *node.DeviceMember) { m.Daemon["State"] = "Connect failed" })
	add("no daemon", func(_ *node.Arbiter, m *node.DeviceMember) { m.Daemon = nil })
	add("no certificate", func(_ *node.Arbiter, m *node.DeviceMember) { m.Certificate = "" })
	add("invalid certificate", func(_ *node.Arbiter, m *node.DeviceMember) { m.Valid = false })
	add("short watchdog", func(_ *node.Arbiter, m *node.DeviceMember) { m.Watchdog = 5 })
	add("broken tool", func(_ *node.Arbiter, m *node.DeviceMember) {
		*m = node.DeviceMember{Reached: true, ToolErr: errors.New("not found")}
	})
	return all
}
