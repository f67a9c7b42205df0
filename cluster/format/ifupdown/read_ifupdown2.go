package ifupdown

import (
	"fmt"
	"slices"
	"strings"
)

// ifupdown2Methods are the methods that ifupdown2 has for both families.
var ifupdown2Methods = []string{"static", "manual", "loopback", "dhcp", "dhcp6", "ppp", "tunnel"}

// readIfupdown2 reads the file as ifupdown2 does. It continues after a fault.
// ifupdown2 takes the stanza of eth0:1 for one more of eth0. With keepAliases it keeps its name.
func readIfupdown2(f *File, keepAliases bool) *Reading {
	r := &Reading{Program: Ifupdown2}
	isAuto := map[string]bool{} // by the auto lines so far
	inStanza := false
	for _, l := range ifupdown2Lines(string(f.Bytes())) {
		word, rest := cutWord(l.text)
		switch {
		case word == "auto":
			for name := range strings.FieldsSeq(rest) {
				isAuto[name] = true
			}
			inStanza = false
		case word == "source":
			r.Sources = append(r.Sources, Option{word, rest, l.num})
			inStanza = false
		case word == "iface" || word == "vlan":
			s, message := ifupdown2Stanza(l.num, rest)
			if message != "" {
				r.fail(l.num, message)
			}
			device := deviceName(s.Name)
			if !keepAliases {
				s.Name = device
			}
			r.Stanzas = append(r.Stanzas, s)
			if isAuto["all"] || isAuto[device] {
				r.Auto = append(r.Auto, s.Name)
			}
			inStanza = true
		case word == "allow" || strings.HasPrefix(word, "allow-"):
			inStanza = false // ifup -a leaves these classes out, even allow-auto
		case !inStanza:
			r.fail(l.num, fmt.Sprintf("%s is not allowed outside an iface stanza", quote(word)))
		case rest == "":
			r.fail(l.num, fmt.Sprintf("option %s requires a value", quote(word)))
		default:
			s := &r.Stanzas[len(r.Stanzas)-1]
			s.Options = append(s.Options, Option{word, rest, l.num})
		}
	}
	return r
}

// ifupdown2Stanza reads what follows the word iface: NAME [FAMILY [METHOD]]. Other words
// are ignored.
func ifupdown2Stanza(num int, rest string) (s Stanza, message string) {
	words := append(strings.Fields(rest), "", "", "")
	s = Stanza{Name: words[0], Line: num, Family: words[1], Method: words[2]}
	switch {
	case deviceName(s.Name) == "":
		return s, "iface requires an interface name"
	case s.Family == "":
		return s, ""
	case s.Family != "inet" && s.Family != "inet6":
		message = fmt.Sprintf("unknown address family %s; use inet or inet6", quote(s.Family))
		s.Family, s.Method = "", ""
		return s, message
	case s.Method == "":
		s.Method = "static"
	case !slices.Contains(ifupdown2Methods, s.Method):
		return s, fmt.Sprintf("unknown method %s for %s; use static, manual or dhcp", quote(s.Method), s.Family)
	}
	return s, ""
}

// ifupdown2Lines returns the lines that ifupdown2 reads. Every backslash is replaced by a
// blank, together with all white space around it, line ends included.
func ifupdown2Lines(text string) []sourceLine {
	text = strings.ReplaceAll(strings.ReplaceAll(text, "\r\n", "\n"), "\r", "\n")
	var all []sourceLine
	var current strings.Builder
	num, start := 1, 1
	isBlank := true // current has no word yet
	flush := func() {
		l := strings.Trim(current.String(), blanks)
		if l != "" && l[0] != '#' {
			all = append(all, sourceLine{text: l, num: start})
		}
		current.Reset()
		isBlank = true
	}
	for i, piece := range strings.Split(text, `\`) {
		if i > 0 {
			current.WriteByte(' ')
		}
		kept := strings.TrimLeft(piece, blanks)
		num += strings.Count(piece[:len(piece)-len(kept)], "\n")
		trailing := kept
		kept = strings.TrimRight(kept, blanks)
		trailing = trailing[len(kept):]
		for k, part := range strings.Split(kept, "\n") {
			if k > 0 {
				flush()
				num++
			}
			if isBlank {
				start, isBlank = num, strings.Trim(part, blanks) == ""
			}
			current.WriteString(part)
		}
		num += strings.Count(trailing, "\n")
	}
	flush()
	return all
}
