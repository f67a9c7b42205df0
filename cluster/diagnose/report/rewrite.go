package report

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"clusterctl/corosyncconf"
	"clusterctl/internal/secret"
)

// rewriter returns what replaces a text. field is the name of the JSON field that has it.
type rewriter func(field, text string) string

// rewritten returns a copy of the report in which every text has passed through rewrite. It goes by the JSON, so it
// also reaches fields that are added to the status or to incidents later.
func (r *Report) rewritten(rewrite rewriter) (*Report, error) {
	var tree any
	var result Report
	data, err := json.Marshal(r)
	if err == nil {
		d := json.NewDecoder(bytes.NewReader(data))
		d.UseNumber()
		err = d.Decode(&tree)
	}
	if err == nil {
		data, err = json.Marshal(rewrite.value("", tree))
	}
	if err == nil {
		err = json.Unmarshal(data, &result)
	}
	if err != nil {
		return nil, fmt.Errorf("failed to generate the report: %w", err)
	}
	return &result, nil
}

// value rewrites decoded JSON in a fixed order. Numbers are left alone, except for node ids.
func (rewrite rewriter) value(field string, value any) any {
	switch v := value.(type) {
	case string:
		return rewrite(field, v)
	case json.Number:
		if field == "id" || field == "node_id" {
			return json.Number(rewrite(field, v.String()))
		}
	case []any:
		for i := range v {
			v[i] = rewrite.element(field, v[i])
		}
	case map[string]any:
		object := map[string]any{}
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if field == "peers" { // the states of links, by the name of the peer
				object[rewrite("node", key)] = rewrite.value("state", v[key])
			} else {
				object[key] = rewrite.value(key, v[key])
			}
		}
		return object
	}
	return value
}

// element rewrites an element of a list. The keys of an object in a list are always names of fields.
func (rewrite rewriter) element(field string, value any) any {
	if _, isObject := value.(map[string]any); isObject {
		field = ""
	}
	return rewrite.value(field, value)
}

// visible replaces the characters that are not shown, but may reverse or hide the text beside them.
func visible(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsGraphic(r) || r == '\n' || r == '\t' {
			return r
		}
		return '?'
	}, strings.ReplaceAll(text, "\r\n", "\n"))
}

// shortestKey is the length below which a hidden value is too likely to be an ordinary word. Corosync's keys are longer.
const shortestKey = 16

// keyArgument matches the key in a command line that sets it.
var keyArgument = regexp.MustCompile(`(\bset (?:\S+ )*?'?totem\.key'?[ =])('[^']*'|\S+)`)

// secretHider returns a function that hides keys and passwords wherever a text quotes them, as a log line may.
func secretHider(f Findings) func(string) string {
	var secrets []string
	for _, text := range allConfs(f) {
		for line := range strings.Lines(text) {
			if before, _, isHidden := strings.Cut(corosyncconf.HideSecrets(line), corosyncconf.Hidden); isHidden {
				secrets = append(secrets, strings.Trim(strings.TrimPrefix(line, before), " \t\r\n\"'{}"))
			}
		}
	}
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	var pairs []string
	for _, value := range secrets {
		if len(value) >= shortestKey {
			pairs = append(pairs, value, corosyncconf.Hidden)
		}
	}
	known := strings.NewReplacer(pairs...)
	return func(text string) string {
		var b strings.Builder
		for line := range strings.Lines(keyArgument.ReplaceAllString(known.Replace(text), "${1}"+corosyncconf.Hidden)) {
			b.WriteString(secret.InLog(line))
		}
		return b.String()
	}
}
