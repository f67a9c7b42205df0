package logfile

import (
	"cmp"
	"slices"
	"sort"
	"strings"
	"time"
)

// Merge returns the log of a host, with lines for its boots. A message that is in several files counts once.
func Merge(sources []*Source) []Line {
	sources = slices.Clone(sources) // sorted so that exact times come first
	slices.SortStableFunc(sources, func(a, b *Source) int { return cmp.Compare(b.last.clock%time.Second, a.last.clock%time.Second) })
	var lines []Line
	known := KnownLines{}
	for _, s := range sources {
		lines = append(lines, known.Add(s.Lines)...)
	}
	lines = slices.DeleteFunc(lines, func(l Line) bool { return l.Program == OwnProgram && l.Text != TextLineCut })
	Sort(lines)
	lines = append(bootLines(sources, lines), lines...)
	Sort(lines)
	return lines
}

// Sort sorts lines by their time.
func Sort(lines []Line) {
	slices.SortStableFunc(lines, func(a, b Line) int { return a.Time.Compare(b.Time) })
}

// KnownLines has the messages of some logs of a host, each with its second.
type KnownLines map[loggedAt]bool

type loggedAt struct {
	ending string
	second int64
}

// Add adds the lines of another log, and returns those that no earlier log has at about the same time.
func (known KnownLines) Add(lines []Line) (fresh []Line) {
	keys := make([]loggedAt, len(lines))
	for i, l := range lines {
		// Pacemaker's own log has more words at the beginning of a message, and details after a bar.
		const endingLength = 40
		text, _, _ := strings.Cut(MessageOf(l.Text), " | ")
		k := loggedAt{text[max(len(text)-endingLength, 0):], l.Time.Unix()}
		if keys[i] = k; !known[k] && !known[loggedAt{k.ending, k.second - 1}] && !known[loggedAt{k.ending, k.second + 1}] {
			fresh = append(fresh, l)
		}
	}
	for _, k := range keys {
		known[k] = true
	}
	return fresh
}

// SameBoot is how far the times of one boot may differ between two logs of a host.
const SameBoot = time.Minute

// bootLines returns a line for the end of each boot and for the beginning of the next. A boot ends with the last line
// that any of the sources has. lines are those of all sources, oldest first.
func bootLines(sources []*Source, lines []Line) []Line {
	var all []Line
	for _, boot := range mergeBoots(sources) {
		settled, text := boot.End.Add(-bootSilence), TextFileEnd
		if boot.Start.IsZero() {
			text = TextCutOff
		}
		if i := sort.Search(len(lines), func(i int) bool { return lines[i].Time.After(settled) }); i > 0 {
			boot.Start = Later(boot.Start, lines[i-1].Time)
		}
		for _, s := range sources {
			if s.End.Before(settled) {
				boot.Start = Later(boot.Start, s.End)
			}
		}
		if !boot.Start.IsZero() {
			end := boot.Start.Add(time.Microsecond) // after the other lines of that second
			all, boot.End = append(all, OwnLine(end, text)), Later(boot.End, end)
		}
		all = append(all, OwnLine(boot.End, TextBoot))
	}
	return all
}

func mergeBoots(sources []*Source) []Span {
	var all, merged []Span
	for _, s := range sources {
		var last time.Time
		for _, l := range s.Lines {
			switch l.Text {
			case TextFileEnd:
				last = l.Time
			case TextBoot:
				all, last = append(all, Span{last, l.Time.Truncate(time.Microsecond)}), time.Time{} // before the other lines of that second
			}
		}
	}
	slices.SortFunc(all, func(a, b Span) int { return a.End.Compare(b.End) })
	for _, boot := range all {
		if boot.Start.Sub(boot.End) > SameBoot { // the file is not in the order of time
			boot.Start = time.Time{}
		}
		if last := len(merged) - 1; last >= 0 && boot.End.Sub(merged[last].End) < SameBoot && boot.Start.Before(merged[last].End) {
			merged[last].Start = Later(merged[last].Start, boot.Start)
		} else {
			merged = append(merged, boot)
		}
	}
	return merged
}
