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
	Remedy howto.Remedy
	Err    error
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
	e.Remedy = remedy.For(e.Node)
	return e
}

func (e *NodeError) problem() Problem {
	remedy := e.Remedy
	if remedy == howto.None && e.Code == CodeUnreachable {
		remedy = howto.Step("Check that the node is reachable over SSH")
	}
	return New(cmp.Or(e.Code, CodeFailed), e.Node, remedy, "%s", e.text())
}

// OfNode makes a Problem of the error with which a node failed.
func OfNode(node string, err error) Problem {
	ps := ProblemsOf(err)
	if len(ps) == 0 {
		return Problem{Code: CodeFailed, Node: node}
	}
	ps[0].Node = node
	return ps[0]
}
