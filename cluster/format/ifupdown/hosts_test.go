package ifupdown_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/format/ifupdown"

	"github.com/google/go-cmp/cmp"
)

// The programs of the usual machines. Those of a plain file are not known.
var (
	plainFile []ifupdown.Program
	classic   = []ifupdown.Program{ifupdown.Ifupdown}
	ifupdown2 = []ifupdown.Program{ifupdown.Ifupdown2}
	proxmox   = []ifupdown.Program{ifupdown.Ifupdown2, ifupdown.ProxmoxVE}
)

func hostFile(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", "hosts", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// verdicts are the findings of a file, each as "severity code": as a plain file, and on each kind
// of machine.
type verdicts struct{ plain, ifupdown, ifupdown2, proxmox string }

func everywhere(verdict string) verdicts { return verdicts{verdict, verdict, verdict, verdict} }

func checkVerdicts(t *testing.T, text string, want verdicts) {
	t.Helper()
	verdict := func(programs []ifupdown.Program) string {
		var all []string
		for _, f := range findings(t, text, programs...) {
			all = append(all, strings.Join(strings.Fields(f)[1:3], " "))
		}
		return strings.Join(all, ", ")
	}
	got := verdicts{verdict(plainFile), verdict(classic), verdict(ifupdown2), verdict(proxmox)}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(verdicts{})); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestFilesAsPeopleWriteThem(t *testing.T) {
	tests := map[string]verdicts{
		"alias":                  {},
		"allow-hotplug":          {},
		"auto-without-iface":     everywhere("warning auto-without-iface"),
		"bond-master":            {"warning read-differently", "", "error read-differently", "error read-differently"},
		"bond-master-unread":     {"warning read-differently", "", "error read-differently", "error read-differently"},
		"comment-after-iface":    {plain: "warning loose-line", proxmox: "warning loose-line"},
		"comment-after-value":    {"error bad-value", "warning bad-value", "error bad-value", "error bad-value"},
		"dhcp-on-port":           everywhere("error port-address"),
		"empty":                  everywhere("warning no-interfaces"),
		"gateway-metric":         {},
		"gateway-onlink":         everywhere("warning gateway-outside"),
		"ifupdown-only":          {plain: "warning refused", ifupdown2: "error refused"},
		"lacp-miimon":            {},
		"nested-network":         {},
		"network-address":        everywhere("warning network-address"),
		"no-break-space":         everywhere("error encoding"),
		"ovs-bond":               {},
		"port-words":             {proxmox: "error refused, error refused"},
		"port-zero-address":      {},
		"same-address":           {},
		"same-meaning":           {},
		"short-iface":            {plain: "warning refused", ifupdown: "error refused"},
		"static-without-address": {plain: "warning static-without-address", ifupdown: "error static-without-address"},
		"unknown-option":         everywhere("warning unknown-option"),
		"vlan-not-allowed":       {"warning vlan-not-allowed", "", "warning vlan-not-allowed", "warning vlan-not-allowed"},
		"vrf":                    {},
	}
	for name, want := range tests {
		t.Run(name, func(t *testing.T) { checkVerdicts(t, hostFile(t, name), want) })
	}
}

// up returns an interface that comes up at boot. lines follow "iface NAME".
func up(name string, lines ...string) string {
	return "auto " + name + "\niface " + name + " " + strings.Join(lines, "\n\t") + "\n\n"
}

func static(name, address string, lines ...string) string {
	return up(name, append([]string{"inet static", "address " + address}, lines...)...)
}

func manual(name string, lines ...string) string {
	return up(name, append([]string{"inet manual"}, lines...)...)
}

func TestOnlyWhatCannotWorkIsAnError(t *testing.T) {
	nic := static("eno1", "10.0.0.2/24", "gateway 10.0.0.1")
	aware := manual("vmbr0", "bridge-ports eno1", "bridge-vlan-aware yes", "bridge-vids 2 10-20")
	blocked := verdicts{"warning vlan-not-allowed", "", "warning vlan-not-allowed", "warning vlan-not-allowed"}
	tests := map[string]struct {
		text string
		want verdicts
	}{
		"source-directory": {"source-directory interfaces.d\n" + nic,
			verdicts{plain: "warning refused", ifupdown2: "error refused"}},
		"a mapping with profiles": {
			"auto eth0\nmapping eth0\n script /x\n\niface home inet static\n address 10.0.0.2/24\n gateway 10.0.0.1\n\n" +
				"iface work inet static\n address 10.0.0.2/24\n gateway 10.0.0.9\n",
			verdicts{"warning refused, warning refused", "", "error refused, error refused", "error refused, error refused"}},
		"a slip beside a short iface line": {"iface a\n\niface b inet maunal\n",
			verdicts{"warning refused, error refused", "error refused", "error refused", "error refused"}},
		"lines for both programs": {"iface a\n\niface b inet ipv4ll\n",
			verdicts{"warning refused, error refused", "error refused", "error refused", "error refused"}},
		"a template for Mako": {"<% n = 1 %>\niface a inet manual\n",
			verdicts{"warning refused", "error refused", "error refused", "error refused"}},
		"allow-auto": {"allow-auto a\niface a inet manual\n", verdicts{plain: "warning read-differently"}},
		"allow-hotplug below the stanza": {"iface a inet manual\nallow-hotplug a\n",
			verdicts{plain: "warning read-differently", proxmox: "error read-differently"}},
		"a bridge by allow-hotplug": {"allow-hotplug br0\niface br0 inet dhcp\n bridge-ports a\n", verdicts{}},
		"classes of Open vSwitch": {"allow-vmbr0 bond0\niface bond0 inet manual\n ovs_type OVSBond\n ovs_bonds a b\n\n" +
			"allow-ovs vmbr0\niface vmbr0 inet manual\n ovs_type OVSBridge\n ovs_ports bond0\n", verdicts{}},

		"a routed mesh": {static("a", "10.1.0.1/24", "up ip route add 10.1.0.2/32 dev a") +
			static("b", "10.1.0.1/24", "up ip route add 10.1.0.3/32 dev b"), verdicts{}},
		"routing rules": {nic + static("b", "10.0.0.3/24", "up ip rule add from 10.0.0.3 table 5"), verdicts{}},
		"a route that chooses nothing": {nic + static("b", "10.0.0.2/24", "up ip route add 10.9.0.0/16 via 10.0.0.7"),
			everywhere("error address-twice")},
		"a route that drops packets": {nic + static("b", "10.0.0.2/24", "up ip route add blackhole 10.0.0.9/32"),
			everywhere("error address-twice")},
		"a route of the other family": {nic + static("b", "10.0.0.2/24", "up ip route add fd00::/64 dev b"),
			everywhere("error address-twice")},
		"a route to another network": {nic + static("b", "10.0.0.2/24", "up ip route add 10.9.0.0/16 dev b"),
			everywhere("warning address-twice")},
		"a route by the old program": {nic + static("b", "10.0.0.2/24", "up route add -host 10.0.0.9 dev b"), verdicts{}},
		"routes in a loop":           {nic + static("b", "10.0.0.2/24", "up for a in $(cat /x); do ip route add $a dev b; done"), verdicts{}},
		"link-local addresses": {up("a", "inet6 static", "address fe80::1/64") + up("b", "inet6 static",
			"address fe80::1/64"), verdicts{}},
		"Wi-Fi in the network of the cable": {nic + static("wlan0", "10.0.0.3/24"), everywhere("warning networks-overlap")},
		"DHCP on a bridge and on its port": {"auto a br0\niface a inet dhcp\niface br0 inet dhcp\n bridge-ports a\n",
			everywhere("warning port-address")},
		"the same network": {nic + static("b", "10.0.0.3/24"), everywhere("error networks-overlap")},
		"the same network for guests": {nic + static("b", "10.0.0.3/24", "bridge-ports none"),
			everywhere("error networks-overlap")},
		"two NICs on one link": {nic + static("b", "10.0.0.3/24", "gateway 10.0.0.1"),
			everywhere("warning networks-overlap, warning gateway-twice")},
		"a network inside another": {static("b", "10.0.0.129/25") + nic, everywhere("warning networks-overlap")},
		"a spare stanza":           {"iface b inet static\n address 10.0.0.2/24\n\n" + nic, everywhere("warning address-twice")},
		"gateways in two VRFs":     {nic + static("b", "10.0.0.2/24", "gateway 10.0.0.9", "vrf red"), verdicts{}},
		"a VRF by a command":       {nic + static("b", "10.0.0.2/24", "pre-up ip link set dev b master red"), verdicts{}},
		"one network twice in a VRF": {static("a", "10.0.0.2/24", "vrf red") + static("b", "10.0.0.3/24", "vrf red"),
			everywhere("error networks-overlap")},
		"one metric": {nic + static("b", "10.1.0.2/24", "gateway 10.1.0.1", "metric 5"), verdicts{}},
		"the same metric": {nic + static("b", "10.1.0.2/24", "gateway 10.1.0.1", "metric 0"),
			everywhere("error gateway-twice")},
		"an alias repeats the gateway": {nic + static("eno1:1", "10.0.0.3/24", "gateway 10.0.0.1"),
			everywhere("warning gateway-twice")},
		"an alias with a word":    {nic + static("eno1:web", "10.0.0.3/24"), verdicts{}},
		"a peer as the gateway":   {static("a", "10.0.0.2/24", "gateway 10.9.0.1", "pointopoint 10.9.0.1"), verdicts{}},
		"a broadcast address":     {static("a", "10.0.0.63/26"), everywhere("warning network-address")},
		"a link of two addresses": {static("a", "10.0.0.0/31"), verdicts{}},
		"one MTU in both stanzas": {static("a", "10.0.0.2/24", "mtu 9000") + "iface a inet6 manual\n mtu 9000\n", verdicts{}},

		"a list of primary ports": {manual("bond0", "bond-slaves a b", "bond-miimon 100", "bond-primary a b"),
			verdicts{"warning bond-primary", "", "error bond-primary", "error bond-primary"}},
		"bond-master beside bond-slaves": {manual("a", "bond-master bond0") + manual("bond0", "bond-slaves a", "bond-mode 4"),
			verdicts{}},
		"slaves": {manual("bond0", "slaves a b", "bond-mode 6"),
			verdicts{"warning read-differently", "", "error read-differently", "error read-differently"}},
		"LACP without link monitoring": {manual("bond0", "bond-slaves a", "bond-mode 802.3ad", "bond-miimon 0"),
			everywhere("warning bond-unwatched")},
		"a port after a pattern": {manual("x", "bridge-ports regex e.* noregex a") + manual("y", "bridge-ports a"),
			verdicts{"error port-twice", "error port-twice", "error port-twice", "error refused, error port-twice"}},
		"DHCP on a port of a bond": {up("a", "inet dhcp") + manual("bond0", "bond-slaves a", "bond-mode 4"),
			everywhere("error port-address")},
		"DHCP on a port without auto": {"iface a inet dhcp\n\n" + manual("x", "bridge-ports a"),
			verdicts{"warning port-address", "warning port-address", "error port-address", "error port-address"}},
		"a static port": {"iface a inet static\n\n" + manual("x", "bridge-ports a"),
			verdicts{plain: "warning static-without-address", proxmox: "error static-without-address"}},
		"a bridge to start by hand": {nic + "iface x inet manual\n bridge-ports b\n", everywhere("warning not-auto")},
		"a bond below a VLAN without a stanza": {"iface bond0 inet manual\n bond-slaves a\n bond-mode 4\n\n" + manual("x",
			"bridge-ports bond0.5"), verdicts{}},
		"a VLAN that follows its parent's MTU": {manual("a", "mtu 9000") + manual("a.5") + manual("x", "bridge-ports a.5",
			"mtu 9000"), verdicts{}},
		"an MTU by a command": {manual("a", "pre-up ip link set a mtu 9000") + manual("x", "bridge-ports a",
			"mtu 9000"), verdicts{}},
		"a port with a smaller MTU": {manual("a", "mtu 1500") + manual("x", "bridge-ports a", "mtu 9000"),
			everywhere("error port-mtu")},
		"a bridge that follows its port's MTU": {manual("eno1", "mtu 9000") + aware + manual("vmbr0.20", "mtu 9000"), verdicts{}},
		"a bridge with a small port": {manual("eno1", "mtu 4000") + aware + manual("vmbr0.20", "mtu 9000"),
			verdicts{"warning port-mtu", "warning port-mtu", "error port-mtu", "error port-mtu"}},
		"a long name of a NIC": {manual("enp175s0f0np0v12"),
			verdicts{"warning interface-name", "error interface-name", "error interface-name", "error interface-name"}},
		"a long name of a bridge":   {manual("enp175s0f0np0v12", "bridge-ports a"), everywhere("error interface-name")},
		"a VLAN in bridge-vids":     {aware + static("vmbr0.20", "10.0.0.2/24"), verdicts{}},
		"a VLAN beyond bridge-vids": {aware + static("vlan21", "10.0.0.2/24", "vlan-raw-device vmbr0"), blocked},
		"a VLAN of one port": {manual("eno1", "bridge-vids 40") + aware + static("vmbr0.40", "10.0.0.2/24"),
			verdicts{}},

		"options of hook scripts": {manual("a", "wpa-ssid x", "dns-nameserver 10.0.0.1", "dns-options rotate", "bridge_hw b", "offload-tso off",
			"post_up x"), verdicts{}},
		"a capital letter":          {manual("a", "MTU 9000"), everywhere("warning unknown-option")},
		"a missing letter":          {manual("a", "bridge_port b"), everywhere("warning unknown-option")},
		"auto for a sourced stanza": {"source interfaces.d/*\nauto a\n", verdicts{}},
		"a comment after auto":      {"auto a # uplink\niface a inet manual\n", everywhere("warning auto-without-iface")},
		"comments after ports": {manual("x", "bridge-ports a # LAN") + manual("y", "bridge-ports b # LAN"), verdicts{
			"warning bad-value, warning bad-value", "warning bad-value, warning bad-value", "error bad-value, error bad-value",
			"error bad-value, error bad-value"}},
		"a comment after a command":      {manual("a", "up true # fine"), verdicts{}},
		"only comments":                  {"# nothing\n\n", everywhere("warning no-interfaces")},
		"a no-break space between words": {"iface\u00a0a inet manual\n", everywhere("error encoding")},
		"a zero-width space in a value":  {static("a", "10.0.0.2/24\u200b"), everywhere("error encoding")},
		"a no-break space in a command":  {manual("a", "up ip\u00a0link"), everywhere("warning encoding")},
		"a no-break space in a comment":  {"# a\u00a0b\n" + nic, verdicts{}},
		"ISO-8859-1 in a comment": {"# B\xfcro\n" + nic,
			verdicts{"warning encoding", "", "error encoding", "error encoding"}},
		"many rules": {manual("a", "up iptables -A X", "up iptables -A Y", "post-up iptables -I Z"),
			verdicts{"warning rule-repeated", "", "warning rule-repeated", "warning rule-repeated"}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) { checkVerdicts(t, tt.text, tt.want) })
	}
}

func TestFindingsNameTheCause(t *testing.T) {
	for name, want := range map[string]string{
		"short-iface":            "ifupdown rejects the file",
		"ifupdown-only":          "ifupdown2 3.0 does not support the auto method",
		"unknown-option":         "did you mean gateway?",
		"static-without-address": "ifupdown cannot bring it up",
		"comment-after-value":    "end-of-line comments are not supported",
		"comment-after-iface":    "the iface line ends with a comment",
		"no-break-space":         "a no-break space",
	} {
		found := ifupdown.Parse([]byte(hostFile(t, name))).Check(ifupdown.Target{})
		if len(found) != 1 || !strings.Contains(found[0].Message, want) {
			t.Errorf("%s: got %v, want one finding with %q", name, found, want)
		}
	}
}

func TestAFaultIsTheSameWithAnotherAddressAndLine(t *testing.T) {
	identity := func(text string) []string {
		f := ifupdown.Parse([]byte(text)).Check(ifupdown.Target{})[0]
		return []string{string(f.Code), f.Interface, f.Subject}
	}
	want := []string{"networks-overlap", "b", "a"}
	for _, text := range []string{static("a", "10.0.0.2/24") + static("b", "10.0.0.3/24"),
		"\n" + static("a", "10.5.0.2/16") + static("b", "10.5.0.3/16")} {
		if got := identity(text); !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOnlyTheProgramsOfTheMachineDecideAboutAnEdit(t *testing.T) {
	set := func(name, option, value string) ifupdown.Edit {
		return ifupdown.Edit{Name: name, Set: []ifupdown.Option{{Name: option, Value: value}}}
	}
	address := set("a", "address", "10.0.0.3/24")
	address.Method = "static"
	tests := map[string]struct {
		programs []ifupdown.Program
		text     string
		edit     ifupdown.Edit
		want     string // "": the edit is refused
	}{
		"a short iface line": {proxmox, "iface a\n", set("a", "mtu", "9000"), "iface a\n\tmtu 9000\n"},
		"both families in one stanza": {ifupdown2, "iface a\n address fd00::2\n netmask 64\n address 10.0.0.2/24\n", address,
			"iface a\n address fd00::2\n netmask 64\n address 10.0.0.3/24\n"},
		"a short iface line with ifupdown": {classic, "iface b\n", address, ""},
		"a line that both refuse":          {ifupdown2, "iface b inet maunal\n", address, ""},
		"allow-hotplug": {plainFile, "allow-hotplug a\niface a inet manual\n", set("a", "mtu", "9000"),
			"allow-hotplug a\niface a inet manual\n\tmtu 9000\n"},
		"an alias": {plainFile, static("a", "10.0.0.2/24") + static("a:0", "10.0.0.9/24"), address,
			static("a", "10.0.0.3/24") + static("a:0", "10.0.0.9/24")},
		"an MTU in both stanzas": {plainFile,
			"iface a inet6 manual\n mtu 1400\niface a inet manual\n mtu 1400\n up x\n", set("a", "mtu", "9000"),
			"iface a inet6 manual\niface a inet manual\n mtu 9000\n up x\n"},
		"slaves with ifupdown": {classic, "iface bond0 inet manual\n slaves a b\n", set("bond0", "mtu", "9000"),
			"iface bond0 inet manual\n slaves a b\n mtu 9000\n"},
		"an inherited address": {classic,
			"iface b inet static\n address 10.0.0.2/24\niface a inet static inherits b\n", address, ""},
		"a backslash that hides it": {ifupdown2, "iface a inet manual\n # x \\\n mtu 1400\n", set("a", "mtu", "9000"), ""},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			f := ifupdown.Parse([]byte(tt.text))
			got := ""
			err := f.Apply(ifupdown.Target{Programs: tt.programs}, tt.edit)
			if err == nil {
				got = string(f.Bytes())
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("error %v; -want +got:\n%s", err, diff)
			}
		})
	}
}
