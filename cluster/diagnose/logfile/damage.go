package logfile

import (
	"bytes"
	"cmp"
	"html"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"clusterctl/internal/text"
)

// The notes on damaged files.
const (
	noteBinary     = "Skipped {files}: binary files are not supported."
	noteCrowded    = "There are too many logs, so some in {files} were skipped. Each host in each file counts as a separate log."
	noteCut        = "Lines in {files} are truncated, so some causes may be missed. Export the log again with journalctl --no-pager."
	noteDisorder   = "Timestamps in {files} jump backward. Either a clock was set back or the lines are out of order."
	noteReversed   = "The lines in {files} are sorted newest first, so they were read in reverse order."
	noteTimeFormat = "The timestamp format in {files} is not recognized. Export the log with journalctl -o short-iso-precise."
	noteZoneName   = "The time zone in {files} is ambiguous or unknown. Export the log with journalctl -o short-iso-precise."
)

func (c *Collection) noteDamage(sentence, path string) {
	if paths := c.damage[sentence]; len(paths) == 0 || paths[len(paths)-1] != path {
		c.damage[sentence] = append(paths, path)
	}
}

func (c *Collection) damageNotes() (notes []string) {
	for _, sentence := range slices.Sorted(maps.Keys(c.damage)) {
		notes = append(notes, strings.Replace(sentence, "{files}", text.ShortList(c.damage[sentence]), 1))
	}
	return notes
}

var (
	escapedMark  = regexp.MustCompile(`\\([\[\]_*'"<>()#~|.=@-])`)
	colorCode    = regexp.MustCompile(`\x1b\[[0-9;]*[mK]`)
	htmlTags     = regexp.MustCompile(`(?i)<(?:b|i|u|em|strong|span|font|mark)\b[^>]*>([^<]*)</[a-z]+>|(?: *<(?:br ?/?|/[a-z]+)>)+$`)
	writtenBreak = regexp.MustCompile(`(?:<br ?/?>|\\n)([\w -]{6,15}\d:\d\d:\d\d)`) // before a time, in HTML or Ansible's output
	htmlEntity   = regexp.MustCompile(`&(?:gt|lt|quot|apos|nbsp|#\d{2,3}|#x[0-9a-fA-F]{2});`)
)

// withoutMarkup removes what a line has gained on its way through Markdown, HTML or a terminal with colours.
func withoutMarkup(text []byte) []byte {
	if len(text) == 0 || text[0] == '{' { // JSON has escapes of its own
		return text
	}
	if bytes.IndexByte(text, '\\') >= 0 && bytes.Contains(text, []byte(`\]`)) {
		text = escapedMark.ReplaceAll(text, []byte("$1"))
	}
	if bytes.IndexByte(text, '\x1b') >= 0 {
		text = colorCode.ReplaceAll(text, nil)
	}
	if bytes.IndexByte(text, '<') >= 0 && (bytes.HasSuffix(text, []byte(">")) || bytes.Contains(text, []byte("</"))) {
		text = htmlTags.ReplaceAll(text, []byte("$1"))
	}
	if bytes.IndexByte(text, '&') >= 0 && htmlEntity.Match(text) {
		text = []byte(html.UnescapeString(string(text)))
	}
	if noBreakSpace := []byte("\u00a0"); bytes.IndexByte(text, noBreakSpace[0]) >= 0 {
		text = bytes.ReplaceAll(text, noBreakSpace, []byte(" "))
	}
	return text
}

// findStamp returns the time of a line and what follows it. Anything may come before the time: the zeros that a crash
// leaves, quotation marks, the priority of a syslog packet, or what grep prints. But after a word it may be a date in
// prose, so a host and a program must follow then.
func (f *Filter) findStamp(text []byte) (at stamp, rest []byte, ok bool) {
	const longestPrefix = 300
	if at, rest, ok = cutLastStamp(text); ok {
		return at, rest, true
	}
	text = text[bytes.LastIndexByte(text, 0)+1:]
	for i, isProse, end := 0, false, lastClock(text[:min(len(text), longestPrefix)]); i < end; i++ {
		if i > 0 && (isLetter(text[i-1]) || isDigit(text[i-1])) {
			isProse = isProse || isLetter(text[i-1]) && text[i] == ' '
		} else if at, rest, ok = cutLastStamp(text[i:]); ok {
			if bytes.ContainsAny(text[:i], closingMarks) {
				rest = bytes.TrimRight(rest, closingMarks+", ")
			}
			return at, rest, !isProse || len(f.parseRecord(rest).host) > 0
		}
	}
	return at, nil, false
}

// lastClock returns the index of the last thing like a time of day or like the seconds since 1970, or 0. Most text has none.
func lastClock(text []byte) (last int) {
	for i := 6; i < len(text); i++ {
		if text[i] == ':' && text[i-3] == ':' || text[i] == '.' && isDigit(text[i-1]) && isDigit(text[i-4]) && isDigit(text[i-6]) {
			last = i
		}
	}
	return last
}

// cutLastStamp takes the second of two times, since a terminal or a collector may put its own before each line. If the two
// agree, the first supplies the year and the zone.
func cutLastStamp(text []byte) (at stamp, rest []byte, ok bool) {
	at, rest, ok = cutStamp(text)
	logged, after, hasSecond := cutStamp(rest)
	if !hasSecond {
		return at, rest, ok
	}
	completed := logged
	completed.dating, completed.year, completed.offset = at.dating, cmp.Or(logged.year, at.year), at.offset
	if !logged.hasZone && completed.time().Sub(at.time()).Abs() < time.Minute {
		return completed, after, true
	}
	return logged, after, true
}

// closingMarks are put around a line, so one before it has its match after it.
const closingMarks = "\"`*|“”"

// cutEnd matches a message that a pager or an editor has cut. Its group lacks the cut word, which may be half of a name.
var cutEnd = regexp.MustCompile(`^([^<]* )?(?:[^ <=-]?|[^ <]{2,})[>$] *$`)

// cutWidth returns the width at which the lines of a text are cut, or 0. That shows even without a mark: three different
// messages are hardly ever the widest together, unless they are wrapped and go on in the next line.
func cutWidth(text []byte) (widest int) {
	spacings, isWrapped, previous := map[[2]int]bool{}, false, 0
	for line := range bytes.Lines(text) {
		if line = withoutMarkup(bytes.TrimRight(line, "\r\n")); lastClock(line) == 0 {
			isWrapped = isWrapped || previous == widest && len(line) > 0
		} else if len(line) > widest {
			widest, spacings, isWrapped = len(line), map[[2]int]bool{}, false
		}
		if previous = len(line); previous == widest {
			spacings[[2]int{len(bytes.Fields(line)), bytes.LastIndexByte(line, ' ')}] = true // the same for other names and numbers
		}
	}
	if isWrapped || len(spacings) < 3 {
		return 0
	}
	return widest
}

const longStep = 45 * time.Minute // a longer step back may lead to an older file, or to winter time

// isClockChange reports whether a step back between two lines may be the end of summer time.
func isClockChange(step time.Duration) bool { return step > longStep && step <= time.Hour }

func (f *Filter) timeAndHost(line []byte) (t time.Time, host string, ok bool) {
	at, r, _, ok := parseJSONRecord(line)
	if !ok {
		at, line, ok = f.findStamp(withoutMarkup(line))
		r = f.parseRecord(line)
	}
	return at.time(), string(r.host), ok
}

// orderOf reports whether the times in a text mostly go back, as with journalctl -r. A host's trend is positive if its own rise.
func (f *Filter) orderOf(text []byte) (isNewestFirst bool, trends map[string]int) {
	last, steps, trends := map[string]time.Time{}, map[int]int{}, map[string]int{}
	for line := range bytes.Lines(text) {
		if t, host, ok := f.timeAndHost(line); ok {
			if step := t.Sub(cmp.Or(last[host], t)); step.Abs() <= longStep {
				steps[cmp.Compare(step, 0)]++
				trends[host] += cmp.Compare(step, 0)
			}
			last[host] = t
		}
	}
	return steps[-1] > 2*steps[+1], trends
}
