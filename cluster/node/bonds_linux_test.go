package node_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/node"
	"clusterctl/internal/nodetest"
)

// The files are those of /proc/net/bonding on Linux 6.1.
func TestDegradedBondsAreFound(t *testing.T) {
	for file, tt := range map[string]struct{ noCarrier, want string }{
		"active-backup":  {},
		"lacp":           {},
		"dead-port":      {"xa", "the bond bond0 has no link on xa: 1 of 2 ports are up"},
		"lacp-dead-port": {"xc", "the bond bond0 has no link on xc: 1 of 2 ports are up"},
		"unwatched":      {"xi", "the bond bond0 has no link on xi: 1 of 2 ports are up"},
		"no-partner":     {"", "the bond bond0 is in mode 802.3ad and has no LACP partner, so it uses one port at most"},
		"split":          {"", "the bond bond0 sends no traffic over xh, outside its active LACP group"},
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
