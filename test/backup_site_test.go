//go:build linux && node

package test

import (
	"os"
	"os/exec"
	"path/filepath"

	"clusterctl/internal/cli"
)

// backUp saves the cluster of n1 for the admin's SSH key, and returns the file. The output must name what is left out.
func (s *site) backUp(leftOut ...string) string {
	s.t.Helper()
	code := cli.ExitOK
	if len(leftOut) > 0 {
		code = cli.ExitBad
	}
	file := filepath.Join(s.t.TempDir(), "prod.age")
	s.mentions(s.must(code, "-H", "n1", "backup", file, "--recipient", s.home+"/.ssh/id_ed25519.pub"), leftOut...)
	return file
}

// unpack opens a backup with the programs age and tar, and returns the directory.
func (s *site) unpack(file string) string {
	s.t.Helper()
	dir := s.t.TempDir()
	const script = `set -o pipefail; age --decrypt --identity "$1" "$2" | tar -x -C "$3"`
	out, err := exec.Command("bash", "-c", script, "bash", s.home+"/.ssh/id_ed25519", file, dir).CombinedOutput()
	if err != nil || len(out) > 0 {
		s.t.Fatalf("age and tar: %v: %s", err, out)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		s.t.Errorf("the backup: %v, %v", info, err)
	}
	return dir
}
