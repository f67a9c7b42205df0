package events

import (
	"context"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/diagnose/logfile"
	"clusterctl/cluster/node"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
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
	period := logfile.Span{Start: f.Start.Add(f.skew), End: f.End.Add(f.skew)}
	c := logfile.NewCollection(newFileFilter(), parseZone(answer["zone"].Unchecked(), answer["offset"].Unchecked()), period)
	var sources []*logfile.Source
	limitEnds := never
	for _, record := range numberedRecords(answer, "file") {
		path, ofFile, isCutShort := scanNodeFile(c, record)
		if !slices.Contains(own, path) { // the node may collect the logs of other machines
			ofFile = slices.DeleteFunc(ofFile, func(s *logfile.Source) bool { return !f.isOwnHost(s.Host) })
		}
		for _, s := range ofFile {
			if begins := s.Start.Add(-f.skew); slices.Contains(own, path) {
				cover.corosync = earlier(cover.corosync, begins)
			} else if slices.Contains(syslogPaths, path) {
				cover.syslog = earlier(cover.syslog, begins)
			}
			logged := lists.Filter(s.Lines, func(l line) bool { return l.Program != logfile.OwnProgram })
			if isCutShort && len(logged) > 1 {
				limitEnds = later(limitEnds, logged[1].Time) // the first may be that of the file
			}
		}
		sources = append(sources, ofFile...)
	}
	if limitEnds = later(limitEnds, c.DroppedUntil); limitEnds.After(period.Start) {
		f.addLimitGap(earlier(journalBegins, limitEnds.Add(-f.skew)),
			howto.Step("To see earlier events, copy the log files from the node and read them with events --file"))
	}
	f.addFileLines(logfile.Merge(sources), journalBegins)
	return cover, nil
}

func (f *fetcher) isOwnHost(host string) bool {
	return host == "" || host == "localhost" || node.SameLabel(host, f.node) || node.SameLabel(host, f.facts.Hostname)
}

// addFileLines adds the lines that the journal does not have. From its beginning on, those are only corosync's.
func (f *fetcher) addFileLines(lines []line, journalBegins time.Time) {
	var older []line
	for _, l := range lines {
		l.Time = l.Time.Add(-f.skew)
		isInJournal := !journalBegins.IsZero() && l.Time.After(journalBegins)
		if isInJournal && l.Text == logfile.TextBoot && l.Time.Sub(journalBegins) < logfile.SameBoot { // syslog starts after the journal
			l.Time, isInJournal = journalBegins, false
		}
		if f.has(l.Time) && (!isInJournal || l.Program == "" || l.Program == corosync[0]) {
			older = append(older, l)
		}
	}
	known := logfile.KnownLines{}
	known.Add(f.lines)
	f.lines = append(f.lines, known.Add(older)...)
}

// scanNodeFile reads a record of read_log_files in script/events.sh. A rotated copy has the path of the current file.
func scanNodeFile(c *logfile.Collection, record string) (path string, sources []*logfile.Source, isCutShort bool) {
	head, rest, _ := strings.Cut(record, "\n")
	words := strings.SplitN(head, " ", 3)
	changed, ok := parseSeconds(words[0])
	if !ok || len(words) < 3 {
		return "", nil, false
	}
	for part := range strings.SplitSeq(rest, "\n\n") {
		sources = append(sources, c.Scan(part, changed)...)
	}
	return words[2], sources, words[1] == "0"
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
