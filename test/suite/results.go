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

// Results is a file with the results of the tests and checks of one source tree, one line for each run. The line
// also has the pages of the manual that the run has read.
type Results struct {
	Path string
	// Verify, if set, is called before each result is recorded. If it fails, the result is dropped.
	Verify func() error

	passes map[string][]Pages // by name
}

// OpenResults reads the results of a source tree in a directory. There need not be any yet.
func OpenResults(dir, tree string) (*Results, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	r := &Results{Path: filepath.Join(dir, tree+".txt"), passes: map[string][]Pages{}}
	content, err := os.ReadFile(r.Path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for line := range strings.Lines(string(content)) {
		if rest, isPass := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "ok   "); isPass {
			name, read, _ := strings.Cut(rest, "\t")
			r.passes[name] = append(r.passes[name], strings.Fields(read))
		}
	}
	return r, nil
}

// HasPassed reports whether a test or check had passed when the results were opened, with the pages of this manual.
func (r *Results) HasPassed(name string, manual Pages) bool {
	return slices.ContainsFunc(r.passes[name], manual.includes)
}

// Add records a result. It is safe for concurrent use.
func (r *Results) Add(name string, hasPassed bool, read Pages) error {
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
	_, err = fmt.Fprintf(file, "%-4s %s\t%s\n", result, name, strings.Join(read, " "))
	return errors.Join(err, file.Close())
}

// SourceTree returns git's id for the files of a work tree as they are now, whether they are committed or not. It leaves
// out the manual.
func SourceTree(dir string) (string, error) {
	scratch, err := os.MkdirTemp("", "clusterctl-index")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(scratch) }()

	const script = `git read-tree HEAD && git add --all && git rm -qrf --cached --ignore-unmatch -- "$@" && git write-tree`
	cmd := exec.Command("sh", "-c", script, "sh")
	cmd.Args = append(cmd.Args, manualPaths...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "GIT_INDEX_FILE="+filepath.Join(scratch, "index"))
	cmd.Stderr = os.Stderr
	id, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("identify the source tree with git: %w", err)
	}
	return strings.TrimSpace(string(id)), nil
}
