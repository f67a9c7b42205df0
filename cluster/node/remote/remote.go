// Package remote runs scripts on nodes, and collects the answers of several nodes.
package remote

import (
	"context"
	"errors"
	"sync"

	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// ErrNotConnected is the error for a nil node.
var ErrNotConnected = errors.New("the node is not connected")

// Sections is the answer of a script, by the name of the section.
type Sections = map[string]node.Section

// Connected returns those of the names that have a node.
func Connected(names []string, nodes map[string]node.Node) []string {
	return lists.Filter(names, func(name string) bool { return nodes[name] != nil })
}

// Run runs a script and returns what it prints. It fails if the script does, or if n is nil.
func Run(ctx context.Context, n node.Node, c ssh.Command) ([]byte, error) {
	if n == nil {
		return nil, ErrNotConnected
	}
	return n.RunScript(ctx, c)
}

// Read runs a script and parses its answer. The error may quote a malformed answer, so use Run for one that has secrets.
func Read(ctx context.Context, n node.Node, c ssh.Command) (Sections, error) {
	out, err := Run(ctx, n, c)
	if err != nil {
		return nil, err
	}
	return node.ParseSections(out)
}

// Collect calls read for all nodes at once. It returns the answers of those that have succeeded, and the errors of
// the others in the order of the names.
func Collect[T any](names []string, read func(name string) (T, error)) (map[string]T, error) {
	var mu sync.Mutex
	answers := map[string]T{}
	err := node.Each(names, func(name string) error {
		answer, err := read(name)
		if err != nil {
			return err
		}

		mu.Lock()
		defer mu.Unlock()
		answers[name] = answer
		return nil
	})
	return answers, err
}

// CollectAll is Collect for answers that carry their own error.
func CollectAll[T any](names []string, read func(name string) T) map[string]T {
	answers, _ := Collect(names, func(name string) (T, error) { return read(name), nil })
	return answers
}
