package corosyncconf

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/internal/lists"
)

// Codes of a file as a whole.
const (
	CodeEmpty        Code = "empty"
	CodeOtherRelease Code = "other-release"
)

var causeCodes = []CodeInfo{
	{CodeEmpty, Bad, "the file is empty or contains only comments"},
	{CodeOtherRelease, Warning, "the file appears to be written for corosync 1 or 2.4, but was checked against a later version"},
}

// checkEncoding is Check for a file in an encoding that corosync does not read. text is
// its decoded content. The findings are those of text, and one about the encoding.
func (f *File) checkEncoding(t Target, text []byte, savedAs string) []Finding {
	decoded, _ := parse(f.name, text)
	saved := Finding{Code: CodeEncoding, Severity: Warning, Line: 1, Col: 1,
		Message: fmt.Sprintf("the file is encoded as %s, which corosync cannot read", savedAs), Remedy: remedyEncoding}
	if refusal := f.runChecks(t, mostFindings).firstRefusal(); refusal != decoded.runChecks(t, mostFindings).firstRefusal() {
		saved.Severity, saved.RefusedBy = Bad, refusal.by
	}
	return append([]Finding{saved}, decoded.Check(t)...)
}

// refusal is the first reason for which corosync refuses a file.
type refusal struct {
	by      Refusal
	line    int
	message string
}

// refusals has all stages that can refuse a file, in their order.
var refusals = []Refusal{ByParser, ByTest, ByStart}

// firstRefusal returns the first stage that refuses the file, with line and message.
func (c *checker) firstRefusal() refusal {
	for _, by := range refusals {
		for _, f := range c.sortedFindings() {
			if f.RefusedBy == by {
				return refusal{by, f.Line, f.Message}
			}
		}
	}
	return refusal{}
}

// keepCauses removes findings that only follow from another one.
func (c *checker) keepCauses() {
	if slices.ContainsFunc(c.file.lines, func(l *line) bool { return strings.Contains(l.raw, "\x00") }) {
		c.keepFirst(func(f Finding) bool { return f.Code == CodeSyntax },
			"Retype this part of the file and save it as UTF-8; it contains binary data or UTF-16 text.")
		return
	}
	if c.hasFinding(CodeLineEnd) {
		c.keepFirst(func(f Finding) bool { return f.Code == CodeLineEnd }, "Convert the file to Unix (LF) line endings.")
		return
	}
	if !slices.ContainsFunc(c.file.lines, func(l *line) bool { return l.kind != blank && l.kind != comment }) {
		by := c.firstRefusal().by
		c.findings = nil
		c.report(CodeEmpty, by, nil, "the file is empty", "Copy corosync.conf from another node, or write a new one.")
		return
	}
	c.blameInvisible()
	if c.target.Release > V24 && slices.ContainsFunc(c.findings, func(f Finding) bool { return f.Code == CodeSyntax && f.RefusedBy == ByParser }) {
		c.keepSyntax()
		return
	}
	c.mergeLines()
	c.hintRelease()
	if len(c.findings) > 1 { // many clusters do well without config_version
		c.findings = slices.DeleteFunc(c.findings, func(f Finding) bool { return f.Code == CodeConfigVersion })
	}
}

// keepFirst keeps a single finding, because the lines of the file are unclear. It is the
// first one for which isCause is true, and it gets the remedy.
func (c *checker) keepFirst(isCause func(Finding) bool, remedy string) {
	by := c.firstRefusal().by
	all := c.sortedFindings()
	first := all[max(slices.IndexFunc(all, isCause), 0)]
	first.Remedy, first.proposals = remedy, nil
	if by != Accepted {
		first.markRefused(by)
	}
	c.findings, c.counts = []Finding{first}, nil
}

// keepSyntax keeps only what the parser refuses. The meaning of the rest of the file is
// unclear.
func (c *checker) keepSyntax() {
	c.findings = slices.DeleteFunc(c.findings, func(f Finding) bool { return f.RefusedBy != ByParser })
	maps.DeleteFunc(c.counts, func(of findingKind, _ int) bool { return of.by != ByParser })
}

// blameInvisible drops findings whose only cause are invisible characters. The findings
// about these characters then say that the file is refused for them.
func (c *checker) blameInvisible() {
	invisible := lists.Filter(c.findings, func(f Finding) bool { return f.Code == CodeInvisible })
	if len(invisible) == 0 {
		return
	}
	seen := c.file.asSeen().runChecks(c.target, c.maxPerKind)
	still := map[Code]bool{}
	brokenLines := map[int]bool{} // each has a syntax error of its own
	for _, f := range seen.findings {
		still[f.Code] = true
		brokenLines[f.Line] = brokenLines[f.Line] || f.Code == CodeSyntax
	}
	for _, f := range c.findings {
		if f.RefusedBy == Accepted || still[f.Code] && (f.Code != CodeSyntax || brokenLines[f.Line]) {
			continue
		}
		at, found := slices.BinarySearchFunc(invisible, f.Line, func(i Finding, line int) int { return cmp.Compare(i.Line, line) })
		if !found {
			at = max(at-1, 0)
		}
		invisible[at].markRefused(f.RefusedBy)
	}
	c.findings, c.counts = append(seen.findings, invisible...), seen.counts
}

// markRefused notes that the file is refused for a finding. The first stage that refuses
// it counts.
func (f *Finding) markRefused(by Refusal) {
	if f.RefusedBy == Accepted || slices.Index(refusals, by) < slices.Index(refusals, f.RefusedBy) {
		f.RefusedBy = by
	}
	f.Severity = Bad
}

// explainedCodes has the codes of findings that explain others on the same line. The
// value has the codes that are then left out; nil means all findings at the same place.
var explainedCodes = map[Code][]Code{
	CodeTrailing:   nil,
	CodeQuotes:     nil,
	CodeIgnored:    {CodeKeyTransport},
	CodeLinkOption: {CodeKeyTransport},
}

// mergeLines keeps, of several findings about one place, the one that says what to do.
func (c *checker) mergeLines() {
	causes, bad := map[int]Finding{}, map[int]bool{} // by line
	for _, f := range c.findings {
		if _, ok := explainedCodes[f.Code]; ok && f.Line > 0 {
			causes[f.Line] = f
		}
		bad[f.Line] = bad[f.Line] || f.Severity == Bad
	}
	isNeedless := func(f Finding) bool {
		cause, ok := causes[f.Line]
		switch {
		case f.Code == CodeValueRange && bad[f.Line]:
			return true
		case !ok || cause.Code == f.Code || f.Code.PVE():
			return false
		case f.Code == CodeUnencrypted && !bad[f.Line]: // corosync starts, so nothing else would reveal it
			return false
		case explainedCodes[cause.Code] == nil:
			return cause.Col == f.Col
		}
		return slices.Contains(explainedCodes[cause.Code], f.Code)
	}
	needless := map[int][]Finding{}
	for _, f := range c.findings {
		if isNeedless(f) {
			needless[f.Line] = append(needless[f.Line], f)
		}
	}
	c.findings = slices.DeleteFunc(c.findings, isNeedless)
	for i, f := range c.findings {
		for _, other := range needless[f.Line] {
			if f.Code == causes[f.Line].Code && other.Severity == Bad {
				c.findings[i].markRefused(other.RefusedBy)
			}
		}
	}
}
