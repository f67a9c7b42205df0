package node_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
)

// corosync from 3.1.10 on makes its directories at its first start, and its test of a
// file fails without them. SELinux has to know them, too.
func TestAFileIsTestedOnANodeWhereCorosyncNeverRan(t *testing.T) {
	root := t.TempDir()
	conf := filepath.Join(root, "corosync.conf")
	if err := os.WriteFile(conf, []byte("logging {\n\tlogfile: "+root+"/var/log/cluster/corosync.log\n}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	script := strings.NewReplacer("/var/lib/corosync", root+"/var/lib/corosync", "/var/log/cluster", root+"/var/log/cluster").Replace(node.ChangeScript)
	out := nodetest.RunScript(t, script+`test_config "$1" 2>&1; cat "$ASKED"; stat -c %a "$2"`, map[string]string{
		"corosync":   `[ "$1" = -v ] && echo "version '3.1.10'" || { cd "` + root + `/var/lib/corosync" && cd "` + root + `/var/log/cluster"; }`,
		"restorecon": `echo "${1#"` + root + `"}" >>"$ASKED"`,
	}, conf, root+"/var/lib/corosync")
	if want := "/var/lib/corosync\n/var/log/cluster\n755\n"; string(out) != want {
		t.Errorf("got %q", out)
	}
}
