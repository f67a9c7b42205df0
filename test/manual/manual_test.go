package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestOnlyWhatIsPrintedMayBeShown(t *testing.T) {
	const printed = "Jan  2 03:04:05  frozen  n3  (for 14s)\n  n3 was frozen for a while.\nRing ID:  1.2f\nVotes: 3\n"
	for shown, missing := range map[string]string{
		"Dec 26 00:56:38  frozen  n3  (for 6s)\n  n3 was frozen\n  for a while.\n[...]\nRing ID: 1.9\n": "",

		"Votes: 3 (5 s)\n":           "",
		"Votes: 2\n":                 "Votes: 2",
		"Votes: 3\nn3 was frozen\n":  "n3 was frozen",
		"00:56:38  frozen  n2\n":     "00:56:38  frozen  n2",
		"Quorum: 2\nRing ID: 1.2f\n": "Quorum: 2",
	} {
		if got := firstMissingLine(shown, printed); got != missing {
			t.Errorf("%q: missing %q, want %q", shown, got, missing)
		}
	}
}

func TestEveryShownOutputHasATest(t *testing.T) {
	t.Chdir(root(t))
	var tests strings.Builder
	for _, file := range glob(t, "test/e2e/*/*.go", "cmd/clusterctl/*_test.go") {
		tests.WriteString(read(t, file))
	}
	prompt := regexp.MustCompile(`(?m)^\$ (clusterctl .*)$`)
	for _, page := range glob(t, "README.md", "docs/*.md") {
		if strings.Contains(tests.String(), fmt.Sprintf("manual.Examples(t, %q)", page)) {
			continue // a test follows the whole page
		}
		for _, m := range prompt.FindAllStringSubmatch(read(t, page), -1) {
			if arguments := fmt.Sprintf(", %q, %q,", page, m[1]); !strings.Contains(tests.String(), arguments) {
				t.Errorf("no test calls manual.Check(t%s ...)", arguments)
			}
		}
	}
}

func glob(t *testing.T, patterns ...string) []string {
	t.Helper()
	var all []string
	for _, pattern := range patterns {
		files, err := filepath.Glob(pattern)
		if len(files) == 0 {
			t.Fatalf("no file matches %s: %v", pattern, err)
		}
		all = append(all, files...)
	}
	return all
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
