package netcheck_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/format/ifupdown"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/script"
	"clusterctl/test/nodetest"
)

// Debian and Proxmox VE have interfaces in files that /etc/network/interfaces names.
func TestBondsAreFoundInFilesThatAreSourced(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"interfaces":          "source interfaces.d/*\nsource " + dir + "/one $(touch " + dir + "/bad)\n source-directory more\nauto lo\niface lo inet loopback",
		"interfaces.d/bond 0": "iface bond0 inet static\n\tbond-mode 4\n",
		"one":                 "iface bond1 inet manual\n\tbond-mode balance-rr\n",
		"more/bond2":          "iface bond2 inet manual\n\tbond-mode balance-xor\n",
		"unnamed":             "iface bond3 inet manual\n\tbond-mode 0\n",
	} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	none := map[string]string{"nft": "", "ss": "", "dpkg-query": "", "rpm": "", "ip": ""}
	out := nodetest.RunScript(t, script.Named("sections.sh")+strings.ReplaceAll(script.Named("survey.sh"), "/etc/network", dir), none)
	sec, err := node.ParseSections(out)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"bond0": "802.3ad", "bond1": "balance-rr", "bond2": "balance-xor"}
	got := map[string]string{}
	for _, i := range netcheck.ParseSurvey(sec).WithSources.Interfaces() {
		if mode := i.Value("bond-mode"); mode != "" {
			got[i.Name] = ifupdown.BondMode(mode)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if _, err := os.Stat(filepath.Join(dir, "bad")); err == nil {
		t.Error("a command in the file was carried out")
	}
}
