package desired

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v4"

	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/secret"
	"clusterctl/internal/text"
)

// The limits of a file. That of 384 nodes with 8 links has 80 kB and 5000 keys.
const (
	maxSize       = 1 << 20 // bytes
	maxKeys       = 50_000  // after aliases are expanded
	maxText       = 2 << 20 // bytes of keys and values, after aliases are expanded
	maxMergeDepth = 16
	maxMistakes   = 50 // that are reported

	mostMistakesSought = 1000
)

// reader reads the syntax tree of YAML. It takes scalars as the text that was typed, so that
// no, 0700 and 1e3 keep their meaning. It collects all mistakes.
type reader struct {
	name     string
	keys     int // how many were read
	bytes    int // of these keys and their values
	mistakes []mistake
}

type mistake struct {
	at      place
	message string
	remedy  howto.Remedy
}

// entry is a key of a mapping with its value. Aliases are resolved.
type entry struct {
	name       string
	key, value *yaml.Node
}

func (r *reader) placeOf(n *yaml.Node) place { return place{r.name, max(1, n.Line), max(1, n.Column)} }

func (r *reader) refuse(n *yaml.Node, remedy howto.Remedy, format string, args ...any) {
	r.refuseAt(r.placeOf(n), remedy, format, args...)
}

func (r *reader) refuseAt(at place, remedy howto.Remedy, format string, args ...any) {
	r.mistakes = append(r.mistakes, mistake{at, fmt.Sprintf(format, args...), remedy})
}

// problems returns the mistakes in the order of the file.
func (r *reader) problems() problem.Problems {
	slices.SortStableFunc(r.mistakes, func(a, b mistake) int { return cmp.Or(a.at.line-b.at.line, a.at.column-b.at.column) })
	var ps problem.Problems
	all := slices.Compact(r.mistakes) // an alias repeats the mistakes of its anchor
	for _, m := range all[:min(len(all), maxMistakes)] {
		ps.Add(problem.CodeBadFile, "", m.remedy, "%s: %s", m.at, m.message)
	}
	if len(all) > maxMistakes {
		ps.Add(problem.CodeBadFile, "", howto.Step("Fix the errors above first"),
			"%s: too many errors (at least %d more not shown)", r.name, len(all)-maxMistakes)
	}
	return ps
}

var (
	corosyncSection = regexp.MustCompile(`(?m)^\s*totem\s*\{`)

	// yamlDirective matches a line that the parser takes only for 1.1. The versions differ in the types of scalars,
	// which the reader takes as text.
	yamlDirective = regexp.MustCompile(`(^|[\r\n])%YAML[ \t]+1\.\d+`)
)

// document returns the only document in data, or nil after a mistake.
func (r *reader) document(data []byte) *yaml.Node {
	start := place{r.name, 1, 1}
	if len(data) > maxSize {
		r.refuseAt(start, howto.Step("Check that you specified a cluster file"), "the file is too large (the limit is %d bytes)", maxSize)
		return nil
	}
	text, _ := corosyncconf.Decode(data)
	// Comments may be in a code page of Windows, and DOS ends a file with Ctrl-Z.
	text = bytes.TrimRight(bytes.ToValidUTF8(text, []byte(string(unicode.ReplacementChar))), "\x1a")
	if corosyncSection.Match(text) {
		remedy := howto.Step("Convert it to a cluster file", howto.Tool("export", "--file", "corosync.conf"))
		r.refuseAt(start, remedy, "expected a cluster file, but this is a corosync.conf file")
		return nil
	}
	text = yamlDirective.ReplaceAll(text, []byte("$1#YAML"))
	var root *yaml.Node
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var doc yaml.Node
		switch err := decoder.Decode(&doc); {
		case errors.Is(err, io.EOF) && root == nil:
			remedy := howto.If("To generate a cluster file from a running cluster, run", howto.Tool("export"))
			r.refuseAt(start, remedy, "the file is empty")
			return nil
		case errors.Is(err, io.EOF):
			return root
		case err != nil:
			r.refuseSyntax(err, text)
			return nil
		case len(doc.Content) == 0 || isNull(doc.Content[0]):
		case root != nil:
			r.refuse(doc.Content[0], howto.Step("Use a separate file for each cluster"), "the file contains more than one YAML document")
			return nil
		default:
			root = doc.Content[0]
		}
	}
}

func (r *reader) refuseSyntax(err error, text []byte) {
	at, message := place{r.name, 1, 1}, err.Error()
	if syntax, ok := errors.AsType[*yaml.LoadError](err); ok {
		at.line, at.column, message = max(1, syntax.Mark.Line), max(1, syntax.Mark.Column), syntax.Message
		if from := syntax.ContextMark.Line; from > 0 && from != at.line {
			message += fmt.Sprintf(" (%s starting on line %d)", syntax.ContextMsg, from)
		}
	}
	remedy := howto.Join(howto.Step("Check the indentation, brackets and quotes"),
		howto.Say(`Values must be quoted if they contain ": ", end with ":", or begin with [, {, * or @.`))
	switch lines := bytes.Split(text, []byte("\n")); {
	case at.line > len(lines):
	case bytes.HasPrefix(bytes.TrimLeft(lines[at.line-1], " "), []byte("\t")):
		remedy = howto.Step("Use spaces instead of tabs for indentation")
	case bytes.HasPrefix(lines[at.line-1], []byte("%YAML")):
		remedy = howto.Step("Remove the %YAML line. Only YAML 1.1 and 1.2 are supported")
	}
	r.refuseAt(at, remedy, "invalid YAML: %s", message)
}

func resolve(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode && n.Alias != nil {
		return n.Alias
	}
	return n
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" }

// formatRemedy shows a line of YAML that has the right form.
func formatRemedy(example string) howto.Remedy {
	return howto.Step("Use the following format", howto.Manual(example))
}

// mapping returns the entries of a mapping. null has none. example shows the right form.
func (r *reader) mapping(e entry, example string) []entry {
	if e.value.Kind != yaml.MappingNode && !isNull(e.value) {
		r.refuse(e.value, formatRemedy(example), "%.80s must be a mapping of keys to values, not %s", e.name, kindOf(e.value))
		return nil
	}
	return r.entriesOf(e.value, 0)
}

// fields is mapping without the keys that begin with x-. They hold anchors, or data of other tools.
func (r *reader) fields(e entry, example string) []entry {
	return slices.DeleteFunc(r.mapping(e, example), func(field entry) bool { return strings.HasPrefix(field.name, "x-") })
}

// isLeftOut reports whether a value is written as null, which generators do for a key that they leave out.
func isLeftOut(e entry) bool { return isNull(e.value) && e.value.Value != "" }

// switchValue returns the one of a key's values that true or false stands for. Any other text stays as it is.
func switchValue(text string, values []string) string {
	words := map[string][]string{"true": {"yes", "on", "1"}, "false": {"no", "off", "0"}}[strings.ToLower(text)]
	if i := slices.IndexFunc(words, func(word string) bool { return slices.Contains(values, word) }); i >= 0 {
		return words[i]
	}
	return text
}

func kindOf(n *yaml.Node) string {
	switch n.Kind {
	case yaml.SequenceNode:
		return "a list"
	case yaml.MappingNode:
		return "a mapping"
	}
	return "a single value"
}

// entriesOf returns the entries of a mapping, with those that << merges into it.
func (r *reader) entriesOf(n *yaml.Node, depth int) []entry {
	var own, merged []entry
	lines := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := resolve(n.Content[i]), resolve(n.Content[i+1])
		if !r.countKey(n, len(key.Value)+len(value.Value)) {
			break
		}
		switch line, isRepeated := lines[key.Value]; {
		case key.Kind != yaml.ScalarNode:
			r.refuse(key, howto.Step("Put a plain name before the colon. If the file is a template, render it first"),
				"invalid key: expected a name, but found %s", kindOf(key))
		case isRepeated:
			r.refuse(key, howto.Step("Remove one of the two entries"), "duplicate key %.80q (first defined on line %d)", key.Value, line)
		case key.Value == "<<" && key.Style == 0:
			lines[key.Value], merged = key.Line, r.mergedEntries(value, depth+1)
		default:
			lines[key.Value], own = key.Line, append(own, entry{key.Value, key, value})
		}
	}
	for _, e := range merged {
		if _, isOverridden := lines[e.name]; !isOverridden {
			lines[e.name], own = e.key.Line, append(own, e)
		}
	}
	return own
}

// mergedEntries returns the entries of the mappings that the value of << names.
func (r *reader) mergedEntries(value *yaml.Node, depth int) []entry {
	sources := []*yaml.Node{value}
	if value.Kind == yaml.SequenceNode {
		sources = value.Content
	}
	var all []entry
	for _, source := range sources {
		switch source = resolve(source); {
		case !r.countKey(value, 0):
			return nil
		case source.Kind != yaml.MappingNode:
			r.refuse(value, formatRemedy("<<: *name"), "the merge key << requires a mapping, not %s", kindOf(source))
		case depth > maxMergeDepth:
			r.refuse(value, howto.Step("List the keys explicitly instead of merging them"),
				"merge keys (<<) are nested more than %d levels deep", maxMergeDepth)
		default:
			all = append(all, r.entriesOf(source, depth)...)
		}
	}
	return all
}

// countKey reports whether one more key may be read. size is its length with that of its value.
func (r *reader) countKey(in *yaml.Node, size int) bool {
	if r.isTooLarge() {
		return false
	}
	r.keys, r.bytes = r.keys+1, r.bytes+size
	switch {
	case r.keys > maxKeys:
		r.refuse(in, howto.Step("Use fewer aliases"), "the file exceeds the limit of %d keys after expanding aliases", maxKeys)
	case r.bytes > maxText:
		r.refuse(in, howto.Step("Use fewer aliases"), "the file exceeds the limit of %d bytes after expanding aliases", maxText)
	}
	return !r.isTooLarge()
}

func (r *reader) isTooLarge() bool { return r.keys > maxKeys || r.bytes > maxText }

// text returns a value as it was typed. ok is false after a mistake.
func (r *reader) text(e entry) (value string, ok bool) {
	switch n := e.value; {
	case n.Kind != yaml.ScalarNode:
		r.refuse(n, howto.Step("Specify a single value, and quote it if it begins with [ or {"),
			"%.80s must be a single value, not %s", e.name, kindOf(n))
	case isNull(n) || n.Value == "":
		r.refuse(e.key, howto.Step("Specify a value, or omit the key"), "missing value for %.80s", e.name)
	case n.Style&yaml.TaggedStyle != 0 && !slices.Contains([]string{"!!str", "!!int", "!!bool"}, n.ShortTag()):
		r.refuse(n, howto.Step("Specify the value directly, without a tag"), "unsupported YAML tag %.40q for %.80s", n.Tag, e.name)
	case placeholderFor(e.name).MatchString(n.Value):
		r.refuse(n, howto.Step("Render the template first, then apply the resulting file"), "found an unexpanded template placeholder")
	case !isPlainText(n.Value):
		r.refuse(n, howto.Step("Put the value on a single line, and save the file as UTF-8"),
			"the value of %.80s contains a control character, or leading or trailing whitespace", e.name)
	default:
		return n.Value, true
	}
	return "", false
}

// These match what Jinja, Helm, Terraform, ERB and envsubst fill in, and what Helm writes for a value that it lacks.
var (
	bracedPlaceholder = regexp.MustCompile(`\{\{|\{%|[$%]\{|<%|<no value>|<nil>`)
	anyPlaceholder    = regexp.MustCompile(bracedPlaceholder.String() + `|\$[A-Z_]{2}`)
)

// placeholderFor returns what shows that the value of a key is part of a template. Such a value is valid YAML, and would
// end up in corosync.conf. A command may have variables of its own.
func placeholderFor(key string) *regexp.Regexp {
	if secret.IsCommandKey(key) {
		return bracedPlaceholder
	}
	return anyPlaceholder
}

// isPlainText reports whether a text can be a value.
func isPlainText(text string) bool {
	isOdd := func(c rune) bool { return c != '\t' && !unicode.IsPrint(c) || c == unicode.ReplacementChar }
	return text != "" && text == strings.TrimSpace(text) && !strings.ContainsFunc(text, isOdd)
}

// isRemoval reports whether a value is null. That must be written out: a value that was
// forgotten, or commented out, must not remove anything.
func (r *reader) isRemoval(e entry) bool {
	if isNull(e.value) && e.value.Value == "" {
		r.refuse(e.key, howto.Step("Specify a value, or use null to remove the setting from the cluster"),
			"missing value for %.80s", e.name)
	}
	return isNull(e.value)
}

func (r *reader) refuseUnknownKey(e entry, where string, known []string) {
	remedy := howto.Step("Valid keys are " + problem.AndList(known))
	if name, _, hasColon := strings.Cut(e.name, ":"); hasColon && slices.Contains(known, name) {
		remedy = howto.Step("Add a space after the colon")
	} else if meant := text.ClosestWord(strings.ToLower(e.name), known); meant != "" {
		remedy = howto.Say("Did you mean " + meant + "?")
	} else if strings.Contains(e.name, ".") {
		remedy = howto.Join(howto.Step("Put corosync.conf settings in the conf section"), remedy)
	}
	r.refuse(e.key, remedy, "unknown key %.80q %s", e.name, where)
}
