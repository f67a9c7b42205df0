//go:build linux

package main

import (
	"regexp"
	"slices"
	"strings"

	"clusterctl/corosyncconf"
)

// A draft is a file in an editor, with the cursor on the line of a finding.
type draft struct {
	lines  []string
	cursor int // -1 if the finding has no line
}

var (
	// consequences follow the advice, and quote other findings.
	consequences = regexp.MustCompile(` (Renaming|Removing|Moving|This change|Check the file again) .*`)

	firstWord = regexp.MustCompile(`^\s*([^\s:{]+)`)
	keyName   = regexp.MustCompile(`[a-z0-9_]+`)
	quotedSet = regexp.MustCompile(`"(\w+): (\w+)"`)
)

// instructions say how an admin follows the words of a remedy. Each match is one of the choices that the remedy offers.
// An instruction returns false if it cannot be followed.
var instructions = []struct {
	words  *regexp.Regexp
	follow func(d *draft, match []string) bool
}{
	{phrase(`remove the (?:duplicate )?(?:line|key)\b`), func(d *draft, _ []string) bool { return d.replaceLine() }},
	{phrase(`remove the (?:device )?section\b`), func(d *draft, _ []string) bool { return d.removeSection() }},
	{phrase(`^switch to the (\w+) (transport)\.`), func(d *draft, m []string) bool { return d.set("totem", m[2], m[1]) }},
	{phrase(`remove the (\w+) (?:line|setting)\b`), (*draft).removeKeys},
	{phrase(`remove (\w+(?:(?:,| and) \w+)*)(?:[.;]|, or| to use| from)`), (*draft).removeKeys},
	{phrase(`remove either (\w+) or`), (*draft).removeKeys},
	{phrase(`remove either \w+ or (\w+)\.`), (*draft).removeKeys},
	{phrase(`remove "(\w+): \w+"`), (*draft).removeKeys},
	{phrase(`(?:rename the key to|did you mean|replace \w+ with) (\w+)`), (*draft).rename},
	{phrase(`(?:replace the line with|change the line to) "(.+)"`), func(d *draft, m []string) bool { return d.replaceLine(m[1]) }},
	{phrase(`move the line to the (\S+) section`), (*draft).moveLine},
	{phrase(`(?:set|add) ("\w+: \w+"(?: and "\w+: \w+")?)(?: (?:in|to) the (\S+) section)?`), (*draft).setKeys},
	{phrase(`set (?:\w+\.)*(\w+) to at least (\d+)`), func(d *draft, m []string) bool { return d.set("", m[1], m[2]) }},
	{phrase(`remove the quotes around (.*)\.$`), (*draft).setValue},
	{phrase(`leaving only "([^\\]*)" as the value`), (*draft).setValue},
	{phrase(`^use (aes256) instead`), (*draft).setValue},
}

func phrase(pattern string) *regexp.Regexp { return regexp.MustCompile("(?i)" + pattern) }

// followRemedy returns a file for each choice in a remedy that needs no knowledge of the site.
func followRemedy(conf []byte, x corosyncconf.Finding) [][]byte {
	var results [][]byte
	advice := consequences.ReplaceAllString(x.Remedy, "")
	for _, instruction := range instructions {
		for _, match := range instruction.words.FindAllStringSubmatch(advice, -1) {
			d := &draft{strings.Split(string(conf), "\n"), x.Line - 1}
			if instruction.follow(d, match) {
				results = append(results, d.bytes())
			}
		}
	}
	return results
}

func (d *draft) bytes() []byte { return []byte(strings.Join(d.lines, "\n")) }

func wordOf(line string) string {
	if m := firstWord.FindStringSubmatch(line); m != nil {
		return m[1]
	}
	return ""
}

func (d *draft) replaceLine(with ...string) bool {
	if d.cursor < 0 {
		return false
	}
	d.lines = slices.Replace(d.lines, d.cursor, d.cursor+1, with...)
	return true
}

func (d *draft) rename(m []string) bool {
	return d.cursor >= 0 && d.replaceLine(strings.Replace(d.lines[d.cursor], wordOf(d.lines[d.cursor]), m[1], 1))
}

func (d *draft) setValue(m []string) bool {
	return d.cursor >= 0 && d.replaceLine(wordOf(d.lines[d.cursor])+": "+m[1])
}

// removeKeys removes the keys wherever they are. A single key under the cursor is removed only there.
func (d *draft) removeKeys(m []string) bool {
	if d.cursor >= 0 && wordOf(d.lines[d.cursor]) == m[1] && !strings.HasSuffix(m[0], "from") {
		return d.replaceLine()
	}
	names, before := keyName.FindAllString(m[1], -1), len(d.lines)
	d.lines = slices.DeleteFunc(d.lines, func(line string) bool {
		return slices.Contains(names, wordOf(line)) && !strings.Contains(line, "{")
	})
	return len(d.lines) < before
}

// removeSection removes the innermost section around the cursor.
func (d *draft) removeSection() bool {
	var open []int
	for i, line := range d.lines {
		switch text := strings.TrimSpace(strings.ReplaceAll(line, "\xa0", " ")); {
		case strings.HasPrefix(text, "#"):
		case strings.HasSuffix(text, "{"):
			open = append(open, i)
		case text == "}" && len(open) > 0:
			first := open[len(open)-1]
			if open = open[:len(open)-1]; first <= d.cursor && d.cursor <= i {
				d.lines = slices.Delete(d.lines, first, i+1)
				return true
			}
		}
	}
	return false
}

func (d *draft) moveLine(m []string) bool {
	line := d.lines[d.cursor]
	_, value, _ := strings.Cut(line, ":")
	return d.replaceLine() && d.setIn(m[1], wordOf(line), strings.TrimSpace(value))
}

func (d *draft) setKeys(m []string) bool {
	for _, setting := range quotedSet.FindAllStringSubmatch(m[1], -1) {
		if !d.set(m[2], setting[1], setting[2]) {
			return false
		}
	}
	return true
}

// set changes the key under the cursor, or else sets it in the first section that has such a key and ends with the name.
func (d *draft) set(section, name, value string) bool {
	if d.cursor >= 0 && d.cursor < len(d.lines) && wordOf(d.lines[d.cursor]) == name {
		return d.replaceLine(name + ": " + value)
	}
	for _, key := range knownKeys {
		if key.Name == name && strings.HasSuffix(key.Section, section) {
			return d.setIn(key.Section, name, value)
		}
	}
	return false
}

var knownKeys = corosyncconf.Keys()

// setIn sets a key in the last section with the path, which it adds if necessary.
func (d *draft) setIn(path, name, value string) bool {
	f, _ := corosyncconf.Parse("", d.bytes())
	section := f.Root()
	for part := range strings.SplitSeq(path, ".") {
		if all := section.Sections(part); len(all) > 0 {
			section = all[len(all)-1]
		} else if section = section.AddSection(part); section == nil {
			return false
		}
	}
	section.Unset(name)
	d.lines = slices.Insert(strings.Split(string(f.Bytes()), "\n"), section.Line(), name+": "+value)
	d.cursor = -1
	return true
}
