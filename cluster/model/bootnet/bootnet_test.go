package bootnet_test

import (
	"fmt"
	"maps"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/model/bootnet"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// The files in testdata are answers of lab nodes with Debian 12 and 13. On each, link0 is static, has the default route and is
// the parent of the macvlan mv0. link1 has a lease that never expires.
const (
	nm       = "networkmanager" // link2 asks for DHCP in vain
	netplan  = "netplan"        // link2 has no settings
	renderer = "renderer"       // both run, and netplan gives link2 to NetworkManager

	nmRing, netplanRing = "10.99.10.11", "10.99.10.12"
	ringFile            = "/etc/NetworkManager/system-connections/link0.nmconnection"
	ifcfgFile           = "/etc/sysconfig/network-scripts/ifcfg-link0"
)

var (
	releases = []string{"bookworm", "trixie"}
	here     = &view.Node{Name: "n1", Local: true}
)

// edit replaces a regular expression in a section, which it adds if necessary. A status other than 0 makes its tool fail.
type edit struct {
	section, old, new string
	status            int
}

func replace(section, old, next string) edit { return edit{section: section, old: old, new: next} }
func add(section, text string) edit          { return replace(section, `\z`, text) }
func fail(section string, status int) edit   { return edit{section, `(?s).*`, "", status} }

func readSample(t testing.TB, release, name string) []byte {
	t.Helper()
	answer, err := os.ReadFile("testdata/" + release + "-" + name + ".txt")
	if err != nil {
		t.Fatal(err)
	}
	return answer
}

func load(t *testing.T, release, name string, edits ...edit) bootnet.Config {
	t.Helper()
	sec, err := node.ParseSections(readSample(t, release, name))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range edits {
		text, pattern := sec[e.section].Unchecked(), regexp.MustCompile(e.old)
		if !pattern.MatchString(text) {
			t.Fatalf("%s has no %q", e.section, e.old)
		}
		text = pattern.ReplaceAllString(text, e.new)
		edited, _ := node.ParseSections(fmt.Appendf(nil, "%s %d %d\n%s\nend 0 0\n\n", e.section, e.status, len(text), text))
		sec[e.section] = edited[e.section]
	}
	return bootnet.Parse(sec)
}

// hasAddress gives a device only this address.
func hasAddress(device, address string) edit {
	return replace("boot-devices", `("ifname":"`+device+`".*?"addr_info":\[)`, `${1}{"local":"`+address+`","prefixlen":24}],"former":[`)
}

// alsoHas puts an address beside another one.
func alsoHas(next, address string) edit {
	return replace("boot-devices", `"local":"`+next+`"`, `"local":"`+address+`","prefixlen":24},{$0`)
}

// inIfcfg moves the profile of link0 to a file as RHEL 8 has it.
func inIfcfg(text string) []edit {
	return []edit{replace("nm-profiles", ringFile, ifcfgFile), replace("nm-files", `(?s)`+ringFile+`.*?\[proxy\]`, ifcfgFile+"\n"+text)}
}

var (
	notInProfile = replace("nm-files", `(?s)address1=10.99.10.11.*?method=manual`, "method=disabled")
	notInNetplan = replace("netplan", `addresses:\n *- "10.99.10.12/24"`, "addresses: []")
	noLeaseKnown = replace("networkd", "DHCPv4", "foreign")
	oneLease     = replace("boot-devices", `"local":"10.99.11.1\d\d"`, `"local":"10.99.11.100"`)
	// These give the lease one address on both releases.
	nmLease      = []edit{oneLease, replace("nm-devices", `ip_address = \S+`, "ip_address = 10.99.11.100")}
	netplanLease = []edit{oneLease, replace("networkd", `\[10,99,11,1\d\d\]`, "[10,99,11,100]")}
	cloudInit    = add("boot-cloud-init", "original /etc/netplan/50-lab.yaml")
	// ownProfile is active on link2, in place of the one from netplan.
	ownProfile = []edit{
		replace("nm-profiles", `.*:link2:.*`, "u1:link2:0:/etc/own"),
		add("nm-files", "/etc/own\n[connection]\nuuid=u1\n[ipv4]\nmethod=manual\naddress1=10.99.12.12/24"),
	}
)

func with(edits []edit, more ...edit) []edit { return append(edits[:len(edits):len(edits)], more...) }

func TestOnlyACertainLossIsRefused(t *testing.T) {
	const kept, unknown, lost = "kept", "not known", "lost"
	rival := "\n/etc/rival\n[connection]\nuuid=u2\ninterface-name=link0\n"
	noAutoconnect := func(device string) edit {
		return replace("nm-files", "interface-name="+device, "$0\nautoconnect=false")
	}
	for name, c := range map[string]struct {
		sample, address string
		edits           []edit
		verdict, text   string // $ is the end of the remedy
	}{
		"NetworkManager":           {nm, nmRing, nil, kept, ""},
		"its macvlan":              {nm, "10.99.30.11", nil, kept, ""},
		"its infinite lease":       {nm, "10.99.11.100", nmLease, kept, ""},
		"an idle rival":            {nm, nmRing, []edit{add("nm-files", rival)}, kept, ""},
		"a temporary edit":         {nm, nmRing, []edit{replace("nm-profiles", ringFile, "/run/link0")}, kept, ""},
		"an ifcfg file":            {nm, nmRing, inIfcfg("ONBOOT=yes\nIPADDR0=\"10.99.10.11\""), kept, ""},
		"netplan":                  {netplan, netplanRing, nil, kept, ""},
		"netplan's infinite lease": {netplan, "10.99.11.100", netplanLease, kept, ""},
		"another program's device": {netplan, "10.99.30.12", nil, kept, ""},
		"a label":                  {netplan, netplanRing, []edit{replace("netplan", `"10.99.10.12/24"`, "{$0: {label: a}}")}, kept, ""},
		"what cloud-init wrote":    {netplan, netplanRing, []edit{cloudInit}, kept, ""},
		"both, systemd-networkd":   {renderer, "10.99.20.12", nil, kept, ""},
		"both, NetworkManager":     {renderer, "10.99.12.12", nil, kept, ""},
		"both agree":               {renderer, "10.99.12.12", ownProfile, kept, ""},
		"a NIC of ifupdown": {
			netplan, "10.99.12.12", []edit{hasAddress("link2", "10.99.12.12"), add("boot-others", "\n/etc/network/interfaces:add 10.99.12.12")}, kept, "",
		},
		"a NIC of dhclient": {netplan, "10.99.12.12", []edit{hasAddress("link2", "10.99.12.12"), add("boot-dhcp-clients", "dhclient")}, kept, ""},

		"no root":           {nm, nmRing, []edit{replace("boot-user", "0", "1000")}, unknown, "requires root"},
		"an old ip":         {nm, nmRing, []edit{fail("boot-devices", 255)}, unknown, "ip -json: the tool exited"},
		"an old netplan":    {netplan, netplanRing, []edit{fail("netplan", 2)}, unknown, "netplan get: the tool exited"},
		"an old networkctl": {netplan, netplanRing, []edit{fail("networkd", 1)}, unknown, "networkctl --json"},
		"nmcli hangs":       {nm, nmRing, []edit{fail("nm-devices", 124)}, unknown, "timed out"},
		"strange output":    {netplan, netplanRing, []edit{add("netplan", "\n      routes: 3")}, unknown, "cannot parse the output of"},
		"perhaps a lease":   {netplan, "10.99.11.100", with(netplanLease, noLeaseKnown), unknown, `never expires.*configuration\.$`},
		"a script": {netplan, netplanRing, []edit{notInNetplan, add("boot-others", "\n/etc/rc.local:10.99.10.12")}, unknown,
			"whether /etc/rc.local will restore it"},
		"an edit of its file": {netplan, netplanRing, []edit{add("boot-cloud-init", "edited /etc/netplan/50-lab.yaml")}, unknown,
			"cloud-init may overwrite"},
		"not from cloud-init": {netplan, netplanRing, []edit{notInNetplan, cloudInit}, unknown, "cloud-init will restore it"},
		"a VLAN made by hand": {netplan, "10.99.30.12", []edit{replace("boot-devices", "macvlan", "vlan")}, unknown, "has settings for mv0"},
		"a file in /run":      {netplan, netplanRing, []edit{add("netplan-keys", "\n/run/netplan/a.yaml:link0:")}, unknown, "/run/netplan"},
		"an overriding file":  {netplan, netplanRing, []edit{replace("networkd", "10-netplan-link0", "05-own")}, unknown, "05-own.network"},
		"a stronger rival": {nm, nmRing, []edit{add("nm-files", rival+"autoconnect-priority=3")}, unknown,
			`more than one place \(.*/etc/rival\)`},
		"a child may start it": {nm, nmRing, []edit{noAutoconnect("link0")}, unknown, "autoconnect"},
		"a deleted file":       {nm, nmRing, []edit{replace("nm-files", `(?s)`+ringFile+`.*?\[proxy\]`, "")}, unknown, "is not saved"},
		"netplan hides a profile": {
			renderer, "10.99.12.12", with(ownProfile, replace("netplan", "10.99.12.12", "10.99.12.13")), unknown,
			`more than one place \(.*/etc/own\)`,
		},
		"a profile hides netplan": {
			renderer, "10.99.12.12", with(ownProfile, replace("nm-files", "10.99.12.12", "10.99.12.13")), unknown,
			`more than one place \(.*/etc/own\)`,
		},

		"not in the profile":   {nm, nmRing, []edit{notInProfile}, lost, `modify uuid \S+ ipv4.method manual \+ipv4.addresses 10.99.10.11/24$`},
		"not in the ifcfg":     {nm, nmRing, inIfcfg("BOOTPROTO=none"), lost, `modify uuid \S+ ipv4.method manual \+ipv4.addresses 10.99.10.11/24$`},
		"another one is saved": {nm, nmRing, inIfcfg("IPADDR=10.99.10.111"), lost, `10.99.10.111, which is not currently active\.$`},
		"no autoconnect":       {nm, "10.99.0.11", []edit{noAutoconnect("mgmt0")}, lost, `modify uuid \S+ connection.autoconnect yes$`},
		"a disabled service":   {nm, nmRing, []edit{{"nm-enabled", "enabled", "disabled", 1}}, lost, ": systemctl enable NetworkManager$"},
		"a spare NIC":          {nm, "10.99.12.11", []edit{hasAddress("link2", "10.99.12.11")}, lost, "connection add .* 10.99.12.11/24$"},
		"beside a lease":       {nm, "10.99.11.5", with(nmLease, alsoHas("10.99.11.100", "10.99.11.5")), lost, `modify uuid \S+ \+ipv4.addresses`},
		"DHCP was turned off": {nm, "10.99.11.100", with(nmLease, replace("nm-files", "=auto", "=disabled")), lost,
			`is a dynamically assigned address\.$`},
		"not in netplan": {netplan, netplanRing, []edit{notInNetplan}, lost, `netplan set --origin-hint 50-lab "ethernets.link0.addresses=.10.99.10.12/24." &&`},
		"a deleted definition": {netplan, netplanRing, []edit{replace("netplan", "link0:", "link9:")}, lost,
			"not configured in the netplan configuration"},
		"another MAC address": {
			netplan, netplanRing, []edit{replace("netplan", "link0:", "$0\n      match: {macaddress: 'aa:00:00:00:00:01'}")}, unknown, "no longer seems to match",
		},
	} {
		for _, release := range releases {
			t.Run(name+"/"+release, func(t *testing.T) {
				config, a := load(t, release, c.sample, c.edits...), netip.MustParseAddr(c.address)
				verdict, text := kept, ""
				for _, l := range config.Losses(here, a) {
					verdict, text = unknown, strings.TrimSuffix(l.Message+": "+l.Advice.String()+": "+l.Command.String(), ": ")
					if l.IsCertain {
						verdict = lost
					}
				}
				if verdict != c.verdict || !regexp.MustCompile(c.text).MatchString(text) {
					t.Errorf("want %s and %q, got %s: %s", c.verdict, c.text, verdict, text)
				}
				var ps problem.Problems
				if config.Refuse(&ps, here, a); (len(ps.AcceptWords()) > 0) != (c.verdict == lost) {
					t.Errorf("the reboot: %v", ps)
				}
			})
		}
	}
}

func adding(device string) bootnet.Change {
	return bootnet.Change{Device: device, Add: netip.MustParsePrefix("10.99.20.5/24")}
}

func removing(device, address string) bootnet.Change {
	return bootnet.Change{Device: device, Remove: netip.MustParsePrefix(address + "/24")}
}

func leaving(address string) bootnet.Change {
	c := removing("link0", address)
	c.OldGateway, c.NewGateway = netip.MustParseAddr("10.99.10.13"), netip.MustParseAddr("10.99.20.1")
	return c
}

// nmHas and netplanHas give link0 a second address, saved and in use.
func nmHas(address string) []edit {
	return []edit{alsoHas(nmRing, address), replace("nm-files", "address1=10.99.10.11", "address2="+address+"/24\n$0")}
}

func netplanHas(address string) []edit {
	return []edit{alsoHas(netplanRing, address), replace("netplan", `- "10.99.10.12/24"`, "$0\n      - "+address+"/24")}
}

func TestCommandsOnlySaveAndUseIP(t *testing.T) {
	const modify, set, running = "nmcli connection modify uuid UUID", "netplan set --origin-hint 50-lab ", " && ip address add 10.99.20.5/24 dev "
	const generate = " && netplan generate"
	for name, c := range map[string]struct {
		sample string
		edits  []edit
		change bootnet.Change
		want   string
	}{
		"a parent":       {nm, nil, adding("link0"), modify + " +ipv4.addresses 10.99.20.5/24" + running + "link0"},
		"beside a lease": {nm, nil, adding("link1"), modify + " +ipv4.addresses 10.99.20.5/24" + running + "link1"},
		"a spare NIC": {
			nm, nil, adding("link2"), "nmcli connection add type ethernet con-name link2-static ifname link2 ipv4.method manual " +
				"+ipv4.addresses 10.99.20.5/24 && nmcli connection up id link2-static",
		},
		"another network": {
			nm, nmHas("10.99.20.5"), leaving(nmRing), modify + " -ipv4.addresses 10.99.10.11/24 ipv4.gateway 10.99.20.1 && " +
				"ip route replace default via 10.99.20.1 dev link0 metric 100 && ip address del 10.99.10.11/24 dev link0",
		},
		"the same subnet": {
			nm, nmHas("10.99.10.5"), removing("link0", nmRing), modify + " -ipv4.addresses 10.99.10.11/24 && " +
				"sysctl -qw net/ipv4/conf/link0/promote_secondaries=1 && ip address del 10.99.10.11/24 dev link0",
		},
		"text from a node": {
			nm, []edit{replace("nm-profiles", `(?m)^[^:]*:link0`, "$$(a):link0")}, adding("link0"),
			"nmcli connection modify uuid '$(a)' +ipv4.addresses 10.99.20.5/24" + running + "link0",
		},
		"netplan": {netplan, nil, adding("link0"), set + `"ethernets.link0.addresses=[10.99.20.5/24]"` + generate + running + "link0"},
		"netplan's spare NIC": {
			netplan, []edit{cloudInit}, adding("link2"),
			`netplan set --origin-hint 90-link2 "ethernets.link2.addresses=[10.99.20.5/24]"` + generate +
				" && ip link set dev link2 up" + running + "link2",
		},
		"netplan's routes": {
			netplan, netplanHas("10.99.20.5"), leaving(netplanRing),
			set + "ethernets.link0.routes=null && " + set + `"ethernets.link0.routes=[{to: default, via: 10.99.20.1}]" && ` +
				set + "ethernets.link0.addresses=null && " + set + `"ethernets.link0.addresses=[10.99.20.5/24]"` + generate +
				" && ip route replace default via 10.99.20.1 dev link0 metric 0 && ip address del 10.99.10.12/24 dev link0",
		},
	} {
		for _, release := range releases {
			remedy := load(t, release, c.sample, c.edits...).HowTo(here, "do it", c.change).String()
			got := regexp.MustCompile(`[0-9a-f-]{36}`).ReplaceAllString(remedy, "UUID")
			if !slices.Equal(howto.Parse(got).Lines(), []string{c.want}) {
				t.Errorf("%s on %s:\nwant %s\ngot  %s", name, release, c.want, got)
			}
			mayBeUndone := c.change.Remove.IsValid() || c.sample == netplan && c.change.Device == "link0"
			if strings.Contains(got, "loss of carrier") != mayBeUndone {
				t.Errorf("%s on %s: the warning that the change may be undone: %s", name, release, got)
			}
		}
	}
}

func TestNoCommandWhereItIsNotKnownToBeSafe(t *testing.T) {
	isPort := replace("boot-devices", `"ifname":"link2"`, `$0,"master":"bond0"`)
	for name, c := range map[string]struct {
		sample string
		edits  []edit
		change bootnet.Change
		want   string
	}{
		"a lease goes":             {nm, nmLease, removing("link1", "10.99.11.100"), "is not configured in /etc"},
		"netplan's lease goes":     {netplan, netplanLease, removing("link1", "10.99.11.100"), "is not configured in netplan"},
		"DHCP without a lease":     {nm, []edit{replace("nm-devices", "ip_address", "other")}, adding("link1"), "no DHCP lease"},
		"a port":                   {nm, []edit{isPort}, adding("link2"), "a port of bond0"},
		"netplan's port":           {netplan, []edit{isPort}, adding("link2"), "a port of bond0"},
		"the last address":         {nm, nil, removing("link0", nmRing), "left without an address"},
		"a floating neighbour":     {nm, with(nmHas("10.99.10.5"), alsoHas(nmRing, "10.99.10.99")), removing("link0", nmRing), "primary"},
		"a temporary edit":         {nm, []edit{replace("nm-profiles", ringFile, "/run/link0")}, adding("link0"), "unsaved changes"},
		"an unsaved gateway":       {nm, with(nmHas("10.99.20.5"), replace("nm-files", "10.99.10.13", "")), leaving(nmRing), "gateway"},
		"two default routes":       {nm, with(nmHas("10.99.20.5"), replace("boot-routes4", `^\[`, `[{"metric":100},`)), leaving(nmRing), "same metric"},
		"cloud-init's profile":     {nm, []edit{add("boot-cloud-init", "original "+ringFile)}, adding("link0"), "cloud-init"},
		"cloud-init's file":        {netplan, []edit{cloudInit}, adding("link0"), "cloud-init"},
		"two files":                {netplan, []edit{add("netplan-keys", "\n/etc/netplan/b.yaml:link0:")}, adding("link0"), "a single file"},
		"a neighbour in two files": {netplan, []edit{add("netplan-keys", "\n/etc/netplan/b.yaml:mgmt0:")}, adding("link0"), "would delete"},
		"an old netplan":           {netplan, []edit{fail("netplan-recent", 1)}, adding("link0"), "older than"},
		"a pattern":                {netplan, []edit{replace("netplan", "link0:", "$0\n      match: {name: 'l*0'}")}, adding("link0"), "other NICs"},
		"another renderer":         {renderer, nil, adding("link2"), "uses the NetworkManager renderer"},
		"both configure it":        {renderer, ownProfile, adding("link2"), "more than one place"},
		"a failing tool":           {nm, []edit{fail("nm-profiles", 8)}, adding("link0"), "could not be read"},
		"an idle parent": {
			nm, []edit{replace("boot-devices", `"link":"link0"`, `"link":"link2"`), replace("nm-profiles", ":link2:", "::")}, adding("link2"), "in use",
		},
	} {
		for _, release := range releases {
			got := load(t, release, c.sample, c.edits...).HowTo(here, "do it", c.change).String()
			if !strings.HasPrefix(got, "do it.\nNo command can be suggested because ") ||
				!strings.Contains(got, c.want) {
				t.Errorf("%s on %s: want %q, got %s", name, release, c.want, got)
			}
		}
	}
}

func TestANodeWithoutAManagerIsLeftAlone(t *testing.T) {
	c := bootnet.Parse(nil)
	losses, remedy := c.Losses(here, netip.MustParseAddr(nmRing)), c.HowTo(here, "do it", adding("link0")).String()
	if losses != nil || remedy != "do it." {
		t.Errorf("losses %v, remedy %q", losses, remedy)
	}
}

// FuzzParse replaces one section of a real answer.
func FuzzParse(f *testing.F) {
	var samples []map[string]node.Section
	for i, name := range []string{nm, netplan, renderer} {
		sec, _ := node.ParseSections(readSample(f, "trixie", name))
		samples = append(samples, sec)
		for section, s := range sec {
			f.Add(uint8(i), section, s.Unchecked())
		}
	}
	f.Add(uint8(0), "nm-files", ifcfgFile+"\nIPADDR=10.99.10.11")
	f.Fuzz(func(_ *testing.T, sample uint8, section, text string) {
		sec := maps.Clone(samples[int(sample)%len(samples)])
		edited, _ := node.ParseSections(fmt.Appendf(nil, "s 0 %d\n%s\nend 0 0\n\n", len(text), text))
		sec[section] = edited["s"]
		c := bootnet.Parse(sec)
		c.Losses(here, netip.MustParseAddr(nmRing), netip.MustParseAddr(netplanRing))
		for _, change := range []bootnet.Change{adding("link0"), adding("link2"), leaving(nmRing), leaving(netplanRing)} {
			c.HowTo(here, "", change)
		}
	})
}
