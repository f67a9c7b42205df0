package events

import (
	"bufio"
	"context"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/node"
)

var (
	syslogPaths    = []string{"/var/log/messages", "/var/log/syslog"}
	corosyncPaths  = []string{"/var/log/corosync/corosync.log", "/var/log/cluster/corosync.log"}
	pacemakerPaths = []string{"/var/log/pacemaker/pacemaker.log", "/var/log/pacemaker.log", "/var/log/cluster/pacemaker.log"}
)

// fileCover says from when on a node has log files. Zero stands for none.
type fileCover struct{ corosync, syslog time.Time }

// readFiles adds what the node's log files have and its journal has not. journalBegins is zero if there is no journal.
func (f *fetcher) readFiles(ctx context.Context, journalBegins time.Time) (cover fileCover, err error) {
	// Unchecked: a machine need not have /etc/localtime, and the offset stands in for it.
	own := corosyncPaths
	if path := f.setting("logging.logfile"); strings.HasPrefix(path, "/") {
		own = []string{path}
	}
	paths := own
	if journalBegins.IsZero() || journalBegins.After(f.Start) {
		paths = slices.Concat(own, syslogPaths, pacemakerPaths)
	}
	answer, err := f.run(ctx, append([]string{"read_log_files", f.onNode(f.Start), strconv.Itoa(f.limit + 1),
		f.filter.texts, f.filter.floods}, paths...))
	if err != nil {
		return cover, err
	}
	c := newCollection(parseZone(answer["zone"].Unchecked(), answer["offset"].Unchecked()), Span{f.Start.Add(f.skew), f.End.Add(f.skew)})
	var sources []*source
	limitEnds := never
	for _, record := range numbered(answer, "file") {
		file := c.scanNodeFile(record)
		if !slices.Contains(own, file.path) { // the node may collect the logs of other machines
			file.sources = slices.DeleteFunc(file.sources, func(s *source) bool { return !f.isOwnHost(s.host) })
		}
		for _, s := range file.sources {
			if begins := s.span.Start.Add(-f.skew); slices.Contains(own, file.path) {
				cover.corosync = earlier(cover.corosync, begins)
			} else if slices.Contains(syslogPaths, file.path) {
				cover.syslog = earlier(cover.syslog, begins)
			}
			if file.isCutShort && len(s.lines) > 1 {
				limitEnds = later(limitEnds, s.lines[1].time) // the first may be that of the file
			}
		}
		sources = append(sources, file.sources...)
	}
	if limitEnds = later(limitEnds, c.droppedUntil); limitEnds.After(c.period.Start) {
		f.addLimitGap(earlier(journalBegins, limitEnds.Add(-f.skew)))
	}
	f.addFileLines(mergeSources(sources), journalBegins)
	return cover, nil
}

func (f *fetcher) isOwnHost(host string) bool {
	return host == "" || host == "localhost" || node.SameLabel(host, f.node) || node.SameLabel(host, f.facts.Hostname)
}

// addFileLines adds the lines that the journal does not have. From its beginning on, those are only corosync's.
func (f *fetcher) addFileLines(lines []line, journalBegins time.Time) {
	var older []line
	for _, l := range lines {
		l.time = l.time.Add(-f.skew)
		isInJournal := !journalBegins.IsZero() && l.time.After(journalBegins)
		if isInJournal && l.text == textBoot && l.time.Sub(journalBegins) < sameBoot { // syslog starts after the journal
			l.time, isInJournal = journalBegins, false
		}
		if f.has(l.time) && (!isInJournal || l.program == "" || l.program == corosync[0]) {
			older = append(older, l)
		}
	}
	known := knownLines{}
	known.add(f.lines)
	f.lines = append(f.lines, known.add(older)...)
}

// nodeFile is a log file of a node, or a rotated copy of it.
type nodeFile struct {
	path       string // of the file that is being written
	isCutShort bool   // it has more lines than were sent
	sources    []*source
}

// scanNodeFile reads a record of read_log_files in script/events.sh.
func (c *collection) scanNodeFile(record string) nodeFile {
	head, rest, _ := strings.Cut(record, "\n")
	words := strings.SplitN(head, " ", 3)
	changed, ok := parseSeconds(words[0])
	if !ok || len(words) < 3 {
		return nodeFile{}
	}
	known := len(c.sources)
	for part := range strings.SplitSeq(rest, "\n\n") {
		_ = c.scan(bufio.NewReader(strings.NewReader(part)), words[2], changed) // reading a string cannot fail
	}
	return nodeFile{words[2], words[1] == "0", slices.Clone(c.sources[known:])}
}

// parseZone returns the time zone of a node, from its /etc/localtime in base64, or else from the output of `date +%z`.
func parseZone(file, offset string) *time.Location {
	if data, err := base64.StdEncoding.DecodeString(file); err == nil {
		if zone, err := time.LoadLocationFromTZData("node", data); err == nil {
			return zone
		}
	}
	t, _ := time.Parse("-0700", strings.TrimSpace(offset)) // if that fails, it is in UTC
	_, seconds := t.Zone()
	return time.FixedZone("node", seconds)
}
