package simtest

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/test/progresstest"
	"clusterctl/test/tally"
)

// A listener counts all that an Executor tells the admin in one case.
type listener struct {
	name    string
	lock    sync.Mutex
	answers *tally.Tally
}

func newListener(answers *tally.Tally, name string) *listener {
	answers.Case(name)
	return &listener{name: name, answers: answers}
}

func (l *listener) add(topic, text string) {
	l.lock.Lock()
	defer l.lock.Unlock()
	l.answers.Add(topic, text)
}

func (l *listener) reporter() progresstest.Lines {
	return progresstest.Lines{
		OnStart: func(what string) func(error) {
			return func(err error) { l.add(map[bool]string{true: "done", false: "failed"}[err == nil], what) }
		},
		OnWait: func(what string) { l.add("wait", what) },
		OnWarn: func(text string) { l.add("warning", text) },
	}
}

// listen counts the result of a run, and the simulated time that it takes.
func (l *listener) listen(run func() error) error {
	began := time.Now()
	err := run()
	l.add("result", fmt.Sprintf("%T after %s", err, time.Since(began).Round(time.Second)))
	for _, p := range problem.ProblemsOf(err) {
		l.add(string(p.Code), p.Message)
		l.add("remedy", p.Remedy.String())
		l.add("about", p.Node)
	}
	return err
}

// end resumes or undoes an open operation.
func (l *listener) end(t *testing.T, x *operation.Executor, o *operation.Operation, ending string, nodes map[string]node.Node) {
	if err := o.Check(); err != nil {
		t.Fatalf("%s: %v", l.name, err)
	}
	end := x.Undo
	if ending == "resume" {
		end = x.Resume
	}
	l.add("open", fmt.Sprintf("%s, %d steps to %s", o.State, len(o.Left(ending != "resume").Steps), ending))
	l.listen(func() error { return end(t.Context(), o, nodes) })
}
