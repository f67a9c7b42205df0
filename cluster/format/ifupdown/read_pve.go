package ifupdown

import (
	"fmt"
	"regexp"
	"strings"
)

var (
	proxmoxAuto  = regexp.MustCompile(`^\s*(?:allow-auto|auto|allow-ovs|allow-hotplug)\s+(.*)$`)
	proxmoxIface = regexp.MustCompile(`^\s*iface\s+(\S+)(?:\s+(inet6?)\s+(\S+))?\s*$`)
	proxmoxEnd   = regexp.MustCompile(`^\s*(?:(?:iface|mapping|auto|source|source-directory)\s|allow-)`)
	proxmoxLine  = regexp.MustCompile(`^\s*(\S+)\s+(.+)$`)
)

// readProxmox reads the file as Proxmox VE's own parser does. It reads line by line: a
// stanza ends at the first blank line.
func readProxmox(f *File) *Reading {
	r := &Reading{Program: ProxmoxVE, Auto: []string{"lo"}}
	inStanza := false
	for i, l := range f.lines {
		text := strings.TrimRight(l.text, blanks)
		isComment := strings.HasPrefix(strings.TrimLeft(text, blanks), "#")
		if inStanza {
			option := proxmoxLine.FindStringSubmatch(text)
			switch {
			case isComment:
				continue
			case option != nil && !proxmoxEnd.MatchString(text):
				s := &r.Stanzas[len(r.Stanzas)-1]
				s.Options = append(s.Options, Option{option[1], option[2], i + 1})
				continue
			}
			inStanza = false
		}
		if isComment || text == "" {
			continue
		}
		if m := proxmoxAuto.FindStringSubmatch(text); m != nil {
			r.Auto = append(r.Auto, strings.Fields(m[1])...)
		} else if m := proxmoxIface.FindStringSubmatch(text); m != nil {
			r.Stanzas = append(r.Stanzas, Stanza{Name: m[1], Family: m[2], Method: m[3], Line: i + 1})
			inStanza = true
		} else {
			word, rest := cutWord(strings.TrimLeft(text, blanks))
			if word == "source" || word == "source-directory" {
				r.Sources = append(r.Sources, Option{word, rest, i + 1})
				continue
			}
			r.Faults = append(r.Faults, Fault{i + 1, fmt.Sprintf("%s is outside any iface stanza", quote(word)), true})
		}
	}
	return r
}
