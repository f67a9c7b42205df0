// Package jsonfields checks that JSON documents keep the fields that were released.
package jsonfields

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

const releasedList = "testdata/released-json.txt"

// CheckReleased fails unless the documents, by command, have every field in testdata/released-json.txt.
// If CLUSTERCTL_RELEASE names a release, it also adds the new fields to that file.
func CheckReleased(t *testing.T, documents map[string]any) {
	today := map[string]bool{}
	for command, document := range documents {
		listFields(t, reflect.TypeOf(document), command+": ", "", today)
	}
	released, err := os.ReadFile(releasedList)
	if err != nil {
		t.Fatal(err)
	}
	for field := range strings.SplitSeq(strings.TrimSpace(string(released)), "\n") {
		if !strings.HasPrefix(field, "#") && !today[field] && !today[strings.TrimSuffix(field, optional)] {
			t.Errorf("gone or changed: %s", field)
		}
	}

	if release := os.Getenv("CLUSTERCTL_RELEASE"); release != "" {
		recordRelease(t, release, string(released), today)
	}
}

// recordRelease appends the fields that are new in a release to the list.
func recordRelease(t *testing.T, release, list string, fields map[string]bool) {
	known := strings.Split(list, "\n")
	list += fmt.Sprintf("# The fields that %s added.\n", release)
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains(known, field) {
			list += field + "\n"
		}
	}
	if err := os.WriteFile(releasedList, []byte(list), 0o600); err != nil {
		t.Fatal(err)
	}
}

// optional ends the line of a field that may be left out.
const optional = " optional"

// listFields adds a line to fields for each value that the JSON of a type has. The lines begin with
// path and end with suffix.
func listFields(t *testing.T, typ reflect.Type, path, suffix string, fields map[string]bool) {
	if typ == reflect.TypeFor[problem.Problem]() {
		typ = reflect.TypeFor[problem.Document]()
	}
	if sample := sampleOf(typ); sample != nil {
		var value any
		text, err := json.Marshal(sample)
		if err == nil {
			err = json.Unmarshal(text, &value)
		}
		if err != nil {
			t.Fatal(err)
		}
		listValues(value, path, suffix, fields)
		return
	}
	switch typ.Kind() {
	case reflect.Pointer:
		listFields(t, typ.Elem(), path, suffix, fields)
	case reflect.Slice:
		listFields(t, typ.Elem(), path+"[]", suffix, fields)
	case reflect.Map:
		listFields(t, typ.Elem(), path+".*", suffix, fields)
	case reflect.Struct:
		for f := range typ.Fields() {
			switch name, options, _ := strings.Cut(f.Tag.Get("json"), ","); {
			case f.Anonymous && name == "":
				listFields(t, f.Type, path, suffix, fields)
			case !f.IsExported() || name == "-":
			case strings.Contains(options, "omit"):
				listFields(t, f.Type, path+"."+name, optional, fields)
			default:
				listFields(t, f.Type, path+"."+name, suffix, fields)
			}
		}
	}
}

// sampleOf returns a value that shows the JSON of a type without parts, or of one that writes its
// own JSON. It returns nil for all other types. The key of a map is "*".
func sampleOf(typ reflect.Type) any {
	switch typ {
	case reflect.TypeFor[status.Peers]():
		return status.Peers{"*": "connected"}
	case reflect.TypeFor[operation.Operation]():
		entry := node.Entry{ID: "id", Plan: &node.Plan{}}
		o := operation.Operations([]*node.Facts{{Node: "n1", Ops: []node.Entry{entry}}})[0]
		o.Nodes, o.Trials = []string{"n1"}, map[string]string{"*": "confirmed"}
		return o
	case reflect.TypeFor[howto.Remedy]():
		return howto.Step("Run", howto.Tool("add", "NODE"))
	case reflect.TypeFor[time.Time]():
	default:
		isConstant := typ.Size() == 0 && typ.Implements(reflect.TypeFor[json.Marshaler]())
		if !isConstant && slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Map, reflect.Struct}, typ.Kind()) {
			return nil
		}
	}
	return reflect.Zero(typ).Interface()
}

// listValues is listFields for decoded JSON.
func listValues(value any, path, suffix string, fields map[string]bool) {
	switch value := value.(type) {
	case map[string]any:
		for key, v := range value {
			listValues(v, path+"."+key, suffix, fields)
		}
	case []any:
		if len(value) > 0 {
			listValues(value[0], path+"[]", suffix, fields)
		}
	case float64:
		fields[path+" number"+suffix] = true
	default:
		fields[fmt.Sprintf("%s %T%s", path, value, suffix)] = true
	}
}
