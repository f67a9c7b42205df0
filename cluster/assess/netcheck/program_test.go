//go:build unix

package netcheck_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/cluster/assess/netcheck"
	"clusterctl/cluster/node"
	"clusterctl/ssh"
)

// platformNode is a node on which uname -sm prints this text.
type platformNode struct {
	node.Node
	text string
}

func (n platformNode) StartProgram(ctx context.Context, _ string, _ ...string) (*ssh.Program, error) {
	return ssh.Local("n1", false).Program(ctx, `exec echo "$1"`, n.text)
}

func TestANodeGetsTheProgramForItsPlatform(t *testing.T) {
	dir := t.TempDir()
	for name, content := range map[string]string{
		"bin/clusterctl": "own", "bin/clusterctl-linux-s390x.gz": "beside", "share/clusterctl/clusterctl-linux-arm64.gz": "installed",
	} {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	link := filepath.Join(t.TempDir(), "clusterctl")
	if err := os.Symlink(filepath.Join(dir, "bin", "clusterctl"), link); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ goos, node, want string }{
		{"linux", "Linux x86_64", "own"},
		{"linux", "Linux aarch64", "installed"},
		{"windows", "Linux s390x", "beside"},
		{"darwin", "Linux x86_64", "clusterctl-linux-amd64.gz is missing"},
		{"linux", "FreeBSD amd64", `uname -sm reports "FreeBSD amd64"`},
	} {
		got, err := netcheck.PackProgram(t.Context(), netcheck.NewProgram(link, tt.goos, "amd64"), platformNode{text: tt.node})
		if err != nil {
			got = []byte(err.Error())
		} else if unpacked, err := gzip.NewReader(bytes.NewReader(got)); err == nil {
			got, _ = io.ReadAll(unpacked) // the comparison fails if this does
		}
		if !strings.Contains(string(got), tt.want) || (err == nil) != (string(got) == tt.want) {
			t.Errorf("from %s to %s: got %q, want %q", tt.goos, tt.node, got, tt.want)
		}
	}
}
