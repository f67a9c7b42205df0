//go:build linux && node

package site

import (
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/change/desired"
	"clusterctl/internal/cli"
)

// ClusterFile writes a cluster file for apply, and returns its path.
func (s *Site) ClusterFile(text string) string {
	s.T.Helper()
	path := filepath.Join(s.T.TempDir(), "prod.yaml")
	s.Try(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// Applied is a part of the JSON of apply.
type Applied struct {
	Changed     bool
	Differences []desired.Difference
	Plans       []struct{ What string }
}

// ApplyFile runs apply with a cluster file of this text, and expects an exit code.
func (s *Site) ApplyFile(code int, text string, flags ...string) Applied {
	s.T.Helper()
	r := s.Must(code, append([]string{"apply", s.ClusterFile(text), "-o", "json"}, flags...)...)
	var result Applied
	s.Try(json.Unmarshal([]byte(r.Out), &result))
	return result
}

// ExportChangesNothing returns the cluster's file.
func (s *Site) ExportChangesNothing() string {
	s.T.Helper()
	before := s.State()
	text := s.Must(cli.ExitOK, "-H", "n1", "export").Out
	if result := s.ApplyFile(cli.ExitOK, text, "--prune"); result.Changed || len(result.Differences) > 0 || !cmp.Equal(before, s.State()) {
		s.T.Errorf("%+v after an apply of\n%s", result, text)
	}
	return text
}
