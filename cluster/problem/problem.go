package problem

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"clusterctl/internal/howto"
)

// Severity says whether a Problem makes a command fail or is only a warning.
type Severity string

// The severities of a Problem.
const (
	Error   Severity = "error"
	Warning Severity = "warning"
)

// Problem is one thing that is wrong with a request, a node or a cluster. Message
// names the thing and says what is wrong with it. Remedy says what to do: each of its lines
// is a sentence, or, if it is indented, a command that belongs to the sentence before it.
type Problem struct {
	Severity Severity `json:"severity"`
	Code     Code     `json:"code"`
	Node     string   `json:"node"`
	Message  string   `json:"message"`
	Remedy   string   `json:"remedy"`

	// Steps is Remedy as data. Read it with HowTo and set it with SetHowTo, which keep the two in step.
	Steps howto.Remedy `json:"steps,omitzero"`
	// Harm is set if a plan with this problem needs the admin's consent.
	Harm Harm `json:"accept,omitempty"`
	// IsUndone is set if the problem names a part of the job that the command leaves undone.
	IsUndone bool `json:"undone,omitempty"`
}

// New makes a problem with the message that format and args give.
func New(severity Severity, code Code, node, remedy, format string, args ...any) Problem {
	return NewWith(severity, code, node, howto.Parse(remedy), format, args...)
}

// NewWith is New for a remedy that is a value.
func NewWith(severity Severity, code Code, node string, remedy howto.Remedy, format string, args ...any) Problem {
	return Problem{Severity: severity, Code: code, Node: node, Message: fmt.Sprintf(format, args...)}.With(remedy)
}

// With returns the problem with another remedy.
func (p Problem) With(remedy howto.Remedy) Problem {
	p.SetHowTo(remedy)
	return p
}

// SetHowTo sets Remedy and Steps.
func (p *Problem) SetHowTo(remedy howto.Remedy) {
	p.Steps = remedy.For(p.Node)
	p.Remedy = p.Steps.String()
}

// HowTo returns the remedy as a value.
func (p Problem) HowTo() howto.Remedy { return stepsOf(p.Steps, p.Remedy) }

// stepsOf returns steps, unless a user of this package or an old journal has set only the text.
func stepsOf(steps howto.Remedy, text string) howto.Remedy {
	if steps.String() == text {
		return steps
	}
	return howto.Parse(text)
}

// SetRemedy sets a remedy that may contain the commands of ToolCommand.
func (p *Problem) SetRemedy(text string) { p.SetHowTo(howto.Parse(text)) }

// Advice returns the remedy for use in another one that is a string.
func (p Problem) Advice() string { return p.HowTo().InText() }

// WithCommands returns the problems with all commands in their remedies completed.
func (ps Problems) WithCommands(complete CompleteCommand) Problems {
	all := slices.Clone(ps)
	for i, p := range ps {
		all[i].SetHowTo(p.HowTo().For(p.Node).Completed(complete))
	}
	return all
}

// String returns the problem on one line.
func (p Problem) String() string { return p.withRemedyLine(p.HowTo().OneLine()) }

// InText returns String for use in a remedy that is a string.
func (p Problem) InText() string { return p.withRemedyLine(p.HowTo().OneLineInText()) }

func (p Problem) withRemedyLine(remedy string) string {
	s := p.Message
	if p.Node != "" {
		s = p.Node + ": " + s
	}
	if remedy != "" {
		s += "; " + remedy
	}
	return s
}

// Problems is an error that holds everything that was found wrong, in the order in
// which it was found.
type Problems []Problem

// Error returns one line for each problem.
func (ps Problems) Error() string {
	lines := make([]string, len(ps))
	for i, p := range ps {
		lines[i] = p.String()
	}
	return strings.Join(lines, "\n")
}

// Errors returns the problems that are not warnings.
func (ps Problems) Errors() Problems {
	var out Problems
	for _, p := range ps {
		if p.Severity != Warning {
			out = append(out, p)
		}
	}
	return out
}

// Has reports whether one of the problems has a code of class c.
func (ps Problems) Has(c Class) bool {
	for _, p := range ps {
		if p.Code.Class() == c {
			return true
		}
	}
	return false
}

// Add appends an error with the message that format and args give.
func (ps *Problems) Add(code Code, node, remedy, format string, args ...any) {
	*ps = append(*ps, New(Error, code, node, remedy, format, args...))
}

// Warn appends a warning with the message that format and args give.
func (ps *Problems) Warn(code Code, node, remedy, format string, args ...any) {
	*ps = append(*ps, New(Warning, code, node, remedy, format, args...))
}

// AddWith is Add for a remedy that is a value.
func (ps *Problems) AddWith(code Code, node string, remedy howto.Remedy, format string, args ...any) {
	*ps = append(*ps, NewWith(Error, code, node, remedy, format, args...))
}

// WarnWith is Warn for a remedy that is a value.
func (ps *Problems) WarnWith(code Code, node string, remedy howto.Remedy, format string, args ...any) {
	*ps = append(*ps, NewWith(Warning, code, node, remedy, format, args...))
}

// Report appends a problem, as a warning if it does not stand in the way.
func (ps *Problems) Report(isWarning bool, p Problem) {
	if isWarning {
		p.Severity = Warning
	}
	*ps = append(*ps, p)
}

// Err returns the problems that are not warnings as an error, or nil if there are
// none.
func (ps Problems) Err() error {
	if e := ps.Errors(); len(e) > 0 {
		return e
	}
	return nil
}

// ProblemsOf returns a copy of the Problems in err, which the caller may change. An
// error that contains no Problems becomes a single one. So every error gives the
// caller something to list.
func ProblemsOf(err error) Problems {
	if err == nil {
		return nil
	}
	if several, ok := errors.AsType[interface {
		error
		Problems() Problems
	}](err); ok && !isErrorList(err) {
		return several.Problems()
	}
	if me, ok := errors.AsType[interface {
		error
		WrappedErrors() []error
	}](err); ok {
		var out Problems
		for _, e := range me.WrappedErrors() {
			out = append(out, ProblemsOf(e)...)
		}
		return out
	}
	if ps, ok := errors.AsType[Problems](err); ok {
		return slices.Clone(ps)
	}
	if ne, ok := errors.AsType[*NodeError](err); ok {
		return Problems{ne.problem()}
	}
	return Problems{{Severity: Error, Code: CodeFailed, Message: err.Error()}}
}

// isErrorList reports whether err itself is a list of errors, not whether it wraps one.
func isErrorList(err any) bool {
	_, is := err.(interface{ WrappedErrors() []error })
	return is
}

// HasCode tells whether there is a problem with that code about that node.
func (ps Problems) HasCode(code Code, node string) bool {
	return slices.ContainsFunc(ps, func(p Problem) bool { return p.Code == code && p.Node == node })
}

// Mentions reports whether there is an error about each of the nodes.
func (ps Problems) Mentions(nodes ...string) bool {
	for _, n := range nodes {
		if !slices.ContainsFunc(ps.Errors(), func(p Problem) bool { return p.Node == n }) {
			return false
		}
	}
	return true
}
