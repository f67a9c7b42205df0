package csync2_test

import (
	"slices"
	"testing"

	"clusterctl/cluster/format/csync2"
)

const config, key = "/etc/csync2.cfg", "/etc/corosync/authkey"

func filesOf(text string) csync2.Files {
	return csync2.Files{config: {Text: text}, "/etc/patterns": {Text: "include /etc;"}}
}

func TestWhichGroupsShareAFile(t *testing.T) {
	for patterns, want := range map[string]bool{
		"include /etc/corosync/authkey;":               true,
		`include /srv "/etc/corosync/";`:               true,
		"include /etc/*/[!b]uth*;":                     true,
		"include /**key;":                              true,
		"include %conf%/corosync;":                     true,
		"config /etc/patterns;":                        true,
		"action { exec \"a; }\"; } include /etc;":      true,
		"exclude /etc/corosync; include /etc;":         true,
		"include /etc; exclude /etc/corosync;":         false,
		"exclude *key; include /etc;":                  false,
		"include /etc/coro /*key;":                     false,
		"# include /etc;\n":                            false,
		"include /srv; } group other { include /etc; ": false,
	} {
		hosts, err := filesOf("group { host n1; " + patterns + " } prefix conf { on *: /etc; }").HostsFor(key)
		if err != nil || (len(hosts) == 1) != want {
			t.Errorf("%s: got %v, %v", patterns, hosts, err)
		}
	}
}

func TestABrokenConfigurationIsAnError(t *testing.T) {
	for _, text := range []string{`group "a {}`, "group { host n1", "config /etc/missing;", "config /srv/a;", "config " + config + ";", "group { host n1 host n2; }"} {
		if _, err := filesOf(text).HostsFor(key); err == nil {
			t.Errorf("%s: no error", text)
		}
	}
}

func TestOnlyTheHostIsRemoved(t *testing.T) {
	const head, tail = "group ha {\n", "include /etc;\n}\ngroup web { host n3; include /srv; }\n"
	for before, want := range map[string]string{
		"host n1;\n\thost n3;\nhost n30;\n": "host n1;\nhost n30;\n",
		"host n1 n3 n2; # n3\n":             "host n1 n2; # n3\n",
		"host n3@n3-eth1 n1@a \"n3\";\n":    "host n1@a;\n",
		"host n1 (n2 n3);\r\n":              "host n1 (n2);\r\n",
	} {
		files := filesOf(head + before + tail)
		hosts, err := files.HostsFor(key)
		hosts = slices.DeleteFunc(hosts, func(h csync2.Host) bool { return h.Name != "n3" })
		if got := files.Without(hosts)[config]; err != nil || got != head+want+tail {
			t.Errorf("%q: got %q, %v", before, got, err)
		}
	}
}

func FuzzRemoveHosts(f *testing.F) {
	f.Add("group a {\nhost n1 (n2@b \"n3\");\nhost n4;\ninclude /etc/**; exclude *~; }", uint8(1))
	f.Fuzz(func(t *testing.T, text string, keep uint8) {
		files := csync2.Files{config: {Text: text}}
		hosts, err := files.HostsFor(key)
		if err != nil || len(hosts) <= int(keep) {
			return
		}

		edited := files.Without(hosts[keep:])[config]
		left, err := csync2.Files{config: {Text: edited}}.HostsFor(key)
		if err != nil || !slices.Equal(left, hosts[:keep]) {
			t.Errorf("%q has %v (%v), want %v", edited, left, err, hosts[:keep])
		}
	})
}
