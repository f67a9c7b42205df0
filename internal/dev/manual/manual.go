// Package manual holds the output that the README and the manual show to what clusterctl prints.
package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// varying is what differs from run to run.
var varying = regexp.MustCompile(strings.Join([]string{
	`(\b[A-Z][a-z]{2} \d+ )?\d\d:\d\d:\d\d( n\d:)?`, // a time, and the node that logged it first
	`\(for [\w. ]+\)`,
	`\(\d+\.[0-9a-f]+\)|Ring ID: \S+`,
	`handle \d+`,       // of a rule in nftables
	`member 3\.1\.\d+`, // the corosync of the nodes' Debian release
	`-> n\d`,           // where Pacemaker moves a resource
}, "|"))

// stepTime follows a step only if that took long.
var stepTime = regexp.MustCompile(` \(\d+ s\)`)

func steadyText(text string) string {
	return varying.ReplaceAllString(strings.Join(strings.Fields(stepTime.ReplaceAllString(text, "")), " "), "*")
}

// Check fails the test unless printed has every line that the page shows below "$ command", in that order.
// Lines may be wrapped differently. The page is named from the root of the repository.
func Check(t testing.TB, page, command, printed string) {
	t.Helper()
	_, shown, found := strings.Cut(pageText(t, page), "\n$ "+command+"\n")
	if !found {
		t.Fatalf("%s shows no output of %s", page, command)
	}
	shown, _, _ = strings.Cut(shown, "```")
	shown, _, _ = strings.Cut(shown, "\n$ ")
	if line := firstMissingLine(shown, printed); line != "" {
		t.Errorf("%s shows this line for %s:\n%s\nbut clusterctl prints:\n%s", page, command, line, printed)
	}
}

// Section returns the text of a page from a heading to the next one.
func Section(t testing.TB, page, heading string) string {
	t.Helper()
	_, section, found := strings.Cut(pageText(t, page), "## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no heading %q", page, heading)
	}
	section, _, _ = strings.Cut(section, "\n##")
	return section
}

// Recipe returns the lines of the first code block below a heading.
func Recipe(t testing.TB, page, heading string) []string {
	t.Helper()
	parts := strings.Split(Section(t, page, heading), "```")
	if len(parts) < 3 {
		t.Fatalf("%s has no code block below %q", page, heading)
	}
	return strings.Split(strings.TrimSpace(parts[1]), "\n")
}

func pageText(t testing.TB, page string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root(t), page))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func firstMissingLine(shown, printed string) string {
	rest := steadyText(printed)
	for line := range strings.SplitSeq(shown, "\n") {
		if line == "[...]" {
			continue
		}
		var found bool
		if _, rest, found = strings.Cut(rest, steadyText(line)); !found {
			return line
		}
	}
	return ""
}

// root returns the root of the repository, in which the test runs.
func root(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	t.Fatalf("find the root of the repository: %v", err)
	return ""
}
