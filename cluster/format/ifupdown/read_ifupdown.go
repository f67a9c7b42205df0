package ifupdown

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// ifupdownMethods are the methods that ifupdown has for each family.
var ifupdownMethods = map[string][]string{
	"inet":  {"loopback", "static", "manual", "dhcp", "bootp", "tunnel", "ppp", "wvdial", "ipv4ll"},
	"inet6": {"auto", "loopback", "static", "manual", "dhcp", "v4tunnel", "6to4"},
	"ipx":   {"static", "dynamic"},
	"can":   {"static"},
}

// mostInheritedBytes limits what inherits copies in one file. Without a limit, a file of 1 MB
// can stand for gigabytes of options.
const mostInheritedBytes = 4 << 20

// ifupdownReader reads a file as ifupdown does.
type ifupdownReader struct {
	*Reading
	inStanza  bool
	inMapping bool
	scripted  bool             // the mapping has its script
	templates map[template]int // the index of the first such stanza
	inherited int              // bytes that were copied
}

// template is what a stanza asks for with inherits. An empty family stands for any.
type template struct{ name, family string }

// readIfupdown reads the file as ifupdown does. It stops at the first fault.
func readIfupdown(f *File) *Reading {
	r := readPastFaults(f)
	if len(r.Faults) > 0 {
		return &Reading{Program: Ifupdown, Faults: r.Faults[:1:1]}
	}
	if !slices.ContainsFunc(r.Stanzas, func(s Stanza) bool { return s.Method == "loopback" }) {
		r.Stanzas = append([]Stanza{{Name: "lo", Family: "inet", Method: "loopback"}}, r.Stanzas...)
	}
	return r
}

// readPastFaults reads the file by the grammar of ifupdown, and finds every line that it
// refuses.
func readPastFaults(f *File) *Reading {
	r := ifupdownReader{Reading: &Reading{Program: Ifupdown, Auto: []string{"lo"}}, templates: map[template]int{}}
	for _, l := range ifupdownLines(f) {
		if message := r.readLine(l); message != "" {
			r.fail(l.num, message)
		}
	}
	return r.Reading
}

// ifupdownLines returns the lines that ifupdown reads. A backslash at the end joins a line
// with the next one, even if that is a comment.
func ifupdownLines(f *File) []sourceLine {
	var all []sourceLine
	var text []byte
	for i := 0; i < len(f.lines); i++ {
		l := sourceLine{num: i + 1}
		text = append(text[:0], strings.TrimLeft(f.lines[i].text, blanks)...)
		if len(text) == 0 || text[0] == '#' {
			continue
		}
		for len(text) > 0 && text[len(text)-1] == '\\' && f.lines[i].end != "\r\n" {
			text = text[:len(text)-1]
			if i+1 == len(f.lines) {
				break
			}
			i++
			text = append(text, f.lines[i].text...)
		}
		l.last = i + 1
		if l.text = strings.TrimRight(string(text), blanks); l.text != "" {
			all = append(all, l)
		}
	}
	return all
}

// readLine reads one line. It returns why ifupdown refuses the file.
func (r *ifupdownReader) readLine(l sourceLine) string {
	word, rest := cutWord(l.text)
	class, isAllow := strings.CutPrefix(word, "allow-")
	switch {
	case word == "iface":
		r.inStanza, r.inMapping = true, false
		s := Stanza{Line: l.num}
		message := r.readIface(&s, rest)
		r.addStanza(s)
		return message
	case word == "mapping":
		r.inStanza, r.inMapping, r.scripted = false, true, false
		return ""
	case word == "auto" || isAllow && class != "":
		if word == "auto" || class == "auto" {
			r.Auto = append(r.Auto, strings.Fields(rest)...)
		}
	case word == "source" || strings.HasPrefix(word, "source-dir"):
		r.Sources = append(r.Sources, Option{word, rest, l.num})
	case slices.Contains([]string{"no-scripts", "no-auto-down", "rename"}, word):
	case r.inStanza:
		return r.readOption(Option{word, rest, l.num})
	case r.inMapping && word == "script" && r.scripted:
		return "a mapping can only have one script"
	case r.inMapping && (word == "script" || word == "map"):
		r.scripted = r.scripted || word == "script"
		return ""
	default:
		return fmt.Sprintf("%s is not allowed outside an iface stanza", quote(word))
	}
	r.inStanza, r.inMapping = false, false
	return ""
}

func (r *ifupdownReader) readOption(o Option) string {
	if o.Value == "" {
		return fmt.Sprintf("option %s requires a value", quote(o.Name))
	}
	s := &r.Stanzas[len(r.Stanzas)-1]
	s.Options = append(s.Options, o)
	return ""
}

func (r *ifupdownReader) addStanza(s Stanza) {
	for _, t := range []template{{s.Name, s.Family}, {s.Name, ""}} {
		if _, known := r.templates[t]; !known {
			r.templates[t] = len(r.Stanzas)
		}
	}
	r.Stanzas = append(r.Stanzas, s)
}

// readIface reads what follows the word iface: NAME [FAMILY METHOD] [inherits NAME].
func (r *ifupdownReader) readIface(s *Stanza, rest string) string {
	words := strings.Fields(rest)
	if len(words) == 0 {
		return "iface requires an interface name"
	}
	s.Name, words = words[0], words[1:]
	if len(words) > 0 && words[0] != "inherits" {
		s.Family, words = words[0], words[1:]
		if ifupdownMethods[s.Family] == nil {
			return fmt.Sprintf("unknown address family %s; use inet or inet6", quote(s.Family))
		}
	}
	if len(words) > 0 && words[0] != "inherits" {
		s.Method, words = words[0], words[1:]
		if !slices.Contains(ifupdownMethods[s.Family], s.Method) {
			return fmt.Sprintf("unknown method %s for %s; use static, manual or dhcp", quote(s.Method), s.Family)
		}
	}
	inherits := len(words) > 0 && words[0] == "inherits" // other words at the end are ignored
	switch {
	case !inherits && (s.Family == "" || s.Method == ""):
		return `iface requires an address family and a method, as in "iface NAME inet manual"`
	case inherits:
		return r.inherit(s, words[1:])
	}
	return ""
}

// inherit copies family, method and options of an earlier stanza where s has none.
func (r *ifupdownReader) inherit(s *Stanza, names []string) string {
	if len(names) == 0 {
		return "inherits requires an interface name"
	}
	k, known := r.templates[template{names[0], s.Family}]
	if !known {
		return fmt.Sprintf("cannot inherit from %s: no such stanza is defined earlier in the file", quote(names[0]))
	}
	from := r.Stanzas[k]
	s.Family, s.Method = from.Family, cmp.Or(s.Method, from.Method)
	for _, o := range from.Options {
		const perOption = 40 // what an Option takes without its text
		if r.inherited += perOption + len(o.Name) + len(o.Value); r.inherited > mostInheritedBytes {
			return fmt.Sprintf("the inherited options exceed %d MiB, which is too large to check", mostInheritedBytes>>20)
		}
	}
	s.Options = slices.Clone(from.Options)
	return ""
}
