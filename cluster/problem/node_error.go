package problem

import (
	"cmp"
	"strings"

	"clusterctl/internal/howto"
)

// NodeError is an error on one node.
type NodeError struct {
	Node   string
	Code   Code // "": CodeFailed
	Step   string
	Remedy string
	Err    error

	steps howto.Remedy // Remedy as data
}

// Error starts with the node's name.
func (e *NodeError) Error() string { return e.Node + ": " + e.text() }

func (e *NodeError) Unwrap() error { return e.Err }

// text returns the error without the node's name, which the cause may begin with as
// well.
func (e *NodeError) text() string {
	text := strings.TrimPrefix(e.Err.Error(), e.Node+": ")
	if e.Step != "" {
		text = e.Step + ": " + text
	}
	return text
}

// With sets the remedy, and returns e.
func (e *NodeError) With(remedy howto.Remedy) *NodeError {
	e.steps = remedy.For(e.Node)
	e.Remedy = e.steps.String()
	return e
}

// HowTo returns the remedy as a value.
func (e *NodeError) HowTo() howto.Remedy { return stepsOf(e.steps, e.Remedy) }

// Advise sets a remedy that may contain the commands of ToolCommand.
func (e *NodeError) Advise(remedy string) *NodeError { return e.With(howto.Parse(remedy)) }

func (e *NodeError) problem() Problem {
	remedy := e.HowTo()
	if remedy == howto.None && e.Code == CodeUnreachable {
		remedy = howto.Step("Check that the node is reachable over SSH")
	}
	return NewWith(Error, cmp.Or(e.Code, CodeFailed), e.Node, remedy, "%s", e.text())
}
