package metrics

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
)

// family is one metric with all of its series.
type family struct {
	name, help string
	common     []string // the labels of every series
	lines      []string
	has        map[string]bool // by labels
}

// exposition collects metrics, and writes them in Prometheus's text format.
type exposition struct {
	cluster  string
	families []*family
}

// metric adds a metric without series. It is a counter if its name ends in _total, and otherwise a gauge.
func (e *exposition) metric(name, help string) *family {
	f := &family{name: "clusterctl_" + name, help: help, common: []string{"cluster", e.cluster}, has: map[string]bool{}}
	e.families = append(e.families, f)
	return f
}

// add adds a series. labels are names and values in turn. Of two series with the same labels the first
// counts, since a collector refuses both. A faulty nodelist may have a name twice.
func (f *family) add(value float64, labels ...string) {
	var pairs []string
	for _, list := range [][]string{f.common, labels} {
		for i := 0; i < len(list); i += 2 {
			pairs = append(pairs, list[i]+`="`+labelValue(list[i+1])+`"`)
		}
	}
	if series := strings.Join(pairs, ","); !f.has[series] {
		f.has[series] = true
		f.lines = append(f.lines, f.name+"{"+series+"} "+strconv.FormatFloat(value, 'f', -1, 64)+"\n")
	}
}

func (f *family) addCount(n int, labels ...string) { f.add(float64(n), labels...) }

func (f *family) addBool(isSo bool, labels ...string) {
	if isSo {
		f.add(1, labels...)
	} else {
		f.add(0, labels...)
	}
}

var labelEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// labelValue escapes any text for the place between the quotes of a label. The result is valid UTF-8, and
// safe for a terminal.
func labelValue(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsGraphic(r) {
			return '?'
		}
		return r
	}, labelEscapes.Replace(text))
}

// String returns the metrics that have a series.
func (e *exposition) String() string {
	var b strings.Builder
	for _, f := range e.families {
		if len(f.lines) == 0 {
			continue
		}
		kind := "gauge"
		if strings.HasSuffix(f.name, "_total") {
			kind = "counter"
		}
		fmt.Fprintf(&b, "# HELP %s %s\n# TYPE %s %s\n%s", f.name, f.help, f.name, kind, strings.Join(f.lines, ""))
	}
	return b.String()
}
