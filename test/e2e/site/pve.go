//go:build linux && node

package site

import (
	"os"
	"path/filepath"
	"testing"
)

// treeVariable names the directory with the tree of Proxmox VE.
const treeVariable = "CLUSTERCTL_PVE_TREE"

// PVETree returns the tree that the tester has named.
func PVETree(t *testing.T) string {
	t.Helper()
	const see = `docs/dev/lab.md, "Proxmox VE", says what it must hold`
	tree := os.Getenv(treeVariable)
	if !filepath.IsAbs(tree) {
		t.Fatalf("set %s to the absolute path of a tree of Proxmox VE: %s", treeVariable, see)
	}
	// The recorder shows that the tree was made for containers, and leaves this machine's watchdog alone.
	for _, file := range []string{"usr/bin/pmxcfs", "usr/bin/pvecm", "usr/sbin/qm", "usr/lib/systemd/system/watchdog-recorder.service"} {
		if _, err := os.Lstat(filepath.Join(tree, file)); err != nil {
			t.Fatalf("%s: %v: %s", treeVariable, err, see)
		}
	}
	return tree
}
