package report

import (
	"fmt"
	"html"
	"strings"
)

// markup is HTML that may go into the page as it is. A string constant converts to it by itself, but a variable
// does not: so the compiler keeps text from nodes out.
//
// html/template would do the same, but it calls methods by name. Then the linker keeps all methods of the
// program, which grows by 2 MB.
type markup string

// htmlf is fmt.Sprintf for markup. It escapes every argument that is neither markup nor a number. Attributes
// must be in double quotes, and no argument may be a URL, a style or a script.
func htmlf(format markup, args ...any) markup {
	safe := make([]any, len(args))
	for i, arg := range args {
		switch arg.(type) {
		case markup, int, float64:
			safe[i] = arg
		default:
			safe[i] = html.EscapeString(fmt.Sprint(arg))
		}
	}
	return markup(fmt.Sprintf(string(format), safe...))
}

// builder collects markup.
type builder struct{ text strings.Builder }

// add adds a line: see htmlf.
func (b *builder) add(format markup, args ...any) {
	b.text.WriteString(string(htmlf(format, args...)))
	b.text.WriteByte('\n')
}

func (b *builder) markup() markup { return markup(b.text.String()) }

// tone is the class that colours a verdict. Its text says the same, for print without colours.
type tone string

const (
	good    tone = "good"
	warning tone = "warning"
	bad     tone = "bad"
	planned tone = "planned"
	neutral tone = "neutral"
)

func badge(t tone, text string) markup { return htmlf(`<span class="badge %s">%s</span>`, t, text) }

// beginTable begins a table, which endTable ends.
func (b *builder) beginTable(headings ...string) {
	b.add(`<div class="scroll"><table><thead><tr>`)
	for _, h := range headings {
		b.add(`<th>%s</th>`, h)
	}
	b.add(`</tr></thead><tbody>`)
}

func (b *builder) row(cells ...any) {
	b.add(`<tr>`)
	for _, cell := range cells {
		b.add(`<td>%v</td>`, cell)
	}
	b.add(`</tr>`)
}

func (b *builder) endTable() { b.add(`</tbody></table></div>`) }
