package ifupdown_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// generateFile returns a random interfaces file. Most are accepted by all programs, and many
// have something that they read differently. The id is a part of all interface names.
func generateFile(r *rand.Rand, id string) string {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	sometimes := func(n int) bool { return r.IntN(n) == 0 }
	names := []string{"eno" + id + "1", "eno" + id + "2", "vmbr" + id + "0", "vmbr" + id + "1", "bond" + id + "0", "eno" + id + "1.5", "vlan" + id + "7"}
	r.Shuffle(len(names), func(i, k int) { names[i], names[k] = names[k], names[i] })
	names = names[:1+r.IntN(4)]
	options := []func() string{
		func() string { return fmt.Sprintf("address 10.%d.0.%d/%d", r.IntN(4), 1+r.IntN(9), 16+r.IntN(12)) },
		func() string { return fmt.Sprintf("address 192.168.%d.1", r.IntN(9)) },
		func() string { return pick("netmask 24", "netmask 255.255.0.0", "netmask 255.255.255.128") },
		func() string { return fmt.Sprintf("gateway 10.0.0.%d", 1+r.IntN(9)) },
		func() string { return pick("mtu 1400", "mtu 9000", "mtu\t1500", "mtu   1500  ") },
		func() string { return pick("bridge-ports none", "bridge_ports eno1 eno2", "bridge-ports eno1") },
		func() string { return pick("bridge-stp off", "bridge_stp on", "bridge_fd 0", "bridge-vlan-aware yes") },
		func() string {
			return pick("slaves eno1 eno2", "bond-slaves eno1 eno2", "bond_mode 802.3ad", "bond-miimon 100")
		},
		func() string {
			return pick("up", "post-up", "pre-up", "down", "pre-down", "post-down") + " " + pick("echo 1 > /x", "ip r add 10.9.0.0/16 via 10.0.0.1", `sed s/a/b/ x \`+"\n   y", "true # no comment")
		},
		func() string { return pick("hwaddress 02:00:00:00:00:01", "vlan-raw-device eno2", "metric 5") },
	}
	var b strings.Builder
	separate := func() {
		switch r.IntN(12) {
		case 0:
			b.WriteString("\n")
		case 1:
			b.WriteString("  # a comment\n")
		case 2:
			b.WriteString("\t\n#mtu 7\n")
		}
	}
	auto := func(name string) {
		if !sometimes(3) {
			fmt.Fprintf(&b, "%s %s\n", pick("auto", "auto", "auto", "allow-hotplug", "allow-auto"), name)
		}
	}
	for _, name := range names {
		early := !sometimes(8)
		if early {
			auto(name)
		}
		separate()
		switch {
		case sometimes(60):
			fmt.Fprintf(&b, "iface %s\n", name)
		case sometimes(60):
			fmt.Fprintf(&b, "iface %s inet %s\n", name, pick("maunal", "auto", "manual more"))
		case sometimes(30):
			fmt.Fprintf(&b, "iface %s inherits %s\n", name, names[0])
		default:
			fmt.Fprintf(&b, "%siface %s %s\n", pick("", "", "  "), name, pick("inet static", "inet manual", "inet  static", "inet dhcp"))
		}
		indent := pick("\t", "", "    ")
		for range r.IntN(6) {
			separate()
			b.WriteString(indent + options[r.IntN(len(options))]() + "\n")
		}
		if !early {
			auto(name)
		}
		if sometimes(60) {
			b.WriteString(pick("mtu\n", "no-auto-down eno1\n", "source /nowhere/*\n"))
		}
		if !sometimes(4) {
			b.WriteString("\n")
		}
	}
	text := b.String()
	if sometimes(10) {
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}
	return text
}
