package network_test

import (
	"bytes"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"clusterctl/cluster/change/network"
	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
)

const (
	wholeNetwork = "10.0.0.0/24=10.7.0.0/24"
	oneNode      = "10.0.0.2=10.0.0.22"
	migration    = "migration: secure,network=10.0.0.0/24\n"
	hostsFile    = "127.0.0.1 localhost\n10.0.0.1 n1\n10.0.0.2\tn2.lan n2 # ours\n10.0.0.3 n3\n"
)

// renumberCase is a request for three running nodes, which have plainNetwork.
type renumberCase struct {
	moves   string // separated by spaces
	gateway string
	files   []string                       // paths on n2, each followed by its text
	cib     string                         // the resources
	failing string                         // the section of script/address_uses.sh that times out
	uses    []string                       // parts of what script/address_uses.sh prints on n2
	n2      func(*network.Host)            // changes the network of n2
	cluster func(*view.View)               // changes the cluster
	hosts   func(machine.HostsFiles)       // changes /etc/hosts
	conf    func(*corosyncconf.File) error // changes corosync.conf
}

func (c renumberCase) plan(t *testing.T) (*node.Plan, error) {
	t.Helper()
	v := clustertest.Running(t, 3, 3, c.conf).View(t)
	uses := network.ParseAddressUses(usesAnswer("", c.uses...))
	if c.failing != "" {
		uses = network.ParseAddressUses(bytes.Replace(usesAnswer(""), []byte(c.failing+" 0"), []byte(c.failing+" 137"), 1))
	}
	facts := network.RenumberFacts{
		Networks: networksOf(plainNetwork), HostsFiles: machine.HostsFiles{}, Uses: map[string]network.AddressUses{"n2": uses},
	}
	facts.Found = c.found(t)
	for i := range facts.Networks {
		n := &facts.Networks[i]
		n.Login, n.Devices[0].Gateways = n.Devices[0].Addresses[0].Addr(), []netip.Addr{netip.MustParseAddr("10.0.0.254")}
		facts.HostsFiles[n.Node] = []byte(hostsFile)
	}
	if c.n2 != nil {
		c.n2(&facts.Networks[1])
	}
	if c.cluster != nil {
		c.cluster(v)
	}
	if c.hosts != nil {
		c.hosts(facts.HostsFiles)
	}
	s := network.Renumbering{Moves: strings.Fields(c.moves)}
	s.Gateway, _ = netip.ParseAddr(c.gateway)
	p, err := network.PlanRenumbering(s, v, facts, 30*time.Second)
	if err != nil {
		return nil, err
	}
	if err := p.Check(); err != nil {
		t.Fatal(err)
	}
	if harms := p.Harms(); len(harms) > 0 { // a script is refused for these
		return p, harms
	}
	return p, nil
}

func (c renumberCase) mustPlan(t *testing.T) *node.Plan {
	t.Helper()
	p, err := c.plan(t)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// filesOf returns the contents that a plan gives to a file of a node, in order.
func filesOf(p *node.Plan, name, path string) []string {
	var texts []string
	for _, s := range p.Steps {
		for _, o := range s.Do.OpsFor(name) {
			if o.Path == path && (o.Kind == op.KindKeepNetwork || o.Kind == op.KindPutFile) {
				texts = append(texts, string(p.Blobs[o.Blob]))
			}
		}
	}
	return texts
}

func phasesOf(p *node.Plan) []string {
	var phases []string
	for _, s := range p.Steps {
		phases = append(phases, s.PhaseName())
	}
	return slices.Compact(phases)
}

func textOf(ps problem.Problems) string {
	var lines []string
	for _, p := range ps {
		lines = append(lines, p.String())
	}
	return strings.Join(lines, "\n")
}

func addAddress(text string) func(*network.Host) {
	return func(n *network.Host) {
		n.Devices[0].Addresses = append(n.Devices[0].Addresses, netip.MustParsePrefix(text))
	}
}

// withPVE makes the nodes those of Proxmox VE, with this datacenter.cfg.
func withPVE(datacenter string) func(*view.View) {
	return func(v *view.View) {
		for _, f := range v.ReachedFacts() {
			f.PVE = &node.PVE{
				Mounted: true, Writable: true, Conf: f.Conf.FileState, Version: v.Conf.ConfigVersion(), Datacenter: []byte(datacenter),
				Peers:     []node.PVEPeer{{Name: "n1", Online: true}, {Name: "n2", Online: true}, {Name: "n3", Online: true}},
				Addresses: map[string]string{"n1": "10.0.0.1", "n2": "10.0.0.2", "n3": "10.0.0.3"},
			}
		}
	}
}

func TestAClusterMovesToAnotherNetwork(t *testing.T) {
	p := renumberCase{moves: wholeNetwork, gateway: "10.7.0.254", n2: addAddress("10.0.0.50/24")}.mustPlan(t)
	if diff := gocmp.Diff([]string{
		"add 10.7.0.1/24 alongside 10.0.0.1 (gateway 10.7.0.254) on n1",
		"add 10.7.0.2/24 alongside 10.0.0.2 (gateway 10.7.0.254) on n2",
		"add 10.7.0.3/24 alongside 10.0.0.3 (gateway 10.7.0.254) on n3",
		"check connectivity between all nodes on link 0", "remove link 0", "add link 0",
		"update the addresses in /etc/hosts",
		"remove 10.0.0.1 from n1", "remove 10.0.0.2 from n2", "remove 10.0.0.3 from n3",
	}, phasesOf(p)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	files := filesOf(p, "n2", node.InterfacesPath)
	if want := "auto eno1\niface eno1 inet static\n\taddress 10.7.0.2/24\n\tgateway 10.7.0.254\n"; len(files) != 2 || files[1] != want {
		t.Fatalf("n2 gets %q, want %q last", files, want)
	}
	for _, program := range []ifupdown.Program{ifupdown.Ifupdown, ifupdown.Ifupdown2} {
		if got := ifupdown.Parse([]byte(files[0])).Read(program).Interface("eno1").Addresses; len(got) != 2 {
			t.Errorf("after a reboot in between, %s would set up %v", program, got)
		}
	}
	if got := filesOf(p, "n3", hosts.Path); !slices.Equal(got, []string{strings.ReplaceAll(hostsFile, "10.0.0.", "10.7.0.")}) {
		t.Errorf("/etc/hosts becomes %q", got)
	}
	if got := p.PlannedConf().Config().Nodes[1].Addrs[0]; got != "10.7.0.2" || p.Nodes[1].MovesTo.String() != got {
		t.Errorf("n2 has %s on link 0, and SSH follows it to %s", got, p.Nodes[1].MovesTo)
	}
	if _, commitPoint := p.FirstToUndo(len(p.Steps) - 1); commitPoint != "" || len(p.Stops) > 0 {
		t.Errorf("a rollback would keep %q, and these stop: %v", commitPoint, p.Stops)
	}
}

func TestSeveralLinksMoveInOnePlan(t *testing.T) {
	p := renumberCase{moves: oneNode + " 10.0.1.2=10.0.1.22", n2: func(n *network.Host) {
		n.Devices[1].Addresses = []netip.Prefix{netip.MustParsePrefix("10.0.1.2/24")}
		const stanza = "\nauto eno2\niface eno2 inet static\n\taddress 10.0.1.2\n\tnetmask 255.255.255.0\n"
		n.File = ifupdown.Parse(append(n.File.Bytes(), stanza...))
	}}.mustPlan(t)
	nodes := p.PlannedConf().Config().Nodes
	if diff := gocmp.Diff([]map[int]string{{0: "10.0.0.1", 1: "10.0.1.1"}, {0: "10.0.0.22", 1: "10.0.1.22"}},
		[]map[int]string{nodes[0].Addrs, nodes[1].Addrs}); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	ids := map[string]bool{}
	for _, s := range p.Steps {
		if ids[s.ID] {
			t.Errorf("two steps are called %s", s.ID)
		}
		ids[s.ID] = true
	}
}

func TestTheHostPartStaysInALargerNetwork(t *testing.T) {
	p := renumberCase{moves: "10.0.0.0/24=172.16.0.0/12", gateway: "172.16.0.254"}.mustPlan(t)
	if got := filesOf(p, "n3", node.InterfacesPath)[1]; !strings.Contains(got, "address 172.16.0.3/12\n") {
		t.Error(got)
	}
}

func TestSubnetsKeepTheirPrefixLength(t *testing.T) {
	p := renumberCase{moves: "10.0.0.0/16=10.7.0.0/16", gateway: "10.7.0.254", cluster: withPVE(migration)}.mustPlan(t)
	for _, want := range []string{"+\taddress 10.7.0.3/24\n", "+migration: secure,network=10.7.0.0/24\n"} {
		if !strings.Contains(p.Diff, want) {
			t.Errorf("want %q in:\n%s", want, p.Diff)
		}
	}
}

func TestTheMigrationNetworkFollowsSingleAddresses(t *testing.T) {
	p := renumberCase{
		moves: "10.0.0.1=10.7.0.21 10.0.0.2=10.7.0.22 10.0.0.3=10.7.0.23", gateway: "10.7.0.254",
		cluster: withPVE(migration),
	}.mustPlan(t)
	if !strings.Contains(p.Diff, "+migration: secure,network=10.7.0.0/24") {
		t.Errorf("the migration network stays:\n%s", p.Diff)
	}
}

func TestAllNodesStopOnceWithUDPU(t *testing.T) {
	p := renumberCase{moves: oneNode, conf: func(f *corosyncconf.File) error {
		return errors.Join(clustertest.OneLink(f), f.Root().Section("totem").Set("transport", "udpu"))
	}}.mustPlan(t)
	if got := p.PlannedConf().Config().Nodes[1].Addrs[0]; got != "10.0.0.22" || !p.StopsAll() {
		t.Errorf("n2 gets %s on link 0, and these stop: %v", got, p.Stops)
	}
}

func TestProxmoxVEFollowsItsNodes(t *testing.T) {
	p := renumberCase{moves: wholeNetwork, gateway: "10.7.0.254", cluster: withPVE(migration)}.mustPlan(t)
	phases := strings.Join(phasesOf(p), "\n")
	if want := "/etc/hosts\nrestart pmxcfs on n1 and renew its certificate for address 10.7.0.1\n"; !strings.Contains(phases, want) {
		t.Errorf("want %q in:\n%s", want, phases)
	}
	if !strings.Contains(p.Diff, "+migration: secure,network=10.7.0.0/24") {
		t.Errorf("the migration network stays:\n%s", p.Diff)
	}
}

func TestANetworkOfAnotherProgramIsLeftToTheAdmin(t *testing.T) {
	p := renumberCase{moves: oneNode, n2: func(n *network.Host) { n.Manager = "netplan"; addAddress("10.0.0.22/24")(n) }}.mustPlan(t)
	phases := phasesOf(p)
	if phases[0] != "reconnect to n2 at 10.0.0.22" || phases[len(phases)-1] != "update the addresses in /etc/hosts" {
		t.Errorf("the phases are %q", phases)
	}
	if notes := textOf(p.Notes); !strings.Contains(notes, "eno1 will keep the old address 10.0.0.2/24") {
		t.Error(notes)
	}
}

func TestOtherPlacesWithAnOldAddressAreNamed(t *testing.T) {
	p := renumberCase{moves: wholeNetwork, gateway: "10.7.0.254", files: []string{
		"/etc/app.conf", "10.0.0.2", "/etc/hosts", "10.0.0.2", "/etc/corosync/corosync.conf", "10.0.0.2", "/etc/other", "10.9.0.2",
	}, uses: []string{
		"connections", `0 0 10.0.0.2:22 10.0.0.99:40001 users:(("sshd",pid=9,fd=4))`,
		"listeners", `tcp LISTEN 0 128 10.0.0.2:5432 0.0.0.0:* users:(("postgres",pid=7,fd=3))` + "\n" +
			`udp UNCONN 0 0 10.0.0.2:5405 0.0.0.0:* users:(("corosync",pid=8,fd=3))` + "\n" +
			`tcp LISTEN 0 128 0.0.0.0:22 0.0.0.0:* users:(("sshd",pid=9,fd=3))`,
	}}.mustPlan(t)
	var got []string
	for _, note := range p.Notes {
		got = append(got, note.Message)
	}
	if diff := gocmp.Diff([]string{
		"the SSH address of n1, n2, n3 will change",
		"these programs are listening on the old address 10.0.0.2: postgres",
		"/etc/app.conf:1 on n2 refers to 10.0.0.2",
	}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// parkedAt gives the cluster the parked node n4.
func parkedAt(address string) func(*corosyncconf.File) error {
	return func(f *corosyncconf.File) error {
		s := f.Root().AddSection(op.ParkedSection).AddSection("node")
		return errors.Join(s.Set("name", "n4"), s.Set("nodeid", "4"), s.Set("ring0_addr", address))
	}
}

func TestAParkedNodeThatStaysInTheOldNetworkIsNamed(t *testing.T) {
	p := renumberCase{moves: wholeNetwork, gateway: "10.7.0.254", conf: parkedAt("10.0.0.4")}.mustPlan(t)
	if !p.Notes.HasCode(problem.CodeParked, "n4") || !p.Notes.HasCode(problem.CodeLeftToDo, "n4") {
		t.Errorf("notes: %v", p.Notes)
	}
}

func TestRenumberingIsRefused(t *testing.T) {
	isLocal := func(v *view.View) { v.Nodes[1].Local = true }
	for want, c := range map[string]renumberCase{
		"the new address is missing": {moves: "10.0.0.2"},
		`IP address or network "n2"`: {moves: "n2=10.0.0.22"},
		"IPv4 and IPv6":              {moves: "10.0.0.2=fd00::22"},
		"cannot mix a network and":   {moves: "10.0.0.2=10.7.0.0/24"},
		"addresses are identical":    {moves: "10.0.0.2=10.0.0.2/16"},
		"127.0.0.2 cannot be used":   {moves: "10.0.0.2=127.0.0.2"},
		"overlaps an earlier":        {moves: wholeNetwork + " " + oneNode},
		"invalid gateway address":    {moves: wholeNetwork, gateway: "224.0.0.1"},
		"matches 10.0.0.9":           {moves: "10.0.0.9=10.0.0.22"},
		"matches 10.0.0.50":          {moves: "10.0.0.50=10.0.0.22", n2: addAddress("10.0.0.50/24")},
		"or broadcast address":       {moves: "10.0.0.2=10.0.0.255"},
		"does not fit into": {moves: "10.0.0.0/8=192.168.0.0/30", n2: func(n *network.Host) {
			n.Manager, n.Devices[0].Addresses[0] = "netplan", netip.MustParsePrefix("10.0.0.9/24")
		}},
		"is already assigned to n3":            {moves: "10.0.0.2=10.0.0.3"},
		"assigned to the parked node n4":       {moves: oneNode, conf: parkedAt("10.0.0.22")},
		"is already assigned to n1":            {moves: "10.0.0.1=10.0.0.22 " + oneNode},
		"already has the address 10.0.0.22":    {moves: oneNode, n2: addAddress("10.0.0.22/24")},
		"would become its primary address":     {moves: oneNode, n2: addAddress("10.0.0.50/24")},
		"the router for 10.7.0.0/24":           {moves: wholeNetwork},
		"gateway 10.0.0.254 is not in":         {moves: wholeNetwork, gateway: "10.8.0.254"},
		"default gateway to replace":           {moves: oneNode, gateway: "10.8.0.254"},
		"your SSH session is using":            {moves: oneNode, cluster: isLocal},
		"pending network changes":              {moves: oneNode, n2: func(n *network.Host) { n.Pending = n.File }},
		"Permanently add 10.0.0.22/24 to eno1": {moves: oneNode, n2: func(n *network.Host) { n.Manager = "NetworkManager" }},
		"is not configured for eno1": {moves: oneNode, n2: func(n *network.Host) {
			n.File = ifupdown.Parse([]byte("iface eno1 inet dhcp\n"))
		}},
		"distributed lock manager": {moves: oneNode, cluster: func(v *view.View) { v.Nodes[0].Facts.DLM = true }},
		"10.0.0.2 because it is the address of a Ceph": {moves: oneNode, uses: []string{
			"monitors", "mon_host = [v2:10.0.0.2:3300/0,v1:10.0.0.2:6789/0]",
		}},
		"Ceph daemons are listening": {moves: oneNode, uses: []string{
			"listeners", `tcp LISTEN 0 1 10.0.0.2:6800 *:* users:(("ceph-osd",pid=7,fd=3))`,
		}},
		"DRBD) has a connection from 10.0.0.2": {moves: oneNode, uses: []string{
			"connections", "0 0 10.0.0.2:7788 10.0.0.3:40001\n",
		}},
		"Pacemaker Remote node at 10.0.0.9 is connected": {moves: oneNode, uses: []string{
			"connections", `0 0 10.0.0.2:40000 10.0.0.9:3121 users:(("pacemaker-contr",pid=7,fd=3))`,
		}},
		"watchdog":                            {moves: oneNode, cluster: func(v *view.View) { withPVE("")(v); v.Nodes[1].Facts.PVE.Watchdog = true }},
		"n2 would have no address in":         {moves: "10.0.0.2=10.7.0.2", gateway: "10.7.0.254", cluster: withPVE(migration)},
		"no address in the migration network": {moves: "10.0.0.2=10.0.0.200", cluster: withPVE("migration: secure,network=10.0.0.0/25\n")},
		"/etc/hosts does not map n2 to":       {moves: oneNode, cluster: withPVE(""), hosts: func(f machine.HostsFiles) { f["n2"] = nil }},
	} {
		if _, err := c.plan(t); !strings.Contains(textOf(problem.ProblemsOf(err)), want) {
			t.Errorf("%s: want %q, got %v", c.moves, want, err)
		}
	}
}

func FuzzRenumberingIsParsed(f *testing.F) {
	f.Add(wholeNetwork, "/etc/a\t10.0.0.2")
	f.Add("fd00::2=fd00::22/64", `tcp LISTEN 0 1 [fd00::2]:1 *:* users:(("a",pid=7))`)
	f.Add(oneNode, "[RULES]\nIN SSH(ACCEPT) -source 10.0.0.0/255.0.0.0,10.0.*,[fd00::]/64 -dport 1:30")
	f.Fuzz(func(t *testing.T, move, answer string) {
		_ = network.Renumbering{Moves: []string{move}}.Check()
		network.ParseAddressUses(usesAnswer(answer))
		renumberCase{moves: oneNode, files: []string{"/etc/exports", answer}, uses: []string{"cluster.fw", firewallOn + answer}, cluster: withPVE("")}.plan(t)
	})
}
