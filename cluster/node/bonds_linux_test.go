package node_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
)

// The files are those of /proc/net/bonding on Linux 6.1.
func TestDegradedBondsAreFound(t *testing.T) {
	for file, tt := range map[string]struct{ noCarrier, want string }{
		"active-backup":  {},
		"lacp":           {},
		"dead-port":      {"xa", "bond bond0 has no link on xa (1 of 2 ports up)"},
		"lacp-dead-port": {"xc", "bond bond0 has no link on xc (1 of 2 ports up)"},
		"unwatched":      {"xi", "bond bond0 has no link on xi (1 of 2 ports up)"},
		"no-partner":     {"", "bond bond0 is in 802.3ad mode but has no LACP partner, so it can use only one port"},
		"split":          {"", "bond bond0 is not sending traffic over xh (not in the active LACP group)"},
	} {
		t.Run(file, func(t *testing.T) {
			text, err := os.ReadFile("testdata/bonding/" + file + ".txt")
			if err != nil {
				t.Fatal(err)
			}
			root := t.TempDir()
			for path, text := range map[string]string{"proc/net/bonding/bond0": string(text),
				"sys/class/net/bond0/lower_" + tt.noCarrier + "/carrier": "0\n"} {
				path = filepath.Join(root, path)
				if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			script := strings.NewReplacer("/proc/", root+"/proc/", "/sys/", root+"/sys/").Replace(node.BondsScript)
			sec, err := node.ParseSections(nodetest.RunScript(t, node.SectionsScript+script+"put end 0 ''", nil))
			if err != nil {
				t.Fatal(err)
			}
			got := ""
			for _, f := range node.FindBondFaults(sec) {
				got += f.Message
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

func TestABondIsComparedWithTheInterfacesFile(t *testing.T) {
	const (
		bond    = "iface bond0 inet manual\n\tbond-slaves xa xb\n"
		onePort = "Slave Interface: xa\nMII Status: up\n"
	)
	for name, tt := range map[string]struct{ file, running, want string }{
		"a port is gone":          {"auto bond0\n" + bond, onePort, "bond0 has only 1 of the ports"},
		"no port, under a bridge": {bond + "auto br0\niface br0 inet manual\n\tbridge-ports bond0.5\n", "", "bond0 has only 0 of the ports"},
		"an alternative name":     {"auto bond0\n" + bond, onePort + "Slave Interface: eno2\nMII Status: up\n", ""},
		"a bond that stays down":  {bond, "", ""},
		"the driver's own bond0":  {},
	} {
		got := ""
		sec := map[string]node.Section{"bond:bond0": {Out: []byte(tt.running)}, "interfacesfile": {Out: []byte(tt.file)}}
		for _, f := range node.FindBondFaults(sec) {
			got += f.Message
		}
		if !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
