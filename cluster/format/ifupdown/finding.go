package ifupdown

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Severity is how bad a Finding is.
type Severity string

// The severities. Bad: the setup cannot work as the file says.
// Warning: it works, but there may be trouble later.
const (
	Bad     Severity = "error"
	Warning Severity = "warning"
)

// Finding is something in a file that a program refuses, or that causes trouble.
type Finding struct {
	Code      Code
	Severity  Severity
	Line      int    // starting at 1; 0 if the finding is about the whole file
	Col       int    // in bytes, starting at 1; 0 if Line is 0
	Message   string // what is wrong, on one line
	Remedy    string // what to do, on one line
	RefusedBy []Program
	// Interface is the interface that has the fault; "" if there is none. Subject tells apart its
	// faults of one code: it is an option, a port or another interface. Neither depends on
	// addresses or line numbers, so with Code they identify a fault before and after an edit.
	Interface string
	Subject   string
}

// Target says which programs read the file.
type Target struct {
	// Programs are those that read the file on the machine. The first one configures the
	// interfaces. Without any, it may be each of them: then a finding is an error only if
	// neither ifupdown nor ifupdown2 can work with the file.
	Programs []Program
}

// has reports whether it is known that the program reads the file.
func (t Target) has(p Program) bool { return slices.Contains(t.Programs, p) }

// isPlainFile reports whether it is unknown which programs read the file.
func (t Target) isPlainFile() bool { return len(t.Programs) == 0 }

// candidates returns the programs that may read the file. The first one is the most likely to configure the interfaces.
func (t Target) candidates() []Program {
	if t.isPlainFile() {
		return []Program{Ifupdown2, Ifupdown, ProxmoxVE}
	}
	return t.Programs
}

// checker gathers findings. The checks are its methods, and each file has those of one
// subject.
type checker struct {
	file      *File
	target    Target
	outline   *outline
	setups    []*setup // of the programs in the target
	*setup             // of the program that configures the interfaces
	findings  []Finding
	proposals []proposal
}

// textChecks are the subjects of Check that look at all programs.
var textChecks = []func(*checker){
	(*checker).checkRefused, (*checker).checkLoose, (*checker).checkDifferences, (*checker).checkUnreadPorts,
	(*checker).checkTemplates, (*checker).checkEmpty, (*checker).checkAutoLines,
	(*checker).checkValues, (*checker).checkSpelling, (*checker).checkStatic, (*checker).checkPortKeywords,
	(*checker).checkSources, (*checker).checkPortPatterns,
}

// setupChecks are the subjects of Check that look at what one program sets up.
var setupChecks = []func(*checker){
	(*checker).checkAddresses, (*checker).checkHostParts, (*checker).checkGateways,
	(*checker).checkPorts, (*checker).checkBoot, (*checker).checkNames, (*checker).checkBonds, (*checker).checkBridges,
	(*checker).checkVLANs, (*checker).checkBridgeVLANs, (*checker).checkMTU, (*checker).checkBondMTU,
	(*checker).checkCommands, (*checker).checkForwarding,
}

// mostFindings is how many findings Check returns. Nobody reads more, and a file can have
// one in every line.
const mostFindings = 1000

// Check returns one finding for each fault in the file, in the order of the lines. Of a great
// many findings it returns the first, and errors before warnings.
func (f *File) Check(t Target) []Finding {
	c := f.runChecks(t)
	c.tryProposals()
	byLine := func(a, b Finding) int { return cmp.Compare(a.Line, b.Line) }
	if len(c.findings) > mostFindings {
		slices.SortStableFunc(c.findings, func(a, b Finding) int {
			return cmp.Or(cmp.Compare(a.Severity, b.Severity), byLine(a, b)) // "error" sorts before "warning"
		})
		c.findings = c.findings[:mostFindings]
	}
	slices.SortStableFunc(c.findings, byLine)
	return c.findings
}

func (f *File) runChecks(t Target) *checker {
	c := &checker{file: f, target: t}
	if c.checkEncoding() {
		return c
	}
	c.readSetups()
	c.run(textChecks)
	first := len(c.findings)
	c.run(setupChecks)
	if t.isPlainFile() {
		c.keepSharedErrors(c.findings[first:])
	}
	return c
}

func (c *checker) run(checks []func(*checker)) {
	for _, check := range checks {
		check(c)
	}
}

// readSetups reads the file as each program does. A plain file is meant for the program that
// refuses the fewest of its lines.
func (c *checker) readSetups() {
	c.outline = newOutline(c.file, c.target)
	for _, p := range c.target.candidates() {
		c.setups = append(c.setups, c.outline.readSetup(p))
	}
	c.setup = c.setups[0]
	if c.target.isPlainFile() && len(c.outline.refusedByIfupdown) < len(c.refusals) {
		c.setup = c.setups[1]
	}
}

// setupOf returns the setup of a program; nil if the target does not have it.
func (c *checker) setupOf(p Program) *setup {
	if k := slices.IndexFunc(c.setups, func(s *setup) bool { return s.Program == p }); k >= 0 {
		return c.setups[k]
	}
	return nil
}

// keepSharedErrors turns errors of ifupdown2 into warnings if ifupdown does not have them.
func (c *checker) keepSharedErrors(found []Finding) {
	other := &checker{file: c.file, outline: c.outline, setup: c.setupOf(Ifupdown)}
	if other.setup == c.setup || len(other.refusals) > 0 {
		return
	}
	other.run(setupChecks)
	type fault struct {
		code Code
		name string
	}
	isError := map[fault]bool{}
	for _, f := range other.findings {
		if f.Severity == Bad {
			isError[fault{f.Code, f.Interface}] = true
		}
	}
	for k, f := range found {
		if f.Severity == Bad && !isError[fault{f.Code, f.Interface}] {
			found[k].Severity = Warning
			found[k].Message = fmt.Sprintf("%s (this is only an error with ifupdown2, not with ifupdown)", f.Message)
		}
	}
}

// report adds a finding about a line; 0 is the whole file. Long arguments are cut.
func (c *checker) report(code Code, line int, remedy, format string, args ...any) *Finding {
	for k, arg := range args {
		if text, ok := arg.(string); ok {
			args[k] = shorten(text)
		}
	}
	f := Finding{Code: code, Severity: code.severity(), Line: line, Message: fmt.Sprintf(format, args...), Remedy: remedy}
	if line > 0 {
		text := c.file.lines[line-1].text
		text = text[:min(len(text), longestText)]
		f.Col = len(text) - len(strings.TrimLeft(text, blanks)) + 1
	}
	c.findings = append(c.findings, f)
	return &c.findings[len(c.findings)-1]
}

// about sets the interface and the subject of a finding.
func (f *Finding) about(name, subject string) *Finding {
	f.Interface, f.Subject = shorten(name), shorten(subject)
	return f
}

// errorIf makes the finding an error if the setup cannot work, and else a warning.
func (f *Finding) errorIf(cannotWork bool) {
	f.Severity = Warning
	if cannotWork {
		f.Severity = Bad
	}
}

// longestText is how many bytes of a name or a value a finding shows.
const longestText = 200

// shorten cuts long text. A long name would else be copied into each of many findings.
func shorten(text string) string {
	if len(text) > longestText {
		return strings.ToValidUTF8(text[:longestText], "") + "..."
	}
	return text
}

// quote returns text from the file in quotes. Long text is cut.
func quote(text string) string {
	const most = 60
	if len(text) > most {
		text = text[:most] + "..."
	}
	return strconv.Quote(text)
}

// Code names a kind of finding. Scripts rely on the codes, so codes may be added but never
// changed or removed.
type Code string

// CodeInfo is one row of CodeTable.
type CodeInfo struct {
	Code     Code
	Severity Severity
	Meaning  string
}

// CodeTable lists every Code.
func CodeTable() []CodeInfo { return slices.Clone(codeTable) }

var codeTable = slices.Concat(readingCodes, optionCodes, addressCodes, portCodes, routeCodes, machineCodes)

// Codes of what only the machine shows. Package cluster finds these. Check reports
// CodePortMissing only for a pattern that is read as a name.
const (
	CodeUnsupported Code = "unsupported"
	CodePending     Code = "pending"
	CodePortMissing Code = "port-missing"
	CodeNotActive   Code = "not-active"
)

var machineCodes = []CodeInfo{
	{CodeUnsupported, Bad, "the node's network is managed by an unsupported program"},
	{CodePending, Warning, "changes made in the Proxmox VE GUI have not been applied yet"},
	{CodePortMissing, Bad, "a bridge or bond port does not exist"},
	{CodeNotActive, Warning, "an address is configured in the file but is not active on the interface"},
}

func (c Code) severity() Severity {
	return codeTable[slices.IndexFunc(codeTable, func(i CodeInfo) bool { return i.Code == c })].Severity
}
