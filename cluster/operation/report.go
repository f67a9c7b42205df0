package operation

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/op"
)

// A WaitReporter is a Reporter that also receives what a step waits for, if that takes
// long: what must happen on which nodes, and the time limit.
type WaitReporter interface {
	Reporter
	// Wait explains the step that was started last.
	Wait(what string)
}

// longWait is how long a step may take before it is explained.
const longWait = 2 * time.Second

// waiting are the nodes that a step waits for.
type waiting struct {
	mu    sync.Mutex
	nodes []string
}

func (w *waiting) done(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes = slices.DeleteFunc(w.nodes, func(n string) bool { return n == name })
}

func (w *waiting) names() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.nodes)
}

// explainWait reports what is waited for, unless the wait ends soon. limit is how long it
// may take. The caller calls stop when it ends.
func (r *run) explainWait(limit time.Duration, what func() string) (stop func()) {
	report, ok := r.Report.(WaitReporter)
	if !ok {
		return func() {}
	}
	timer := time.AfterFunc(longWait, func() {
		if text := what(); text != "" {
			report.Wait(fmt.Sprintf("%s (timeout %s)", text, op.ShortDuration(limit)))
		}
	})
	return func() { timer.Stop() }
}

// explainStep is explainWait for the nodes that run a step. Call done for each node that has finished.
func (r *run) explainStep(limit time.Duration, step node.Step, nodes []string) (done func(name string), stop func()) {
	w := &waiting{nodes: slices.Clone(nodes)}
	return w.done, r.explainWait(limit, func() string {
		if names := w.names(); len(names) > 0 {
			return "waiting for " + awaitedInStep(step, names)
		}
		return ""
	})
}

// Reporter receives the progress of an operation.
type Reporter interface {
	// Start reports that something begins. The function that it returns reports the
	// end.
	Start(what string) (end func(error))
	// Warn reports something that the admin should read.
	Warn(text string)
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

// warnWithRemedy reports a warning, and what to do about it. The remedy may contain commands.
func (r *run) warnWithRemedy(text string, remedy howto.Remedy) {
	if r.Report != nil {
		howto.Warn(r.Report, text, remedy.Completed(r.Complete))
	}
}

// Warn reports a warning, and completes the commands in its text. complete may be nil.
func Warn(report Reporter, complete problem.CompleteCommand, text string) {
	report.Warn(withCommands(text, complete))
}

// withCommands writes out the commands in text. complete may be nil.
func withCommands(text string, complete problem.CompleteCommand) string {
	if complete == nil {
		return problem.PlainText(text)
	}
	return problem.CompleteCommands(text, complete)
}

// warnOf reports each problem in err as a warning that begins with head.
func (r *run) warnOf(head string, err error) {
	for _, p := range problem.ProblemsOf(err) {
		r.warnWithRemedy(head+problem.Problem{Node: p.Node, Message: p.Message}.String(), p.HowTo())
	}
}

// warnInstead reports err as a warning and returns nil. If ctx has ended, it
// returns err.
func (r *run) warnInstead(ctx context.Context, err error) error {
	if err == nil || ctx.Err() != nil {
		return err
	}
	r.warnOf("warning: ", err)
	return nil
}

// explainChanges returns a function that reports what a long wait is waiting for, whenever that
// changes. Its argument follows the word "waiting".
func (r *run) explainChanges() func(awaited string) {
	began := time.Now()
	r.awaited.Store("")

	return func(awaited string) {
		report, ok := r.Report.(WaitReporter)
		if !ok || time.Since(began) <= longWait {
			return
		}

		previous := r.awaited.Swap(awaited)
		if previous != awaited {
			report.Wait("waiting " + awaited)
		}
	}
}
