package ifupdown_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/format/ifupdown"
)

// read returns what each program makes of a text, in one line for each: its interfaces, or
// the first line that it refuses.
func read(text string) string {
	var lines []string
	for _, p := range ifupdown.Programs() {
		r := ifupdown.Parse([]byte(text)).Read(p)
		line := string(p) + ":"
		for _, f := range r.Faults {
			if !f.Loose {
				line += fmt.Sprintf(" refuses %d", f.Line)
				break
			}
			line += fmt.Sprintf(" loses %d", f.Line)
		}
		for _, i := range r.Interfaces() {
			if i.Kind == ifupdown.Loopback {
				continue
			}
			line += " " + i.Name
			if i.Auto {
				line += "*"
			}
			for _, a := range i.Addresses {
				line += " " + a.String()
			}
			for _, o := range i.Options {
				if o.Name != "address" && o.Name != "netmask" {
					line += fmt.Sprintf(" %s=%q", o.Name, o.Value)
				}
			}
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

// Each row is a part of the grammar in which the three programs differ.
func TestProgramsReadTheFileEachByItsOwnRules(t *testing.T) {
	tests := map[string]struct{ text, want string }{
		"a blank line in a stanza": {"iface a inet manual\n mtu 1400\n\n up x\n", `
ifupdown: a mtu="1400" post-up="x"
ifupdown2: a mtu="1400" post-up="x"
Proxmox VE: loses 4 a mtu="1400"`},
		"a backslash at the end": {"iface a inet manual\n up x \\\n  y\n", `
ifupdown: a post-up="x   y"
ifupdown2: a post-up="x y"
Proxmox VE: loses 3 a post-up="x \\"`},
		"a backslash inside of a line": {"iface a inet manual\n up sed s/\\./x/\n", `
ifupdown: a post-up="sed s/\\./x/"
ifupdown2: a post-up="sed s/ ./x/"
Proxmox VE: a post-up="sed s/\\./x/"`},
		"a backslash after a comment": {"iface a inet manual\n # x \\\n mtu 1400\n", `
ifupdown: a mtu="1400"
ifupdown2: a
Proxmox VE: a mtu="1400"`},
		"auto below the stanza": {"iface a inet manual\nauto a\n", `
ifupdown: a*
ifupdown2: a
Proxmox VE: a*`},
		"allow-hotplug": {"allow-hotplug a\niface a inet manual\n", `
ifupdown: a
ifupdown2: a
Proxmox VE: a*`},
		"no family and method": {"iface a\n mtu 1400\n", `
ifupdown: refuses 1
ifupdown2: a mtu="1400"
Proxmox VE: a mtu="1400"`},
		"an IPv6 address by itself": {"iface a inet6 auto\n", `
ifupdown: a
ifupdown2: refuses 1 a
Proxmox VE: a`},
		"inherits": {"iface b inet static\n mtu 1400\niface a inet static inherits b\n", `
ifupdown: b mtu="1400" a mtu="1400"
ifupdown2: b mtu="1400" a
Proxmox VE: loses 3 b mtu="1400"`},
		"a mapping": {"mapping a\n script x\n map y\niface a inet manual\n", `
ifupdown: a
ifupdown2: refuses 1 a
Proxmox VE: loses 1 loses 2 loses 3 a`},
		"an option without a value": {"iface a inet manual\n mtu\n up x\n", `
ifupdown: refuses 2
ifupdown2: refuses 2 a post-up="x"
Proxmox VE: loses 2 loses 3 a`},
		"an option outside of a stanza": {"mtu 1400\niface a inet manual\n", `
ifupdown: refuses 1
ifupdown2: refuses 1 a
Proxmox VE: loses 1 a`},
		"no-auto-down": {"iface a inet manual\n no-auto-down b\n mtu 1400\n", `
ifupdown: refuses 3
ifupdown2: a no-auto-down="b" mtu="1400"
Proxmox VE: a no-auto-down="b" mtu="1400"`},
		"two addresses": {"iface a inet static\n address 10.0.0.1/24\n address 10.0.1.1/24\n", `
ifupdown: a 10.0.0.1/24
ifupdown2: a 10.0.0.1/24 10.0.1.1/24
Proxmox VE: a 10.0.1.1/24`},
		"an address without a length": {"iface a inet static\n address 10.0.0.1\n", `
ifupdown: a 10.0.0.1/8
ifupdown2: a 10.0.0.1/32
Proxmox VE: a 10.0.0.1/32`},
		"a length and another netmask": {"iface a inet static\n address 10.0.0.1/24\n netmask 255.255.0.0\n", `
ifupdown: a 10.0.0.1/16
ifupdown2: a 10.0.0.1/24
Proxmox VE: a 10.0.0.1/24`},
		"a netmask above the address": {"iface a inet static\n netmask 24\n address 10.0.0.1\n", `
ifupdown: a 10.0.0.1/24
ifupdown2: a 10.0.0.1/32
Proxmox VE: a 10.0.0.1/24`},
		"slaves": {"iface bond0 inet manual\n slaves a b\n", `
ifupdown: bond0 bond-slaves="a b"
ifupdown2: bond0 slaves="a b"
Proxmox VE: bond0 bond-slaves="a b"`},
		"carriage returns": {"auto a\r\niface a inet static\r\n address 10.0.0.1/24\r\n", `
ifupdown: a* 10.0.0.1/24
ifupdown2: a* 10.0.0.1/24
Proxmox VE: a* 10.0.0.1/24`},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(strings.TrimPrefix(tt.want, "\n"), read(tt.text)); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}
