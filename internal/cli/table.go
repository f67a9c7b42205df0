package cli

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/olekukonko/tablewriter"
	"github.com/olekukonko/tablewriter/pkg/twwidth"
	"github.com/olekukonko/tablewriter/tw"
)

// Table is rows of cells under a header, in columns two blanks apart.
type Table struct {
	header []string
	rows   [][]Cell
}

// Cell is a text and how it looks.
type Cell struct {
	Text  string
	Style Style
}

// Text is a cell without a style.
func Text(text string) Cell { return Cell{Text: text} }

// Styled is a cell with a style.
func Styled(style Style, text string) Cell { return Cell{text, style} }

const gap = 2 // blanks between columns

// extraReset matches the reset that tablewriter adds behind the blanks after a coloured cell.
// The cell has its own reset.
var extraReset = regexp.MustCompile("(\x1b\\[0m +)\x1b\\[0m")

// NewTable begins a table with the names of its columns.
func NewTable(header ...string) *Table { return &Table{header: header} }

// Row adds a row, which has a cell for every column.
func (t *Table) Row(cells ...Cell) { t.rows = append(t.rows, cells) }

// Render writes the table to s.Out, without blanks at the end of a line. On a
// terminal it is not wider than that: the widest columns are cut, with … at the
// end. Control characters in cells show as "?".
func (t *Table) Render(s *Streams) error {
	lines, err := t.renderText(s)
	if err == nil {
		_, err = s.Out.Write(lines)
	}
	if err != nil {
		return fmt.Errorf("failed to print the table: %w", err)
	}
	return nil
}

// Fits reports whether no cell is cut on s.
func (t *Table) Fits(s *Streams) bool {
	return slices.Equal(t.columnWidths(s.Width), t.columnWidths(0))
}

// renderText returns the table as text.
func (t *Table) renderText(s *Streams) ([]byte, error) {
	for i, row := range t.rows {
		if len(row) != len(t.header) {
			return nil, fmt.Errorf("row %d has %d cells, but the table has %d columns", i+1, len(row), len(t.header))
		}
	}
	widths := t.columnWidths(s.Width)
	var buf bytes.Buffer
	table := tablewriter.NewTable(&buf,
		tablewriter.WithRendition(tw.Rendition{
			Borders:  tw.BorderNone,
			Symbols:  tw.NewSymbols(tw.StyleNone),
			Settings: tw.Settings{Lines: tw.LinesNone, Separators: tw.SeparatorsNone},
		}),
		tablewriter.WithHeaderAutoFormat(tw.Off),
		tablewriter.WithHeaderAlignment(tw.AlignLeft),
		tablewriter.WithRowAlignment(tw.AlignLeft),
		tablewriter.WithHeaderAutoWrap(tw.WrapNone),
		tablewriter.WithRowAutoWrap(tw.WrapNone),
		tablewriter.WithTrimSpace(tw.Off),
		tablewriter.WithPadding(tw.Padding{Right: strings.Repeat(" ", gap), Overwrite: true}),
	)
	header := make([]any, len(t.header))
	for i, h := range t.header {
		header[i] = cutToWidth(h, widths[i])
	}
	table.Header(header...)
	for _, row := range t.rows {
		cells := make([]string, len(row))
		for i, c := range row {
			cells[i] = s.Style(c.Style, cutToWidth(Clean(c.Text), widths[i]))
		}
		if err := table.Append(cells); err != nil {
			return nil, err
		}
	}
	if err := table.Render(); err != nil {
		return nil, err
	}
	var lines []byte
	for line := range bytes.Lines(extraReset.ReplaceAll(buf.Bytes(), []byte("$1"))) {
		lines = append(append(lines, bytes.TrimRight(line, " \n")...), '\n')
	}
	return lines, nil
}

// columnWidths returns the widths of the columns. Together they fit into width, unless
// width is 0. tablewriter.WithMaxWidth gives all columns the same share, and so cuts addresses in a table that fits.
func (t *Table) columnWidths(width int) []int {
	w := make([]int, len(t.header))
	total := gap * (len(w) - 1)
	for i, h := range t.header {
		w[i] = twwidth.Width(h)
		for _, row := range t.rows {
			w[i] = max(w[i], twwidth.Width(Clean(row[i].Text)))
		}
		total += w[i]
	}
	for ; width > 0 && total > width; total-- {
		widest := slices.Index(w, slices.Max(w))
		if w[widest] == 1 {
			break
		}
		w[widest]--
	}
	return w
}

// cutToWidth shortens s to width columns. The last one then shows "…".
func cutToWidth(s string, width int) string {
	if twwidth.Width(s) <= width {
		return s
	}
	return twwidth.Truncate(s, width, "…")
}
