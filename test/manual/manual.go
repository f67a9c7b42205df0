// Package manual holds the output that the README and the manual show to what clusterctl prints.
package manual

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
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
	examples := Examples(t, page)
	i := slices.IndexFunc(examples, func(e Example) bool { return e.Command == command })
	if i < 0 {
		t.Fatalf("%s shows no output of %s", page, command)
	}
	examples[i].Check(t, printed)
}

// Example is a command that a page shows after "$ ", with its output.
type Example struct {
	Page    string
	Heading string // the last one before the command
	Command string
	Output  string
}

// Examples returns all commands that a page shows with their output, in order.
func Examples(t testing.TB, page string) []Example {
	t.Helper()
	var examples []Example
	heading, isOutput := "", false
	for line := range strings.SplitSeq(pageText(t, page), "\n") {
		switch {
		case strings.HasPrefix(line, "$ "):
			examples = append(examples, Example{Page: page, Heading: heading, Command: line[len("$ "):]})
			isOutput = true
		case strings.Contains(line, "```"):
			isOutput = false
		case isOutput:
			examples[len(examples)-1].Output += line + "\n"
		case strings.HasPrefix(line, "##"):
			heading = strings.TrimLeft(line, "# ")
		}
	}
	return examples
}

// Check fails the test unless printed has every line of the example's output, in that order.
func (e Example) Check(t testing.TB, printed string) {
	t.Helper()
	if line := firstMissingLine(e.Output, printed); line != "" {
		t.Errorf("%s shows this line for %s:\n%s\nbut clusterctl prints:\n%s", e.Page, e.Command, line, printed)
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
