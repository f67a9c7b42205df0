package network_test

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/change/network"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

const (
	bridgedNetwork = "iface eno1 inet manual\n\nauto vmbr0\niface vmbr0 inet static\n\taddress 10.0.0.@/24\n\tbridge-ports eno1\n"
	secondCard     = "\nauto eno2\niface eno2 inet static\n\taddress 10.0.7.@/24\n"
	freeBond       = "\niface bond0 inet manual\n\tbond-slaves eno2 eno3\n\tbond-miimon 100\n"
)

func bridgeOn(ports string) string {
	return "\nauto vmbr7\niface vmbr7 inet manual\n\tbridge-ports " + ports + "\n"
}

func prefixes(texts ...string) (all []netip.Prefix) {
	for _, text := range texts {
		all = append(all, netip.MustParsePrefix(text))
	}
	return all
}

// unlessHarmful refuses a plan with harms that have not been accepted, as the Client does.
func unlessHarmful(p *node.Plan, err error) (*node.Plan, error) {
	if err == nil && len(p.Harms()) > 0 {
		return nil, fmt.Errorf("%w\nneeds %v", p.Harms(), p.Harms().AcceptWords())
	}
	return p, err
}

// networkCase is a change of n2. Its outcome is a text with the problems, the new file, and what the
// trial checks.
type networkCase struct {
	before string
	change network.Change
	adapt  func(*network.Host)
	want   []string // parts of the outcome; with a leading !, parts that it must not have
}

func (tt networkCase) outcome(t *testing.T, v *view.View) string {
	t.Helper()
	all := networksOf(tt.before)
	if tt.adapt != nil {
		tt.adapt(&all[1])
	}
	s := tt.change
	s.Action, s.Nodes, s.Confirm = cmp.Or(s.Action, network.AddInterface), []string{"n2"}, 30*time.Second
	p, err := unlessHarmful(network.PlanChange(s, v, all))
	if err != nil {
		return "refused: " + err.Error()
	}
	if err := p.Check(); err != nil {
		t.Error(err)
	}
	text := "accepted: " + p.Notes.Error() + "\n"
	for _, step := range p.Steps {
		for _, o := range step.Do.Ops {
			if o.Kind == op.KindKeepNetwork {
				text += string(p.Blobs[o.Blob]) + "trial: " + o.Name + "\n"
			}
		}
	}
	return text
}

func runNetworkCases(t *testing.T, tests map[string]networkCase) {
	t.Helper()
	v := clustertest.Running(t, 3, 3, nil).View(t)
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			got := tt.outcome(t, v)
			for _, want := range tt.want {
				if part, isUnwanted := strings.CutPrefix(want, "!"); strings.Contains(got, part) == isUnwanted {
					t.Errorf("want %q in:\n%s", want, got)
				}
			}
		})
	}
}

func TestForceOverridesOnlyFindings(t *testing.T) {
	same := netip.MustParsePrefix("10.0.7.102/24")
	overlapping := plainNetwork + secondCard + "\nauto eno3\niface eno3 inet static\n\taddress 10.0.7.1@/24\n"
	set, remove := network.SetInterface, network.RemoveInterface
	runNetworkCases(t, map[string]networkCase{
		"an error needs consent": {plainNetwork + secondCard, network.Change{Name: "eno3", Network: same}, nil,
			[]string{"refused", "overlaps", "needs [interfaces:n2]", "!--force"}},
		"the flag accepts it": {plainNetwork + secondCard,
			network.Change{Name: "eno3", Network: same, Force: true}, nil,
			[]string{"accepted", "overlaps", "trial: eno3=10.0.7.102/24", "!--force"}},
		"an old error with another address": {strings.Replace(overlapping, "\tgateway 10.0.0.254\n", "",
			1) + "\nauto vmbr1\niface vmbr1 inet static\n\taddress 10.0.8.@/24\n\tgateway 10.0.9.1\n\tbridge-ports none\n",
			network.Change{Action: set, Name: "vmbr1", Network: netip.MustParsePrefix("10.0.6.0/24")}, nil,
			[]string{"accepted", "!gateway 10.0.9.1 is"}},
		"an old error that moves to a bridge": {overlapping, network.Change{Name: "vmbr1", Take: "eno2"}, nil,
			[]string{"accepted", "!overlaps"}},
		"the same error with another interface": {overlapping,
			network.Change{Action: set, Name: "eno3", Network: netip.MustParsePrefix("10.0.0.102/24")}, nil,
			[]string{"refused", "/24 on eno1"}},
		"an old error with another number": {plainNetwork + bridgeOn("eno3") + "\tmtu 9000\n\niface eno3 inet manual\n",
			network.Change{Action: set, Name: "eno3", MTU: 4000}, nil, []string{"accepted", "!underlying interface"}},
		"corosync's address": {plainNetwork, network.Change{Action: remove, Name: "eno1", Force: true}, nil,
			[]string{"refused", "in use by corosync link 0", "!--force"}},
		"corosync's NIC becomes a port": {plainNetwork,
			network.Change{Name: "vmbr0", Ports: []string{"eno1"}, Force: true}, nil,
			[]string{"refused", "corosync link 0 uses eno1"}},
		"consent is not offered where it would not help": {plainNetwork,
			network.Change{Name: "vmbr0", Ports: []string{"eno1"}}, nil,
			[]string{"refused", "!needs ["}},
		"corosync's port goes into a second bridge": {bridgedNetwork,
			network.Change{Name: "vmbr1", Ports: []string{"eno1"}, Force: true}, nil,
			[]string{"refused", "corosync link 0 uses eno1"}},
		"an error that was staged with force": {plainNetwork, network.Change{Name: "vmbr1", Stage: true},
			func(n *network.Host) {
				n.Pending = ifupdown.Parse([]byte(strings.ReplaceAll(overlapping, "@", "2")))
			}, []string{"accepted"}},
	})
}

func TestForceAppliesToWholeFilesAndToIPv6(t *testing.T) {
	v := clustertest.Running(t, 3, 3, nil).View(t)
	file := ifupdown.Parse([]byte(strings.Replace(clustertest.TwoCards, "10.0.7.1/24", "10.0.0.101/24", 1)))
	for _, force := range []bool{false, true} {
		_, applyErr := unlessHarmful(network.PlanFile(network.File{Nodes: []string{"n1"}, File: file, Confirm: time.Minute,
			Force: force}, v, clustertest.FirstNetwork(t)))
		_, ipv6Err := unlessHarmful(network.PlanIPv6(network.IPv6Change{Off: true, Nodes: []string{"n1"}, Confirm: time.Minute, Force: force},
			v,
			clustertest.FirstNetwork(t, "ipv6off", "0\n", "interfaces", "iface eno1 inet6 dhcp\n")))
		for _, err := range []error{applyErr, ipv6Err} {
			if force != (err == nil) || err != nil && !strings.Contains(err.Error(), "needs [interfaces:n1]") {
				t.Errorf("force %v: error %v", force, err)
			}
		}
	}
}

func TestWhatIsBelowARemovedInterfaceIsSettled(t *testing.T) {
	remove := func(name string, ports ...string) network.Change {
		return network.Change{Action: network.RemoveInterface, Name: name, Ports: ports}
	}
	onVLAN := plainNetwork + "\niface eno2.7 inet manual\n" + bridgeOn("eno2.7")
	onBond := plainNetwork + freeBond + bridgeOn("bond0")
	runNetworkCases(t, map[string]networkCase{
		"a VLAN port goes with its bridge": {onVLAN, remove("vmbr7"), nil, []string{"accepted", "!eno2.7"}},
		"and when it is replaced": {onVLAN,
			network.Change{Action: network.SetInterface, Name: "vmbr7", Ports: []string{"eno3"}}, nil,
			[]string{"accepted", "!eno2.7"}},
		"a VLAN with settings stays": {strings.Replace(onVLAN, "manual\n", "manual\n\tpost-up true\n", 1), remove("vmbr7"), nil,
			[]string{"accepted", "auto eno2.7"}},
		"a bond stays up": {onBond, remove("vmbr7"), nil, []string{"accepted", "auto bond0"}},
		"a bond below the VLAN stays up": {plainNetwork + freeBond + "\niface bond0.7 inet manual\n" + bridgeOn("bond0.7"),
			remove("vmbr7"), nil,
			[]string{"accepted", "auto bond0\n", "!bond0.7"}},
		"corosync is the reason": {strings.ReplaceAll(bridgedNetwork, "eno1", "eno1.5"), remove("vmbr0"),
			func(n *network.Host) { n.Devices[0].Name = "eno1.5" },
			[]string{"in use by corosync link 0", "!will not come up"}},
		"a bond under a bridge": {onBond, remove("bond0"), nil,
			[]string{"used by vmbr7", "clusterctl net remove bond0 --port eno2 --node n2"}},
		"that remedy works": {onBond + "\tmtu 9000\n", remove("bond0", "eno2"), nil,
			[]string{"accepted", "bridge-ports eno2\n", "iface eno2 inet manual\n\tmtu 9000", "!bond0"}},
		"a bond under a VLAN": {plainNetwork + freeBond + bridgeOn("bond0.7"), remove("bond0"), nil,
			[]string{"clusterctl net remove vmbr7 --node n2"}},
		"one port of several": {onBond, remove("eno2"), nil, []string{"clusterctl net set bond0 --port eno3 --node n2"}},
	})
}

func TestTheSwitchSeesTheSameMAC(t *testing.T) {
	macs := func(n *network.Host) {
		for i := range n.Devices {
			n.Devices[i].MAC = "52:54:00:00:00:0" + string(rune('1'+i))
		}
	}
	on := func(programs ...ifupdown.Program) func(*network.Host) {
		return func(n *network.Host) { macs(n); n.Programs, n.Hooks = programs, []string{"bridge"} }
	}
	has := func(name, last string) []string {
		return []string{"\thwaddress 52:54:00:00:00:" + last + "\n", "mac:" + name + "=52:54:00:00:00:" + last}
	}
	take := network.Change{Name: "vmbr0", Take: "eno1"}
	runNetworkCases(t, map[string]networkCase{
		"a bridge":      {plainNetwork, take, macs, append(has("vmbr0", "01"), "!post-up")},
		"on Proxmox VE": {plainNetwork, take, on(ifupdown.Ifupdown2, ifupdown.ProxmoxVE), has("vmbr0", "01")},
		"with ifupdown": {plainNetwork + secondCard, network.Change{Name: "vmbr1", Take: "eno2"},
			on(ifupdown.Ifupdown), has("vmbr1", "02")},
		"a bond whose first port is another": {plainNetwork,
			network.Change{Name: "bond0", Take: "eno1", Ports: []string{"eno2", "eno1"}}, macs,
			append(has("bond0", "01"), "/bonding/slaves); do ip link set $port up; done\n")},
		"a bond under the bridge": {bridgedNetwork,
			network.Change{Name: "bond0", Under: "vmbr0", Ports: []string{"eno2", "eno1"}}, macs,
			has("bond0", "01")},
		"a NIC in place of the bond": {plainNetwork + freeBond + bridgeOn("bond0"),
			network.Change{Action: network.RemoveInterface, Name: "bond0", Ports: []string{"eno3"}},
			func(n *network.Host) {
				n.Devices = append(n.Devices, network.Device{Name: "vmbr7", Kind: "bridge"})
				macs(n)
			}, has("vmbr7", "04")},
		"a bridge on a VLAN": {bridgedNetwork, network.Change{Name: "vmbr0v5", Take: "vmbr0", Ports: []string{"eno1.5"}},
			macs,
			append(has("vmbr0v5", "04"), "vlan:eno1.5=5")},
		"a bridge on another cable": {plainNetwork,
			network.Change{Name: "vmbr0", Take: "eno1", Ports: []string{"eno2"}}, macs, has("vmbr0", "02")},
		"a VLAN has that of its parent": {bridgedNetwork, network.Change{Name: "vmbr0.5", Take: "vmbr0"}, macs,
			[]string{"!hwaddress", "vlan:vmbr0.5=5"}},
	})
}

func TestAnMTUForOneNodeIsComparedWithTheOthers(t *testing.T) {
	set := func(name string, mtu int) network.Change {
		return network.Change{Action: network.SetInterface, Name: name, MTU: mtu}
	}
	runNetworkCases(t, map[string]networkCase{
		"a bridge": {bridgedNetwork, set("vmbr0", 9000), nil,
			[]string{"vmbr0 will have MTU 9000", "has MTU 1500", "clusterctl net set vmbr0 --mtu 9000 --node n1 --node n3",
				"!eno1 will"}},
		"the MTU of the others": {plainNetwork, set("eno1", 1500), nil, []string{"accepted", "!will have"}},
	})
	s := set("eno1", 9000)
	s.Confirm = time.Minute
	if p, err := network.PlanChange(s, clustertest.Running(t, 3, 3, nil).View(t),
		networksOf(plainNetwork)); err != nil || len(p.Notes) > 0 {
		t.Errorf("all nodes at once: %+v, %v", p, err)
	}
}

func TestTheFileMayUseAlternativeNames(t *testing.T) {
	altNames := func(n *network.Host) { n.Devices[0].AltNames = []string{"enp0s1"} }
	plain := strings.ReplaceAll(plainNetwork, "eno1", "enp0s1")
	runNetworkCases(t, map[string]networkCase{
		"corosync's address is protected": {plain, network.Change{Action: network.RemoveInterface, Name: "enp0s1"},
			altNames, []string{"in use by corosync link 0"}},
		"the trial gets the first name": {plain, network.Change{Action: network.SetInterface, Name: "enp0s1", MTU: 9000},
			altNames,
			[]string{"trial: eno1=10.0.0.2/24 eno1#9000"}},
		"the command uses the first name": {plain, network.Change{Name: "vmbr0", Take: "eno1"}, altNames,
			[]string{"bridge-ports enp0s1", "eno1@vmbr0", "eno1~10.0.0.2/24", "!iface eno1"}},
		"the command uses another name": {plainNetwork, network.Change{Name: "vmbr0", Take: "enp0s1"}, altNames,
			[]string{"accepted", "!enp0s1"}},
		"ifupdown's hooks need the first name": {plainNetwork + strings.ReplaceAll(secondCard, "eno2", "enp0s2"),
			network.Change{Name: "vmbr1", Take: "enp0s2"},
			func(n *network.Host) {
				n.Programs, n.Hooks, n.Devices[1].AltNames = []ifupdown.Program{ifupdown.Ifupdown}, []string{"bridge"},
					[]string{"enp0s2"}
				n.Devices[1].Addresses = prefixes("10.0.7.2/24")
			}, []string{"accepted", "bridge-ports eno2"}},
		"NAT needs the first name": {plain,
			network.Change{Name: "vmbr1", NAT: "enp0s1", Network: netip.MustParsePrefix("10.10.10.1/24")}, altNames,
			[]string{"-o eno1 -j"}},
		"and so does proxy ARP": {plain, network.Change{Name: "vmbr1", Routed: "enp0s1"}, altNames,
			[]string{"conf/eno1/proxy_arp", "!iface eno1"}},
	})
}

func TestMetricsCountForEachFamily(t *testing.T) {
	gateway := func(address string) network.Change {
		return network.Change{Action: network.SetInterface, Name: "eno1", Gateway: netip.MustParseAddr(address)}
	}
	backup := plainNetwork + secondCard + "\tgateway 10.0.7.254\n\tmetric 200\n"
	const ipv6 = "\niface eno2 inet6 static\n\taddress fd07::@/64\n\tgateway fd07::ff\n"
	take := network.Change{Name: "vmbr1", Take: "eno2"}
	runNetworkCases(t, map[string]networkCase{
		"a backup gateway stays": {backup, gateway("10.0.0.253"), nil, []string{"gateway 10.0.0.253", "gateway 10.0.7.254"}},
		"0 is the usual metric": {strings.Replace(backup, "metric 200", "metric 0", 1), gateway("10.0.0.253"), nil,
			[]string{"accepted", "!gateway 10.0.7.254"}},
		"and 1024 for IPv6": {backup + ipv6 + "\tmetric 1024\n\niface eno1 inet6 static\n\taddress fd00::@/64\n",
			gateway("fd00::ff"), nil, []string{"accepted", "!gateway fd07::ff", "gateway 10.0.7.254"}},
		"both are taken over": {backup + ipv6 + "\tmetric 300\n", take, nil,
			[]string{"gateway 10.0.7.254\n\tmetric 200\n", "gateway fd07::ff\n\tmetric 300\n"}},
	})
}

func TestChangesLeaveTheRestOfASetupAlone(t *testing.T) {
	set, remove := network.SetInterface, network.RemoveInterface
	inVRF := plainNetwork + secondCard + "\tgateway 10.0.7.254\n\tvrf red\n"
	gateway := network.Change{Action: set, Name: "eno2", Gateway: netip.MustParseAddr("10.0.7.253"), Force: true}
	runNetworkCases(t, map[string]networkCase{
		"the gateway of another VRF": {inVRF, gateway, nil, []string{"gateway 10.0.0.254", "gateway 10.0.7.253"}},
		"one with another metric": {strings.Replace(inVRF, "vrf red", "metric 200", 1), gateway, nil,
			[]string{"gateway 10.0.0.254", "gateway 10.0.7.253"}},
		"a VRF's gateway is no spare": {inVRF, network.Change{Action: remove, Name: "eno2"}, nil,
			[]string{"remove the default gateway from eno2"}},
		"an address leaves its VRF": {inVRF, network.Change{Name: "vmbr1", Take: "eno2"}, nil,
			[]string{"eno2: the interface belongs to VRF red"}},
		"a bond of Open vSwitch": {plainNetwork + "\nauto bond0\niface bond0 inet manual\n\tovs_type OVSBond\n\tovs_bonds eno2 eno3\n",
			network.Change{Action: set, Name: "bond0", Mode: "802.3ad", Force: true}, nil,
			[]string{"bond0 uses Open vSwitch"}},
		"a NIC of Debian's installer becomes a port": {strings.Replace(plainNetwork, "auto", "allow-hotplug", 1),
			network.Change{Name: "vmbr0", Take: "eno1"}, nil,
			[]string{"accepted", "auto vmbr0", "!allow-hotplug"}},
		"ifupdown would drop an alias": {plainNetwork + secondCard + "\nauto eno2:0\niface eno2:0 inet static\n\taddress 10.0.8.@/24\n", network.Change{Action: remove, Name: "eno2"},
			func(n *network.Host) {
				n.Programs, n.Devices[1].Addresses = []ifupdown.Program{ifupdown.Ifupdown},
					prefixes("10.0.7.2/24", "10.0.8.2/24")
			}, []string{"cannot change eno2"}},
	})
}

// An edit of one address family must not take the other one out of a stanza that has both.
func TestAStanzaWithBothFamiliesKeepsTheOther(t *testing.T) {
	v := clustertest.Running(t, 3, 3, nil).View(t)
	for _, head := range []string{"iface eno2", "iface eno2 inet static"} {
		got := networkCase{before: plainNetwork + "\nauto eno2\n" + head + "\n\taddress 10.0.7.@/24\n\taddress fd07::@/64\n",
			change: network.Change{Action: network.SetInterface, Name: "eno2",
				Network: netip.MustParsePrefix("10.0.8.0/24")}}.outcome(t, v)
		if strings.HasPrefix(got, "accepted") && !strings.Contains(got, "address fd07::2/64") {
			t.Errorf("%s: the IPv6 address is lost:\n%s", head, got)
		}
	}
}

// Both nodes of each case have the same file and devices. Findings about the file alone do not count here.
func TestWorkingSetupsAgreeWithTheirFiles(t *testing.T) {
	own := prefixes("10.9.0.1/24")
	tests := map[string]struct {
		program ifupdown.Program
		file    string
		devices []network.Device
		want    []string
	}{
		"an alternative name": {ifupdown.Ifupdown2, bridgeOn("enp0s1"),
			[]network.Device{{Name: "vmbr7", Kind: "bridge"}, {Name: "eno1", Master: "vmbr7", AltNames: []string{"enp0s1"}}},
			nil},
		"a pattern for ports": {ifupdown.Ifupdown2, bridgeOn("regex eno.*"),
			[]network.Device{{Name: "vmbr7", Kind: "bridge"}, {Name: "eno1", Master: "vmbr7"}}, nil},
		"an alias": {ifupdown.Ifupdown,
			bridgeOn("none") + "\nauto vmbr7:0\niface vmbr7:0 inet static\n\taddress 10.9.0.1/24\n",
			[]network.Device{{Name: "vmbr7", Kind: "bridge", Addresses: own}}, nil},
		"0.0.0.0 and a link-local address": {ifupdown.Ifupdown2,
			"auto eno1\niface eno1 inet static\n\taddress 0.0.0.0\niface eno1 inet6 static\n\taddress fe80::1/64\n",
			[]network.Device{{Name: "eno1"}}, nil},
		"the same gateway for guests in a VRF": {ifupdown.Ifupdown2, "",
			[]network.Device{{Name: "red", Kind: "vrf", Addresses: prefixes("127.0.0.1/8")},
				{Name: "vnet1", Kind: "bridge", Master: "red", Addresses: own}, {Name: "vxlan1", Kind: "vxlan", Master: "vnet1"}},
			nil},
		"a hotplug NIC with another address": {ifupdown.Ifupdown,
			"allow-hotplug vmbr7\niface vmbr7 inet static\n\taddress 10.9.0.2/24\n",
			[]network.Device{{Name: "vmbr7", Kind: "bridge", Addresses: own}}, []string{"not-active", "not-active"}},
		"a port that is not in its bond": {ifupdown.Ifupdown2, "auto bond0" + freeBond,
			[]network.Device{{Name: "bond0", Kind: "bond"}, {Name: "eno2", Master: "bond0"}, {Name: "eno3"}},
			[]string{"bond-degraded", "bond-degraded"}},
	}
	v := clustertest.Running(t, 2, 2, nil).View(t)
	for name, tt := range tests {
		var all []network.Host
		for _, nodeName := range []string{"n1", "n2"} {
			all = append(all, network.Host{Node: nodeName, Programs: []ifupdown.Program{tt.program},
				File: ifupdown.Parse([]byte(tt.file)), Devices: tt.devices})
		}
		ofFile := all[0].File.Check(ifupdown.Target{Programs: all[0].Programs})
		var got []string
		for _, f := range network.Check(v, all) {
			if !slices.ContainsFunc(ofFile, func(known ifupdown.Finding) bool { return known.Message == f.Message }) {
				got = append(got, string(f.Code))
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: findings %v, want %v", name, got, tt.want)
		}
	}
}

// The next boot gives corosync's address to the interface that has it now, whatever the file calls it.
func TestCheckKnowsWhereAnAddressIsAtBoot(t *testing.T) {
	stanza := func(name string) string { return "iface " + name + " inet static\n\taddress 10.0.0.1/32\n" }
	for file, isWarned := range map[string]bool{stanza("enp0s1"): false, stanza("vmbr0") + stanza("eno1"): false,
		stanza("eno2"): true} {
		all := clustertest.FirstNetwork(t, "interfaces", file, "addrs",
			"2: eno1    inet 10.0.0.1/32 scope global eno1\n5: vmbr0    inet 10.0.0.1/32 scope global vmbr0\n",
			"links", `2: eno1: <UP> mtu 1500\    link/ether 52:54:00:00:00:01 brd ff:ff:ff:ff:ff:ff\    altname enp0s1\    altname ens1`+"\n")
		if found := network.Check(clustertest.Running(t, 2, 2, nil).View(t), all); isWarned != (len(found) > 0) {
			t.Errorf("%s: findings %v", file, found)
		}
	}
}

func TestAnAlternativeNameMayBeLong(t *testing.T) {
	v := clustertest.Running(t, 3, 3, nil).View(t)
	all := networksOf(plainNetwork + "\nauto enp175s0f0np0v12\niface enp175s0f0np0v12 inet manual\n")
	all[0].Devices[1].AltNames = []string{"enp175s0f0np0v12"}
	var faulty []string
	for _, f := range network.Check(v, all) {
		if f.Code == ifupdown.CodeName {
			faulty = append(faulty, f.Node)
		}
	}
	if !slices.Equal(faulty, []string{"n2", "n3"}) {
		t.Errorf("the name is too long on %v", faulty)
	}
}

func TestARollbackNeedNotRestoreFloatingAddresses(t *testing.T) {
	v := clustertest.Running(t, 3, 3, nil).View(t)
	v.Nodes[0].Facts.Addrs = prefixes("10.0.0.1/24", "10.0.7.1/24", "192.0.2.1/24", "10.0.0.100/24")
	all := networksOf(secondCard)
	all[0].Login = netip.MustParseAddr("192.0.2.1")
	p, err := network.PlanChange(network.Change{Action: network.AddInterface, Name: "vmbr1", Confirm: time.Minute}, v, all)
	if err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(p.Seen["n1"].Baseline.Addrs); got != "[10.0.0.1 10.0.7.1 192.0.2.1]" {
		t.Errorf("it has to restore %s", got)
	}
}

func TestForceDoesNotAcceptTheLossOfQuorum(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	p, err := dryrun.ChangeConf(planner.ConfSpec{What: "one link", Edit: clustertest.OneLink}, w.View(t))
	w.MustRun(t, p, err)
	w.Machine("n3").Stop("corosync")
	w.Settle()

	s := network.Change{Action: network.SetInterface, Name: "eno1", MTU: 9000, Nodes: []string{"n1"}, Confirm: time.Minute, Force: true}
	if _, err := unlessHarmful(network.PlanChange(s, w.View(t), networksOf(plainNetwork))); !strings.Contains(fmt.Sprint(err), "needs [quorum:n1]") {
		t.Errorf("got %v", err)
	}
}
