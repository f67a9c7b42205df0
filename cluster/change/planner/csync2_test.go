package planner_test

import (
	"bytes"
	"strings"
	"testing"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/csync2"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

const csync2Path = "/etc/csync2/csync2.cfg"

func csync2Group(hosts string) string {
	return "group ha {\nhost " + hosts + ";\ninclude /etc/corosync;\n}\n"
}

func withCsync2(v *view.View, files csync2.Files) *view.View {
	for _, n := range v.Nodes {
		n.Facts.Csync2 = files
	}
	return v
}

func TestTheKeyChangesOnlyWhenCsync2HasDroppedTheNode(t *testing.T) {
	key := bytes.Repeat([]byte("k"), 256)
	all := csync2Group("n1 n2 n3 N4.example.org backup")
	for name, files := range map[string]csync2.Files{
		"unreadable":      {csync2Path: {IsUnreadable: true}},
		"a symbolic link": {csync2Path: {Text: all, IsFixed: true}},
		"included":        {csync2Path: {Text: "config /etc/groups;"}, "/etc/groups": {Text: all}},
	} {
		t.Run(name, func(t *testing.T) {
			w := clustertest.Running(t, 4, 4, nil)
			p, err := dryrun.Delete(planner.DeleteSpec{Nodes: []string{"n4"}, NewKey: key}, withCsync2(w.View(t), files))
			w.MustRun(t, p, err)
			if p.Rekeys() || !p.Notes.HasCode(problem.CodeKeyOwed, "") {
				t.Fatalf("delnode must keep the key and say so: %v", p.Notes)
			}

			_, err = dryrun.RotateKey(key, withCsync2(w.View(t), files))
			if !problem.ProblemsOf(err).HasCode(problem.CodeCsync2, "n1") {
				t.Fatalf("key rotate must refuse: %v", err)
			}

			p, err = dryrun.RotateKey(key, withCsync2(w.View(t), csync2.Files{csync2Path: {Text: all}}))
			if err != nil {
				t.Fatal(err)
			}
			first := p.Steps[0].Do
			if len(first.Nodes) != 3 || string(p.Blobs[first.Ops[0].Blob]) != csync2Group("n1 n2 n3 backup") {
				t.Errorf("key rotate must remove n4 first: %+v", first)
			}
			if !p.Notes.HasCode(problem.CodeCsync2, "") {
				t.Errorf("key rotate must warn that backup gets the new key: %v", p.Notes)
			}
		})
	}
}

func TestAJoiningMachineMustNotPassTheKeyOn(t *testing.T) {
	for hosts, wantRefusal := range map[string]bool{"n1 n4 backup": false, "n1 n4 removed": true, "n1 removed": false} {
		w := clustertest.Running(t, 3, 4, nil)
		p, err := w.PlanAdd(t, "n4")
		if err != nil {
			t.Fatal(err)
		}
		members := csync2.Files{csync2Path: {Text: csync2Group("n1 n2 n3 backup")}}
		task := &cluster.Task{Plan: p, View: withCsync2(w.View(t), members), Facts: w.Facts()[3:]}
		task.Facts[0].Csync2 = csync2.Files{csync2Path: {Text: csync2Group(hosts)}}

		if err := task.Preflight(t.Context(), nil); (err != nil) != wantRefusal {
			t.Errorf("%s: got %v", hosts, err)
		}
		if notes := p.Notes.Error(); !strings.Contains(notes, "n4 is missing from the csync2 host list") ||
			!strings.Contains(notes, `"backup"`) {
			t.Errorf("%s: notes: %s", hosts, notes)
		}
	}
}

func TestDelnodeWarnsAboutOtherCsync2Hosts(t *testing.T) {
	spec := planner.DeleteSpec{Nodes: []string{"n4"}, NewKey: bytes.Repeat([]byte("k"), 256)}
	for hosts, wantWarning := range map[string]bool{"n1 n2 n3 n4 removed": true, "n1 n2 n3 n4": false, "n1 n2 n3": false} {
		w := clustertest.Running(t, 4, 4, nil)
		p, err := dryrun.Delete(spec, withCsync2(w.View(t), csync2.Files{csync2Path: {Text: csync2Group(hosts)}}))
		if err != nil {
			t.Fatal(err)
		}
		if p.Notes.HasCode(problem.CodeCsync2, "") != wantWarning {
			t.Errorf("%s: notes: %v", hosts, p.Notes)
		}
	}
}

func TestADeadNodeMayBeInCsync2UnderAnotherName(t *testing.T) {
	spec := planner.DeleteSpec{Nodes: []string{"n4"}, Offline: true, NewKey: bytes.Repeat([]byte("k"), 256)}
	for hosts, wantNewKey := range map[string]bool{"n1 n2 n3 db4": false, "n1 n2 n3 n4 backup": true, "n1 n2 n3": true} {
		w := clustertest.Running(t, 4, 4, nil)
		w.Die("n4")
		v := w.View(t)
		for _, n := range v.Nodes[:3] {
			n.Facts.Csync2 = csync2.Files{csync2Path: {Text: csync2Group(hosts)}}
		}

		p, err := dryrun.Delete(spec, v)
		if err != nil {
			t.Fatal(err)
		}
		if p.Rekeys() != wantNewKey {
			t.Errorf("%s: the key changes: %v; notes: %v", hosts, p.Rekeys(), p.Notes)
		}
	}
}
