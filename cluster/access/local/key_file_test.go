//go:build unix

package local_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"clusterctl/cluster/access/local"
)

func TestWriteKeyKeepsTheKeyThatALinkLeadsTo(t *testing.T) {
	dir := t.TempDir()
	target, link := filepath.Join(dir, "target"), filepath.Join(dir, "authkey")
	if err := errors.Join(os.WriteFile(target, []byte("old"), 0o400), os.Symlink(target, link), local.WriteKey(link, []byte("new"))); err != nil {
		t.Fatal(err)
	}
	for file, want := range map[string]string{target: "old", link + ".bak": "old", link: "new"} {
		if got, err := os.ReadFile(file); string(got) != want {
			t.Errorf("%s has %q, want %q: %v", file, got, want, err)
		}
	}
}
