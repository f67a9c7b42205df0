package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Only tests and the tools for development may use the names that are kept for compatibility.
func TestTheProductCompilesWithoutTheFrozenFile(t *testing.T) {
	overlay := filepath.Join(t.TempDir(), "overlay.json")
	if err := os.WriteFile(overlay, []byte(`{"Replace": {"../../cluster/released.go": ""}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	// With -export, go list compiles a package but does not link it.
	list := exec.CommandContext(t.Context(), "go", "list", "-export", "-overlay", overlay, ".")
	if out, err := list.CombinedOutput(); err != nil {
		t.Errorf("use a Client, or the packages node, operation and problem: %v\n%s", err, out)
	}
}
