package bootnet_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"clusterctl/cluster/internal/bootnet"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// The sections of a sound node under each manager: a name, an exit status and a text.
const (
	devices = `boot-devices 0 [{"ifname":"eno1","link_type":"ether","address":"aa:00:00:00:00:01",
"addr_info":[{"local":"10.0.0.1","prefixlen":24}]},
{"ifname":"eno2","link_type":"ether","addr_info":[]}]|boot-others 0 |`

	underNetplan = devices + `netplan 0 network:
  version: 2
  ethernets:
    eno2: {}
    eno1:
      addresses: ["10.0.0.1/24"]
`
	underNM = devices + `nm-enabled 0 enabled|nm-list 0 u1:eno1:/etc/lan|nm-profiles 0 connection.uuid:u1
connection.id:my lan
connection.autoconnect:yes
ipv4.method:manual
ipv4.addresses:10.0.0.1/24|nm-files 0 /etc/lan
[connection]
id=my lan
uuid=u1
[ipv4]
method=manual
address1=10.0.0.1/24,10.0.0.254
`
)

var (
	here     = &view.Node{Name: "n1", Local: true}
	ring     = netip.MustParsePrefix("10.0.0.1/24")
	adding   = bootnet.Change{Device: "eno1", Add: netip.MustParsePrefix("10.1.0.1/24")}
	removing = bootnet.Change{Device: "eno1", Remove: ring, Gateway: netip.MustParseAddr("10.1.0.254")}
)

func edit(sections string, pairs ...string) string {
	return strings.NewReplacer(pairs...).Replace(sections)
}

func leased(sections string) string { return edit(sections, `:24}`, `:24,"dynamic":true}`) }

func parse(sections string) bootnet.Config {
	var out []byte
	for section := range strings.SplitSeq(sections+"|end 0 ", "|") {
		if f := strings.SplitN(section, " ", 3); len(f) == 3 {
			out = fmt.Appendf(out, "%s %s %d\n%s\n", f[0], f[1], len(f[2]), f[2])
		}
	}
	sec, _ := node.ParseSections(out)
	return bootnet.Parse(sec)
}

func TestLosses(t *testing.T) {
	notInNetplan, notInFile := edit(underNetplan, `"10.0.0.1/24"`, ""), edit(underNM, "=10.0.0.1/", "=10.0.0.11/")
	manual := edit(underNM, "uuid=u1", "uuid=u1\nautoconnect=false")
	byMAC := edit(underNetplan, "eno1:", "lan:\n      match: {macaddress: 'AA:00:00:00:00:01'}")
	for name, c := range map[string]struct{ sections, want string }{
		"no manager":           {"", ""},
		"an idle manager":      {devices + "netplan 0 ", ""},
		"netplan":              {underNetplan, ""},
		"NetworkManager":       {underNM, ""},
		"a label":              {edit(underNetplan, `"10.0.0.1/24"`, `{"10.0.0.1/24": {label: a}}`), ""},
		"a match":              {byMAC, ""},
		"DHCP":                 {leased(notInNetplan) + "      dhcp4: true", ""},
		"a script":             {edit(notInNetplan, "others 0 ", "others 0 10.0.0.1"), ""},
		"a VPN":                {edit(underNetplan, "eno1:", "eno3:", `"ether"`, `"none"`), ""},
		"an ifcfg file":        {edit(underNM, ":/etc/lan", ":/etc/sysconfig/network-scripts/ifcfg-a", "nm-files", "x"), ""},
		"a port starts it":     {manual + "/etc/port\n[connection]\nmaster=u1", ""},
		"a temporary edit":     {edit(underNM, ":/etc/lan", ":/run/lan"), ""},
		"an idle rival":        {underNM + "/etc/b\n[connection]\ninterface-name=eno1", ""},
		"added with ip":        {notInNetplan, `netplan set "ethernets.eno1.addresses=[10.0.0.1/24]"`},
		"another MAC address":  {edit(byMAC, "AA:", "BB:"), "not in netplan's settings for eno1"},
		"DHCP was turned off":  {leased(notInNetplan), "will be gone"},
		"an edited file":       {notInFile, `nmcli connection modify id "my lan" +ipv4.addresses 10.0.0.1/24`},
		"a deleted file":       {edit(underNM, "nm-files", "x"), "not in a saved profile"},
		"no autoconnect":       {manual, "connection.autoconnect yes"},
		"a rival":              {underNM + "/etc/b\n[connection]\ninterface-name=eno1\nautoconnect-priority=3", "priority 4"},
		"a disabled service":   {edit(underNM, "0 enabled", "1 disabled"), "systemctl enable NetworkManager"},
		"a name with a dollar": {edit(notInFile, "my lan", "$(a)"), `id '$(a)' `},
		"a tool that hangs":    {edit(underNM, "nm-list 0", "nm-list 124"), "nmcli: the tool timed out"},
		"strange output":       {underNetplan + "      routes: 3", "not known"},
	} {
		var ps problem.Problems
		parse(c.sections).Warn(&ps, here, ring.Addr())
		if got := ps.Error(); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: want %q, got %q", name, c.want, got)
		}
	}
}

func TestHowTo(t *testing.T) {
	both := edit(underNetplan, `/24"`, `/24", "fd00::1/64"`)
	for name, c := range map[string]struct {
		sections string
		change   bootnet.Change
		want     string
	}{
		"no manager": {"", adding, ""},
		"a lease":    {leased(edit(underNetplan, `"10.0.0.1/24"`, "")), removing, ""},
		"a pattern":  {underNetplan + "      match: {name: 'en*'}", adding, ""},
		"a profile":  {underNM, removing, "-ipv4.addresses 10.0.0.1/24 ipv4.gateway 10.1.0.254 && nmcli device reapply eno1"},
		"no profile": {underNM, bootnet.Change{Device: "eno2", Add: adding.Add}, "ifname eno2 connection.autoconnect yes ipv4.method manual"},
		"DHCP stays": {leased(edit(underNM, "manual", "auto")), adding, `"my lan" +ipv4.addresses`},
		"a VLAN":     {edit(underNetplan, "eno1", "a.5", "ethernets", "vlans"), bootnet.Change{Device: "a.5", Add: adding.Add}, `'vlans.a\.5.`},
		"floating":   {edit(underNetplan, `[]}`, `[{"local":"10.2.0.9"}]}`), adding, "also removes 10.2.0.9,"},
		"IPv6 stays": {both, removing, `addresses=null && netplan set 'ethernets.eno1.addresses=["fd00::1/64"]'`},
		"gateway4":   {both + "      gateway4: 10.0.0.254", removing, "gateway4=null && netplan set ethernets.eno1.gateway4=10.1.0.254"},
		"routes stay": {
			both + "      routes: [{to: 10.9.0.0/16, via: 10.8.0.1}, {to: 0.0.0.0/0, via: 10.0.0.254, metric: 5}]", removing,
			"[{to: 10.9.0.0/16, via: 10.8.0.1}, {metric: 5, to: 0.0.0.0/0, via: 10.1.0.254}]",
		},
	} {
		got := problem.PlainText(parse(c.sections).HowTo(here, "do it", c.change))
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: want %q, got %q", name, c.want, got)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(underNetplan)
	f.Add(underNM)
	f.Fuzz(func(_ *testing.T, sections string) {
		c := parse(sections)
		c.Losses(here, ring.Addr())
		c.HowTo(here, "", adding, removing)
	})
}
