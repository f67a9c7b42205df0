package corosyncconf

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

// checkSyntax24 reports what the parser of corosync 2.4.6 refuses (coroparse.c).
//
// It also warns of text that this parser ignores: lines that it does not understand, text
// beside a closing brace, and keys that it cannot store. A long line is read as several.
func (c *checker) checkSyntax24() {
	lines, fileLines := c.translate24()
	text, sourceLines := translateOlder(lines, c.version)
	for i, n := range sourceLines {
		sourceLines[i] = fileLines[n-1]
	}
	f, errs := parse(c.file.name, []byte(text))
	c.understood, c.sourceLines = f, sourceLines
	for _, e := range errs {
		at, raw := c.sourceLine(f.lines[e.Line-1]), f.lines[e.Line-1].raw
		switch {
		case e.Code == CodeBadValue: // 2.4 has other rules, which are checked below
		case e.Col > maxLine: // 2.4 reads one byte more of a line
		case e.Code == CodeKeyName:
			c.reportSwallowed(at, 0, e.Msg)
		case raw == crashLine:
			c.reportCrash(at)
		case raw == noRing0Line:
			for _, node := range f.sectionsAt("nodelist.node") {
				if node.Line() < e.Line && e.Line <= node.endIndex()+1 {
					at = c.sourceLine(node.open)
				}
			}
			c.report(CodeNotAllowed, ByParser, at, "the node has no ring0_addr", syntaxRemedies[CodeNotAllowed])
		default:
			c.report(e.Code, ByParser, at, e.Msg, c.remedySyntax(e))
		}
	}
	for _, s := range f.readableSections()[1:] {
		for _, o := range s.Options() {
			if r := s.rule24(o.Key); r != nil && !r.ok(o.Value) {
				msg := r.refusalText(joinPath(s.path, o.Key), o.Value)
				c.report(CodeBadValue, ByParser, c.sourceLine(f.lines[o.Line-1]), msg, syntaxRemedies[CodeBadValue])
			}
		}
	}
}

// rule24 returns the rule that the parser of 2.4 has for a key in s; nil if there is none.
func (s *Section) rule24(key string) *rule {
	switch s.rulesPath {
	case "resources.system", "resources.process":
		return nil
	case "resources", "resources.system.memory_used", "resources.process.memory_used":
		return s.keyRules[key] // these rules hold at any depth
	}
	k, _ := LookupKey(s.path, key)
	return k.ruleIn(V24)
}

// maxPiece24 is how many bytes of a line corosync 2.4 reads at once, with the line feed.
const maxPiece24 = 511

// translate24 rewrites the file so that the parser of 3.0 understands it as that of 2.4
// does. sourceLines has, for each line of text, the number of the line in the file.
func (c *checker) translate24() (text []byte, sourceLines []int) {
	var b bytes.Buffer
	var open []bool // for each open section, whether it has a name
	for _, l := range c.file.lines {
		rest := l.raw
		if len(rest) >= maxPiece24 {
			c.reportSwallowed(l, maxPiece24+1,
				fmt.Sprintf("line too long (%d bytes); corosync reads everything after byte %d as a separate line", len(rest), maxPiece24))
		}
		for first := true; first || rest != ""; first = false {
			text := rest[:min(maxPiece24, len(rest))]
			rest = rest[len(text):]
			line := c.translateLine24(l, strings.TrimSuffix(text, "\r"))
			switch {
			case strings.HasSuffix(line, "{"):
				open = append(open, line != "{")
				if line == "{" {
					line = ". {"
					if !slices.Contains(open, true) {
						line = "" // the contents of a section without a name belong to the section around it
					}
				}
			case line == "}" && len(open) > 0:
				if !slices.Contains(open, true) {
					line = ""
				}
				open = open[:len(open)-1]
			}
			b.WriteString(line)
			b.WriteByte('\n')
			sourceLines = append(sourceLines, l.num)
		}
	}
	return b.Bytes(), sourceLines
}

// translateLine24 returns the line for the parser of 3.0 that has the same meaning as
// text, which is a part of l.
func (c *checker) translateLine24(l *line, text string) string {
	const blanks = " \t"
	if nul := strings.IndexByte(text, 0); nul >= 0 {
		c.reportSwallowed(l, nul+1, "the line contains a NUL byte, and everything after it is ignored")
		text = text[:nul]
	}
	trimmed := strings.Trim(text, blanks)
	switch {
	case trimmed == "" || trimmed[0] == '#':
		return ""
	case strings.Contains(trimmed, "{"):
		return strings.TrimLeft(c.sectionName24(l, trimmed)+" {", blanks)
	case trimmed[0] == ':' && (len(trimmed) == 1 || !strings.Contains(blanks, trimmed[1:2])):
		c.reportSwallowed(l, 0, "the line has no key and is ignored")
		return "_" + trimmed
	case strings.Contains(trimmed, ":"):
		return text
	case strings.Contains(trimmed, "}"):
		if trimmed != "}" {
			c.reportSwallowed(l, 0,
				fmt.Sprintf("the line %s is read as a single closing brace; the other characters are ignored", quote(trimmed)))
		}
		return "}"
	}
	c.reportSwallowed(l, 0, fmt.Sprintf("%s is ignored because it is not a key, a section or a brace", quote(trimmed)))
	return ""
}

// sectionName24 returns the name of the section that a line opens.
//
// If text follows the brace, the parser cuts the line one byte before that text. So if
// there is a blank in between, the brace becomes a part of the name.
func (c *checker) sectionName24(l *line, trimmed string) string {
	const blanks = " \t"
	brace := strings.Index(trimmed, "{")
	after := strings.TrimLeft(trimmed[brace+1:], blanks)
	name := trimmed[:len(trimmed)-len(after)-1]
	if end := strings.TrimRight(trimmed, blanks+":{"); 1 < len(end) && len(end) < len(name) {
		name = end
	}
	meant := strings.TrimRight(trimmed[:brace], blanks+":")
	shown := quote(after)
	if hideSecret(l.raw) != l.raw {
		shown = Hidden
	}
	switch {
	case meant == "":
		c.reportSwallowed(l, 0, "the section has no name")
	case name == meant && after != "":
		c.reportSwallowed(l, strings.Index(l.raw, after)+1, fmt.Sprintf("the text %s after the opening brace is ignored", shown))
	case name != meant && len(meant) > 1:
		c.report(CodeLostSection, Accepted, l,
			fmt.Sprintf("the text %s follows the opening brace, so corosync 2.4 reads the section name as %s and ignores the whole section",
				shown, quote(name)),
			syntaxRemedies[CodeLostSection])
	}
	if name != meant {
		name = "_" + strings.Map(func(r rune) rune {
			if r < 128 && inName[r] {
				return r
			}
			return '_'
		}, name)
	}
	return name
}

func (c *checker) reportSwallowed(l *line, col int, msg string) {
	c.reportAt(CodeSwallowed, Accepted, l, col, msg, syntaxRemedies[CodeSwallowed])
}
