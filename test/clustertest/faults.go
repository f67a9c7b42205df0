package clustertest

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/test/nodetest"
)

const OpID = "20260102T030405-00ff"

// EntryOf is an entry with one operation on n1 and n2.
func EntryOf(op string) string {
	return `{"schema":1,"id":"` + OpID +
		`","user":"root","host":"admin","plan":{"command":"clusterctl conf set totem.token 5000","cluster":"prod","nodes":[{"name":"n1"},{"name":"n2"}],` +
		`"steps":[{"id":"swap","do":{"nodes":["n1","n2"],"ops":[` + op + `]}}]}}`
}

const Harmless = `{"kind":"swap","path":"/etc/corosync/corosync.conf"}`

// CutAtStep makes a node unreachable when a step is to be done there.
func CutAtStep(w *World, victim, step string) {
	w.Machine(victim).Fail = func(n node.Note, _ op.Op) error {
		if n == (node.Note{Phase: node.Doing, Step: step}) {
			w.Machine(victim).Deaf = true
			return node.ErrOutcomeUnknown
		}
		return nil
	}
}

// KillAtStep carries out a plan until an action of a step is done on a node and
// then stops dead, as kill -9 does: nothing is taken back, all locks are free.
func KillAtStep(t *testing.T, w *World, p *node.Plan, victim, step string) {
	t.Helper()
	w.DieAt(victim, node.Note{Phase: node.Doing, Step: step})
	nodes := w.Nodes()
	_ = w.Executor().Run(t.Context(), p, nodes)
	w.NewAdmin()
}

// StepsLeftAfter returns the ids of the steps that a resume carries out, if the plan was interrupted right after a step.
// It gives facts the journals for that.
func StepsLeftAfter(t *testing.T, p *node.Plan, last string, facts []*node.Facts) (ids []string) {
	t.Helper()
	end := slices.IndexFunc(p.Steps, func(s node.Step) bool { return s.ID == last })
	if end < 0 {
		t.Fatalf("the plan has no step %s", last)
	}
	entry := node.Entry{Schema: op.JournalSchema, ID: OpID, Plan: p}
	for _, step := range p.Steps[:end+1] {
		entry.Log = append(entry.Log, node.Note{Phase: node.Did, Step: step.ID})
	}
	for _, f := range facts {
		if slices.Contains(p.NodeNames(), f.Node) {
			f.Ops = []node.Entry{entry}
		}
	}
	o := operation.Operations(facts)[0]
	if err := o.Check(); err != nil {
		t.Fatal(err)
	}
	for _, step := range o.Left(false).Steps {
		ids = append(ids, step.ID)
	}
	return ids
}

// DieAt has the admin die when a step is done on a machine. What other machines
// are told to do at that moment is not done.
func (w *World) DieAt(victim string, note node.Note) {
	dead := false
	for _, b := range w.Machines() {
		b.Fail = func(n node.Note, _ op.Op) error {
			if b.Name() == victim && n == note {
				dead = true
				w.Admin.Die()
			}
			if dead {
				return errors.New("killed")
			}
			return nil
		}
	}
}

// NewAdmin lets another admin take over.
func (w *World) NewAdmin() {
	w.Admin = w.World.Admin(2)
	for _, b := range w.Machines() {
		b.Fail = nil
	}
}

// NotRestored returns what err says is not as before, and fails the test if it says something else.
func NotRestored(t *testing.T, err error) string {
	t.Helper()
	left, ok := errors.AsType[*operation.UnfinishedOpError](err)
	if !ok || !left.NotRestored {
		t.Fatalf("want a rollback that has not restored the cluster, got %T: %v", err, err)
	}
	ps := problem.ProblemsOf(left.Undo)
	if slices.ContainsFunc(ps, func(p problem.Problem) bool { return p.Code != problem.CodeNotRestored || p.Remedy.String() == "" }) {
		t.Errorf("each difference needs its code and a remedy: %+v", ps)
	}
	return ps.Error()
}

// FailWith makes the first operation of a plan fail on n1, after something else has happened.
func (w *World) FailWith(happen func()) {
	w.Trouble = nil
	w.Machine("n1").Fail = func(n node.Note, _ op.Op) error {
		if n.Phase != node.Doing {
			return nil
		}
		happen()
		return errors.New("it broke")
	}
}

// open reads the only operation that is open in the world.
func (w *World) OnlyOperation(t *testing.T) *operation.Operation {
	t.Helper()
	ops := operation.Operations(w.Facts())
	if len(ops) != 1 {
		t.Fatalf("%d operations are open", len(ops))
	}
	return ops[0]
}

// Undo takes the only open operation back.
func (w *World) Undo(t *testing.T) error {
	t.Helper()
	nodes := w.Nodes()
	defer connect.CloseAll(nodes)
	return w.Executor().Undo(t.Context(), w.OnlyOperation(t), nodes)
}

// Die is a power cut: the machine does not answer and runs nothing.
func (w *World) Die(name string) {
	watch := w.Trouble
	w.Trouble = nil
	w.Machine(name).Deaf = true
	w.Machine(name).Kill()
	w.Trouble = watch
}

// TimedOutRuntime returns what is known about corosync on a node where its tools have timed out.
func TimedOutRuntime(t *testing.T) *node.Runtime {
	t.Helper()
	return parseSections(t, nodetest.Section("late:corosync", 0, "5"), nodetest.Section("quorum", 0, "")).Runtime
}

// WithUnreadKey returns f as it would be if sha256sum had failed on the node.
func WithUnreadKey(t *testing.T, f *node.Facts) *node.Facts {
	t.Helper()
	unread := parseSections(t, nodetest.Section("hashes", 1, ""), nodetest.Section("error:hashes", 0, "Input/output error"))

	// Only the parser can record a failure, so the other facts are copied to its result.
	to := reflect.ValueOf(unread).Elem()
	for i, field := range reflect.VisibleFields(to.Type()) {
		if field.IsExported() && field.Name != "Key" {
			to.Field(i).Set(reflect.ValueOf(f).Elem().Field(i))
		}
	}
	return unread
}

func parseSections(t *testing.T, sections ...string) *node.Facts {
	t.Helper()
	answer := strings.Join(sections, "") + nodetest.Section("end", 0, "")
	f, err := new(node.AnswerCache).ParseFacts("", []byte(answer), time.Now(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return f
}
