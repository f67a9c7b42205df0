package node_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
)

// Without an option, the sync of uutils flushes every file system of the machine.
func TestOnlyTheFileSystemOfAFileIsFlushed(t *testing.T) {
	for version, want := range map[string]string{
		"sync (GNU coreutils) 9.1":      "DIR\nDIR\n",
		"sync (uutils coreutils) 0.2.2": "-f DIR\n-f DIR\n",
		"sync 0.0.17":                   "-f DIR\n-f DIR\n",
	} {
		dir := t.TempDir()
		commands := map[string]string{"sync": `if [ "$1" = --version ]; then echo "` + version + `"; else echo "$*"; fi`}
		out := nodetest.RunScript(t, node.ChangeScript+`sync "$1" && sync_tree "$1"`, commands, dir)
		if got := strings.ReplaceAll(string(out), dir, "DIR"); got != want {
			t.Errorf("%s is called with %q, want %q", version, got, want)
		}
	}
}
