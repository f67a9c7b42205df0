package corosyncconf

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
)

// Severity is how bad a Finding is.
type Severity string

// The severities. Bad: corosync refuses the file, or the cluster will lose its quorum or a
// node. Warning: corosync works, but there may be trouble later.
const (
	Bad     Severity = "error"
	Warning Severity = "warning"
)

// Refusal is the stage at which corosync refuses a file.
type Refusal string

// The refusals, in the order in which corosync checks a file.
const (
	Accepted Refusal = ""
	ByParser Refusal = "parse" // corosync's parser
	ByTest   Refusal = "test"  // corosync -t, whose checks every start makes too
	ByStart  Refusal = "start" // corosync exits when it is started
)

// Finding is something in a file that corosync refuses, or that causes trouble.
type Finding struct {
	Code      Code
	Severity  Severity
	Line      int    // starting at 1; 0 if the finding is about the whole file
	Col       int    // in bytes, starting at 1; 0 if Line is 0
	Message   string // what is wrong, on one line
	Remedy    string // what to do, on one line
	RefusedBy Refusal

	missing string // the missing key, if the finding is about one

	shortfall float64 // by which factor a value misses its limit, if other settings determine that limit

	proposals *[]proposal // until they have been tried; a pointer keeps Finding comparable
}

// IsHint reports whether a Warning is only a hint, about something that many clusters do
// not need. Check returns hints only if it finds nothing else.
func (f Finding) IsHint() bool { return f.Code == CodeConfigVersion }

// Target describes the corosync for which a file is checked.
type Target struct {
	Release Release
	Here    *Machine // the machine that corosync would start on; nil if not known
	PVE     bool     // Proxmox VE's tools read and write the file, too
}

// CodeMore is the code of the last finding in a shortened list.
const CodeMore Code = "more"

var findingCodes = []CodeInfo{{CodeMore, Warning, "there are more findings than can be listed"}}

// checks are the subjects of Check.
var checks = []func(*checker){
	(*checker).checkSyntax, (*checker).checkKeys, (*checker).checkMachine, (*checker).checkTotem, (*checker).checkLogging, (*checker).checkStart, (*checker).checkRisks, (*checker).checkText, (*checker).checkPVE,
}

// mostFindings is how many findings Check returns for each severity and Refusal. Nobody
// reads more, and a file can have one for every other byte.
const mostFindings = 1000

// Check returns one finding for each fault in the file, in the order of the lines. Faults
// that the parser refuses are included. Checks that depend on the machine are left out if
// the target has none. If there are very many findings, Check returns some of each kind,
// and at the end the number of the others.
func (f *File) Check(t Target) []Finding {
	if text, savedAs := Decode(f.Bytes()); savedAs != "" {
		return f.checkEncoding(t, text, savedAs)
	}
	c := f.runChecks(t, mostFindings)
	c.keepCauses()
	findings := c.sortedFindings()
	return f.tryProposals(t, findings, findings)
}

// runChecks makes all checks. It keeps up to most findings of a kind; 0 keeps all.
func (f *File) runChecks(t Target, most int) *checker {
	c := &checker{file: f, conf: f.Config(), target: t, version: t.corosyncVersion(), maxPerKind: most, counts: map[findingKind]int{}}
	transport, _ := LookupKey("totem", "transport")
	c.transport = transport.DefaultIn(t.Release)
	if l := c.effectiveLine("totem", "transport"); l != nil {
		switch value := l.valueText(); {
		case slices.Contains(transport.ValuesIn(t.Release), value):
			c.transport = value
		case t.Release == V31: // 3.1 refuses the value; other releases use their default
			c.transport = ""
		}
	}
	for _, check := range checks {
		check(c)
	}
	return c
}

// sortedFindings returns the findings in the order of their lines. If some were not kept,
// the last finding says how many.
func (c *checker) sortedFindings() []Finding {
	slices.SortStableFunc(c.findings, func(a, b Finding) int { return cmp.Compare(a.Line, b.Line) })
	more := 0
	for _, n := range c.counts {
		if c.maxPerKind > 0 && n > c.maxPerKind {
			more += n - c.maxPerKind
		}
	}
	if more > 0 {
		return append(c.findings,
			Finding{Code: CodeMore, Severity: Warning, Message: fmt.Sprintf("and %d more", more),
				Remedy: "Fix the problems listed above, then run the check again."})
	}
	return c.findings
}

// checker gathers findings. The checks are its methods, and each file has those of one
// subject.
type checker struct {
	file       *File
	conf       Config
	target     Target
	version    version // the corosync version of the target
	transport  string  // the transport that the release uses; empty if it refuses the one in the file
	ipVersion  string  // the ip_version in use; set by totem
	findings   []Finding
	maxPerKind int                 // how many of a kind are kept; 0 is all
	counts     map[findingKind]int // how many there are

	// understood is the file as that version of corosync reads it; checkSyntax sets it.
	// sourceLines has, for each of its lines, the number of the line in file. It is nil if
	// the numbers are the same.
	understood  *File
	sourceLines []int

	builtCmap *cmap                       // see loadCmap
	lookups   map[nameLookup][]netip.Addr // the answers so far

	nodeParts   [][]*Section // see the method nodeSections
	braceRemedy string       // see remedySyntax
}

// sourceLine returns the line of the file from which a line of c.understood was made.
func (c *checker) sourceLine(l *line) *line {
	if l == nil || l.num == 0 {
		return nil
	}
	n := l.num
	if c.sourceLines != nil {
		n = c.sourceLines[n-1]
	}
	return c.file.lines[n-1]
}

// reportShortfall is report for a value that should be at least as high as another.
func (c *checker) reportShortfall(code Code, value, least int, l *line, message, remedy string) *Finding {
	return c.addFinding(l, Finding{Code: code, Message: message, Remedy: remedy, shortfall: float64(least) / float64(max(value, 1))})
}

// report adds a finding about a line. Its column is that of the value, if the line has
// one. A nil line means the whole file.
func (c *checker) report(code Code, by Refusal, l *line, message, remedy string) *Finding {
	return c.addFinding(l, Finding{Code: code, Message: message, Remedy: remedy, RefusedBy: by})
}

// reportKey adds a finding about the key of a line, not the value. corosync accepts the
// file.
func (c *checker) reportKey(code Code, l *line, message, remedy string) *Finding {
	return c.reportAt(code, Accepted, l, 0, message, remedy)
}

// reportAt adds a finding at a column; 0 is the beginning of the line's text.
func (c *checker) reportAt(code Code, by Refusal, l *line, col int, message, remedy string) *Finding {
	if l != nil && col == 0 {
		col = len(l.indent()) + 1
	}
	return c.addFinding(l, Finding{Code: code, Col: col, Message: message, Remedy: remedy, RefusedBy: by})
}

// addFinding adds a finding about a line. Without a column it is at the value, if the
// line has one. The severity is that of the code, but Bad if the file is refused.
// It returns nil if there are too many findings to keep this one.
func (c *checker) addFinding(l *line, f Finding) *Finding {
	switch {
	case l == nil:
	case f.Col > 0:
		f.Line = l.num
	case l.kind == option && l.value.to > l.value.from:
		f.Line, f.Col = l.num, l.value.from+1
	default:
		f.Line, f.Col = l.num, len(l.indent())+1
	}
	if l != nil && mayHaveSecret(l.raw) {
		f.Message = hideInMessage(f.Message, l.raw)
	}
	f.Severity = f.Code.defaultSeverity()
	if f.RefusedBy != Accepted {
		f.Severity = Bad
	}
	class := findingKind{f.Severity, f.RefusedBy}
	c.counts[class]++
	if c.maxPerKind > 0 && c.counts[class] > c.maxPerKind {
		return nil
	}
	c.findings = append(c.findings, f)
	return &c.findings[len(c.findings)-1]
}

// findingKind is the kind by which findings are counted.
type findingKind struct {
	severity Severity
	by       Refusal
}

// hasFinding reports whether there is a finding with the code.
func (c *checker) hasFinding(code Code) bool {
	return slices.ContainsFunc(c.findings, func(f Finding) bool { return f.Code == code })
}

// nearestLine returns the line that counts for a key in the sections with the path. If
// there is none, it returns the line that opens the first of them, or nil.
func (c *checker) nearestLine(path, key string) *line {
	if l := c.effectiveLine(path, key); l != nil {
		return l
	}
	if sections := c.file.sectionsAt(path); len(sections) > 0 {
		return sections[0].open
	}
	return nil
}

// effectiveLine returns the line that counts for a key in the sections with the path,
// nil if there is none.
func (c *checker) effectiveLine(path, key string) *line {
	return lastEffectiveLine(c.file.sectionsAt(path), key)
}

// lastEffectiveLine returns the line that counts for key, from the last of the sections
// that has one; nil if none has.
func lastEffectiveLine(sections []*Section, key string) *line {
	var found *line
	for _, s := range sections {
		if l := s.effectiveLine(key); l != nil {
			found = l
		}
	}
	return found
}

// Code names a kind of finding. Scripts rely on the codes, so codes may be added but never
// changed or removed. Each code and its meaning are in the file with the check that finds
// it.
type Code string

// CodeInfo is one row of CodeTable.
type CodeInfo struct {
	Code     Code
	Severity Severity // severity if corosync accepts the file; otherwise the finding is Bad
	Meaning  string
}

// CodeTable lists every Code.
func CodeTable() []CodeInfo { return slices.Clone(codeTable) }

var codeTable = slices.Concat(syntaxCodes, keyCodes, totemCodes, loggingCodes, startCodes, quorumCodes, nodeCodes, riskCodes, textCodes, pveCodes, causeCodes, findingCodes)

func (c Code) defaultSeverity() Severity {
	for _, info := range codeTable {
		if info.Code == c {
			return info.Severity
		}
	}
	return Bad
}
