//go:build unix

package editfile_test

import (
	"os"
	"path/filepath"
	"testing"

	"clusterctl/internal/editfile"
)

func TestWriteReplacesAFileThatOthersCouldRead(t *testing.T) {
	dir := t.TempDir()
	file, link := filepath.Join(dir, "file"), filepath.Join(dir, "link")
	for _, err := range []error{
		os.WriteFile(file, []byte("old"), 0o644), os.Symlink("file", link),
		editfile.CheckWritable(link), editfile.Write(link, []byte("new"), 0o600),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	content, _ := os.ReadFile(file)
	info, _ := os.Stat(file)
	entries, _ := os.ReadDir(dir)
	if string(content) != "new" || info.Mode().Perm() != 0o600 || len(entries) != 2 {
		t.Errorf("content %q, mode %v, files %v", content, info.Mode(), entries)
	}
}
