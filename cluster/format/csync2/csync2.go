// Package csync2 reads and edits the host lists of csync2, with which crmsh copies corosync.conf and the authkey.
package csync2

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
)

// ConfigPatterns returns the paths of csync2's configurations on Debian and elsewhere, as patterns for path.Match.
func ConfigPatterns() []string {
	return []string{"/etc/csync2.cfg", "/etc/csync2_*.cfg", "/etc/csync2/csync2.cfg", "/etc/csync2/csync2_*.cfg"}
}

func isConfig(file string) bool {
	return slices.ContainsFunc(ConfigPatterns(), func(pattern string) bool {
		matches, _ := path.Match(pattern, file) // the patterns are valid
		return matches
	})
}

// Files are the configurations of one machine and the files that they include, by path.
type Files map[string]File

// File is one of Files.
type File struct {
	Text         string
	IsUnreadable bool
	IsFixed      bool // a symbolic link, or not writable
}

// Host is an entry of a host list: NAME or NAME@ADDRESS.
type Host struct {
	Name, Address string
	Path          string // of the file that lists it

	start, end int // offsets in that file
}

// HostsFor returns the hosts of all groups that synchronize one of the paths. After an error, the list is incomplete.
func (files Files) HostsFor(paths ...string) ([]Host, error) {
	var hosts []Host
	var firstErr error
	for _, file := range slices.Sorted(maps.Keys(files)) {
		if !isConfig(file) {
			continue
		}
		conf, err := files.parse(file)
		firstErr = cmp.Or(firstErr, err)

		for _, g := range conf.groups {
			if slices.ContainsFunc(paths, func(path string) bool { return g.includes(path, conf.prefixes) }) {
				hosts = append(hosts, g.hosts...)
			}
		}
	}
	return hosts, firstErr
}

// CanRemove reports whether clusterctl may edit the file that lists a host.
func (files Files) CanRemove(h Host) bool { return isConfig(h.Path) && !files[h.Path].IsFixed }

// Without returns the new text of each file that lists one of the hosts. A line whose list becomes empty is removed.
func (files Files) Without(hosts []Host) map[string]string {
	lastFirst := slices.SortedFunc(slices.Values(hosts), func(a, b Host) int {
		return cmp.Or(strings.Compare(a.Path, b.Path), b.start-a.start)
	})

	edited := map[string]string{}
	for _, h := range slices.Compact(lastFirst) {
		text := cmp.Or(edited[h.Path], files[h.Path].Text)
		before, after := text[:h.start], text[h.end:]
		if strings.IndexAny(after, " ;)") == 0 {
			before = strings.TrimSuffix(before, " ")
		} else if after != "" && !strings.ContainsAny(after[:1], "\t\r\n") {
			before += " " // keeps its neighbours apart
		}

		lineStart := strings.LastIndexByte(before, '\n') + 1
		restOfLine, nextLines, _ := strings.Cut(after, "\n")
		if strings.TrimSpace(before[lineStart:]) == "host" && strings.TrimSpace(restOfLine) == ";" {
			edited[h.Path] = before[:lineStart] + nextLines
		} else {
			edited[h.Path] = before + after
		}
	}
	return edited
}
