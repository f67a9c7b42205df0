package planner_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// hostWith is machine i with these addresses, in which # stands for i.
func hostWith(i int, addrs string) *node.Facts {
	return clustertest.Machine(i, func(f *node.Facts) {
		f.Addrs = nil
		for text := range strings.FieldsSeq(strings.ReplaceAll("127.0.0.1/8 172.17.0.1/16 192.0.2.#/24 "+addrs, "#", strconv.Itoa(i))) {
			f.Addrs = append(f.Addrs, netip.MustParsePrefix(text))
		}
	})
}

func TestAddTakesTheAddressInTheMembersNetwork(t *testing.T) {
	for _, tt := range []struct {
		name         string
		members      int
		rings, addrs string // of the members; # is the number of the node
		own, named   string // of n4; named is what its name resolves to, by default its management address
		want         string // its ring addresses, or a part of the refusal
	}{
		{name: "a network of its own", members: 3, rings: "10.0.0.#", addrs: "10.0.0.#/24", own: "10.0.0.4/24", want: "10.0.0.4"},
		{name: "one member", members: 1, rings: "10.0.0.#", addrs: "10.0.0.#/24", own: "10.0.0.4/24", want: "10.0.0.4"},
		{name: "IPv6", members: 3, rings: "fd00::#", addrs: "fd00::#/64", own: "fd01::4/64 fd00::4/64", want: "fd00::4"},
		{name: "two links", members: 3, rings: "10.0.1.# fd00::#", addrs: "10.0.1.#/24 fd00::#/64", own: "fd00::4/64 10.0.1.4/24", want: "10.0.1.4 fd00::4"},
		{name: "two links in one subnet", members: 3, rings: "10.0.0.# 10.0.0.20#", addrs: "10.0.0.#/24 10.0.0.20#/24",
			own: "10.0.0.204/24 10.0.0.4/24", want: "10.0.0.4 10.0.0.204"},
		{name: "ring names", members: 3, rings: "ring-#", addrs: "10.0.0.#/24", own: "10.0.0.4/24", want: "10.0.0.4"},
		{name: "a subnet for each member", members: 3, rings: "10.#.0.#", addrs: "10.#.0.#/24", own: "10.1.0.4/24", want: "10.1.0.4"},
		{name: "and one for the new node", members: 3, rings: "10.0.#.1", addrs: "10.0.#.1/24 10.9.0.#/24", own: "10.9.0.4/24 10.0.4.1/24", want: "10.0.4.1"},
		{name: "a routed mesh", members: 3, rings: "10.0.0.#", addrs: "10.0.0.#/32 10.0.1.#/32", own: "10.0.1.4/32 10.0.0.4/32", want: "10.0.0.4"},
		{name: "a routed mesh with IPv6", members: 1, rings: "fd00::#", addrs: "fd00::#/128", own: "fd01::4/128 fd00::4/128", want: "fd00::4"},
		{name: "public addresses", members: 3, rings: "#0.0.0.1", addrs: "#0.0.0.1/32", own: "203.0.113.4/32", named: "203.0.113.4", want: "203.0.113.4"},
		{name: "its name chooses among several", members: 3, rings: "10.0.0.#", addrs: "10.0.0.#/24", own: "10.0.0.9/24 10.0.0.4/24", named: "10.0.0.4", want: "10.0.0.4"},
		{name: "several", members: 3, rings: "10.0.0.#", addrs: "10.0.0.#/24", own: "10.0.0.9/24 10.0.0.4/24", want: "multiple addresses in the cluster network for link 0: 10.0.0.9, 10.0.0.4"},
		{name: "none", members: 3, rings: "10.0.0.#", addrs: "10.0.0.#/24", own: "10.0.1.4/24", want: "available on the node: 172.17.0.1, 192.0.2.4, 10.0.1.4"},
		{name: "none in a mesh", members: 3, rings: "10.0.0.#", addrs: "10.0.0.#/32", own: "10.0.1.4/32", want: "no address in the cluster network"},
		{name: "none in routed subnets", members: 3, rings: "10.0.#.1", addrs: "10.0.#.1/24 10.9.0.#/24", own: "10.9.0.4/24", want: "no address in the cluster network"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v, text := &view.View{}, "totem {\nversion: 2\ncluster_name: prod\n}\nnodelist {\n"
			for i := 1; i <= tt.members; i++ {
				f := hostWith(i, tt.addrs)
				f.Resolved[fmt.Sprint("ring-", i)] = []netip.Addr{f.Addrs[3].Addr()}
				v.Nodes = append(v.Nodes, view.Node{Name: f.Node, Facts: f})
				text += fmt.Sprintf("node {\nname: n%d\nnodeid: %d\n", i, i)
				for link, ring := range strings.Fields(strings.ReplaceAll(tt.rings, "#", strconv.Itoa(i))) {
					text += fmt.Sprintf("ring%d_addr: %s\n", link, ring)
				}
				text += "}\n"
			}
			v.Conf, _ = corosyncconf.Parse("", []byte(text+"}\n"))
			f := hostWith(4, tt.own)
			f.Resolved["n4"] = []netip.Addr{netip.MustParseAddr("192.0.2.4")}
			if tt.named != "" {
				f.Resolved["n4"][0] = netip.MustParseAddr(tt.named)
			}
			var ps problem.Problems
			spec := planner.AddSpec{Nodes: []machine.NodeSpec{{Name: f.Node}}}
			addrs := planner.PlaceAdded(spec, &ps, v, []*node.Facts{f}, make([]*corosyncconf.Node, 1))[0].Addrs
			if got := strings.TrimSpace(addrs[0] + " " + addrs[1]); got != tt.want && (got != "" || !strings.Contains(fmt.Sprint(ps.Err()), tt.want)) {
				t.Errorf("got %q and %v, want %q", got, ps.Err(), tt.want)
			}
		})
	}
}

// planN4 plans that n4 joins, after edit has changed what was read from each machine.
func planN4(t *testing.T, w *clustertest.World, edit func(*node.Facts)) *node.Plan {
	t.Helper()
	v, f := w.View(t), w.Machine("n4").Facts()
	for _, facts := range append(v.ReachedFacts(), f) {
		edit(facts)
	}
	p, err := dryrun.Add(planner.AddSpec{Nodes: []machine.NodeSpec{{Name: "n4"}}}, v, []*node.Facts{f}, clustertest.Key)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestClonesWithOneMachineIDJoin(t *testing.T) {
	for _, clones := range [][]string{{"n1", "n2", "n3", "n4"}, {"n2", "n4"}} {
		w := clustertest.Running(t, 3, 4, nil)
		p := planN4(t, w, func(f *node.Facts) {
			if slices.Contains(clones, f.Node) {
				f.Machine = "image"
			}
		})
		if err := w.CarryOut(t, p); err != nil {
			t.Fatal(err)
		}
		w.SettledOn(t, "n1", "n2", "n3", "n4")
	}
	clone := func(f *node.Facts) { f.Machine = "image" }
	clustertest.PlanOf(t, clustertest.Request("n1", "n2"), []*node.Facts{clustertest.Machine(1, clone), clustertest.Machine(2, clone)})
}

func TestACloneAtAnotherSiteIsNotTheNodeOfAnOperation(t *testing.T) {
	own, clone := clustertest.Machine(1), clustertest.Machine(1)
	clone.Addrs = clustertest.Machine(9).Addrs
	e := node.Entry{ID: "1", Plan: &node.Plan{Nodes: []node.PlanNode{{Name: "n1", Addresses: []string{"n1"}}}}}
	e.Plan.RecordPreconditions(own)
	if !e.IsMachineOf("n1", own) || e.IsMachineOf("n1", clone) {
		t.Errorf("the node: %v, its clone: %v", e.IsMachineOf("n1", own), e.IsMachineOf("n1", clone))
	}
}

func TestANewNodeStartsAtBootLikeTheMembers(t *testing.T) {
	for _, tt := range []struct {
		off  []string
		want bool
	}{{nil, true}, {[]string{"n1"}, true}, {[]string{"n1", "n2", "n3"}, false}} {
		w := clustertest.Running(t, 3, 4, nil)
		p := planN4(t, w, func(f *node.Facts) {
			u := f.Units["corosync"]
			u.Enabled = !slices.Contains(tt.off, f.Node)
			f.Units["corosync"] = u
		})
		if err := w.CarryOut(t, p); err != nil {
			t.Fatal(err)
		}
		if got := w.Machine("n4").Enabled("corosync"); got != tt.want {
			t.Errorf("disabled on %v: enabled on n4: %v", tt.off, got)
		}
	}
}

func TestAnotherMTUIsWarnedOf(t *testing.T) {
	smallOnN4 := func(f *node.Facts) {
		f.MTUs = map[netip.Addr]int{f.Addrs[1].Addr(): 9000, f.Addrs[2].Addr(): 1500}
		if f.Node == "n4" {
			f.MTUs[f.Addrs[1].Addr()] = 1500
		}
	}
	for command, p := range map[string]*node.Plan{
		"add":    planN4(t, clustertest.Running(t, 3, 4, nil), smallOnN4),
		"create": clustertest.PlanOf(t, clustertest.Request("n1", "n4"), []*node.Facts{clustertest.Machine(1, smallOnN4), clustertest.Machine(4, smallOnN4)}),
	} {
		notes := slices.DeleteFunc(p.Notes, func(p problem.Problem) bool { return p.Code != problem.CodeMTU })
		if len(notes) != 1 || notes[0].Node != "n4" ||
			!strings.Contains(notes[0].Message, "link 0: MTU mismatch (1500 on this node, 9000 on n1") {
			t.Errorf("%s: %v", command, notes)
		}
	}
}

// crmsh enables only pacemaker, which starts corosync.
func TestTheQuorumDeviceStartsAtBootWhereCorosyncDoes(t *testing.T) {
	for _, viaPacemaker := range []bool{true, false} {
		setBoot := func(f *node.Facts) {
			for unit, isEnabled := range map[string]bool{"corosync": false, "corosync-qdevice": false, "pacemaker": viaPacemaker} {
				f.Units[unit] = node.Unit{Loaded: true, Active: f.Units[unit].Active, Enabled: isEnabled}
			}
		}
		w := clustertest.Running(t, 3, 4, nil)
		v := w.View(t)
		for _, f := range v.ReachedFacts() {
			setBoot(f)
		}
		spec := planner.DeviceSpec{Address: "q1", Algorithm: "lms", TLS: "on"}
		device, err := planner.AddDevice(spec, v, &node.Arbiter{Facts: &node.Facts{}, Installed: true}, nil)
		if err == nil {
			err = w.Device("lms", "n1", "n2", "n3")
		}
		if err != nil {
			t.Fatal(err)
		}
		for command, p := range map[string]*node.Plan{"qdevice add": device, "add": planN4(t, w, setBoot)} {
			enables := slices.ContainsFunc(p.Steps, func(s node.Step) bool {
				return slices.Contains(s.Do.Ops, op.Op{Kind: op.KindEnableUnit, Unit: "corosync-qdevice"})
			})
			warns := slices.ContainsFunc(p.Notes, func(p problem.Problem) bool { return strings.Contains(p.Message, "not enabled at boot") })
			if enables != viaPacemaker || warns == viaPacemaker {
				t.Errorf("%s, pacemaker enabled: %v: enables: %v, warns: %v", command, viaPacemaker, enables, warns)
			}
		}
	}
}
