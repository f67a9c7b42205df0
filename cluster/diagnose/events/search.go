package events

import (
	"encoding/binary"
	"slices"
	"strings"

	"clusterctl/cluster/diagnose/logfile"
)

// searcher looks for the texts of all patterns at once. It hashes four bytes at every third position of a line. Each text
// has at least six bytes, so one of its first three groups of four is at such a position.
type searcher struct {
	slots      [1 << 16]uint16 // by hash: an index into candidates, or 0
	candidates [][]candidate

	unrecognized logfile.Class // see isUnrecognized
}

// candidate is a pattern whose text has the four bytes at an offset.
type candidate struct {
	*pattern
	class  *logfile.Class
	offset int
}

const groupSize, searchStep = 4, 3

func hashGroup(b []byte) uint16 { return uint16(binary.LittleEndian.Uint32(b) * 2654435761 >> 16) }

// newFileFilter returns the filter that selects the lines of the patterns in files.
func newFileFilter() logfile.Filter {
	s := &searcher{candidates: make([][]candidate, 1), unrecognized: logfile.Class{IsFlood: true, IsVaried: true}}
	for i := range patterns {
		class := patterns[i].fileClass()
		for offset := 0; offset < searchStep && !patterns[i].isFrom(logfile.OwnProgram); offset++ {
			slot := &s.slots[hashGroup([]byte(patterns[i].text[offset:]))]
			if *slot == 0 {
				*slot, s.candidates = uint16(len(s.candidates)), append(s.candidates, nil)
			}
			s.candidates[*slot] = append(s.candidates[*slot], candidate{&patterns[i], class, offset})
		}
	}
	return logfile.Filter{Select: s.find, Rate: s.rate, Daemons: slices.Concat(corosync, daemons, executor, pmxcfs),
		Programs: slices.Concat(corosync, qdevice, qnetd, withLevels, pveHA, kernel, systemd)}
}

// find returns the class of a pattern of the record's program whose text is in its message, or nil. It also
// keeps corosync's unrecognized lines.
func (s *searcher) find(r logfile.Record) *logfile.Class {
	var lastResort candidate
	text := r.Message
	for at := 0; at+groupSize <= len(text); at += searchStep {
		slot := s.slots[hashGroup(text[at:])]
		if slot == 0 {
			continue
		}
		for _, c := range s.candidates[slot] {
			from := at - c.offset
			to := from + len(c.text)
			if from < 0 || to > len(text) || string(text[from:to]) != c.text || !c.isFrom(string(r.Program)) || c.isFalseAlarm(r) {
				continue
			}
			if !c.isLastResort() {
				return c.class
			}
			if lastResort.class == nil || lastResort.isVague() {
				lastResort = c
			}
		}
	}
	mayBeOfCorosync := len(r.Program) == 0 || string(r.Program) == corosync[0]
	if lastResort.class == nil && mayBeOfCorosync && isUnrecognized(string(text)) {
		return &s.unrecognized
	}
	return lastResort.class
}

// rate returns how much the patterns understand of a record: one for each that matches, and one for each field.
func (s *searcher) rate(r logfile.Record) (count int) {
	if s.find(r) == nil {
		return 0
	}
	text := logfile.MessageOf(string(r.Message))
	for _, p := range patterns {
		if isMatch := p.isFrom(string(r.Program)) && strings.Contains(text, p.text); isMatch && p.fields == nil {
			count++
		} else if isMatch {
			count += len(slices.DeleteFunc(p.fields.FindStringSubmatch(text), func(value string) bool { return value == "" }))
		}
	}
	return count
}

// isFalseAlarm reports whether a record has the pattern's text by chance. It must not stand for a flood of real matches.
// For most patterns the text is enough, and their fields would take too long.
func (p *pattern) isFalseAlarm(r logfile.Record) bool {
	needsFields := p.isLastResort() || isPmxcfsFault(p.kind) ||
		slices.Contains([]Kind{kindResourceFailed, kindActiveTwice, kindNoCorosync, kindDeviceFailed}, p.kind)
	if !needsFields {
		return false
	}
	if p.isVague() && !r.IsAttributed() && !leadingLevel.Match(r.Message) {
		return true
	}
	return p.fields != nil && !p.fields.Match(r.Message) || p.isOverruledByLevel(string(r.Message))
}
