package sim

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/test/progresstest"
)

// A transcript receives what clusterctl tells the admins of a schedule.
type transcript struct {
	mu    sync.Mutex
	lines []string
	open  map[string]int // how often something was reported as begun, and not as ended
}

func (t *transcript) add(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lines = append(t.lines, fmt.Sprintf(format, args...))
}

func (t *transcript) countOpen(what string, change int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.open == nil {
		t.open = map[string]int{}
	}
	t.open[what] += change
}

// Start is for progress.Reporter.
func (t *transcript) Start(what string) func(error) {
	t.countOpen(what, 1)
	return func(err error) {
		t.countOpen(what, -1)
		if err != nil {
			t.add("failed: %s", what)
			return
		}
		t.add("done: %s", what)
	}
}

// StartStep is for progress.Reporter.
func (t *transcript) StartStep(step node.Step, isLastOfPhase bool) func(error) {
	if isLastOfPhase {
		t.add("phase: %s %s %s", step.Turn, step.Phase, step.CommitPoint)
	}
	return t.Start(step.What)
}

// Wait is for progress.Reporter.
func (t *transcript) Wait(what string) { t.add("wait: %s", what) }

// Warn is for progress.Reporter.
func (t *transcript) Warn(text string, remedy howto.Remedy) {
	progresstest.Lines{OnWarn: func(line string) { t.add("warning: %s", line) }}.Warn(text, remedy)
}

// WarnOfError is for progress.Reporter.
func (t *transcript) WarnOfError(head string, err error) { t.Warn(head+err.Error(), howto.None) }

// Reading is for progress.Reporter.
func (t *transcript) Reading(string) func(error) { return func(error) {} }

// ShowsLogs is for progress.Reporter.
func (t *transcript) ShowsLogs() bool { return true }

func (t *transcript) addResult(err error) {
	t.add("result: %T %s", err, operation.CommitPointOf(err))
	if left, ok := errors.AsType[*operation.UnfinishedOpError](err); ok {
		t.add("result: paused %t, not restored %t", left.IsPaused, left.NotRestored)
		t.add("host: %s", left.Node)
	}
	for _, p := range problem.ProblemsOf(err) {
		t.add("%s: %s %s", p.Severity(), p.Code, p)
	}
}

// addOperation adds what op show would print.
func (t *transcript) addOperation(o *operation.Operation) {
	t.add("operation: %s; %s %s", o.State, o.Remedy, o.Command)
	if o.Check() == nil {
		t.add("operation: at %s, with %d steps to resume or %d to undo", o.Step, len(o.Left(false).Steps), len(o.Left(true).Steps))
	}
}

var operationID = regexp.MustCompile(`\d{8}T\d{6}-[0-9a-f]+`)

// judgeTranscript checks that the progress has ended everything once that it began, and that no text is malformed.
func (p *player) judgeTranscript() {
	t := &p.transcript
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, what := range sortedKeys(t.open) {
		if t.open[what] != 0 {
			p.reportTrouble("the progress does not end %q exactly once", what)
		}
	}
	for _, line := range t.lines {
		if strings.Contains(line, "%!") {
			p.reportTrouble("malformed text: %s", line)
		}
		p.o.Said = append(p.o.Said, operationID.ReplaceAllString(line, "ID"))
	}
	slices.Sort(p.o.Said)
}
