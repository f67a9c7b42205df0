package problem

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/text"
)

// Severity says whether a Problem makes a command fail or is only a warning.
type Severity string

// The severities of a Problem.
const (
	Error   Severity = "error"
	Warning Severity = "warning"
)

// Problem is one thing that is wrong with a request, a node or a cluster.
//
// A problem of a plan is a refusal, unless AsHarm, AsUndone or AsNote gives it another class.
// Only Findings, which no plan takes, can hold a warning without a class.
type Problem struct {
	Code    Code
	Node    string
	Message string       // names the thing, and says what is wrong with it
	Remedy  howto.Remedy // says what to do

	// Harm and Kind are set if a plan with this problem needs the admin's consent.
	Harm Harm
	Kind HarmKind
	// IsUndone is set if the problem names a part of the job that the command leaves undone.
	IsUndone bool

	isWarning bool
}

// New returns a refusal with the message that format and args give.
func New(code Code, node string, remedy howto.Remedy, format string, args ...any) Problem {
	return Problem{Code: code, Node: node, Message: fmt.Sprintf(format, args...)}.With(remedy)
}

// Severity returns Error for a problem that makes a command fail, and Warning for all others.
func (p Problem) Severity() Severity {
	if p.isWarning {
		return Warning
	}
	return Error
}

// AsRefusal returns the problem as an error. A harm keeps the words that accept it.
func (p Problem) AsRefusal() Problem {
	p.isWarning = false
	return p
}

// Refusal returns one error with the message that format and args give.
func Refusal(code Code, node string, remedy howto.Remedy, format string, args ...any) Problems {
	return Problems{New(code, node, remedy, format, args...)}
}

// With returns the problem with another remedy.
func (p Problem) With(remedy howto.Remedy) Problem {
	p.SetRemedy(remedy)
	return p
}

// SetRemedy sets the remedy. Its commands that name no node are for the node of the problem.
func (p *Problem) SetRemedy(remedy howto.Remedy) { p.Remedy = remedy.For(p.Node) }

// WithCommands returns the problems with all commands in their remedies completed. complete may be nil.
func (ps Problems) WithCommands(complete howto.CompleteCommand) Problems {
	all := slices.Clone(ps)
	for i, p := range ps {
		all[i].SetRemedy(p.Remedy.For(p.Node).Completed(complete))
	}
	return all
}

// Lines returns the first line of the message, and the lines of a log or a diff that a node has added to it.
func (p Problem) Lines() (summary string, quoted []string) {
	lines := strings.Split(p.Message, "\n")
	return lines[0], lines[1:]
}

// Text returns the message, after the name of the node if there is one.
func (p Problem) Text() string {
	if p.Node == "" {
		return p.Message
	}
	return p.Node + ": " + p.Message
}

// String returns the problem on one line.
func (p Problem) String() string { return p.Text() + text.OrNothing("; ", p.Remedy.OneLine()) }

// Problems is an error that holds everything that was found wrong, in the order in
// which it was found.
type Problems []Problem

// Error returns one line for each problem.
func (ps Problems) Error() string {
	return strings.Join(lists.Map(ps, Problem.String), "\n")
}

// Errors returns the problems that are not warnings.
func (ps Problems) Errors() Problems {
	var out Problems
	for _, p := range ps {
		if !p.isWarning {
			out = append(out, p)
		}
	}
	return out
}

// Has reports whether one of the problems has a code of class c.
func (ps Problems) Has(c Class) bool {
	return slices.ContainsFunc(ps, func(p Problem) bool { return p.Code.Class() == c })
}

// Add appends an error with the message that format and args give.
func (ps *Problems) Add(code Code, node string, remedy howto.Remedy, format string, args ...any) {
	*ps = append(*ps, New(code, node, remedy, format, args...))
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
	return Problems{{Code: CodeFailed, Message: err.Error()}}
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
