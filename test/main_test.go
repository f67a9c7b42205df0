//go:build linux && node

package test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// root is the root of the repository, seen from the directory of a test.
const root = "../"

// examples is the directory of the example scripts and units.
const examples = root + "examples/"

// testdata is the directory of the files that tests put on nodes.
const testdata = root + "test/testdata/"

// tool is the path of the clusterctl under test. It is linked statically, so it also runs on the nodes.
var tool string

func TestMain(m *testing.M) {
	code, err := buildAndRun(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// buildAndRun builds clusterctl once for all tests, and runs them. CLUSTERCTL_TEST_PROGRAM names another program to
// test, such as a release in which a new test must fail.
func buildAndRun(m *testing.M) (code int, err error) {
	if tool = os.Getenv("CLUSTERCTL_TEST_PROGRAM"); tool != "" {
		return m.Run(), nil
	}
	dir, err := os.MkdirTemp("", "clusterctl-test")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	tool = filepath.Join(dir, "clusterctl")
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", tool, "clusterctl/cmd/clusterctl")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("build clusterctl: %w\n%s", err, out)
	}
	return m.Run(), nil
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
