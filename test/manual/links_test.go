package manual

import (
	"os/exec"
	"testing"
)

// The installed pages have the same places as in the repository, so this covers both.
func TestEveryLinkOfTheInstalledManualResolves(t *testing.T) {
	installed := t.TempDir()
	install := exec.CommandContext(t.Context(), "sh", "hack/install-manual.sh", installed)
	install.Dir = root(t)
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	CheckLinks(t, installed)
}
