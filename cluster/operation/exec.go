package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/op"
)

// Executor carries plans out, and rolls them back if a step fails.
type Executor struct {
	// Connect connects to a node again after its connection was lost.
	Connect func(ctx context.Context, n node.PlanNode) (node.Node, error)
	// Report receives progress and warnings. If it is nil, nothing is reported.
	Report Reporter
	// Complete completes the commands in warnings. It may be nil.
	Complete problem.CompleteCommand
	// User and Host are the person and the machine that run clusterctl. The lock
	// and the journal name them.
	User, Host string
	// Grace is how long a rollback waits for a lost node, and at its end for members, links
	// and quorum to return. The start of Pacemaker waits as long for its node to join. 0 means 30 s.
	Grace time.Duration
	// Patience is how long Resume and Undo wait for locks that the interrupted run
	// still holds. 0 means 45 s, which is longer than a shell waits for its client.
	Patience time.Duration
	// Hook runs the admin's own check for a node, at the moment that Step.Hook names. It may be nil.
	Hook func(ctx context.Context, moment, node string) error
	// Recheck judges the cluster again for a step with Asks or Compares, or one that migrates guests back. An error
	// fails the step, and warnings only delay it. It may be nil.
	Recheck func(ctx context.Context, p *node.Plan, s node.Step, nodes map[string]node.Node) error
	// Overwrite lets Resume and Undo overwrite the changes of other people that they cannot keep. The nodes keep copies.
	Overwrite bool
}

// Reporter receives the progress of an operation.
type Reporter interface {
	// Start reports that something begins. The function that it returns reports the
	// end.
	Start(what string) (end func(error))
	// Warn reports something that the admin should read.
	Warn(text string)
}

// undoTimeout is the limit for a whole rollback, without its slow acts: see undoLimit.
const undoTimeout = 5 * time.Minute

var (
	stepTimeout    = op.TimeLimit() // of a step that has no slow operation
	restartTimeout = op.TimeLimit(op.RestartAfter("", "corosync"))
)

// moreTime returns how much longer than usual each wait for corosync may take.
func (r *run) moreTime() time.Duration { return time.Duration(r.extraWait.Load()) }

// noteTimeouts raises moreTime if a member runs with longer timeouts than those
// seen so far.
func (r *run) noteTimeouts(rt *node.Runtime) {
	for was, is := r.extraWait.Load(), int64(rt.MoreTime()); is > was && !r.extraWait.CompareAndSwap(was, is); {
		was = r.extraWait.Load()
	}
	if rt.Err == nil {
		r.knowsTimeouts.Store(true)
	}
}

// undoLimit returns how long the rollback of steps may take. extraWait is how much
// longer than usual each wait for corosync may take.
func undoLimit(steps []node.Step, extraWait time.Duration) time.Duration {
	limit := undoTimeout
	for _, s := range steps {
		for _, act := range s.Undo {
			limit += extraWait
			if l := op.TimeLimit(act.Ops...); l > stepTimeout {
				limit += l
			}
			if actHas(act, op.StartsPacemaker|op.RestartsUnit) { // the node must join first
				limit += stepTimeout
			}
			if len(act.Carry) > 0 { // corosync may have to be restarted
				limit += restartTimeout
			}
		}
	}
	return limit
}

// run is one operation that is being carried out or rolled back.
type run struct {
	*Executor
	entry node.Entry
	mu    sync.Mutex
	nodes map[string]node.Node   // by name; nil: the connection was lost
	own   []node.Node            // connections that the run made itself, and must close
	logs  map[string][]node.Note // the journals of an interrupted run, by node; without the nodes whose journal was not read
	ended map[string]node.Phase  // other operations that are done, although some journals do not say so
	op    *Operation             // the operation that was interrupted; nil: this run began it

	askedAbout []string // the nodes of the turn for which this run has called Recheck

	planned *node.Plan // as the journal has it; entry.Plan may have other people's changes too

	hasJustFailed bool // the nodes have answered a step with a failure, and no earlier run has sent it

	services    *serviceWatch
	recovery    *recovery // nil until a step fails, or Undo begins
	migratedAt  time.Time // when guests outside HA last began to move, or else when the run began
	keptAway    []string  // the running guests that were not migrated back, because their own nodes cannot take them
	repeatsUpTo int       // if the run repeats a drain or a wait: the index of the last step that an earlier run began

	awaited       atomic.Value // the string that a wait for pacemaker has reported last; several nodes may wait at once
	fenced        sync.Map     // has the names of the nodes that pacemaker has fenced during this run
	moved         sync.Map     // has the names of the nodes that have last answered at PlanNode.MovesTo
	extraWait     atomic.Int64 // how much longer than usual each wait may take, as a time.Duration: see Runtime.MoreTime
	knowsTimeouts atomic.Bool  // whether extraWait comes from a node
}

// Run carries plan out on nodes, which must contain every node of the plan. If it
// returns nil, every step was carried out and verified.
//
// With *UndoneError, the operation failed and was rolled back, and the nodes were seen to be
// as before. With *UnfinishedOpError, it could not be rolled back everywhere, or the
// cluster is not as it was in spite of the rollback. With any other error
// nothing was changed, unless the error says that another clusterctl has ended the
// operation.
func (x *Executor) Run(ctx context.Context, plan *node.Plan, nodes map[string]node.Node) error {
	started := time.Now().UTC().Truncate(time.Second)
	entry := node.Entry{Schema: op.JournalSchema, ID: newID(started), User: x.User, Host: x.Host, Started: started, Plan: plan}
	r := x.newRun(entry, nodes)
	defer r.close()
	if err := r.lock(ctx); err != nil {
		return err
	}
	if err := r.lookAgain(ctx); err != nil {
		return err
	}
	if err := r.getCertificates(ctx); err != nil {
		return err
	}
	if err := r.begin(ctx); err != nil {
		r.retireEntries(ctx)
		return err
	}
	return r.runSteps(ctx, 0, nil)
}

// reopen takes the locks of the nodes for an interrupted operation, and reads their journals
// again. The caller closes the run.
func (x *Executor) reopen(ctx context.Context, o *Operation, nodes map[string]node.Node) (*run, *Operation, error) {
	if err := o.Check(); err != nil {
		return nil, nil, err
	}
	r := x.newRun(o.entry, nodes)
	r.op = o
	o, err := r.readAgain(ctx, o)
	if err != nil {
		r.close()
		return nil, nil, err
	}
	// The caller had only the open entries. A closed one may show a commit point, which Stood must name.
	maps.Copy(r.op.logs, o.logs)
	return r, o, nil
}

// Resume continues an interrupted operation. It first takes the locks of the nodes,
// and then decides by what their journals say. It can be repeated.
func (x *Executor) Resume(ctx context.Context, o *Operation, nodes map[string]node.Node) error {
	r, o, err := x.reopen(ctx, o, nodes)
	if err != nil {
		return err
	}
	defer r.close()
	switch o.State {
	case StateDone:
		return r.endJournal(ctx, node.Done, nil)
	case StateUndoing:
		return problem.Problems{problem.New(problem.Error, problem.CodeUnfinished, "", problem.ToolCommand("op", "undo", o.ID),
			"operation %s was being undone; it can no longer continue", o.ID)}
	}
	for _, name := range r.names() {
		if _, read := r.logs[name]; !read {
			return (&problem.NodeError{Node: name, Code: problem.CodeUnreachable, Err: errors.New("its journal cannot be read")}).
				Advise(adviceIfHolder(r.entry.Plan, o.lastMaybeBegun(), name, "resume", "bring it back, or: "+problem.ToolCommand("op", "undo", o.ID)))
		}
	}
	if len(o.missing) > 0 { // one node alone must not decide what is done on the others
		slices.Sort(o.missing)
		return problem.Problems{problem.New(problem.Error, problem.CodeJournal, "",
			problem.ToolCommand("op", "undo", o.ID)+", then run the command again",
			"operation %s is not in the journal of %s: it stopped before it began there, or that journal was lost",
			o.ID, problem.AndList(o.missing))}
	}
	if isDrill(r.entry.Plan) {
		return r.endDrill(ctx)
	}
	if o.found, err = r.readFoundState(ctx); err != nil {
		return err
	}
	if err := cmp.Or(o.CheckResume(), r.checkNotBegunNodes(ctx)); err != nil {
		return err
	}
	if err := r.loadBlobs(ctx); err != nil {
		return err
	}
	if err := r.begin(ctx); err != nil { // on the nodes where it has not begun
		return err
	}
	if err := r.resumeWithForeignChanges(ctx, o.firstOpen(), o.lastBegun()); err != nil {
		return err
	}
	if o.givenBack() >= 0 || o.countStaleGuards() > 0 {
		r.repeatsUpTo = o.lastBegun()
	}
	r.renewSpareVote(ctx, o.lastBegun())
	return r.runSteps(ctx, o.firstOpen(), o.skipsStep)
}

// Undo rolls back an interrupted operation. It first takes the locks of the nodes,
// and then decides by what their journals say. It can be repeated.
//
// Problems with CodeFinished mean that the operation was already complete. Undo has
// then only closed its journal. With *UnfinishedOpError, the cluster is not as it was.
func (x *Executor) Undo(ctx context.Context, o *Operation, nodes map[string]node.Node) error {
	r, o, err := x.reopen(ctx, o, nodes)
	if err != nil {
		return err
	}
	defer r.close()
	if o.State == StateDone {
		if err := r.endJournal(ctx, node.Done, nil); err != nil {
			return err
		}
		return problem.Problems{problem.New(problem.Error, problem.CodeFinished, "", "",
			"operation %s had been carried out in full; only its journal was still open, and is closed now", o.ID)}
	}
	r.recovery = r.newRecovery(ctx)
	begun := r.planned.Steps[:o.lastBegun()+1]
	r.services.hasMoved = slices.ContainsFunc(begun, movesServices) || slices.ContainsFunc(begun, admitsWork)
	owed := o.owedNodes()
	if owed != nil && len(owed) == 0 { // only its journal is still open
		if err := r.newUndoing(o.lastBegun(), owed).finish(ctx); err != nil {
			return r.failedUndoError(ctx, err, o.Stood())
		}
		return nil
	}
	if err := r.loadBlobs(ctx); err != nil {
		return err
	}
	last := o.lastMaybeBegun()
	_, stood := o.entry.Plan.FirstToUndo(last)
	if o.commitsBy(last) { // only a node whose journal was not read can have passed the commit point
		return r.failedUndoError(ctx, &problem.NodeError{Node: r.unreadNodes()[0], Code: problem.CodeUnreachable,
			Err:    fmt.Errorf("its journal is needed to know whether this step was committed: %s", stood),
			Remedy: "bring it back, and undo again"}, "")
	}
	if last > o.lastBegun() && r.entry.Plan.WasQuorate() && r.mayBeMinority(ctx) {
		lost := r.unreadNodes()[0]
		remedy := adviceIfHolder(r.entry.Plan, last, lost, "undo", backOrQuorum)
		return r.failedUndoError(ctx, (&problem.NodeError{Node: lost, Code: problem.CodeUnreachable,
			Err: errors.New("it may be a step ahead, and none of the others has quorum")}).Advise(remedy), "")
	}
	if err := r.undoSteps(ctx, last, owed); err != nil {
		if refusal, ok := errors.AsType[conflictError](err); ok { // nothing was changed
			return r.recovery.explain(refusal.Problems)
		}
		return r.failedUndoError(ctx, err, stood)
	}
	r.warnOf("warning: ", r.recovery.downProblems())
	return nil
}

// unreadNodes returns the nodes whose journal was not read.
func (r *run) unreadNodes() []string {
	return slices.DeleteFunc(r.names(), func(name string) bool { _, read := r.logs[name]; return read })
}

// mayBeMinority reports whether the nodes whose journals were read may be cut off
// from the rest of the cluster. That is possible if corosync runs on some of them,
// but none of them has quorum.
func (r *run) mayBeMinority(ctx context.Context) bool {
	read := slices.Collect(maps.Keys(r.logs))
	seen := r.askNodes(ctx, read)
	return slices.ContainsFunc(read, seen.isRunning) && !seen.hasQuorum(read...)
}

func (x *Executor) newRun(e node.Entry, nodes map[string]node.Node) *run {
	r := &run{Executor: x, entry: e, nodes: map[string]node.Node{}, planned: e.Plan}
	r.services, r.migratedAt = newServiceWatch(e.Plan), time.Now()
	for name, n := range nodes {
		r.nodes[name] = n
	}
	return r
}

func (r *run) unfinishedError(cause, undo error, stood string) error {
	e := &UnfinishedOpError{ID: r.entry.ID, Node: r.names()[0], Cause: cause, Undo: undo, Stood: stood}
	isOther := func(p problem.Problem) bool { return p.Code != problem.CodeNotRestored }
	e.NotRestored = undo != nil && !slices.ContainsFunc(problem.ProblemsOf(undo), isOther)
	for _, name := range r.names() {
		if r.nodes[name] != nil {
			e.Node = name
			break
		}
	}
	return e
}

// newID returns the id of a new operation. Ids sort by time, and two ids from the
// same second differ.
func newID(t time.Time) string {
	return fmt.Sprintf("%s-%04x", t.Format("20060102T150405"), uint16(time.Now().UnixNano()>>10))
}

// report reports that what begins. The function that it returns reports the end.
func (r *run) report(what string) func(error) {
	if r.Report == nil {
		return func(error) {}
	}
	return r.Report.Start(what)
}

// warn reports a warning. The text may contain commands.
func (r *run) warn(text string) {
	if r.Report != nil {
		Warn(r.Report, r.Complete, text)
	}
}

// Warn reports a warning, and completes the commands in its text. complete may be nil.
func Warn(report Reporter, complete problem.CompleteCommand, text string) {
	if complete == nil {
		report.Warn(problem.PlainText(text))
	} else {
		report.Warn(problem.CompleteCommands(text, complete))
	}
}

// warnOf reports each problem in err as a warning that begins with head.
func (r *run) warnOf(head string, err error) {
	for _, p := range problem.ProblemsOf(err) {
		r.warn(head + p.InText())
	}
}

// names returns the names of the plan's nodes, in the order of the plan.
func (r *run) names() []string { return r.entry.Plan.NodeNames() }
