package logfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Record is a line of a log file without its time. The host or the program is empty if the line does not name it.
type Record struct{ host, Program, Message []byte }

// parseRecord reads what follows the time. These are the formats:
//
//	n1 corosync[7]: text                          syslog and journalctl; a facility may follow the host
//	n1 corosync 7 - - text                        RFC 5424
//	[7] n1 corosync notice [TOTEM ] text          corosync.log, and pacemaker.log of Pacemaker 1.1
//	n1 pacemaker-controld [7] (function) text     pacemaker.log
//	corosync[7]: text                             journalctl --no-hostname
//	notice [TOTEM ] text                          corosync.log without host names
func (f *Filter) parseRecord(text []byte) Record {
	c := cursor(text)
	first := c.word()
	if len(first) > 2 && first[0] == '[' && isDigit(first[1]) {
		host := c.word()
		rest := c
		r := Record{host: host, Program: bytes.TrimSuffix(c.word(), []byte(":"))}
		r.Message = c
		if level, ok := bytes.CutPrefix(r.Program, []byte("corosync")); ok && len(level) > 0 && !bytes.Contains(level, []byte("-")) {
			r.Program, r.Message = rest[:len("corosync")], rest[len("corosync"):] // corosync 2 puts no space before the level
		}
		return r
	}
	if len(first) == 0 || first[0] == '[' {
		return Record{Message: text}
	}
	if first[len(first)-1] == ':' {
		return f.recordAfterPrefix(text)
	}
	if rest := c; isFacility(rest.word()) {
		c = rest
	}
	if program, ok := c.program(); ok {
		return Record{first, program, c}
	}
	return f.recordAfterPrefix(text)
}

// recordAfterPrefix reads a line that begins with words that are not understood. The host is the word before program[pid]:.
func (f *Filter) recordAfterPrefix(text []byte) Record {
	const mostWords = 8
	var host []byte
	c := cursor(text)
	for range mostWords {
		rest := c
		word := c.word()
		if name, ok := bytes.CutSuffix(word, []byte(":")); ok && (bytes.HasSuffix(name, []byte("]")) || f.isKnown(name)) {
			if program, ok := rest.program(); ok {
				return Record{host, program, rest}
			}
		}
		switch {
		case len(word) == 0 || word[len(word)-1] == ':' || isSubsystem(word):
			return Record{Message: text}
		case bytes.ContainsAny(word, ":[]/"): // a part of the time
			host = nil
		case !isLevel(bytes.ToLower(word)) && !isFacility(word) && (host == nil || string(word) != "daemon" && string(word) != "kern"):
			host = word
		}
	}
	return Record{Message: text}
}

func (f *Filter) isKnown(program []byte) bool { return slices.Contains(f.Programs, string(program)) }

// IsAttributed reports whether the line shows which program has logged it: by its name, or by a tag of corosync.
func (r Record) IsAttributed() bool { return len(r.Program) > 0 || Subsystem.Match(r.Message) }

// isSubsystem reports whether a word begins a tag of corosync, such as [QUORUM]. Members[2]: after it is no program.
func isSubsystem(word []byte) bool {
	return len(word) > 2 && word[0] == '[' && isUpper(word[2])
}

// isFacility reports whether a word is like daemon.notice.
func isFacility(word []byte) bool {
	dot := bytes.IndexByte(word, '.')
	return dot > 0 && isLevel(bytes.TrimRight(word[dot+1:], ">]"))
}

func isLevel(word []byte) bool {
	return slices.Contains([]string{"emerg", "alert", "crit", "err", "error", "warn", "warning", "notice", "info", "debug"}, string(word))
}

// program reads a word. If that names a program, it also skips the process id and the function.
func (c *cursor) program() (name []byte, ok bool) {
	name = c.word()
	name, ok = bytes.CutSuffix(name, []byte(":"))
	var pid []byte
	rest := *c
	switch at := bytes.IndexByte(name, '['); {
	case at == 0 || len(name) == 0 || name[0] == '\'':
		return nil, false
	case at > 0:
		name, pid, ok = name[:at], bytes.TrimSuffix(name[at+1:], []byte("]")), true
	case ok:
	case len(rest) > 1 && rest[0] == '[' && isDigit(rest[1]):
		c.word()
		ok = true
	default:
		if pid = rest.word(); !bytes.HasPrefix(rest, []byte("- ")) {
			return nil, false
		}
		rest.word()
		rest.word()
		*c, ok = rest, true
	}
	if bytes.HasPrefix(name, []byte("pacemaker-")) && len(*c) > 0 && (*c)[0] == '(' {
		c.word()
	}
	return programName(name, pid), ok
}

// AnyAgent is the program of all lines from the agents of resources and fence devices.
const AnyAgent = "an agent"

// unitPrograms has the units that are not named after their program. journalctl -o with-unit prints units.
var unitPrograms = map[string]string{"init.scope": "systemd", "pve-cluster.service": "pmxcfs", "rsyslog.service": "rsyslogd"}

// programName returns the name by which a Filter knows a program.
func programName(name, pid []byte) []byte {
	if len(name) > 0 && name[0] == '/' {
		name = name[bytes.LastIndexByte(name, '/')+1:]
	}
	switch {
	case string(name) == "systemd" && len(pid) > 0 && string(pid) != "1": // it reaches its shutdown target at every logout
		return []byte("systemd --user")
	case len(name) > 0 && name[0] != '(' && name[len(name)-1] == ')', bytes.HasPrefix(name, []byte("fence_")): // IPaddr2(vip)
		return []byte(AnyAgent)
	case len(pid) > 0 && bytes.IndexByte(name, '.') > 0:
		return []byte(cmp.Or(unitPrograms[string(name)], strings.TrimSuffix(string(name), ".service")))
	}
	return name
}

// parseJSONRecord reads a line of `journalctl -o json`.
func parseJSONRecord(text []byte) (s stamp, r Record, bootID []byte, ok bool) {
	micros, err := strconv.ParseInt(string(jsonString(text, `"__REALTIME_TIMESTAMP"`)), 10, 64)
	if err != nil || micros < 0 {
		return s, r, nil, false
	}
	r = Record{jsonString(text, `"_HOSTNAME"`), jsonString(text, `"SYSLOG_IDENTIFIER"`), jsonString(text, `"MESSAGE"`)}
	if len(r.Program) == 0 {
		r.Program = jsonString(text, `"_COMM"`)
	}
	r.Program = programName(r.Program, jsonString(text, `"_PID"`))
	if string(r.Program) == "corosync" {
		r.Message = withLevel(r.Message, string(jsonString(text, `"PRIORITY"`)))
	}
	s = stampOf(time.UnixMicro(micros))
	return s, r, jsonString(text, `"_BOOT_ID"`), s.isValid()
}

// levelOfPriority has the levels of corosync.log for syslog's priorities. The three above an error count as errors.
var levelOfPriority = map[string]string{
	"0": "error", "1": "error", "2": "error", "3": "error", "4": "warning", "5": "notice", "6": "info", "7": "debug",
}

// withLevel puts the level before the tag of a message of corosync, as in corosync.log. Other programs put it there themselves.
func withLevel(message []byte, priority string) []byte {
	tagged := bytes.TrimLeft(message, " ")
	if level := levelOfPriority[priority]; level != "" && isSubsystem(tagged) {
		return append([]byte(level+" "), tagged...)
	}
	return message
}

// jsonString returns the value of a key in a flat object, or nothing if that is no string. Decoding all of each line would
// take ten times as long.
func jsonString(object []byte, quotedKey string) []byte {
	c := cursor(object)
	for isKey := false; !isKey; {
		before, after, ok := bytes.Cut(c, []byte(quotedKey[1:])) // the search is faster without the first quote, which is everywhere
		if !ok {
			return nil
		}
		c = after
		c.skipSpaces()
		isKey = bytes.HasSuffix(before, []byte(`"`)) && c.skip(':')
	}
	c.skipSpaces()
	quoted := c
	if !c.skip('"') {
		return nil
	}
	value, _, _ := bytes.Cut(c, []byte(`"`))
	if bytes.IndexByte(value, '\\') < 0 {
		return value
	}
	var text string
	_ = json.NewDecoder(bytes.NewReader(quoted)).Decode(&text) // if that fails, the text is empty
	return []byte(text)
}
