package logfile

import (
	"bytes"
	"regexp"
)

// wrappedLine is a log line with the lines after it that may be its rest. They may also be what somebody wrote about it.
type wrappedLine struct {
	at     stamp
	text   []byte
	ends   []int // of its parts in text; none: there is no line
	sure   int   // how many parts the widths show to belong together
	width  int   // of the last part, as it is in the file
	widest int   // of all lines with a time so far

	cutWidth int // 0: the lines of the file are whole
}

const (
	mostWraps = 4

	// Mail programs and most terminals wrap between these columns. Quotation marks add a few.
	leastWrapWidth, mostWrapWidth = 60, 84
	quotationWidth                = 4
)

func (w *wrappedLine) begin(at stamp, text []byte, width int) {
	w.at, w.text = at, append(w.text[:0], text[:min(len(text), maxLine)]...)
	w.ends, w.sure, w.width, w.widest = append(w.ends[:0], len(w.text)), 1, width, max(w.widest, width)
}

var (
	idListEnd = regexp.MustCompile(`(?:left|joined|message\. *failed|Members)(?:\[\d+\])?:[ \d]*$`)
	onlyIDs   = regexp.MustCompile(`^[ \d]*(?:left:[ \d]*)?$`)
)

func (w *wrappedLine) endsWithIDs() bool {
	return bytes.HasSuffix(bytes.TrimRight(w.text, " 0123456789"), []byte(":")) && idListEnd.Match(w.text)
}

// widthWith returns how wide the last part would be with the first word of the next.
func (w *wrappedLine) widthWith(next []byte) int {
	word, _, _ := bytes.Cut(next, []byte(" "))
	return w.width + 1 + len(word)
}

// canGoOnWith reports whether a line, without the spaces around it, may be the next part.
func (w *wrappedLine) canGoOnWith(next []byte) bool {
	hasRoom := len(w.ends) <= mostWraps && len(w.text)+len(next) <= maxLine
	return len(next) > 0 && hasRoom && w.widthWith(next) >= leastWrapWidth && (!w.endsWithIDs() || onlyIDs.Match(next))
}

func (w *wrappedLine) add(next []byte, width int) {
	if text, isSoftBreak := bytes.CutSuffix(w.text, []byte("=")); isSoftBreak && w.width > 72 && w.width <= 76 { // of quoted-printable
		w.text, w.ends = text, w.ends[:len(w.ends)-1]
	}
	isAtMargin := max(w.widest, width) <= mostWrapWidth && w.widthWith(bytes.TrimSpace(next)) > w.widest-quotationWidth
	if w.endsWithIDs() || isAtMargin && w.sure == len(w.ends) {
		w.sure = len(w.ends) + 1
	}
	w.text = append(w.text, next...)
	w.ends, w.width = append(w.ends, len(w.text)), width
}

// joinedRecord joins the parts that are sure, and further ones only if the filter then understands more.
func (w *wrappedLine) joinedRecord(f *Filter) Record {
	if len(w.ends) == 1 {
		if w.width == w.cutWidth && w.widest == w.cutWidth && !cutEnd.Match(w.text) {
			w.text = append(w.text, '>') // as a pager marks it
		}
		return f.parseRecord(w.text)
	}
	var best Record
	var spaced []byte
	most, from := -1, 0
	for i, end := range w.ends {
		spaced, from = append(append(spaced, bytes.TrimSpace(w.text[from:end])...), ' '), end
		if i+1 < w.sure {
			continue
		}
		for _, text := range [][]byte{spaced, w.text[:end]} { // a mail program wraps in place of a space, a terminal within a word
			r := f.parseRecord(text)
			if count := f.Rate(r); count > most {
				best, most = r, count
			}
		}
	}
	return best
}
