//go:build linux && node

package site

import (
	"os"
	"os/exec"
	"path/filepath"

	"clusterctl/internal/cli"
)

// BackUp saves the cluster of n1 for the admin's SSH key, and returns the file. The output must name what is left out.
func (s *Site) BackUp(leftOut ...string) string {
	s.T.Helper()
	code := cli.ExitOK
	if len(leftOut) > 0 {
		code = cli.ExitBad
	}
	file := filepath.Join(s.T.TempDir(), "prod.age")
	s.Mentions(s.Must(code, "-H", "n1", "backup", file, "--recipient", s.AdminHome+"/.ssh/id_ed25519.pub"), leftOut...)
	return file
}

// Unpack opens a backup with the programs age and tar, and returns the directory.
func (s *Site) Unpack(file string) string {
	s.T.Helper()
	dir := s.T.TempDir()
	const script = `set -o pipefail; age --decrypt --identity "$1" "$2" | tar -x -C "$3"`
	out, err := exec.Command("bash", "-c", script, "bash", s.AdminHome+"/.ssh/id_ed25519", file, dir).CombinedOutput()
	if err != nil || len(out) > 0 {
		s.T.Fatalf("age and tar: %v: %s", err, out)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		s.T.Errorf("the backup: %v, %v", info, err)
	}
	return dir
}
