// Package search finds host names and IP addresses on the nodes: in /etc, in the CIB, and in the files that Pacemaker's
// resources name. It leaves out comments and copies of files. The planners decide what a finding means.
package search

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/script"
	"clusterctl/ssh"
)

// Result is what a search has found.
type Result struct {
	Lines    []Line            // in the order of their nodes
	Settings []Setting         // those of CIB that match
	CIB      crm.Configuration // all of it; empty without Pacemaker
	Failures map[string]error  // by node: why its findings are incomplete
}

// Line is a line of a file that has something that was searched for.
type Line struct {
	Node, Path string
	Number     int
	Text       string // without its comment. It may have a password, so no message shows it
	Matches    []Match
	Resources  []crm.Definition // those that read the file
}

// Setting is a value in the CIB that has something that was searched for.
type Setting struct {
	crm.Setting
	Matches []Match
}

var secretParameter = regexp.MustCompile(`(?i)(passw(or)?d|secret|token)$`)

// Run searches the nodes. It changes nothing.
func Run(ctx context.Context, q Query, nodes map[string]node.Node) Result {
	r := Result{Failures: map[string]error{}}
	if len(q) == 0 {
		return r
	}
	names := remote.Connected(slices.Sorted(maps.Keys(nodes)), nodes)
	answers := remote.CollectAll(names, func(name string) answer {
		a, err := searchNode(ctx, q, name, nodes[name])
		a.err = err
		return a
	})
	for _, name := range names {
		a := answers[name]
		if a.err != nil {
			r.Failures[name] = a.err
		}
		r.Lines = append(r.Lines, a.lines...)
		if a.isLive || len(r.CIB.Settings) == 0 {
			r.CIB = a.cib
		}
	}
	for _, s := range r.CIB.Settings {
		if matches := q.Find(s.Value); len(matches) > 0 && !secretParameter.MatchString(s.Name) {
			r.Settings = append(r.Settings, Setting{s, matches})
		}
	}
	return r
}

// answer is what one node has.
type answer struct {
	err    error
	lines  []Line
	cib    crm.Configuration
	isLive bool // the CIB is that of a running Pacemaker
}

// searchNode returns what it has found even if a part of the search fails.
func searchNode(ctx context.Context, q Query, name string, n node.Node) (answer, error) {
	call := func(args ...string) (map[string]node.Section, error) {
		return remote.Read(ctx, n, ssh.Command{Script: script.Named("search"), Args: args})
	}
	var a answer
	sections, err := call("read_cib")
	if err != nil {
		return a, err
	}
	cib, cibErr := sections["cib"].Text()
	if cibErr != nil {
		cibErr = fmt.Errorf("failed to read the CIB: %w", cibErr)
	} else {
		a.cib, cibErr = crm.ParseConfiguration([]byte(cib))
		_, a.isLive = sections["live"]
	}
	sources := sourcesOf(a.cib)
	args := []string{"search_files", q.pattern()}
	for _, s := range sources {
		args = append(args, s.name)
	}
	sections, err = call(args...)
	if err != nil {
		return a, err
	}
	for i := range sources {
		sources[i].files = strings.Split(sections[fmt.Sprint("source:", i)].Unchecked(), "\n") // "lines" has the status
	}
	const nothingFound = 1
	text, err := sections["lines"].Text(nothingFound)
	a.lines = parseLines(q, name, text, sources)
	if err != nil {
		return a, fmt.Errorf("failed to search the configuration files: %w%s", err, firstComplaint(text))
	}
	return a, cibErr
}

var (
	grepLine      = regexp.MustCompile(`(?m)^(.*?)\t(\d+):(.*)$`)
	grepComplaint = regexp.MustCompile(`(?m)^grep: [^\t\n]{1,200}$`)
)

func firstComplaint(output string) string {
	if complaint := grepComplaint.FindString(output); complaint != "" {
		return " (" + complaint + ")"
	}
	return ""
}

// parseLines reads the output of grep_lines in script/search.sh, which may have a file twice.
func parseLines(q Query, name, output string, sources []source) []Line {
	var lines []Line
	seen := map[string]bool{}
	for _, m := range grepLine.FindAllStringSubmatch(output, -1) {
		l := Line{Node: name, Path: m[1], Text: withoutComment(m[1], m[3])}
		l.Number, _ = strconv.Atoi(m[2])
		l.Matches = q.Find(l.Text)
		isNamed := slices.ContainsFunc(sources, func(s source) bool { return slices.Contains(s.files, l.Path) })
		if seen[m[0]] || len(l.Matches) == 0 || isInert(l.Path) && !isNamed {
			continue
		}
		seen[m[0]] = true
		for _, s := range sources {
			if s.has(l.Path) && !slices.Contains(l.Resources, s.resource) {
				l.Resources = append(l.Resources, s.resource)
			}
		}
		lines = append(lines, l)
	}
	return lines
}
