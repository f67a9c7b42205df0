package suite_test

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"clusterctl/test/suite"
)

// TestOpensAFile stands in for a node test that reads a page.
func TestOpensAFile(t *testing.T) {
	if name := os.Getenv("SUITE_TEST_OPENS"); name != "" {
		file, err := os.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		file.Close()
	}
}

func write(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// enterProject changes to a new directory with some code and a manual.
func enterProject(t *testing.T) {
	t.Helper()
	t.Chdir(t.TempDir())
	for _, name := range []string{"README.md", "docs/a.md", "docs/b.md", "test/a_test.go", "cmd/embedded.md", "examples/a.sh"} {
		write(t, name, "old")
	}
}

func TestAnEditOfAPageRepeatsOnlyTheTestsThatOpenedIt(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		opened, edited string
		hasPassed      bool
	}{
		{"", "docs/a.md", true},
		{"../docs/a.md", "docs/b.md", true},
		{"../docs/a.md", "docs/a.md", false},
		{"../README.md", "README.md", false},
		{"../docs", "README.md", false},
		{"../docs", "docs/new.md", false},
	} {
		t.Run(tt.opened+" and "+tt.edited, func(t *testing.T) {
			enterProject(t)
			t.Setenv("SUITE_TEST_OPENS", tt.opened)
			test := suite.Test{Name: "TestOpensAFile", Dir: "test"}
			open := func() *suite.Results {
				results, err := suite.OpenResults("results", "tree")
				if err != nil {
					t.Fatal(err)
				}
				return results
			}
			hasPassed := func() bool {
				manual, err := suite.ReadManual(".")
				if err != nil {
					t.Fatal(err)
				}
				return open().HasPassed(test.String(), manual)
			}

			runner := suite.Runner{Binaries: map[string]string{"test": self}, Timeout: time.Minute, Out: io.Discard, Results: open()}
			if err := runner.Run(t.Context(), []suite.Test{test}); err != nil || !hasPassed() {
				t.Fatalf("the test has not passed before the edit: %v", err)
			}
			write(t, tt.edited, "new")
			if got := hasPassed(); got != tt.hasPassed {
				t.Errorf("has passed after the edit: %t", got)
			}
		})
	}
}

func TestOnlyTheManualIsLeftOutOfTheSourceTree(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip(err)
	}
	enterProject(t)
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	const commit = "git init -q && git add --all && git -c user.name=a -c user.email=a@example.com commit -qm first"
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", commit).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	tree := func() string {
		id, err := suite.SourceTree(".")
		if err != nil {
			t.Fatal(err)
		}
		return id
	}

	for name, isSource := range map[string]bool{
		"README.md": false, "docs/a.md": false, "docs/dev/new.md": false, "CHANGELOG.md": false,
		"test/a_test.go": true, "test/README.md": true, "cmd/embedded.md": true, "examples/a.sh": true,
	} {
		before := tree()
		write(t, name, "new")
		if hasChanged := tree() != before; hasChanged != isSource {
			t.Errorf("an edit of %s has changed the source tree: %t", name, hasChanged)
		}
	}
}
