package csync2

import (
	"path"
	"slices"
	"strings"
)

type group struct {
	hosts    []Host
	patterns []pattern
}

type pattern struct {
	glob      string
	isInclude bool
}

// includes reports whether the group synchronizes a file. The last matching pattern for the path must include it, and the
// last one for the base name must not exclude it (groups.c of csync2 2.0).
func (g *group) includes(file string, prefixes map[string][]string) bool {
	byPath, byName := false, true
	for _, p := range g.patterns {
		switch {
		case strings.HasPrefix(p.glob, "/"):
			if matchesTree(p.glob, file) {
				byPath = p.isInclude
			}
		case strings.HasPrefix(p.glob, "%"):
			name, rest, _ := strings.Cut(p.glob[1:], "%")
			if slices.ContainsFunc(prefixes[name], func(dir string) bool { return matchesTree(dir+rest, file) }) {
				byPath = p.isInclude
			}
		case matches(p.glob, path.Base(file)):
			byName = p.isInclude
		}
	}
	return byPath && byName
}

// matchesTree reports whether a glob matches a file or one of its parent directories.
func matchesTree(glob, file string) bool {
	for !matches(path.Clean(glob), file) {
		parent := path.Dir(file)
		if parent == file {
			return false
		}
		file = parent
	}
	return true
}

// matches is fnmatch(3). In a glob with **, wildcards match slashes too.
func matches(glob, name string) bool {
	if strings.Contains(glob, "**") {
		glob = strings.ReplaceAll(glob, "/", "\x00")
		name = strings.ReplaceAll(name, "/", "\x00")
	}
	isMatch, _ := path.Match(strings.ReplaceAll(glob, "[!", "[^"), name) // an invalid glob matches nothing
	return isMatch
}
