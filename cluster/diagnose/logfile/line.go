// Package logfile reads logs as people save them: in many formats, packed, pasted or damaged. It returns the lines of each
// host in the order of time, and names what it had to assume. It does not know what a line means: a Filter selects them.
package logfile

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"clusterctl/internal/secret"
	"clusterctl/internal/text"
)

// Line is a line of a log.
type Line struct {
	Time    time.Time
	Program string // "": the line names none
	Text    string
	Repeats int           // how many more lines of a flood it stands for
	Lasts   time.Duration // until the last of those
	tally   *tally
}

// OwnProgram marks the lines that no log has, but that clusterctl adds.
const OwnProgram = "clusterctl"

// The texts of such lines. TextFileEnd must begin with TextLogEnd, and TextCutOff with TextFileEnd: events matches these prefixes.
const (
	TextBoot    = "the machine booted"
	TextLogEnd  = "end of the log for this boot"
	TextLineCut = "truncated log line"

	// TextFileEnd is for a log file. That ends before the journal does, when the machine is shut down.
	TextFileEnd = TextLogEnd + " in this file"

	// TextCutOff is for a boot whose last line is only the last that some other file has. The rest may be missing.
	TextCutOff = TextFileEnd + "; the next boot is in another file"
)

// OwnLine returns a line of OwnProgram.
func OwnLine(t time.Time, text string) Line { return Line{Time: t, Program: OwnProgram, Text: text} }

// Filter says which lines matter.
type Filter struct {
	Programs []string            // these are recognized even without a process id
	Daemons  []string            // a host on which one of these logs is a node, even if none of its lines matters
	Select   func(Record) *Class // nil: the line does not matter
	Rate     func(Record) int    // how much of a line is understood; 0: nothing
}

// Class says how the lines of one message are kept.
type Class struct {
	IsOfCluster  bool // only nodes log it
	IsFlood      bool // it is logged again and again while a fault lasts, so a few lines stand for all
	IsVaried     bool // its lines say different things, so the first few of a flood are all kept
	IsPersistent bool // it is a flood after MostPersistent lines
	IsDistinct   bool // each text counts as a message of its own, so that a link that flaps does not push out the others
	IsNeeded     bool // other lines mislead without it, so it is dropped only with them
}

// maxLine is how many bytes of a line are read.
const maxLine = 1200

// Subsystem matches the tag with which corosync begins a message, such as "[QUORUM] " or "[KNET ] ".
var Subsystem = regexp.MustCompile(`\[[A-Z]{2,6} *\] `)

// MessageOf returns a text without what corosync writes before its tag, without passwords, and with single spaces.
func MessageOf(line string) string {
	line = secret.InLog(text.PrintableLine(strings.Join(strings.Fields(line[:min(len(line), maxLine)]), " ")))
	if at := Subsystem.FindStringIndex(line); at != nil {
		return strings.Replace(line[at[0]:], " ]", "]", 1)
	}
	return line
}

// Span is a stretch of time.
type Span struct{ Start, End time.Time }

func (s Span) has(t time.Time) bool { return !t.Before(s.Start) && !t.After(s.End) }

// Later returns the later of two times.
func Later(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }

// Earlier returns the earlier of two times. Zero stands for none.
func Earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
