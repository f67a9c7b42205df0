package desired

import (
	"encoding/json"
	"flag"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

var update = flag.Bool("update", false, "write the JSON Schema anew")

const schemaPath = "../../../docs/cluster.schema.json"

// schema is a JSON Schema of draft 7, which most editors know. It must not refuse what Parse
// takes, but Parse checks more.
type schema struct {
	Draft       string             `json:"$schema,omitempty"`
	Description string             `json:"description,omitempty"`
	Type        []string           `json:"type,omitempty"`
	Enum        []json.RawMessage  `json:"enum,omitempty"`
	Pattern     string             `json:"pattern,omitempty"`
	Required    []string           `json:"required,omitempty"`
	Properties  map[string]*schema `json:"properties,omitempty"`
	Patterns    map[string]*schema `json:"patternProperties,omitempty"`
	AllowsMore  *bool              `json:"additionalProperties,omitempty"`
}

// anyText allows what an editor makes of a text such as 0700 or true.
func anyText() *schema { return &schema{Type: []string{"string", "number", "boolean"}} }

func wholeNumber() *schema {
	return &schema{Type: []string{"integer", "string"}, Pattern: `^[-+]?[0-9]+$`}
}

func choiceOf(values []string) *schema {
	s := &schema{}
	for _, value := range lists.SortedSet(values) {
		s.Enum = append(s.Enum, json.RawMessage(strconv.Quote(value)))
		if json.Valid([]byte(value)) { // a number needs no quotes
			s.Enum = append(s.Enum, json.RawMessage(value))
		}
	}
	return s
}

// allow adds a type, or its values if the schema lists values.
func (s *schema) allow(typeName string, values ...string) *schema {
	if s.Enum != nil {
		for _, value := range values {
			s.Enum = append(s.Enum, json.RawMessage(value))
		}
	} else if !slices.Contains(s.Type, typeName) {
		s.Type = append(s.Type, typeName)
	}
	return s
}

func mappingOf(patterns map[string]*schema) *schema {
	return &schema{Type: []string{"object", "null"}, Properties: map[string]*schema{}, Patterns: patterns, AllowsMore: new(false)}
}

func byLink(value *schema) *schema { return mappingOf(map[string]*schema{"^[0-7]$": value}) }

// schemaOf returns the schema of a type of the file. values has the keys that take more than a text.
func schemaOf[T any](values map[string]*schema, required ...string) *schema {
	s := mappingOf(map[string]*schema{"^x-": {}})
	s.Required = required
	for _, tag := range tagsOf[T]() {
		value := values[tag.Get("key")]
		if choices := strings.Fields(tag.Get("values")); len(choices) > 0 {
			value = choiceOf(choices)
		} else if value == nil {
			value = anyText()
		}
		if !slices.Contains(required, tag.Get("key")) {
			value.allow("null", "null")
		}
		if slices.Contains(strings.Fields(tag.Get("values")), "on") {
			value.allow("boolean", "true", "false")
		}
		value.Description, s.Properties[tag.Get("key")] = tag.Get("help"), value
	}
	return s
}

func settingSchema(k corosyncconf.Key) *schema {
	s := anyText()
	switch k.Type {
	case corosyncconf.Choice:
		s = choiceOf(slices.Concat(k.Values, k.Values24))
	case corosyncconf.Number:
		s = wholeNumber()
	}
	if switchValuesOf(k) != nil {
		s.allow("boolean", "true", "false")
	}
	s.allow("null", "null")
	if s.Description = k.Help; k.Unit != "" {
		s.Description += " (" + k.Unit + ")"
	}
	return s
}

// confSchema has the paths that conf takes. Those with brackets or a free part are patterns.
func confSchema() *schema {
	s := mappingOf(map[string]*schema{"^x-": {}})
	add := func(path string, value *schema) {
		if ownerOf(strings.ReplaceAll(path, "*", "0")) != howto.None {
			return
		}
		pattern := strings.ReplaceAll(regexp.QuoteMeta(path), `\*`, ".+")
		for _, section := range corosyncconf.Several() {
			pattern = strings.Replace(pattern, regexp.QuoteMeta(section), regexp.QuoteMeta(section)+`\[.+\]`, 1)
		}
		if pattern == regexp.QuoteMeta(path) {
			s.Properties[path] = value
		} else {
			s.Patterns["^"+pattern+"$"] = value
		}
	}
	for _, k := range corosyncconf.Keys() {
		add(k.Section+"."+k.Name, settingSchema(k))
		add(k.Section, &schema{Description: "null removes the section", Type: []string{"null"}})
	}
	return s
}

func fileSchema() *schema {
	node := schemaOf[Node](map[string]*schema{"links": byLink(anyText().allow("null")), "id": wholeNumber(), "votes": wholeNumber()})
	link := schemaOf[Link](nil)
	for _, k := range linkOptions() {
		link.Properties[k.Name] = settingSchema(k)
	}
	s := schemaOf[File](map[string]*schema{
		"nodes": mappingOf(map[string]*schema{".": node}), "links": byLink(link), "conf": confSchema(), "qdevice": schemaOf[Device](nil, "host"),
	}, "cluster")
	s.Draft, s.Type = "http://json-schema.org/draft-07/schema#", []string{"object"}
	s.Description = "A cluster file for clusterctl apply. Generated from the code by make docs."
	s.Properties["$schema"], s.Properties["schema"] = anyText(), choiceOf([]string{"1"})
	return s
}

// shortList matches a list of single values, which is easier to read on one line.
var shortList = regexp.MustCompile(`(?m)\[\n[^\[\]{}]*\]`)

func TestGeneratedDocs(t *testing.T) {
	data, err := json.MarshalIndent(fileSchema(), "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	want := shortList.ReplaceAllStringFunc(string(data), func(list string) string { return strings.Join(strings.Fields(list), " ") }) + "\n"
	if *update {
		if err := os.WriteFile(schemaPath, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(schemaPath)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, string(got)); diff != "" {
		t.Errorf("%s is out of date; run `make docs` (-want +got):\n%s", schemaPath, diff)
	}
}

func TestParseTakesEverySettingOfTheSchema(t *testing.T) {
	for path := range confSchema().Properties {
		if _, err := Parse("f", []byte("cluster: prod\nconf: {"+path+": null}")); err != nil {
			t.Error(err)
		}
	}
}
