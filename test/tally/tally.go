// Package tally summarizes the answers to many generated cases in a golden file.
//
// The file lists each distinct answer once, with the number of times that it was given. So it shows that a change of the
// code has changed some answers, and which. It does not show that they are right: that is what properties are for.
package tally

import (
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A Tally counts answers.
type Tally struct {
	t       *testing.T
	current string
	answers map[string]*occurrence
	logs    bool
}

type occurrence struct {
	count   int
	example string // the first case with this answer
}

// New returns an empty Tally. With TALLY=log in the environment, it logs every answer with its case.
func New(t *testing.T) *Tally {
	return &Tally{t: t, answers: map[string]*occurrence{}, logs: os.Getenv("TALLY") == "log"}
}

// Case names the case to which the following answers belong.
func (y *Tally) Case(name string) { y.current = name }

// Add counts one answer.
func (y *Tally) Add(topic, answer string) {
	line := topic + ": " + answer
	if y.logs {
		y.t.Logf("%s: %s", y.current, line)
	}
	if seen := y.answers[line]; seen != nil {
		seen.count++
		return
	}
	y.answers[line] = &occurrence{count: 1, example: y.current}
}

// AddFields counts each exported field of a value that is not zero, at any depth. A value with a String method is one answer.
func (y *Tally) AddFields(topic string, value any) { y.addValue(topic, reflect.ValueOf(value)) }

func (y *Tally) addValue(topic string, v reflect.Value) {
	if !v.IsValid() || v.IsZero() {
		return
	}
	if text, ok := reflect.TypeAssert[fmt.Stringer](v); ok {
		y.Add(topic, text.String())
		return
	}

	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		y.addValue(topic, v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Field(i); field.CanInterface() && !field.IsZero() {
				y.addValue(topic+"."+v.Type().Field(i).Name, field)
			}
		}
	case reflect.Slice, reflect.Map:
		for _, element := range v.Seq2() {
			y.addValue(topic, element)
		}
	default:
		y.Add(topic, fmt.Sprint(v))
	}
}

var (
	hashOrID  = regexp.MustCompile(`\b([0-9a-f]{12,}|\d{8}T\d{6}-[0-9a-f]+)\b`)
	nodeNames = regexp.MustCompile(`\bn\d((, | and | or |[ ,+])n\d)*\b`)
)

// generalize leaves out what would make nearly every answer distinct. An answer that is only a node's name keeps it.
func generalize(line string) string {
	line = strings.Join(strings.Fields(hashOrID.ReplaceAllString(line, "ID")), " ")
	if strings.Count(line, " ") > 1 {
		return nodeNames.ReplaceAllString(line, "NODES")
	}
	return line
}

// Compare fails the test unless the file has the same counts. With TALLY=update in the environment, it writes the file.
func (y *Tally) Compare(path string) {
	y.t.Helper()
	got := map[string]int{}
	examples := map[string]string{}
	for line, seen := range y.answers {
		line = generalize(line)
		got[line] += seen.count
		examples[line] = seen.example
	}
	if os.Getenv("TALLY") == "update" {
		y.write(path, got)
	}

	want := y.read(path)
	var differences []string
	for line, count := range got {
		if count != want[line] {
			differences = append(differences, fmt.Sprintf("%s\n\t%d times, want %d; for example: %s", line, count, want[line], examples[line]))
		}
	}
	for line, count := range want {
		if got[line] == 0 {
			differences = append(differences, fmt.Sprintf("%s\n\tnever, want %d times", line, count))
		}
	}
	if len(differences) > 0 {
		slices.Sort(differences)
		y.t.Errorf("%d answers differ from %s. If that is intended, run the test with TALLY=update.\n%s",
			len(differences), path, strings.Join(differences[:min(len(differences), 20)], "\n"))
	}
}

func (y *Tally) write(path string, counts map[string]int) {
	var text []byte
	for _, line := range slices.Sorted(maps.Keys(counts)) {
		text = fmt.Appendf(text, "%d\t%s\n", counts[line], line)
	}
	if err := os.WriteFile(path, text, 0o644); err != nil {
		y.t.Fatal(err)
	}
}

func (y *Tally) read(path string) map[string]int {
	text, err := os.ReadFile(path)
	if err != nil {
		y.t.Fatal(err)
	}
	counts := map[string]int{}
	for line := range strings.Lines(string(text)) {
		count, answer, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		if counts[answer], err = strconv.Atoi(count); err != nil {
			y.t.Fatalf("read %s: %v", path, err)
		}
	}
	return counts
}
