package corosyncconf

import (
	"bytes"
	"strings"
)

// checkSyntaxOlder reports what the parser of a corosync from 3.0 to 3.1.9 refuses.
func (c *checker) checkSyntaxOlder() {
	text, sourceLines := translateOlder(c.file.Bytes(), c.version)
	f, errs := parse(c.file.name, []byte(text))
	c.understood, c.sourceLines = f, sourceLines
	hasOlderRule := map[int]bool{} // by line of f
	for _, s := range f.readableSections()[1:] {
		for _, o := range s.Options() {
			path := joinPath(s.path, o.Key)
			r, ok := olderRule(path, c.version)
			if !ok {
				continue
			}
			hasOlderRule[o.Line] = true
			if r != nil && !r.ok(o.Value) {
				msg := r.refusalText(path, o.Value)
				c.report(CodeBadValue, ByParser, c.sourceLine(f.lines[o.Line-1]), msg, syntaxRemedies[CodeBadValue])
			}
		}
	}
	lastCrash := 0 // number of the last line on which corosync crashes
	for _, e := range errs {
		l := f.lines[e.Line-1]
		at := c.sourceLine(l)
		switch {
		case e.Code == CodeBadValue && hasOlderRule[e.Line], at.num == lastCrash:
		case l.raw == crashLine:
			lastCrash = at.num
			c.reportCrash(at)
		default:
			c.reportAt(e.Code, ByParser, at, e.Col, e.messageWithText(), c.remedySyntax(e))
		}
	}
}

func (c *checker) reportCrash(l *line) {
	c.report(CodeCrash, ByParser, l, "this section contains a nested section, which crashes corosync versions before 3.1.10",
		syntaxRemedies[CodeCrash])
}

// olderRule returns the rule that a parser from 3.0 to 3.1.9 has for a value, if it
// differs from that of 3.1.10. ok is false if it does not differ. A nil rule accepts
// every value.
func olderRule(path string, v version) (r *rule, ok bool) {
	switch path {
	case "totem.ip_dscp":
		return nil, true
	case "totem.knet_mtu":
		return nil, v.isBefore(version{3, 1, 7})
	case "totem.knet_compression_model":
		return nil, v.isBefore(version{3, 1, 3})
	case "system.allow_knet_handle_fallback":
		return nil, v.isBefore(version{3, 1, 1})
	case "system.move_to_root_cgroup":
		return new(oneOf("yes", "no")), v.isBefore(version{3, 1, 5})
	case "totem.crypto_model":
		if v.isBefore(version{3, 0, 2}) {
			return nil, true
		}
		return new(oneOf("nss", "openssl")), v.isBefore(version{3, 1, 3})
	case "totem.crypto_cipher":
		return new(oneOf("none", "aes256", "aes192", "aes128", "3des")), v.isBefore(version{3, 0, 2})
	case "totem.rrp_problem_count_timeout", "totem.rrp_problem_count_threshold", "totem.rrp_problem_count_mcast_threshold",
		"totem.rrp_token_expired_timeout", "totem.rrp_autorecovery_check_timeout":
		return &u32, true
	}
	return nil, false
}

// These lines are errors for every parser. A translation has them where an older version
// crashes, and where 2.4 refuses a node without a ring0_addr.
const (
	crashLine   = "a crash"
	noRing0Line = "no ring0_addr"
)

// translateOlder rewrites a file so that the parser of 3.1.10 understands it as the older
// version v does. sourceLines has, for each line of text, the number of the line in the
// file from which it was made.
//
// The parsers differ in three ways (coroparse.c):
//
//   - Up to 3.1.7 the byte 0xA0 is not white space.
//   - Older versions accept an empty key.
//   - In node, uidgid and member, an inner section is a part of the outer one. It adds its
//     keys to the outer section, and its end counts as the end of the outer section. In
//     logger_subsys, logging_daemon and some interface sections, an inner section makes
//     corosync crash.
func translateOlder(data []byte, v version) (text string, sourceLines []int) {
	if v.isBefore(version{3, 1, 8}) {
		data = bytes.ReplaceAll(data, []byte{0xA0}, []byte{0xA1}) // 0xA1 is not white space in any version
	}
	f, errs := parse("", data)
	isRefused := map[int]bool{} // lines with an error of their own, which are not translated
	for _, e := range errs {
		isAboutEnd := e.Col > len(e.Text) && e.Col <= maxLine // something is missing after the line
		isRefused[e.Line] = isRefused[e.Line] || e.Code == CodeSyntax && !isAboutEnd
	}
	var b strings.Builder
	o := olderParser{needsRing0: v.isBefore(version{3, 0, 0})}
	for _, l := range f.lines {
		lines := o.translateLine(l)
		if isRefused[l.num] && l.kind != junk {
			lines = []string{l.raw}
		}
		for _, text := range lines {
			b.WriteString(text)
			b.WriteString(l.eol)
			sourceLines = append(sourceLines, l.num)
		}
	}
	text = b.String()
	return text[:len(text)-f.unended], sourceLines
}

// olderParser has the state of a parser before 3.1.10 while it reads a file.
type olderParser struct {
	open       []*Section // the open sections, the innermost last
	needsRing0 bool       // the version refuses a node without a ring0_addr
	hasRing0   bool       // the open node has a ring0_addr

	// The other fields are about the open interface, logger_subsys or logging_daemon.
	hasLabel   bool // it has the key without which it cannot end
	freesAtEnd bool // its end, or the end of a section in it, frees memory
	isFreed    bool // an end has freed that memory: the next end crashes
}

// translateLine returns the lines that have the same meaning for 3.1.10.
func (o *olderParser) translateLine(l *line) []string {
	text := l.raw[len(l.indent()):]
	switch {
	case l.kind == opening:
		return o.openSection(l)
	case len(o.open) == 0:
	case l.kind == closing:
		return o.closeSection(l)
	case l.kind == option:
		return o.readOption(l)
	case l.kind == junk && strings.HasPrefix(text, ":"):
		return []string{"_" + text} // a key that is empty
	}
	return []string{l.raw}
}

func (o *olderParser) openSection(l *line) []string {
	s := l.section
	o.open = append(o.open, s)
	if s.path == "nodelist.node" {
		o.hasRing0 = false
	}
	switch {
	case s.hasTooLongPath():
	case s.isMergedIntoParent():
		return []string{""}
	case s.path == s.rulesPath && (s.isInLoggerSection() || s.path == "totem.interface"):
		o.hasLabel, o.freesAtEnd, o.isFreed = false, s.isInLoggerSection(), false
	}
	return []string{l.raw}
}

func (o *olderParser) closeSection(l *line) (lines []string) {
	s := o.open[len(o.open)-1]
	o.open = o.open[:len(o.open)-1]
	isInner := s.path != s.rulesPath
	switch {
	case isInner && (s.isInLoggerSection() || s.rulesPath == "totem.interface"):
		o.isFreed = o.isFreed || o.freesAtEnd
		if s.isInLoggerSection() && !o.hasLabel {
			lines = append(lines, crashLine)
		}
	case !isInner && o.isFreed:
		o.isFreed = false
		lines = append(lines, crashLine)
	case s.rulesPath == "nodelist.node" && o.needsRing0 && !o.hasRing0:
		lines = append(lines, noRing0Line)
	}
	if s.isMergedIntoParent() {
		return append(lines, s.translatedEnd()...)
	}
	return append(lines, l.raw)
}

func (o *olderParser) readOption(l *line) []string {
	s, key := o.open[len(o.open)-1], l.keyText()
	switch s.rulesPath {
	case "nodelist.node":
		o.hasRing0 = o.hasRing0 || key == "ring0_addr"
	case "totem.interface.member":
		o.freesAtEnd = true
	case "logging.logger_subsys":
		o.hasLabel = o.hasLabel || key == "subsys"
	case "logging.logging_daemon":
		o.hasLabel = o.hasLabel || key == "name"
	}
	o.freesAtEnd = o.freesAtEnd || s.path == "totem.interface" && key == "knet_transport"
	if s.isMergedIntoParent() && len(s.path)+len(key)+1 >= maxName {
		return []string{strings.Repeat("x", maxName) + ":"} // the key would fit below the shorter path of the outer section
	}
	return []string{l.raw}
}

// isMergedIntoParent reports whether versions before 3.1.10 treat s as a part of the
// section around it.
func (s *Section) isMergedIntoParent() bool {
	if s.path == s.rulesPath {
		return false
	}
	switch s.rulesPath {
	case "nodelist.node", "uidgid", "totem.interface.member":
		return true
	}
	return s.isInLoggerSection()
}

// translatedEnd returns the lines for the end of a section that is merged into the one
// around it. That section ends too, and another of its kind begins.
func (s *Section) translatedEnd() []string {
	if s.rulesPath == "uidgid" || s.rulesPath == "totem.interface.member" {
		return []string{""}
	}
	around := s.parent
	for around.isMergedIntoParent() {
		around = around.parent
	}
	return []string{"}", around.Name() + " {"}
}

// isInLoggerSection reports whether s is a logger_subsys or logging_daemon, or in one.
func (s *Section) isInLoggerSection() bool {
	return s.rulesPath == "logging.logger_subsys" || s.rulesPath == "logging.logging_daemon"
}
