package simtest

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/internal/howto"
	"clusterctl/test/clustertest"
)

// journalled is a node with an open operation, as its journal has it.
func journalled(t *testing.T, name, entry string) *node.Facts {
	t.Helper()
	var e node.Entry
	if err := json.Unmarshal([]byte(entry), &e); err != nil {
		e = node.Entry{ID: clustertest.OpID}
	}
	e.Log = []node.Note{{Phase: node.Doing, Step: "swap"}}
	return &node.Facts{Node: name, Ops: []node.Entry{e}}
}

// One node must not decide what is done on all of them, nor that nothing can be done.
func TestWhatIsDoneAgainIsWhatAllNodesSay(t *testing.T) {
	good := clustertest.EntryOf(clustertest.Harmless)
	for _, tt := range []struct {
		name    string
		entries []string // of n1, n2, n3
		want    string   // in why it is refused; "" if it is not
	}{
		{"all alike", []string{good, good, good}, ""},
		{"one is damaged", []string{"{", good, good}, ""},
		{"one is another", []string{good, clustertest.EntryOf(`{"kind":"swap","path":"/etc/corosync/authkey"}`), good},
			"n2: the recorded plan for operation " + clustertest.OpID + " differs"},
		{"all are damaged", []string{"{", "", "nonsense"}, "n1, n2 and n3: the journal of operation " + clustertest.OpID + " is corrupt"},
		{"of a newer clusterctl", []string{good, strings.Replace(strings.Replace(good, `"schema":1`, `"schema":99`, 1), `"steps":[`, `"steps":[7,`, 1)},
			"n2: operation " + clustertest.OpID + " was started by a newer version of clusterctl"},
		{"another file", []string{clustertest.EntryOf(`{"kind":"put","path":"/root/.ssh/authorized_keys"}`)},
			`"/root/.ssh/authorized_keys" is not managed by clusterctl`},
		{"a way out of a folder", []string{clustertest.EntryOf(`{"kind":"put","path":"/etc/corosync/../passwd"}`)},
			"is not managed by clusterctl"},
		{"another unit", []string{clustertest.EntryOf(`{"kind":"stop","unit":"sshd"}`)}, `"sshd" is not managed by clusterctl`},
		{"an operation that there is none", []string{clustertest.EntryOf(`{"kind":"put /bin/sh"}`)}, "unknown action"},
		{"content that is a path", []string{clustertest.EntryOf(`{"kind":"put","path":"/etc/corosync/authkey","blob":"../../../etc/shadow"}`)},
			"invalid file hash"},
		{"a mode that is none", []string{clustertest.EntryOf(`{"kind":"put","path":"/etc/corosync/authkey","mode":"u+s"}`)},
			"invalid file mode"},
		{"a folder of all nodes", []string{clustertest.EntryOf(`{"kind":"purge","name":"../priv"}`)}, "invalid node name"},
		{"a node that takes no part", []string{strings.Replace(good, `"nodes":["n1","n2"]`, `"nodes":["n9"]`, 1)},
			"which is not part of the plan"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var facts []*node.Facts
			for i, entry := range tt.entries {
				facts = append(facts, journalled(t, "n"+string(rune('1'+i)), entry))
			}
			ops := operation.Operations(facts)
			if len(ops) != 1 {
				t.Fatalf("%d operations", len(ops))
			}
			o, err := ops[0], ops[0].Check()
			if tt.want == "" {
				if err != nil || o.State != operation.StateInterrupted || len(o.Plan().Steps) != 1 {
					t.Errorf("it is %s: %v", o.State, err)
				}
				return
			}
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("error %v, want one with %q", err, tt.want)
			}
			if o.State != operation.StateRefused || len(o.Plan().Steps) > 0 || o.Remedy == howto.None {
				t.Errorf("it is %s, has %d steps and the remedy %q", o.State, len(o.Plan().Steps), o.Remedy)
			}
		})
	}
}

// An id names a folder on every node.
func TestAnIDThatIsAPathIsNotRead(t *testing.T) {
	var e node.Entry
	if err := json.Unmarshal([]byte(strings.Replace(clustertest.EntryOf(clustertest.Harmless), clustertest.OpID, "../../../etc", 1)), &e); err == nil {
		t.Errorf("it was read: %+v", e)
	}
}

// damagedEntry is a node whose entry is damaged.
type damagedEntry struct{ node.Node }

func (damagedEntry) Journal(context.Context, string) (*node.Entry, error) {
	return nil, errors.New("unexpected end of JSON input")
}

func TestADamagedEntryOfOneNodeBlocksNoUndo(t *testing.T) {
	w := clustertest.Running(t, 3, 4, nil)
	p, err := w.PlanAdd(t, "n4")
	if err != nil {
		t.Fatal(err)
	}
	clustertest.KillAtStep(t, w, p, "n2", "swap-1")
	facts := w.Facts()
	for _, f := range facts {
		for i, e := range f.Ops {
			if f.Node == "n3" {
				f.Ops = slices.Clone(f.Ops)
				f.Ops[i] = node.Entry{ID: e.ID, Log: e.Log}
			}
		}
	}
	ops := operation.Operations(facts)
	if len(ops) != 1 {
		t.Fatalf("%d operations are open", len(ops))
	}
	nodes := w.Nodes()
	defer connect.CloseAll(nodes)
	nodes["n3"] = damagedEntry{nodes["n3"]}
	if err := w.Executor().Undo(t.Context(), ops[0], ops[0].Readable(nodes)); err != nil {
		t.Fatal(err)
	}
	w.SettledOn(t, "n1", "n2", "n3")
}

// Going back to it would repeat later steps, whose files have been replaced since.
func TestResumeDoesNotGoBackToAStepWhoseFailureWasAWarning(t *testing.T) {
	act, soft := node.ActOn([]string{"n1"}, op.StopUnit("corosync")), node.ActOn([]string{"n1"}, op.StopUnit("pacemaker"))
	soft.Soft = true
	plan := &node.Plan{Nodes: []node.PlanNode{{Name: "n1"}}, Steps: []node.Step{{ID: "soft", Do: soft}, {ID: "next", Do: act}}}
	for want, log := range map[string][]node.Note{
		"soft": {{Phase: node.Doing, Step: "soft"}},
		"next": {{Phase: node.Doing, Step: "soft"}, {Phase: node.Doing, Step: "next"}},
	} {
		entry := node.Entry{Schema: 1, ID: clustertest.OpID, Plan: plan, Log: log}
		o := operation.Operations([]*node.Facts{{Node: "n1", Ops: []node.Entry{entry}}})[0]
		if left := o.Left(false).Steps; len(left) == 0 || left[0].ID != want {
			t.Errorf("after %v, %+v are left, want %s first: %v", log, left, want, o.Check())
		}
	}
}
