package csync2

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// config is what matters of one configuration. Other statements are skipped.
type config struct {
	groups   []*group
	prefixes map[string][]string // the directories that %NAME% stands for on any host
}

type token struct {
	raw   string // with its quotes
	path  string
	start int
}

func (t token) text() string { return strings.Trim(t.raw, `"`) }
func (t token) end() int     { return t.start + len(t.raw) }

// tokenPattern matches a comment, a quoted string, a delimiter or a word. As in csync2, a brace is a word of its own
// only between delimiters or spaces.
var tokenPattern = regexp.MustCompile(`#[^\n]*|"[^"]*"|[;:@()"]|[^\s;:@()#"]+`)

// maxIncludes ends cycles of config statements.
const maxIncludes = 100

// tokenize returns the tokens of a file and of the files that it includes. includes counts those.
func (files Files) tokenize(path string, includes *int) ([]token, error) {
	file, exists := files[path]
	switch {
	case !strings.HasPrefix(path, "/etc/"):
		return nil, fmt.Errorf("included file %q is outside /etc", path)
	case !exists || file.IsUnreadable:
		return nil, fmt.Errorf("cannot read %q", path)
	case *includes > maxIncludes:
		return nil, fmt.Errorf("%s: too many included files", path)
	}

	var tokens []token
	previous := ""
	for _, at := range tokenPattern.FindAllStringIndex(file.Text, -1) {
		t := token{file.Text[at[0]:at[1]], path, at[0]}
		switch {
		case t.raw == `"`:
			return nil, fmt.Errorf("%s: unterminated string", path)
		case previous == "config":
			*includes++
			included, err := files.tokenize(t.raw, includes)
			if err != nil {
				return nil, err
			}
			tokens = append(tokens, included...)
		case t.raw != "config" && t.raw[0] != '#':
			tokens = append(tokens, t)
		}
		previous = t.raw
	}
	return tokens, nil
}

func (files Files) parse(path string) (config, error) {
	tokens, err := files.tokenize(path, new(int))
	if err != nil {
		return config{}, err
	}

	conf := config{prefixes: map[string][]string{}}
	current := &group{} // an included file may have statements outside a group
	prefix := ""
	for len(tokens) > 0 {
		end := slices.IndexFunc(tokens, func(t token) bool { return t.raw == ";" || t.raw == "{" || t.raw == "}" })
		if end < 0 {
			return config{}, fmt.Errorf("%s: unexpected end of file", path)
		}
		statement := tokens[:end]
		tokens = tokens[end+1:]
		if len(statement) == 0 {
			continue
		}

		last := statement[len(statement)-1].text()
		switch keyword := statement[0].raw; keyword {
		case "group":
			current = &group{}
			conf.groups = append(conf.groups, current)
		case "prefix":
			prefix = last
		case "on":
			conf.prefixes[prefix] = append(conf.prefixes[prefix], last)
		case "include", "exclude":
			for _, t := range statement[1:] {
				current.patterns = append(current.patterns, pattern{t.text(), keyword == "include"})
			}
		case "host":
			hosts, err := parseHosts(statement[1:])
			if err != nil {
				return config{}, err
			}
			current.hosts = append(current.hosts, hosts...)
		}
	}
	return conf, nil
}

func parseHosts(tokens []token) ([]Host, error) {
	var hosts []Host
	for i := 0; i < len(tokens); i++ {
		t := tokens[i]
		switch t.raw {
		case "(", ")": // the hosts between them only receive
			continue
		case "@", ":", "host", "key", "include", "exclude":
			return nil, fmt.Errorf("%s: unexpected %q in a host list", t.path, t.raw)
		}

		h := Host{Name: t.text(), Path: t.path, start: t.start, end: t.end()}
		if i+2 < len(tokens) && tokens[i+1].raw == "@" {
			address := tokens[i+2]
			if address.path != t.path || address.start < t.end() {
				return nil, fmt.Errorf("%s: incomplete host entry %q", t.path, h.Name)
			}
			h.Address = address.text()
			h.end = address.end()
			i += 2
		}
		hosts = append(hosts, h)
	}
	return hosts, nil
}
