// Package session has the means of one run of an operation: its connections to the nodes, the questions that it puts to
// corosync, and its reports to the admin. The executor and the workloads share them. A session decides nothing.
package session

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/operation/progress"
	"clusterctl/internal/howto"
)

// Options are the parts of an operation.Executor that a Session needs.
type Options struct {
	Connect     func(ctx context.Context, n node.PlanNode) (node.Node, error)
	IsMachineOf func(name string, f *node.Facts) bool // whether a machine is the node that the plan means by name
	Report      progress.Reporter
	Complete    howto.CompleteCommand
	User, Host  string
	Grace       time.Duration
}

// Session is one execution or rollback of an operation.
type Session struct {
	Entry node.Entry             // its Plan may also contain other people's changes
	Logs  map[string][]node.Note // the journals from before this run, without those that could not be read; nil in the first run

	options Options

	mu    sync.Mutex
	nodes map[string]node.Node // by name; nil if the connection was lost
	own   []node.Node          // the connections that the session opened itself, and must close
	moved sync.Map             // the names of the nodes that last answered at PlanNode.MovesTo

	awaited       atomic.Value // the last text that a long wait reported; several nodes may wait at once
	extraWait     atomic.Int64 // a time.Duration that is added to each wait: see Runtime.MoreTime
	knowsTimeouts atomic.Bool  // whether extraWait was read from a node
}

// New returns a session that begins with these connections. The caller closes it.
func New(e node.Entry, nodes map[string]node.Node, options Options) *Session {
	options.Report = progress.OrSilent(options.Report)
	s := &Session{Entry: e, options: options, nodes: map[string]node.Node{}}
	maps.Copy(s.nodes, nodes)
	return s
}

// IsReopened reports whether op undo or op resume runs, and not the command that began the operation.
func (s *Session) IsReopened() bool { return s.Logs != nil }

// Names returns the names of the plan's nodes, in the order of the plan.
func (s *Session) Names() []string { return s.Entry.Plan.NodeNames() }

// PlannedNode returns the node of the plan with this name; the zero value if there is none.
func (s *Session) PlannedNode(name string) node.PlanNode {
	for _, planned := range s.Entry.Plan.Nodes {
		if planned.Name == name {
			return planned
		}
	}
	return node.PlanNode{}
}

// Grace returns how long to wait for a node or a cluster manager that does not answer.
func (s *Session) Grace() time.Duration { return cmp.Or(s.options.Grace, 30*time.Second) }

// MoreTime returns how much longer than usual each wait for corosync may take.
func (s *Session) MoreTime() time.Duration { return time.Duration(s.extraWait.Load()) }

// NoteTimeouts raises MoreTime if a member runs with longer timeouts than those
// seen so far.
func (s *Session) NoteTimeouts(rt *node.Runtime) {
	needed := int64(rt.MoreTime())
	for current := s.extraWait.Load(); needed > current; current = s.extraWait.Load() {
		if s.extraWait.CompareAndSwap(current, needed) {
			break
		}
	}

	if rt.Err == nil {
		s.knowsTimeouts.Store(true)
	}
}

// PollPause is the usual pause between two questions to corosync.
const PollPause = 50 * time.Millisecond

// PauseAfter returns the pause after a question that was asked at this time. The
// pause lasts twice as long as the answer took, but at most a second. So corosync
// gets most of the processor time.
func PauseAfter(asked time.Time) time.Duration { return min(2*time.Since(asked), time.Second) }

// ActID returns the name of an undo act in the journal.
func ActID(step node.Step, i int) string { return fmt.Sprintf("%s/%d", step.ID, i) }
