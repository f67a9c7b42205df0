package simtest

import (
	"strings"
	"testing"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/test/clustertest"
)

// endWith resumes or undoes the only open operation.
func endWith(t *testing.T, w *clustertest.World, verb string, force bool) error {
	t.Helper()
	nodes, x := w.Nodes(), w.Executor()
	defer connect.CloseAll(nodes)
	if x.Overwrite = force; verb == "resume" {
		return x.Resume(t.Context(), w.OnlyOperation(t), nodes)
	}
	return x.Undo(t.Context(), w.OnlyOperation(t), nodes)
}

func TestAnEditOfCorosyncConfIsKeptOrShown(t *testing.T) {
	all := []string{"n1", "n2", "n3"}
	for _, tt := range []struct {
		name, after, line string
		on                []string
		isLoaded          bool
		refusal           string
	}{
		{"a setting that all run with", "totem {\n", "max_messages: 13\n", all, true, ""},
		{"a comment on one node", "totem {\n", "# ask the storage team\n", all[:1], false, ""},
		{"a setting that is not loaded", "totem {\n", "max_messages: 13\n", all, false, "has not loaded the change"},
		{"a setting on one node", "totem {\n", "max_messages: 13\n", all[:1], true, "n2 has not loaded the change"},
		{"a setting of quorum", "quorum {\n", "wait_for_all: 0\n", all, true, "depends on the setting quorum.wait_for_all"},
	} {
		for _, verb := range []string{"resume", "undo"} {
			t.Run(verb+" after "+tt.name, func(t *testing.T) {
				w := clustertest.Running(t, 3, 3, nil)
				before := clustertest.Parsed(w.Machine("n1").Running()).Totem.Token
				clustertest.KillAtStep(t, w, planLongerToken(t, w), "n1", "reload-1")
				edited := strings.NewReplacer(tt.after, tt.after+tt.line, "config_version: 2", "config_version: 9").
					Replace(w.Machine("n1").File(node.ConfPath))
				if w.WriteConf(edited, tt.on...); tt.isLoaded {
					w.Machine("n1").Reload()
				}
				id, err := w.OnlyOperation(t).ID, endWith(t, w, verb, false)
				if tt.refusal != "" {
					if err == nil || !strings.Contains(err.Error(), tt.refusal) || !strings.Contains(err.Error(), "+"+tt.line) {
						t.Fatalf("want the difference, and %q: %v", tt.refusal, err)
					}
					err = endWith(t, w, verb, true)
					if got := w.Machine("n1").File(op.OverwrittenPath(id, node.ConfPath)); got != edited {
						t.Errorf("the copy is %q", got)
					}
				}
				w.SettledOn(t, all...)
				text := w.Machine("n2").Running()
				totem := clustertest.Parsed(text).Totem
				isKept, isUndone := strings.Contains(text, tt.line), totem.Token == before
				if err != nil || totem.ConfigVersion <= 9 || isKept != (tt.refusal == "") || isUndone != (verb == "undo") {
					t.Errorf("%v\n%s", err, text)
				}
			})
		}
	}
}

func TestAnUndoTakesOnlyItsOwnChangeOutOfAFile(t *testing.T) {
	const sbd, secret = "/etc/default/sbd", "a key that someone else has made"
	for _, tt := range []struct{ name, path, before, ours, edited, want string }{
		{"a line after ours", "/etc/hosts", "a\n", "a\nours\n", "a\nours\ntheirs\n", "a\ntheirs\n"},
		{"our line was taken out by hand", "/etc/hosts", "a\n", "a\nours\n", "a\ntheirs\n", "a\ntheirs\n"},
		{"another setting", sbd, "A=1\nB=1\n", "A=2\nB=1\n", "A=2\nB=3\n", "A=1\nB=3\n"},
		{"the same setting", sbd, "A=1\n", "A=2\n", "A=3\n", ""},
		{"a file that the undo would remove", sbd, "", "A=2\n", "A=2\nB=3\n", ""},
		{"the key", node.KeyPath, "old", "new", secret, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := clustertest.NewWorld("n1")
			m, on := w.Machine("n1"), []string{"n1"}
			m.SetFile(tt.path, tt.before)
			p := &node.Plan{Nodes: []node.PlanNode{{Name: "n1"}}}
			put := op.Op{Kind: op.KindPutFile, Path: tt.path, Blob: p.AddBlob([]byte(tt.ours)), Mode: "0600"}
			p.Steps = []node.Step{
				{ID: "put", Do: node.ActOn(on, put), Undo: []node.Act{node.ActOn(on, op.RestoreFile(tt.path))}},
				{ID: "next", Do: node.ActOn(on, op.StopUnit("corosync"))},
			}
			clustertest.KillAtStep(t, w, p, "n1", "next")
			m.SetFile(tt.path, tt.edited)
			m.SetFile(tt.path+".new", "a draft")
			want, err := tt.want, endWith(t, w, "undo", false)
			if want == "" {
				if err == nil || m.File(tt.path) != tt.edited || strings.Contains(err.Error(), secret) {
					t.Fatalf("the file is %q: %v", m.File(tt.path), err)
				}
				want, err = tt.before, endWith(t, w, "undo", true)
			}
			if err != nil || m.File(tt.path) != want || m.File(tt.path+".new") != "a draft" {
				t.Errorf("%v: %q", err, m.Files())
			}
		})
	}
}
