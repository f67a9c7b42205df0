package corosyncconf_test

import (
	"strings"
	"testing"

	"clusterctl/corosyncconf"
)

func TestParsePathReadsWhatStringPrints(t *testing.T) {
	for _, text := range []string{
		"totem.token",
		"totem",
		"quorum.device.net.host",
		"quorum.device",
		"totem.interface",
		"totem.interface[1]",
		"totem.interface[1].knet_link_priority",
		"totem.interface.mcastport",
		"totem.interface[0].member.memberaddr",
		"nodelist.node[n2].ring1_addr",
		"nodelist.node[2]",
		"nodelist.node[db1.example.com].nodeid",
		"nodelist.node[fd00::1].nodeid",
		"logging.logger_subsys[QUORUM].debug",
		"logging.logging_daemon[qdevice.NET].debug",
		"quorum.device.heuristics.exec_ping",
		"resources.system.load_15min.max",
		"key",
		"no.such.section",
	} {
		p, err := corosyncconf.ParsePath(text)
		if err != nil {
			t.Error(err)
		} else if p.String() != text {
			t.Errorf("%s became %s", text, p)
		}
	}
}

func TestParsePathRefuses(t *testing.T) {
	const plain = "expected SECTION.KEY, for example totem.token; names may contain only letters, digits and _ / : -"
	const brackets = "expected SECTION[NAME].KEY, for example nodelist.node[n2].ring0_addr"
	tests := []struct{ text, want string }{
		{"", `invalid key path "": ` + plain},
		{"totem..token", `invalid key path "totem..token": ` + plain},
		{"totem.token: 1", `invalid key path "totem.token: 1": ` + plain},
		{"totem.t\x00", `invalid key path "totem.t\x00": ` + plain},
		{"nodelist.node[n1", `invalid key path "nodelist.node[n1": ` + brackets},
		{"nodelist.node[].name", `invalid key path "nodelist.node[].name": ` + brackets},
		{"nodelist.node[n1]name", `invalid key path "nodelist.node[n1]name": ` + brackets},
		{"totem[0].token", `invalid key path "totem[0].token": there is only one totem section, so omit [0]`},
		{"totem.interface[x].mcastport", `invalid key path "totem.interface[x].mcastport": invalid link number "x"`},
		{"totem.interface[01].mcastport", `invalid key path "totem.interface[01].mcastport": invalid link number "01"`},
		{"totem.interface[1].mcastport[2]", `invalid key path "totem.interface[1].mcastport[2]": ` + plain},
		{"totem.interface.1.mcastport", `invalid key path "totem.interface.1.mcastport": ` +
			`specify the link number in brackets, as in totem.interface[1].mcastport`},
		{"nodelist.node.0.ring0_addr", `invalid key path "nodelist.node.0.ring0_addr": ` +
			`specify the node name or id in brackets, as in nodelist.node[NAME].ring0_addr`},
		{"logging.logger_subsys.QUORUM.debug", `invalid key path "logging.logger_subsys.QUORUM.debug": ` +
			`specify the subsystem name in brackets, as in logging.logger_subsys[QUORUM].debug`},
	}
	for _, tt := range tests {
		if p, err := corosyncconf.ParsePath(tt.text); err == nil {
			t.Errorf("%s became %s", tt.text, p)
		} else if err.Error() != tt.want {
			t.Errorf("got  %v\nwant %s", err, tt.want)
		}
	}
}

// TestPathsOfAllKeys fails if a path of the table cannot be written.
func TestPathsOfAllKeys(t *testing.T) {
	for _, k := range corosyncconf.Keys() {
		p, err := corosyncconf.ParsePath(k.Section + "." + k.Name)
		if k.Name == "ring*_addr" || k.Name == "exec_*" {
			continue // a star is no key
		}
		if err != nil {
			t.Error(err)
		} else if got, ok := p.Key(); !ok || got.Name != k.Name || got.Section != k.Section {
			t.Errorf("%s leads to %q in %q", p, got.Name, got.Section)
		}
	}
}

func path(t testing.TB, text string) corosyncconf.KeyPath {
	t.Helper()
	p, err := corosyncconf.ParsePath(text)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestCheckOfValues(t *testing.T) {
	tests := []struct{ path, value, want string }{
		{"totem.token", "5000", ""},
		{"totem.token", "29", `invalid value "29" for totem.token; expected a number from 30 to 4294967295 (ms)`},
		{"totem.token", "five", `invalid value "five" for totem.token; expected a number from 30 to 4294967295 (ms)`},
		{"totem.transport", "udp", ""},
		{"totem.transport", "tcp", `invalid value "tcp" for totem.transport; expected knet, udpu or udp`},
		{"totem.interface[1].knet_link_priority", "256",
			`invalid value "256" for totem.interface[1].knet_link_priority; expected a number from 0 to 255`},
		{"totem.interface[9].knet_link_priority", "1", "invalid link number 9; expected a number from 0 to 7"},
		{"nodelist.node[n1].ring7_addr", "10.0.0.1", ""},
		{"logging.logger_subsys[QUORUM].debug", "trace", ""},
		{"quorum.device.heuristics.exec_ping", "/bin/ping -c1 10.0.0.1", ""},
		{"totem.tokne", "1", "unknown corosync key totem.tokne: did you mean totem.token?"},
		{"totme.token", "1", "unknown corosync key totme.token: did you mean totem.token?"},
		{"quorum.token", "1", "unknown corosync key quorum.token: did you mean totem.token?"},
		{"nodelist.node[n1].ring0addr", "a",
			"unknown corosync key nodelist.node[n1].ring0addr: did you mean nodelist.node[n1].ring0_addr?"},
		{"nodelist.nodeid", "a", "unknown corosync key nodelist.nodeid: did you mean nodelist.node[...].nodeid?"},
		{"totem.linknumber", "1", "unknown corosync key totem.linknumber: did you mean totem.interface[...].linknumber?"},
		{"totem.warp_drive", "1", "unknown corosync key totem.warp_drive"},
		{"warp", "1", "unknown corosync key warp"},
		{"totem", "1", "totem is a section; specify one of its keys"},
	}
	for _, tt := range tests {
		got := ""
		if err := path(t, tt.path).Check(tt.value, corosyncconf.V31); err != nil {
			got = err.Error()
		}
		if got != tt.want {
			t.Errorf("%s: %s\n got  %s\n want %s", tt.path, tt.value, got, tt.want)
		}
	}
}

// TestPathsSayWhatIsMeant where they are not quite right.
func TestPathsSayWhatIsMeant(t *testing.T) {
	for text, want := range map[string]string{
		"interface[1].mcastport":     "did you mean totem.interface[1].mcastport?",
		"node[n2].ring1_addr":        "did you mean nodelist.node[n2].ring1_addr?",
		"nodelist.node[n2].ring1":    "did you mean nodelist.node[n2].ring1_addr?",
		"nodelist.node[n2].link1":    "did you mean nodelist.node[n2].ring1_addr?",
		"nodelist.node[n2].rin1_adr": "did you mean nodelist.node[n2].ring1_addr?",
		"nodelist.node[n4].nodeid":   "first set nodelist.node[n4].name to n4",
	} {
		p, err := corosyncconf.ParsePath(text)
		if err == nil {
			err = p.Check("4", corosyncconf.V31)
		}
		if err == nil {
			f, _ := corosyncconf.Parse("", []byte("nodelist {\n\tnode {\n\t\tname: n1\n\t}\n}\n"))
			err = f.Set(p, "4")
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}
