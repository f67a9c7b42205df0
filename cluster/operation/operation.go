package operation

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation/watch"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// State is the state of an operation, over all nodes.
type State string

// The states of an operation that is in a journal.
const (
	StateRunning     State = "running"     // a clusterctl that works on it holds the lock of a node now
	StateBegun       State = "begun"       // interrupted before anything was changed
	StateInterrupted State = "interrupted" // stopped midway
	StateUndoing     State = "undoing"     // stopped during its rollback
	StateDone        State = "done"        // done, only the journal is still open
	StateRefused     State = "refused"     // it can be neither resumed nor undone: Operation.Check returns the reason
)

// Operation combines what the journals of all nodes say about one operation.
type Operation struct {
	ID      string
	State   State
	Step    string   // ID of the last step that a node began
	Nodes   []string // the nodes that take part
	Remedy  howto.Remedy
	Command string
	Trials  map[string]string // by node: what has become of the new network that it has tried

	entry   node.Entry
	logs    map[string][]node.Note
	refused error
	next    howto.Command  // the one command that ends the operation, unless there is a choice
	missing []string       // nodes that answer, and do not have the operation in their journals
	damaged []string       // nodes whose entry cannot be read, except for its log
	members *node.Identity // the cluster of the nodes that have the operation in their journals; nil: not known
	found   watch.FoundState
	strays  strays
}

// Operations combines the journals of the nodes into operations, oldest first.
func Operations(facts []*node.Facts) []*Operation {
	node.EndedOperations(facts)

	byID := map[string][]nodeEntry{}
	running := map[string]bool{}
	for _, f := range facts {
		for _, e := range f.Ops {
			byID[e.ID] = append(byID[e.ID], nodeEntry{f.Node, e})

			holdsLock := f.Holder != nil && e.Plan != nil && f.Holder.Command == e.Plan.Command
			if holdsLock {
				running[e.ID] = true
			}
		}
	}

	var ops []*Operation
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		o := operationOf(id, byID[id], running[id])
		if o == nil {
			continue
		}

		o.found, o.strays = watch.FoundStateOf(facts), findStrays(o.entry.Plan, facts)
		if o.State == StateInterrupted && o.CheckResume() != nil {
			o.setNextCommand("The operation cannot be resumed. Roll it back", howto.Tool("op", "undo", id))
		}
		ops = append(ops, o)
	}
	return ops
}

// operationOf combines the entries of some nodes into their operation. It returns
// nil if the operation did nothing and no node's entry can be read.
func operationOf(id string, entries []nodeEntry, running bool) *Operation {
	o := &Operation{ID: id, Trials: map[string]string{}, logs: map[string][]node.Note{}}
	touched := false
	for _, e := range entries {
		o.logs[e.node] = e.Log
		if e.Trial != "" {
			o.Trials[e.node] = e.Trial
		}
		touched = touched || e.Touched()
		if e.Plan == nil {
			o.damaged = append(o.damaged, e.node)
		}
	}

	entry, refused := agreedEntry(entries)
	o.entry = entry
	if refused != nil {
		isUnreadable := entry.Plan == nil && entry.Schema == 0
		if isUnreadable && !touched {
			return nil
		}
		o.markRefused(*refused, entries)
		return o
	}

	o.Command = entry.Plan.Command
	o.Nodes = entry.Plan.NodeNames()
	o.State, o.Step = o.judgeState(running)

	switch o.State {
	case StateRunning:
		o.Remedy = howto.Step("Wait for the operation to finish")
	case StateUndoing:
		o.setNextCommand("Finish the rollback", howto.Tool("op", "undo", id))
	case StateBegun:
		o.setNextCommand("Cancel the operation", howto.Tool("op", "undo", id))
	case StateDone:
		o.setNextCommand("Mark the operation as finished on all nodes", howto.Tool("op", "resume", id))
	default:
		o.Remedy = resumeOrUndo(howto.Tool("op", "resume", id), howto.Tool("op", "undo", id))
	}
	return o
}

// setNextCommand sets a remedy that consists of one command.
func (o *Operation) setNextCommand(sentence string, command howto.Command) {
	o.Remedy = howto.Step(sentence, command)
	o.next = command
}

func resumeOrUndo(resume, undo howto.Command) howto.Remedy {
	return howto.Join(howto.Step("Resume the operation", resume), howto.Or("Alternatively, roll it back", undo))
}

// CompleteCommands completes the commands in the remedy.
func (o *Operation) CompleteCommands(complete howto.CompleteCommand) {
	o.Remedy = o.Remedy.Completed(complete)
	o.next = o.next.Completed(complete)
}

// markRefused marks the operation as refused. It removes the steps from the plan, so that nobody can
// run them.
func (o *Operation) markRefused(p problem.Problem, entries []nodeEntry) {
	o.State = StateRefused
	o.refused = problem.Problems{p}
	o.Remedy = p.Remedy

	plan := &node.Plan{}
	if o.entry.Plan != nil {
		plan.Command = o.entry.Plan.Command
		plan.Cluster = o.entry.Plan.Cluster
	}
	o.entry.Plan = plan
	o.Command = cmp.Or(plan.Command, "(unreadable journal)")

	for _, e := range entries {
		o.Nodes = append(o.Nodes, e.node)
	}
}

// Check returns the reason why the operation can be neither resumed nor undone, or
// nil if it can.
func (o *Operation) Check() error { return o.refused }

// judgeState returns the state of the operation, and the ID of the last step that was begun.
func (o *Operation) judgeState(running bool) (State, string) {
	state := StateBegun
	for _, log := range o.logs {
		for _, n := range log {
			switch {
			case n.IsUndoing(): // outranks a Done note on a node that was offline during the rollback
				state = StateUndoing
			case n.Phase == node.Done && state != StateUndoing:
				state = StateDone
			case state == StateBegun:
				state = StateInterrupted
			}
		}
	}
	step := ""
	if reached := o.lastBegun(); reached >= 0 {
		step = o.entry.Plan.Steps[reached].ID
	}
	if running {
		state = StateRunning
	}
	return state, step
}

// stepIndex returns the index in the plan of the step that a note names, or -1 if
// there is none. A rollback notes each act separately, as STEP/N.
func (o *Operation) stepIndex(step string) int {
	step, _, _ = strings.Cut(step, "/")
	return slices.IndexFunc(o.entry.Plan.Steps, func(s node.Step) bool { return s.ID == step })
}

// lastBegun returns the index of the last step that any node began, or -1 if there
// is none.
func (o *Operation) lastBegun() int {
	last := -1
	for _, log := range o.logs {
		for _, n := range log {
			last = max(last, o.stepIndex(n.Step))
		}
	}
	return last
}

// lastMaybeBegun returns the index of the last step that any node may have begun,
// or -1. Nodes whose journal was not read may be ahead of the others. They may
// already run files that the others have not begun to put in place. But a step
// begins only when all its nodes have done the step before. So the search ends at a
// step that a node has not done.
//
// If a node has begun to roll back, lastMaybeBegun returns lastBegun: the run that
// rolled back knew how far the operation had come.
func (o *Operation) lastMaybeBegun() int {
	last := o.lastBegun()
	if last < 0 || len(o.logs) == len(o.entry.Plan.Nodes) {
		return last
	}

	for ; last+1 < len(o.entry.Plan.Steps); last++ {
		step := o.entry.Plan.Steps[last]
		for name, log := range o.logs {
			mustDoStep := !step.Do.One && slices.Contains(step.Do.Nodes, name)
			holdsBackNextStep := mustDoStep && !o.hasDone(name, step)
			if holdsBackNextStep || slices.ContainsFunc(log, node.Note.IsUndoing) {
				return last
			}
		}
	}
	return last
}

// hasUnrecordedCommitPoint reports whether the operation has passed a commit point that the journals
// do not show, assuming that the step with index last was begun.
func (o *Operation) hasUnrecordedCommitPoint(last int) bool {
	known, _ := o.entry.Plan.FirstToUndo(o.lastBegun())
	first, commitPoint := o.entry.Plan.FirstToUndo(last)
	return first > known && commitPoint != ""
}

// firstOpen returns the index of the step with which a resume begins. Usually that is the first step
// that some node has not finished, or whose effect may not have been verified.
func (o *Operation) firstOpen() int {
	if drain := o.interrupted().CanceledDrain(); drain >= 0 {
		return drain
	}

	last := o.lastBegun()
	for i, step := range o.entry.Plan.Steps {
		if i == last {
			return o.firstToRepeat(last)
		}

		mayHaveBeenSkipped := step.Do.Soft && i < last // the operation continues if such a step fails
		if !mayHaveBeenSkipped && !o.isComplete(step) {
			return i
		}
	}
	return len(o.entry.Plan.Steps)
}

// firstToRepeat returns where a resume begins if all steps before the one with index last are
// complete. That step is always repeated, because its effect may not have been verified.
func (o *Operation) firstToRepeat(last int) int {
	act := o.entry.Plan.Steps[last].Do
	switch {
	case last > 0 && act.HasOp(op.KindKeepNetwork):
		return last - 1 - o.interrupted().CountStaleGuards() // the node may be back on its old network, so the trial is repeated
	case last > 0 && op.Means(op.ReliesOnLastStep, act.Ops...):
		return last - 1 // its answer may be days old
	}
	return last - o.interrupted().CountStaleGuards()
}

// isComplete reports whether all nodes that had to run a step have done so.
func (o *Operation) isComplete(step node.Step) bool {
	done := lists.Filter(step.Do.Nodes, func(name string) bool { return o.hasDone(name, step) })
	if step.Do.One {
		return len(done) > 0
	}
	return len(done) == len(step.Do.Nodes)
}

// CommitPoint returns the commit point at which Undo would stop, or "". See Step.CommitPoint.
func (o *Operation) CommitPoint() string {
	_, commitPoint := o.entry.Plan.FirstToUndo(o.lastBegun())
	return cmp.Or(commitPoint, commitPointOfPaused(o.entry.Plan, o.lastBegun()))
}

// Plan returns the plan of the operation.
func (o *Operation) Plan() *node.Plan { return o.entry.Plan }

// Left returns a plan for --dry-run with the steps that remain to be done or, with
// undo, to be rolled back.
func (o *Operation) Left(undo bool) *node.Plan {
	whole := o.entry.Plan
	p := *whole
	p.Steps = nil
	p.Diff = ""
	p.Notes = nil

	if undo {
		if o.CommitPoint() == "" {
			p.Quorum.After = p.Quorum.Before
		}
		usual := stepsToUndo(whole, o.lastMaybeBegun())
		steps := o.strays.withStopFirst(usual)
		if len(steps) > len(usual) {
			p.Accepted = slices.Concat(p.Accepted, o.strays.acceptedWords())
		}
		for _, s := range steps {
			p.Steps = append(p.Steps, wordedAsUndo(whole, s, ""))
		}
		return &p
	}

	open := whole.Steps[min(o.firstOpen(), len(whole.Steps)):]
	skips := o.interrupted().SkipsStep
	p.Steps = lists.Filter(open, func(s node.Step) bool { return !skips(s) })
	if isDrill(&p) {
		p.Steps = []node.Step{unblockStep(&p)}
	}

	// Whoever resumes the operation may not have seen that it risks a split brain, or how to start the resources and
	// guests of a restored cluster.
	p.Notes = lists.Filter(whole.Notes, func(n problem.Problem) bool {
		return n.Code == problem.CodeSecondQuorum && len(p.Steps) > 0 || n.Code == problem.CodeAfterRestore
	})
	return &p
}

// Logs returns the journal notes of each node, by the name of the node.
func (o *Operation) Logs() map[string][]node.Note { return o.logs }

// MarshalJSON returns the form that `op list -o json` prints. If only one command can end the operation, its
// remedy is that bare command, because scripts run it.
func (o *Operation) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		ID      string       `json:"id"`
		Cluster string       `json:"cluster"`
		Command string       `json:"command"`
		User    string       `json:"user"`
		Host    string       `json:"host"`
		Started time.Time    `json:"started"`
		State   State        `json:"state"`
		Step    string       `json:"step"`
		Nodes   []string     `json:"nodes"`
		Remedy  string       `json:"remedy"`
		Steps   howto.Remedy `json:"steps"`

		Trials map[string]string `json:"networks,omitempty"`
	}{o.ID, o.entry.Plan.Cluster, o.Command, o.entry.User, o.entry.Host, o.entry.Started,
		o.State, o.Step, o.Nodes, cmp.Or(o.next.String(), o.Remedy.String()), o.Remedy, o.Trials})
}

// By returns the user who ran the operation, the machine it was run from, and when
// it began.
func (o *Operation) By() (user, host string, started time.Time) {
	return o.entry.User, o.entry.Host, o.entry.Started
}

// RemedyToEnd returns a remedy for an operation that was interrupted on a node.
func RemedyToEnd(node, id string) howto.Remedy {
	return resumeOrUndo(howto.Tool("-H", node, "op", "resume", id), howto.Tool("-H", node, "op", "undo", id))
}

// IsMachineOf reports whether a machine is the one that the operation means by a
// node's name. The files of a node may have changed since, if the operation was not
// begun there. Then it is enough that the machine is that node in the cluster of
// the nodes that have the operation in their journals.
func (o *Operation) IsMachineOf(name string, f *node.Facts) bool {
	if o.entry.IsMachineOf(name, f) {
		return true
	}
	if o.members == nil || !slices.Contains(o.entry.Plan.NodeNames(), name) {
		return false
	}
	n := o.members.NodeOf(f)
	return n != nil && n.Label() == name
}

// WithMembers sets the members of each operation: the cluster of the nodes that
// have the operation in their journals. It returns ops.
func WithMembers(ops []*Operation, facts []*node.Facts) []*Operation {
	for _, o := range ops {
		var holders []*node.Facts
		for _, f := range facts {
			if slices.ContainsFunc(f.Ops, func(e node.Entry) bool { return e.ID == o.ID }) {
				holders = append(holders, f)
			}
		}
		if conf := node.ChooseReference(holders); conf != nil {
			id := node.NewIdentity(conf, holders)
			o.members = &id
		}
	}
	return ops
}

func (o *Operation) hasDone(name string, step node.Step) bool {
	return slices.Contains(o.logs[name], node.Note{Phase: node.Did, Step: step.ID})
}

// interrupted returns the operation as the workloads see it.
func (o *Operation) interrupted() watch.Interrupted {
	return watch.Interrupted{Plan: o.entry.Plan, Logs: o.logs, Last: o.lastBegun(), Found: o.found}
}
