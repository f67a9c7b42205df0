package pveconf

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"clusterctl/internal/lists"
)

// Entry is a part of a configuration file of Proxmox VE: `KIND: ID` and the
// lines below it, up to an empty one. Lines outside of such a part are an entry
// without kind and id.
type Entry struct {
	Kind, ID string
	Lines    []string // with their line ends
}

// Text returns the value of a key, or "".
func (e Entry) Text(key string) string {
	_, value := e.Value(key)
	return value
}

// Value returns the index of the line that has a key, and the key's value. The
// value is "" if the key is missing. A key without a value means 1.
func (e Entry) Value(key string) (line int, value string) {
	for i, l := range e.Lines {
		if m := EntryKey.FindStringSubmatch(l); m != nil && m[1] == key && e.Kind != "" {
			return i, cmp.Or(m[2], "1")
		}
	}
	return 0, ""
}

// Options returns the keys and values of an entry.
func (e Entry) Options() map[string]string {
	if e.Kind == "" {
		return nil
	}
	options := map[string]string{"type": e.Kind}
	for _, line := range e.Lines {
		if m := EntryKey.FindStringSubmatch(line); m != nil && !strings.HasPrefix(m[1], "#") {
			options[m[1]] = m[2]
		}
	}
	return options
}

// WithValue returns the entry with a key set, or without the key if the value is "".
func (e Entry) WithValue(key, value string) Entry {
	lines := lists.Filter(e.Lines, func(line string) bool {
		match := EntryKey.FindStringSubmatch(line)
		return strings.TrimSpace(line) != "" && (match == nil || match[1] != key)
	})
	for i, line := range lines {
		lines[i] = strings.TrimSuffix(line, "\n") + "\n"
	}
	if value != "" {
		lines = append(lines, "\t"+key+" "+value+"\n")
	}
	return Entry{e.Kind, e.ID, lines}
}

// WithID returns the entry under another name.
func (e Entry) WithID(id string) Entry {
	return Entry{e.Kind, id, slices.Concat([]string{e.Kind + ": " + id + "\n"}, e.Lines[1:])}
}

var entryHead = regexp.MustCompile(`^([^\s:#]+):\s*(\S+)\s*$`)

// ParseEntries splits a file such as storage.cfg. The entries have all lines of the text.
func ParseEntries(text string) []Entry {
	var all []Entry
	open := false
	for line := range strings.Lines(text) {
		head := entryHead.FindStringSubmatch(line)
		switch {
		case head != nil:
			all = append(all, Entry{Kind: head[1], ID: head[2]})
			open = true
		case len(all) == 0 || strings.TrimSpace(line) == "" && !open:
			all, open = append(all, Entry{}), false
		case strings.TrimSpace(line) == "":
			open = false // an empty line belongs to the entry that it ends
		}
		e := &all[len(all)-1]
		e.Lines = append(e.Lines, line)
	}
	return all
}

// EntryKey matches a line of an entry as Proxmox VE reads it
// (PVE/SectionConfig.pm).
var EntryKey = regexp.MustCompile(`^\s+(\S+)(?:\s+(.*\S))?\s*$`)

// SectionsOf is ParseEntries without the lines between the entries.
func SectionsOf(text string) []Entry {
	return slices.DeleteFunc(ParseEntries(text), func(e Entry) bool { return e.Kind == "" })
}
