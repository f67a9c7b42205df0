package logfile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"
)

// scanner reads a log file into sources, one for each host in it.
type scanner struct {
	*Collection
	path       string
	notAfter   time.Time // the file was written by then. That determines the year
	latest     time.Time // of all lines so far
	hasHeader  bool      // journalctl has stated notAfter
	byKey      map[sourceKey]*Source
	current    *Source
	isFound    bool // it is in a folder or an archive, so it may be the log of any program
	isPaste    bool
	isBoot     bool // journalctl has marked that the next line is the first of a boot
	hasNumbers bool // a web page has put the number of each line on a line of its own

	// The last line with a time is held back, since a mail program or a terminal may have wrapped it.
	held wrappedLine
}

type sourceKey struct {
	host string
	dating
}

// Scan adds a text that is known to be a log, and was written by notAfter. It returns the sources in it.
func (c *Collection) Scan(text string, notAfter time.Time) []*Source {
	known := len(c.sources)
	s := &scanner{Collection: c, notAfter: notAfter}
	_ = s.scan(bufio.NewReader(strings.NewReader(text))) // reading a string cannot fail
	return c.sourcesFrom(known, false)
}

// scan adds the lines of a file that matter. After an error it keeps what it has read.
func (s *scanner) scan(r *bufio.Reader) error {
	s.byKey = map[sourceKey]*Source{}
	defer s.finish()
	head, _ := r.Peek(32 << 10) // the loop meets the error again
	s.held.cutWidth = cutWidth(head)
	if isNewestFirst, _ := s.filter.orderOf(head); isNewestFirst {
		return s.scanReversed(r)
	}
	lineEnd := byte('\n')
	if bytes.Count(head, []byte("\r")) > 2*bytes.Count(head, []byte("\n"))+1 {
		lineEnd = '\r'
	}
	for hasWrittenBreaks := writtenBreak.Match(head) && !bytes.Contains(head, []byte("__REALTIME")); ; {
		text, err := r.ReadSlice(lineEnd)
		if hasWrittenBreaks {
			text = writtenBreak.ReplaceAll(text, []byte("\n$1"))
		}
		for line := range bytes.Lines(text) {
			s.scanLine(line)
		}
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
}

// scanReversed reads a file from its last line to its first, except for the hosts that are in order. It holds the file in memory.
func (s *scanner) scanReversed(r io.Reader) error {
	s.noteDamage(noteReversed, s.path)
	data, err := io.ReadAll(io.LimitReader(r, maxCost))
	if len(data) == maxCost {
		err = errors.New("logs sorted newest first are limited to the most recent 32 MiB; reverse the file with tac")
	}
	_, trends := s.filter.orderOf(data)
	reversed, isInOrder := data[:0], false
	for line := range bytes.Lines(data) {
		if _, host, ok := s.filter.timeAndHost(line); ok {
			isInOrder = trends[host] > 0
		}
		if isInOrder {
			s.scanLine(line)
		} else {
			reversed = append(reversed, line...)
		}
	}
	for end := len(reversed); end > 0; {
		start := bytes.LastIndexByte(reversed[:end-1], '\n') + 1
		s.addHeldLine() // this line is not the rest of the one that was read before it
		s.scanLine(reversed[start:end])
		end = start
	}
	return err
}

func (s *scanner) finish() {
	s.addHeldLine()
	for _, source := range s.byKey {
		source.isYearSure = source.hasYear || s.hasHeader
		if source.finish(s.notAfter); source.isCluster && source.hasOddZone {
			s.noteDamage(noteZoneName, s.path)
		}
	}
	if len(s.byKey) > MaxHosts { // another sort of log, in which the word after the time is no host
		s.sources = slices.DeleteFunc(s.sources, func(o *Source) bool { return s.byKey[sourceKey{o.Host, o.dating}] == o && len(o.Lines) == 0 })
	}
}

func (s *scanner) scanLine(text []byte) {
	text = withoutMarkup(bytes.TrimRight(bytes.TrimRight(text, "\n"), "\r"))
	width := len(text)
	if bytes.HasPrefix(text, []byte(">")) {
		text = bytes.TrimLeft(text, "> ")
	}
	trimmed := bytes.TrimSpace(text)
	if bytes.HasPrefix(trimmed, []byte("{")) {
		s.addHeldLine()
		s.scanJSON(trimmed)
		return
	}
	switch at, rest, hasTime := s.filter.findStamp(text); {
	case hasTime && !bytes.HasPrefix(rest, []byte("-- ")):
		s.addHeldLine()
		s.held.begin(at, rest, width)
	case bytes.HasPrefix(trimmed, []byte("-- ")), bytes.Contains(text, []byte(" --")) && journalMarker.Match(trimmed):
		s.addHeldLine()
		s.scanMarker(trimmed)
	case (s.hasNumbers || len(s.held.ends) == 0) && len(trimmed) > 0 && isDigit(trimmed[0]) && onlyIDs.Match(trimmed):
		s.hasNumbers = true
	case len(s.held.ends) > 0 && s.held.canGoOnWith(trimmed):
		s.held.add(text, width)
	default:
		s.addHeldLine()
		s.scanUndated(trimmed[:min(len(trimmed), maxLine)])
	}
}

func (s *scanner) scanJSON(text []byte) {
	at, r, bootID, ok := parseJSONRecord(text)
	if !ok {
		return
	}
	if source := s.sourceOf(r.host, at); source != nil && source.bootID != string(bootID) {
		s.isBoot, source.bootID = source.bootID != "", string(bootID)
	}
	s.add(at, r)
}

// journalMarker matches the lines that journalctl adds to a log. Its groups are a boot, and the day on which the log ends.
var journalMarker = regexp.MustCompile(`-- (Boot |Reboot --)|-- (?:Logs begin|Journal begins) at .*, ends? at \S+ (\d{4}-\d\d-\d\d)|^-- `)

func (s *scanner) scanMarker(text []byte) {
	m := journalMarker.FindSubmatch(text)
	s.isBoot = s.isBoot || m[1] != nil
	if day, err := time.Parse(time.DateOnly, string(m[2])); err == nil {
		s.notAfter, s.hasHeader = day.AddDate(0, 0, 1), true
	}
}

// someTime matches a time of day, or the seconds since the boot, near the beginning of a line.
var someTime = regexp.MustCompile(`^.{0,30}\d:\d\d:\d\d|^\[ *\d+\.\d+\]`)

// scanUndated makes up a time for a line that matters, but has none that is understood.
func (s *scanner) scanUndated(text []byte) {
	const step, mostUndated = 200 * time.Millisecond, 1000
	r := s.filter.recordAfterPrefix(text)
	if s.classOf(&r) == nil {
		return
	}
	if someTime.Match(text) {
		s.noteDamage(noteTimeFormat, s.path)
	}
	if s.madeUp.End.Sub(s.madeUp.Start) < mostUndated*step {
		s.madeUp = Span{cmp.Or(s.madeUp.Start, s.notAfter), cmp.Or(s.madeUp.End, s.notAfter).Add(step)}
		at := stampOf(s.madeUp.End)
		at.isMadeUp = true
		s.add(at, r)
	}
}

// addHeldLine adds the line that is held.
func (s *scanner) addHeldLine() {
	if len(s.held.ends) > 0 {
		s.add(s.held.at, s.held.joinedRecord(&s.filter))
		s.held.ends = s.held.ends[:0]
	}
}

// CorosyncTag matches the tags that corosync is known to have. Subsystem also matches another program's "[INFO] ".
var CorosyncTag = regexp.MustCompile(`\[(?:MAIN|TOTEM|KNET|QUORUM|VOTEQ|SERV|CMAP|CFG|CPG|QB|WD|CLM) *\] `)

var corosyncWords = regexp.MustCompile(CorosyncTag.String() + `|parse error in config`)

// classOf returns nil if a line does not matter.
func (s *scanner) classOf(r *Record) *Class {
	if s.isPaste && !s.filter.isKnown(r.Program) && corosyncWords.Match(r.Message) { // a script or a container ran corosync
		r.Program = nil
	}
	if class := s.filter.Select(*r); class != nil && (!s.isFound || r.IsAttributed()) {
		return class
	}
	return nil
}

// isFromDaemon reports whether a daemon of the cluster has logged a line, whether or not the line matters.
func (s *scanner) isFromDaemon(r Record) bool {
	return slices.Contains(s.filter.Daemons, string(r.Program)) || len(r.Program) == 0 && !s.isFound && corosyncWords.Match(r.Message)
}

// significantLength is how many bytes of a message say what it is about. The rest is advice and details.
const significantLength = 100

// The classes of the lines that the scanner adds.
var bootClass, damageClass = &Class{IsNeeded: true}, &Class{}

func (s *scanner) add(at stamp, r Record) {
	source := s.sourceOf(r.host, at)
	if source == nil {
		return
	}
	source.isCluster = source.isCluster || s.isFromDaemon(r)
	source.advanceTo(at, s.notAfter)
	t := source.step.End
	if s.latest = Later(s.latest, t); source.Host != "" && len(source.Lines) == 0 && !at.hasZone && isClockChange(s.latest.Sub(t)) {
		s.keepLine(source, damageClass, OwnLine(s.latest, "")) // only the lines before it show that summer time has ended
	}
	if !at.isMadeUp && (s.isBoot || string(r.Program) == "kernel" && isKernelBanner(r.Message)) {
		s.addBoot(source)
	} else if source.isCluster && source.step.Start.Unix()-t.Unix() > 60 {
		s.noteDamage(noteDisorder, s.path)
		s.keepLine(source, damageClass, OwnLine(source.step.Start, "")) // setYearAndZone has to see the step
		s.keepLine(source, damageClass, OwnLine(t, ""))
	}
	if bytes.ContainsAny(r.Message[max(0, len(r.Message)-3):], ">$") && s.filter.isKnown(r.Program) && cutEnd.Match(r.Message) {
		s.noteDamage(noteCut, s.path)
		if r.Message = cutEnd.ReplaceAll(r.Message, []byte("$1>")); len(r.Message) < significantLength {
			s.keepLine(source, damageClass, OwnLine(t, TextLineCut))
		}
	}
	if class := s.classOf(&r); class != nil && (at.isMadeUp || !source.extendsFlood(class, t)) {
		text := string(r.Message[:min(len(r.Message), maxLine)])
		s.keepLine(source, class, Line{Time: t, Program: string(r.Program), Text: text})
	}
}

// addBoot notes that the last line belongs to a new boot. Unless journalctl has marked it, some lines before it may do so too.
func (s *scanner) addBoot(source *Source) {
	off := source.step
	if !s.isBoot && off.End.Sub(source.silence.End).Abs() < bootSilence {
		off = source.silence
	}
	if s.isBoot = false; off.End.Sub(source.booted).Abs() < bootSilence {
		return
	}
	if !off.Start.IsZero() {
		s.keepLine(source, bootClass, OwnLine(off.Start, TextFileEnd))
	}
	s.keepLine(source, bootClass, OwnLine(off.End, TextBoot))
	source.booted = off.End
}

// isKernelBanner reports whether a line of the kernel is the one with which it boots.
func isKernelBanner(message []byte) bool {
	return bytes.HasPrefix(bytes.TrimLeft(message, "[ 0.]"), []byte("Linux version "))
}

// sourceOf returns nil if there are too many sources.
func (s *scanner) sourceOf(host []byte, at stamp) *Source {
	// A machine is called localhost early in its boot.
	if c := s.current; c != nil && c.dating == at.dating && (c.Host == string(host) || string(host) == "localhost") {
		return c
	}
	const longestHost = 253
	s.current = s.byKey[sourceKey{string(host), at.dating}]
	if s.current == nil && len(s.sources) >= maxSources {
		s.noteDamage(noteCrowded, s.path)
	} else if s.current == nil && len(host) <= longestHost {
		s.current = &Source{path: s.path, Host: string(host), dating: at.dating, zone: s.zone}
		s.sources, s.byKey[sourceKey{string(host), at.dating}] = append(s.sources, s.current), s.current
	}
	return s.current
}
