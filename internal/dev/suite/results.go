package suite

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Results is a file with the results of the tests and checks of one source tree, one line for each run.
type Results struct {
	Path string
	// Verify, if set, is called before each result is recorded. If it fails, the result is dropped.
	Verify func() error

	passed []string
}

// OpenResults reads the results of a source tree in a directory. There need not be any yet.
func OpenResults(dir, tree string) (*Results, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	r := &Results{Path: filepath.Join(dir, tree+".txt")}
	content, err := os.ReadFile(r.Path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for line := range strings.Lines(string(content)) {
		if name, isPass := strings.CutPrefix(line, "ok   "); isPass {
			r.passed = append(r.passed, strings.TrimSuffix(name, "\n"))
		}
	}
	return r, nil
}

// HasPassed reports whether a test or check had passed when the results were opened.
func (r *Results) HasPassed(name string) bool { return slices.Contains(r.passed, name) }

// Add records a result. It is safe for concurrent use.
func (r *Results) Add(name string, hasPassed bool) error {
	if r.Verify != nil {
		if err := r.Verify(); err != nil {
			return err
		}
	}

	result := "FAIL"
	if hasPassed {
		result = "ok"
	}
	file, err := os.OpenFile(r.Path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, "%-4s %s\n", result, name)
	return errors.Join(err, file.Close())
}

// SourceTree returns git's id for the files of a work tree as they are now, whether they are committed or not. For a clean
// work tree, that is the output of "git rev-parse HEAD^{tree}".
func SourceTree(dir string) (string, error) {
	scratch, err := os.MkdirTemp("", "clusterctl-index")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(scratch) }()

	cmd := exec.Command("sh", "-c", "git read-tree HEAD && git add --all && git write-tree")
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "GIT_INDEX_FILE="+filepath.Join(scratch, "index"))
	cmd.Stderr = os.Stderr
	id, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("identify the source tree with git: %w", err)
	}
	return strings.TrimSpace(string(id)), nil
}
