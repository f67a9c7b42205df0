// Package hosts edits the text of /etc/hosts, as hosts(5) describes it. Comments, spacing and the lines that it
// cannot read stay byte for byte.
package hosts

import (
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// Path is where a machine has the file.
const Path = "/etc/hosts"

// Entry is one line: an address and its names. The first name is the canonical one.
type Entry struct {
	Address netip.Addr
	Names   []string
}

// HasName reports whether the entry has a name, in any case.
func (e Entry) HasName(name string) bool {
	return slices.ContainsFunc(e.Names, func(own string) bool { return strings.EqualFold(own, name) })
}

// Entries returns the lines that have an address and a name, in order.
func Entries(text []byte) []Entry {
	var all []Entry
	editEntries(text, func(e *Entry) { all = append(all, *e) })
	return all
}

// ReplaceAddresses gives each line whose address is a key of moves the new address.
func ReplaceAddresses(text []byte, moves map[netip.Addr]netip.Addr) []byte {
	return editEntries(text, func(e *Entry) {
		if moved, ok := moves[e.Address]; ok {
			e.Address = moved
		}
	})
}

// ReplaceName replaces the name from, in any case. It also replaces the beginning of from.DOMAIN, if that line has the
// plain name too or one of the machine's own addresses. Otherwise it may be a machine of another site.
func ReplaceName(text []byte, from, to string, own []netip.Addr) []byte {
	return editEntries(text, func(e *Entry) {
		isSameMachine := e.HasName(from) || slices.Contains(own, e.Address)
		for i, name := range e.Names {
			switch hasDomain := len(name) > len(from) && strings.EqualFold(name[:len(from)+1], from+"."); {
			case strings.EqualFold(name, from):
				e.Names[i] = to
			case hasDomain && isSameMachine:
				e.Names[i] = to + name[len(from):]
			}
		}
	})
}

// SetAddress makes a name resolve to an address. It takes the name from the lines with a loopback address, or with another
// address of the same family. A line that has no other name becomes a comment.
func SetAddress(text []byte, name string, address netip.Addr) []byte {
	var out strings.Builder
	isListed, names := false, name
	for line := range strings.Lines(string(text)) {
		for _, e := range Entries([]byte(line)) {
			switch {
			case !e.HasName(name):
			case e.Address == address:
				isListed = true
			case e.Address.IsLoopback() || e.Address.Is4() == address.Is4():
				line = withoutName(line, name)
				if strings.HasPrefix(Key(e.Names[0]), Key(name)+".") { // hostname -f prints the first name of the line
					line, names = withoutName(line, e.Names[0]), e.Names[0]+" "+name
				}
			}
		}
		out.WriteString(line)
	}

	if !isListed || names != name {
		if len(text) > 0 && text[len(text)-1] != '\n' {
			out.WriteString("\n")
		}
		out.WriteString(address.String() + " " + names + "\n")
	}
	return []byte(out.String())
}

var spacedField = regexp.MustCompile(`[ \t\r\v\f]+[^ \t\r\n\v\f]+`)

func withoutName(line, name string) string {
	data, _, _ := strings.Cut(line, "#")
	rest := spacedField.ReplaceAllStringFunc(data, func(word string) string {
		if strings.EqualFold(strings.TrimSpace(word), name) {
			return ""
		}
		return word
	})
	if len(Entries([]byte(rest))) == 0 {
		return "# " + line
	}
	return rest + line[len(data):]
}

var field = regexp.MustCompile(`[^ \t\r\n\v\f]+`)

// editEntries calls edit for each entry, and returns the text with the fields that it has changed. edit must keep the
// number of names.
func editEntries(text []byte, edit func(*Entry)) []byte {
	var out strings.Builder
	for line := range strings.Lines(string(text)) {
		data, _, _ := strings.Cut(line, "#")
		fields := field.FindAllString(data, -1)
		if len(fields) < 2 {
			out.WriteString(line)
			continue
		}
		if address, err := netip.ParseAddr(fields[0]); err == nil {
			e := Entry{address, fields[1:]}
			if edit(&e); e.Address != address {
				fields[0] = e.Address.String()
			}
		}
		next := -1
		out.WriteString(field.ReplaceAllStringFunc(data, func(string) string { next++; return fields[next] }))
		out.WriteString(line[len(data):])
	}
	return []byte(out.String())
}

// FirstLabel returns a host name without its domain.
func FirstLabel(name string) string {
	label, _, _ := strings.Cut(name, ".")
	return label
}

// Key returns a text that is equal for two spellings of one IP address,
// or of one name.
func Key(s string) string {
	if a, err := netip.ParseAddr(s); err == nil {
		return a.Unmap().String()
	}
	return strings.ToLower(s)
}
