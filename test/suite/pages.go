package suite

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/internal/lists"
)

// wholeManual is the path that stands for all pages, including those that are added later.
const wholeManual = "docs"

// manualPaths are the files and directories that only people and tests read. Nothing is compiled from them.
var manualPaths = []string{wholeManual, "README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"}

// Pages are versions of pages of the manual, each as "PATH@HASH".
type Pages []string

// ReadManual returns the pages of a work tree as they are now, and a version of the whole manual.
func ReadManual(dir string) (Pages, error) {
	module := os.DirFS(dir)
	var pages Pages
	for _, start := range manualPaths {
		err := fs.WalkDir(module, start, func(name string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return err
			}
			text, err := fs.ReadFile(module, name)
			pages = append(pages, versionOf(name, text))
			return err
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return append(pages, versionOf(wholeManual, []byte(strings.Join(pages, "\n")))), nil
}

func versionOf(name string, text []byte) string {
	return fmt.Sprintf("%s@%.8x", name, sha256.Sum256(text))
}

// Whole returns the version that changes with any page.
func (p Pages) Whole() Pages { return p.only(map[string]bool{wholeManual: true}) }

func (p Pages) only(isWanted map[string]bool) Pages {
	return lists.Filter(p, func(version string) bool { return isWanted[version[:strings.LastIndex(version, "@")]] })
}

func (p Pages) includes(others Pages) bool {
	return !slices.ContainsFunc(others, func(version string) bool { return !slices.Contains(p, version) })
}

// openedIn returns the pages that a test has opened. It reads the log from which go test learns the inputs of a cached test.
// dir is the test's directory, relative to the root of the module, which is the working directory.
func (p Pages) openedIn(log io.Reader, dir string) (Pages, error) {
	text, err := io.ReadAll(log)
	if err != nil {
		return nil, err
	}
	if !strings.HasPrefix(string(text), "# test log\n") {
		return nil, errors.New("the test has not logged the files that it opened")
	}
	root, err := os.Getwd()
	if err != nil {
		return nil, err
	}

	dir = filepath.Join(root, dir)
	isOpened := map[string]bool{}
	for line := range strings.SplitSeq(string(text), "\n") {
		action, name, _ := strings.Cut(line, " ")
		if !filepath.IsAbs(name) {
			name = filepath.Join(dir, name)
		}
		switch action {
		case "chdir":
			dir = name
		case "open":
			if page, err := filepath.Rel(root, name); err == nil {
				isOpened[filepath.ToSlash(page)] = true
			}
		}
	}
	return p.only(isOpened), nil
}
