package events

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/diagnose/logfile"
)

func readText(t testing.TB, text string) *History {
	t.Helper()
	b, err := ReadFiles(t.Context(), Files{Paths: []string{"-"}, Stdin: strings.NewReader(text)}, Spec{})
	if err != nil {
		t.Fatal(err)
	}
	return b.History
}

func caseText(t testing.TB, name string) string {
	text, err := os.ReadFile("testdata/cases/" + name + ".log")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

var cases = []struct{ name, want, says string }{
	{"large-packets-dropped", "network [elm3]",
		"elm3 received the token but missed some messages for 45.0 s. The usual cause is an MTU mismatch that drops large packets"},
	{"one-path-cut", "network [elm1 elm3]", "elm2 could reach both"},
	{"unread-lines", "network []", "retransmit messages for 3 minutes"},
	{"runs-but-alone", "network [elm3]",
		"could not reach any other node for 4 minutes. The problem began with a restart, during which corosync was down for 4.0 s"},
	{"only-in-messages", "frozen [elm3]",
		"frozen for 9.4 s: corosync did not get any CPU time. elm1 and elm2 kept quorum. elm3 was fenced"},
	{"hung-then-watchdog", "watchdog [elm1 elm2 elm3] no quorum", "hung while synchronizing"},
	{"start-fails-18", "crashed [elm3] ongoing", "(exit code 18: could not acquire the lock file). corosync failed to start 3 times."},
}

func TestCasesInFiles(t *testing.T) {
	for _, row := range cases {
		t.Run(row.name, func(t *testing.T) { expect(t, readText(t, caseText(t, row.name)), row.want, row.says) })
	}
}

// caseLine is a line of a file in testdata/cases.
type caseLine struct {
	time                        time.Time
	host, program, pid, message string
}

func caseLines(t testing.TB, name string) (lines []caseLine) {
	for _, m := range re(`(?m)^(2\S+) (\S+) ([^\[:]+)\[?(\d*)\]?: +(.*)`).FindAllStringSubmatch(caseText(t, name), -1) {
		at, _ := time.Parse(time.RFC3339, m[1])
		lines = append(lines, caseLine{at, m[2], m[3], m[4], m[5]})
	}
	return lines
}

func (l caseLine) format(layout string) string {
	return strings.Replace(fmt.Sprintf("%s %s %s[%s]: %s\n", l.time.Format(layout), l.host, l.program, l.pid, l.message), "[]", "", 1)
}

func (l caseLine) short() string { return l.format(time.Stamp) }

// ownLog returns the line as corosync or Pacemaker writes it to its own file.
func (l caseLine) ownLog() string {
	if l.program == "corosync" {
		return fmt.Sprintf("%s [7] %s corosync notice  %s\n", l.time.Format("Jan 02 15:04:05.000"), l.host, l.message)
	}
	if !strings.HasPrefix(l.program, "pacemaker") {
		return l.short()
	}
	return fmt.Sprintf("%s %s %-19s [1] (some_function) \t%s\n", l.time.Format("Jan 02 15:04:05.000"), l.host, l.program, l.message)
}

func wrapWords(text string) string {
	wrapped, width := "", 0
	for _, word := range strings.Fields(text) {
		if width += len(word) + 1; width > 66 {
			wrapped, width = wrapped+"\n>", len(word)
		}
		wrapped += " " + word
	}
	return ">" + wrapped + "\n"
}

func wrapAtColumn(text string) string {
	return string(bytes.Join(slices.Collect(slices.Chunk([]byte(strings.TrimSpace(text)), 80)), []byte("\n"))) + "\n"
}

var formats = map[string]func(caseLine) string{
	"short":         caseLine.short,
	"short-precise": func(l caseLine) string { return l.format("Jan 02 15:04:05.000000") },
	"short-iso":     func(l caseLine) string { return l.format("2006-01-02T15:04:05-0700") },
	"short-full":    func(l caseLine) string { return l.format("Mon 2006-01-02 15:04:05 MST") },
	"short-unix":    func(l caseLine) string { return fmt.Sprintf("%d%s", l.time.Unix(), l.format(".000000")) },
	"with a year":   func(l caseLine) string { return l.format("Jan _2 2006 15:04:05") },
	"German":        func(l caseLine) string { return strings.Replace(l.short(), "Mar", "Mär", 1) },
	"CRLF":          func(l caseLine) string { return strings.Replace(l.short(), "\n", "\r\n", 1) },
	"web page":      func(l caseLine) string { return "    " + strings.ReplaceAll(l.short(), "  ", "\u00a0 ") + "\n" },
	"grep -n":       func(l caseLine) string { return "/var/log/messages:12:" + l.short() },
	"after a crash": func(l caseLine) string { return "\n" + strings.Repeat("\x00", 600) + l.short() },
	"mail":          func(l caseLine) string { return wrapWords(l.short()) },
	"terminal":      func(l caseLine) string { return wrapAtColumn(l.short()) },
	"Markdown": func(l caseLine) string {
		return strings.NewReplacer("[", `\[`, "]", `\]`, "'", `\'`, "_", `\_`).Replace(l.short())
	},
	"HTML":          func(l caseLine) string { return "&gt; " + html.EscapeString(l.short()) },
	"colours":       func(l caseLine) string { return "\x1b[0;1;31m" + strings.Replace(l.short(), ": ", ": \x1b[0m", 1) },
	"Chinese":       func(l caseLine) string { return strings.Replace(l.short(), "Mar", "3月", 1) },
	"own log files": caseLine.ownLog,
	"RFC 5424": func(l caseLine) string {
		return fmt.Sprintf("<29>1 %s %s %s 1 - - %s\n", l.time.Format(time.RFC3339Nano), l.host, l.program, l.message)
	},
	"JSON": func(l caseLine) string {
		text, _ := json.Marshal(map[string]string{"__REALTIME_TIMESTAMP": fmt.Sprint(l.time.UnixMicro()), "_HOSTNAME": l.host,
			"SYSLOG_IDENTIFIER": l.program, "_PID": l.pid, "MESSAGE": l.message, "CODE_MESSAGE": `"MESSAGE":"other"`})
		return string(text) + "\n"
	},
}

func TestEachFormatTellsTheSame(t *testing.T) {
	for name, format := range formats {
		for _, row := range cases {
			t.Run(name+"/"+row.name, func(t *testing.T) {
				text := ""
				for _, l := range caseLines(t, row.name) {
					text += format(l)
				}
				expect(t, readText(t, text), row.want, "")
			})
		}
	}
}

const elmConf = `totem {
	version: 2
	cluster_name: elms
}
nodelist {
	node {
		name: elm1
		nodeid: 1
	}
	node {
		name: elm2
		nodeid: 2
	}
	node {
		name: elm3
		nodeid: 3
	}
	node {
		name: elm4
		nodeid: 4
	}
}
`

// readArchive reads files from a tar.gz that was made in June 2027.
func readArchive(t *testing.T, files map[string]string) *Bundle {
	var packed bytes.Buffer
	zipper, _ := gzip.NewWriterLevel(&packed, gzip.HuffmanOnly)
	archive := tar.NewWriter(zipper)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		archive.WriteHeader(&tar.Header{Name: name, Size: int64(len(files[name])), ModTime: time.Date(2027, 6, 1, 0, 0, 0, 0, time.UTC)})
		io.WriteString(archive, files[name])
	}
	archive.Close()
	zipper.Close()
	b, err := ReadFiles(t.Context(), Files{Paths: []string{"-"}, Stdin: &packed}, Spec{All: true})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestAReportHasEachLineSeveralTimes(t *testing.T) {
	files := map[string]string{"report/elm1/corosync.conf": elmConf, "report/elm1/core": "\x7fELF\x00\x00\x01\x00"}
	for _, l := range caseLines(t, "only-in-messages") {
		files["report/"+l.host+"/journal.log"] += formats["JSON"](l)
	}
	once := readArchive(t, files)
	for _, l := range caseLines(t, "only-in-messages") {
		l.time = l.time.In(time.FixedZone("", 5*3600+1800))
		files["report/"+l.host+"/var/log/messages"] += l.short()
		if l.program == "corosync" {
			files["report/"+l.host+"/var/log/cluster/corosync.log"] += l.time.Format(time.Stamp) + " notice  " + l.message + "\n"
		} else if strings.HasPrefix(l.program, "pacemaker") {
			files["report/"+l.host+"/pacemaker.log"] += l.ownLog()
		}
	}
	b := readArchive(t, files)
	expect(t, b.History, "frozen [elm3]", "elm3 was fenced")
	if len(b.Events) != len(once.Events) {
		t.Errorf("%d events, and %d in the journals alone", len(b.Events), len(once.Events))
	}
	for _, want := range []string{
		"from 2026, based on the other logs", "UTC+05:30", "corosync.log that have no host name are assumed to be from elm2",
	} {
		if !strings.Contains(fmt.Sprint(b.Assumptions), want) {
			t.Errorf("no %q in %q", want, b.Assumptions)
		}
	}
	if len(b.Gaps) != 1 || b.Gaps[0].Node != "elm4" {
		t.Errorf("gaps: %+v", b.Gaps)
	}
}

func TestAFileThatSpansNewYear(t *testing.T) {
	b := readArchive(t, map[string]string{"messages": `
Dec 31 23:59:00 n1 corosync[1]: [KNET  ] link: host: 2 link: 1 is down
Jan  1 00:01:00 n1 corosync[1]: [KNET  ] rx: host: 2 link: 1 is up`})
	expect(t, b.History, "link-down [n1 node 2]", "for 2 minutes")
	if !strings.Contains(b.Assumptions[0], "2026 to 2027") {
		t.Errorf("got %q", b.Assumptions)
	}
}

// Each line begins with the minutes and seconds after nine o'clock.
func TestExcerpts(t *testing.T) {
	const (
		stop  = "\n00:00 a corosync[1]: [SERV  ] Unloading all Corosync service engines."
		runs  = "\n00:00 a corosync[1]: [QUORUM] Members[2]: 1 2"
		armed = "\n00:00 a pve-ha-lrm[1]: watchdog active"
		boots = "\n05:00 a systemd-modules-load[9]: Inserted module 'kvm'\n05:01 a kernel: [    0.000000] Linux version 6.1"
	)
	for _, row := range []struct{ name, lines, want, says string }{
		{"syslog ends during a shutdown", stop + boots, "reboot [a] ongoing", ""},
		{"syslog is stopped before corosync", runs + "\n01:00 a rsyslogd: [origin] exiting on signal 15." + boots, "reboot [a] ongoing", ""},
		{"a logout is no shutdown", runs + "\n01:00 a systemd[77]: Reached target Shutdown." + boots, "power-or-reset [a] ongoing", "09:01:00"},
		{"journalctl marks a boot", runs + "\n-- Boot 0123 --\n05:00 a cron[1]: up", "power-or-reset [a] ongoing", ""},
		{"corosync is stopped below an armed watchdog", armed + stop + boots, "stopped [a] ongoing, watchdog [a] ongoing", ""},
		{"an armed watchdog", armed + runs + boots, "unknown [a] ongoing", "watchdog was armed"},
		{"a disarmed watchdog", armed + runs + "\n00:30 a pve-ha-lrm[1]: watchdog closed (disabled)" + boots, "power-or-reset [a] ongoing", ""},
		{"the watchdog's pipe breaks", "\n00:00 a pve-ha-lrm[1]: watchdog update failed - Broken pipe" + boots, "watchdog [a] ongoing", ""},
		{"only Pacemaker's lines", `
			00:00 a pacemaker-attrd[1]: notice: Node b state is now lost
			00:09 a pacemaker-controld[1]: notice: Peer b was terminated (off) by a on behalf of pacemaker-controld.9: OK
			00:11 a pacemaker-controld[1]: notice: Result of start operation for ip on a: ok
			00:12 a pacemaker-controld[1]: notice: Result of promote operation for db on a: 0 (ok)`,
			"unknown [b] ongoing", "Afterwards, ip was started on a and db was promoted on a."},
		{"Proxmox VE names the node that corosync lost", `
			00:00 a corosync[1]: [KNET  ] link: host: 3 link: 0 is down
			00:16 a pve-ha-crm[1]: node 'c': state changed from 'online' => 'unknown'
			02:06 a pve-ha-crm[1]: fencing: acknowledged - got agent lock for node 'c'
			02:06 a pve-ha-crm[1]: recover service 'vm:100' from fenced node 'c' to node 'b'`, "unknown [c] ongoing", "vm:100 was recovered on b"},
		{"a membership without the lines around it", "\n00:00 a corosync[1]: [TOTEM ] A new membership (1.5) was formed. Members left: 2",
			"unknown [node 2] ongoing", ""},
		{"a node loses all others", `
			00:00 a corosync[1]: [TOTEM ] A processor failed, forming new configuration.
			00:04 a corosync[1]: [TOTEM ] A new membership (1.5) was formed. Members left: 2 3
			00:04 a corosync[1]: [QUORUM] Members[1]: 1`, "network [a] ongoing", ""},
		{"corosync's last word", "\n00:00 a corosync[1]: [MAIN  ] parse error in config: No interfaces defined", "config [a] ongoing", ""},
		{"neither host nor program", "\n00:00 node 'c': state changed from 'online' => 'unknown'", "unknown [c] ongoing", ""},
		{"a segmentation fault", "\n00:00 a kernel: corosync[7]: segfault at 8 ip 1", "crashed [a] ongoing", "SEGV"},
		{"a membership with its members", runs + `
			01:00 a corosync[1]: [TOTEM ] A new membership (1.5) was formed. Members left: 2
			01:00 a corosync[1]: [QUORUM] Members[1]: 1`, "unknown [node 2] ongoing", ""},
		{"a reset while a membership forms", "\n00:00 a corosync[1]: [TOTEM ] A processor failed, forming new configuration." + boots,
			"unknown [a] ongoing", "the likely cause is a watchdog reset"},
		{"no times", "[MAIN  ] Corosync main process was not scheduled for 9402.1 ms", "frozen [this node]", "9.4 s"},
		{"too little", "\n00:00 a pmxcfs[1]: [status] notice: node lost quorum", "unknown []", "a logged warnings"},
		{"a single retransmit", "\n00:00 a corosync[1]: [TOTEM ] Retransmit List: 1a 1b", "unknown []", "a logged retransmits"},
		{"a healthy start", runs, "", ""},
	} {
		t.Run(row.name, func(t *testing.T) {
			expect(t, readText(t, re(`\n\s*(\d\d:)`).ReplaceAllString(row.lines, "\nMar  2 09:$1")), row.want, row.says)
		})
	}
}

// generatedLog is the log of three nodes, with a line every step.
type generatedLog struct {
	messages []string
	step     time.Duration
}

func (g generatedLog) write(to io.Writer, size int) {
	w := bufio.NewWriter(to)
	defer w.Flush()
	at := time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC)
	for i := 0; size > 0; i++ {
		n, _ := fmt.Fprintf(w, "%s n%d %s\n", at.Format("2006-01-02T15:04:05.000000-07:00"), i%3+1, g.messages[i/3%len(g.messages)])
		at, size = at.Add(g.step), size-n
	}
}

var (
	retransmits = generatedLog{[]string{"corosync[900]:   [TOTEM ] Retransmit List: 7a10 7a11 7a12"}, time.Second}
	flapping    = generatedLog{[]string{"corosync[900]:   [KNET  ] link: host: 4 link: 1 is down",
		"corosync[900]:   [KNET  ] rx: host: 4 link: 1 is up"}, time.Second}
	chatter = generatedLog{[]string{
		"sshd[4411]: Accepted publickey for root from 10.0.0.9 port 50212 ssh2: ED25519 SHA256:abcdefghijklmnopqrstuvwxyz",
		"systemd[1]: Started Session 4711 of User root.",
		"pacemaker-schedulerd[1739]:  notice: Calculated transition 149, saving inputs in /var/lib/pacemaker/pengine/pe-input-3.bz2",
		"kernel: [123456.789012] audit: type=1400 audit(1772439240.250:42): apparmor=\"STATUS\" operation=\"profile_replace\"",
		"corosync[900]:   [MAIN  ] Completed service synchronization, ready to provide service.",
		"pmxcfs[1122]: [status] notice: received log",
		"corosync[900]:   [TOTEM ] Retransmit List: 7a10 7a11 7a12"}, 100 * time.Millisecond}
)

func (g generatedLog) collect(size int, period logfile.Span) (*logfile.Collection, *logfile.Source) {
	var text strings.Builder
	g.write(&text, size)
	c := logfile.NewCollection(newFileFilter(), time.UTC, period)
	return c, c.Scan(text.String(), time.Now())[0]
}

func TestAFloodCostsNoMemory(t *testing.T) {
	_, s := retransmits.collect(8<<20, logfile.Span{})
	if last := s.Lines[len(s.Lines)-1]; len(s.Lines) > 20 || !last.Time.Add(last.Lasts).Equal(s.End) {
		t.Errorf("%d lines stand for %v; the last is %v", len(s.Lines), s.Span, last)
	}
}

// tooManyLines do not fit into 32 MiB, at 300 bytes beside the text of each.
const tooManyLines = 32 << 20 / 300

func TestTooManyLinesLeaveTheNewestOfThePeriod(t *testing.T) {
	until := time.Date(2026, 3, 3, 12, 0, 0, 0, time.UTC)
	c, s := flapping.collect(16<<20, logfile.Span{Start: time.Unix(0, 0), End: until})
	first, last, cost := s.Lines[0].Time, s.Lines[len(s.Lines)-1].Time, 3*len(s.Lines)*(300+len(s.Lines[0].Text))
	if cost > 32<<20 || c.DroppedUntil.IsZero() || !first.After(c.DroppedUntil) || !last.Equal(until) {
		t.Errorf("cost %d, dropped until %v, lines from %v to %v", cost, c.DroppedUntil, first, last)
	}
}

func TestTheSearcherFindsEachPatternAtEachPosition(t *testing.T) {
	filter := newFileFilter()
	for _, p := range patterns {
		for indent := 0; indent < 2*searchStep && !p.isFrom(logfile.OwnProgram); indent++ {
			r := logfile.Record{Program: []byte(p.programs[0]), Message: []byte(strings.Repeat("x", indent) + p.text)}
			if filter.Select(r) == nil && !p.isFalseAlarm(r) {
				t.Errorf("%q is not found after %d bytes", p.text, indent)
			}
		}
	}
}

func FuzzFiles(f *testing.F) {
	for _, name := range []string{"newest-first", "cut-by-pager", "marked-lines", "zone-names", "fence-device-fails", "waits-for-last-node"} {
		f.Add(caseText(f, name))
	}
	for _, name := range slices.Sorted(maps.Keys(formats)) {
		row := cases[len(name)%len(cases)]
		text := ""
		for _, l := range caseLines(f, row.name) {
			text += formats[name](l)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		b, err := ReadFiles(t.Context(), Files{Paths: []string{"-"}, Stdin: strings.NewReader(text)}, Spec{All: true})
		if err != nil {
			return
		}
		shown := fmt.Sprint(b.Events, b.Gaps, b.Assumptions)
		for _, i := range b.Incidents {
			shown += fmt.Sprint(i.Message, i.Evidence, i.Nodes)
		}
		if _, err := json.Marshal(b.History); err != nil || shown != printable(shown) {
			t.Errorf("%v, or control characters in %q", err, shown)
		}
	})
}

// BenchmarkGigabyte reads 1 GB beside grep -F with the same words. MB-taken is all that the process has had from the system.
func BenchmarkGigabyte(b *testing.B) {
	var words []string
	for _, p := range patterns {
		words = append(words, p.text)
	}
	for i, log := range []generatedLog{chatter, retransmits, flapping} {
		b.Run([]string{"syslog", "flood", "flapping"}[i], func(b *testing.B) {
			file, err := os.Create(filepath.Join(b.TempDir(), "messages"))
			if err != nil {
				b.Fatal(err)
			}
			defer file.Close()
			log.write(file, 1e9)
			began := time.Now()
			if out, err := exec.Command("grep", "-acF", strings.Join(words, "\n"), file.Name()).Output(); err != nil {
				b.Fatal(err, out)
			}
			grep := time.Since(began)
			for b.Loop() {
				if _, err := ReadFiles(b.Context(), Files{Paths: []string{file.Name()}}, Spec{}); err != nil {
					b.Fatal(err)
				}
			}
			var memory runtime.MemStats
			runtime.ReadMemStats(&memory)
			b.ReportMetric(float64(memory.Sys)/1e6, "MB-taken")
			b.ReportMetric(b.Elapsed().Seconds()/float64(b.N)/grep.Seconds(), "times-grep")
		})
	}
}
