package search

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// File has the lines of one path, from all nodes. It is never empty.
type File []Line

// ByFile groups lines, in the order of their paths.
func ByFile(lines []Line) []File {
	byPath := map[string]File{}
	for _, l := range lines {
		byPath[l.Path] = append(byPath[l.Path], l)
	}
	var files []File
	for _, path := range slices.Sorted(maps.Keys(byPath)) {
		files = append(files, byPath[path])
	}
	return files
}

// String returns the place for a message: "/etc/fstab:3 on n1, n2". It has a line's number only if there is just one.
func (f File) String() string {
	place := fmt.Sprint(f[0].Path, ":", f[0].Number)
	var nodes []string
	for _, l := range f {
		nodes = append(nodes, l.Node)
		if l.Number != f[0].Number {
			place = l.Path
		}
	}
	return place + " on " + problem.NamesOrCount(slices.Compact(nodes))
}

// Words returns the names and addresses that the file has, each once.
func (f File) Words() []string {
	var matches []Match
	for _, l := range f {
		matches = append(matches, l.Matches...)
	}
	return wordsOf(matches)
}

// Dependent returns what depends on the file, for a message: "resource db", "the next boot". It is "" if that is not known.
func (f File) Dependent() string {
	for _, l := range f {
		if len(l.Resources) > 0 {
			return "resource " + l.Resources[0].ID
		}
	}
	return string(f[0].Use())
}

// String returns the place for a message, without the value.
func (s Setting) String() string {
	if s.Resource.ID == "" {
		return s.Tag + " " + s.ID + " in the CIB"
	}
	return "parameter " + s.Name + " of resource " + s.Resource.ID
}

// Words returns the names and addresses that the setting has, each once.
func (s Setting) Words() []string { return wordsOf(s.Matches) }

func wordsOf(matches []Match) []string {
	var words []string
	for _, m := range matches {
		word := m.Word
		if !m.Addr.IsValid() {
			word, _, _ = strings.Cut(word, ".") // what looks like a domain may be the rest of a password
		}
		words = append(words, word)
	}
	return lists.SortedSet(words)
}

// CheckComplete refuses to rely on a search that has failed on a node.
func (r Result) CheckComplete(ps *problem.Problems) {
	for _, name := range slices.Sorted(maps.Keys(r.Failures)) {
		RefuseFailure(ps, name, r.Failures[name])
	}
}

// RefuseFailure refuses a change because a tool that looks for its consequences has failed on a node.
func RefuseFailure(ps *problem.Problems, name string, err error) {
	ps.AddHarm(problem.Outage, problem.CodeSearchFailed, []string{name}, name,
		howto.Step("Fix the error, or increase --tool-timeout if the node is slow"),
		"cannot check whether the change would break anything on the node: %v", err)
}

// Leftovers returns warnings for what a search has found after the change.
func (r Result) Leftovers() problem.Problems {
	const remedy, most = "Check whether this reference needs to be updated.", 20
	wasJudged := problem.Harmless("the plan has searched the same places, and asked for consent to each reference that something needs")
	var ps problem.Problems
	for _, s := range r.Settings {
		ps.AddNote(wasJudged, problem.CodeLeftToDo, "", howto.Say(remedy), "%s still refers to %s", s, problem.AndList(s.Words()))
	}
	var others []string
	for _, f := range ByFile(r.Lines) {
		if len(ps) >= most && f.Dependent() == "" {
			others = append(others, f[0].Path)
			continue
		}
		ps.AddNote(wasJudged, problem.CodeLeftToDo, "", howto.Say(remedy), "%s still refers to %s", f, problem.AndList(f.Words()))
	}
	if len(others) > 0 {
		ps.AddNote(wasJudged, problem.CodeLeftToDo, "", howto.Step("Check whether these files need to be updated"),
			"more references were found in %s", problem.AndList(others))
	}
	for _, name := range slices.Sorted(maps.Keys(r.Failures)) {
		ps.AddNote(wasJudged, problem.CodeSearchFailed, name, howto.Step("Search the node's configuration manually"),
			"cannot search for remaining references: %v", r.Failures[name])
	}
	return ps
}
