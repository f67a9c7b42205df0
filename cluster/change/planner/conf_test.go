package planner_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func TestConfTakesEffectOnEveryNode(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	version := clustertest.Parsed(w.Machine("n1").Running()).Totem.ConfigVersion
	for i, s := range []planner.ConfSpec{clustertest.SetPath(t, "totem.token", "5000"), clustertest.SetPath(t, "logging.logger_subsys[QUORUM].debug", "on"), clustertest.SetPath(t, "totem.token", "")} {
		p, err := dryrun.ChangeConf(s, w.View(t))
		if err != nil {
			t.Fatalf("%s: %v", s.What, err)
		}
		if err := w.CarryOut(t, p); err != nil {
			t.Fatalf("%s: %v", s.What, err)
		}
		w.SettledOn(t, "n1", "n2", "n3")
		if got, want := clustertest.Parsed(w.Machine("n2").Running()).Totem.ConfigVersion, version+uint64(i)+1; got < want {
			t.Errorf("%s: version %d runs, want at least %d", s.What, got, want)
		}
		if again, err := dryrun.ChangeConf(s, w.View(t)); err != nil || len(again.Steps) > 0 {
			t.Errorf("%s once more: %v, %v", s.What, err, again)
		}
	}
}

func TestConfRefuses(t *testing.T) {
	tests := map[string]struct {
		change planner.ConfSpec
		want   problem.Code
	}{
		"what takes a restart":          {clustertest.SetPath(t, "totem.link_mode", "active"), problem.CodeNeedsRestart},
		"what takes a stop of all":      {clustertest.SetPath(t, "totem.transport", "udpu"), problem.CodeNeedsRestart},
		"what can never be quorate":     {clustertest.SetPath(t, "quorum.expected_votes", "9"), problem.CodeConfigInvalid},
		"what corosync does not take":   {clustertest.SetPath(t, "totem.join", "20"), problem.CodeConfigInvalid},
		"what cannot be read back":      {clustertest.SetPath(t, "totem.cluster_name", "a{b"), problem.CodeBadOption},
		"a node taken off the list":     {clustertest.SetPath(t, "nodelist.node[n3]", ""), problem.CodeDifferent},
		"a node that the list does not": {clustertest.SetPath(t, "nodelist.node[n9].quorum_votes", "2"), problem.CodeBadOption},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			w := clustertest.Running(t, 3, 3, nil)
			_, err := dryrun.ChangeConf(tt.change, w.View(t))
			found := false
			for _, p := range problem.ProblemsOf(err) {
				found = found || p.Code == tt.want
			}
			if !found {
				t.Errorf("got %v, want %s", err, tt.want)
			}
		})
	}
}

func TestConfKeepsQuorum(t *testing.T) {
	w := withN3Stopped(t)
	_, err := dryrun.ChangeConf(clustertest.SetPath(t, "nodelist.node[n3].quorum_votes", "3"), w.View(t))
	if ps := problem.ProblemsOf(err); len(ps) == 0 || ps[0].Code != problem.CodeQuorum {
		t.Errorf("votes for a node that is away: %v", err)
	}
}

// corosync makes the links' ping timers from the token that ran before a reload:
// with another token there are two reloads, forward and back.
func TestConfReloadsTwiceForTheToken(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	for path, want := range map[string]int{"totem.token": 2, "totem.consensus": 1} {
		p, err := dryrun.ChangeConf(clustertest.SetPath(t, path, "5000"), w.View(t))
		if err != nil {
			t.Fatal(err)
		}
		there, back := 0, 0
		for _, s := range p.Steps {
			there += asked(s.Do)
			for _, u := range s.Undo {
				back += asked(u)
			}
		}
		if there != want || back != want {
			t.Errorf("%s: %d reloads, and %d to take it back; want %d", path, there, back, want)
		}
	}
}

// asked is how often an act asks for a reload.
func asked(a node.Act) int {
	n := 0
	for _, o := range a.Ops {
		if o.Kind == op.KindReloadConf {
			n++
		}
	}
	return n
}

// When one node's swap fails, every node has the old content again, under a
// version that is higher than any it may have run.
func TestConfOfWhichOneNodeFails(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	p, err := dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "5000"), w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	before := w.Machine("n1").Running()
	w.Machine("n2").Fail = func(_ node.Note, o op.Op) error {
		if o.Kind == op.KindSwapFile {
			return errors.New("the disk is broken")
		}
		return nil
	}
	var undone *operation.UndoneError
	if err := w.CarryOut(t, p); !errors.As(err, &undone) {
		t.Fatalf("got %v", err)
	}
	w.SettledOn(t, "n1", "n2", "n3")
	for _, n := range []string{"n1", "n2", "n3"} {
		m := w.Machine(n)
		version := clustertest.Parsed(m.Running()).Totem.ConfigVersion
		if content := strings.Replace(m.Running(), fmt.Sprintf("config_version: %d", version), "config_version: 1", 1); content != before || m.File(node.ConfPath+".new") != "" {
			t.Errorf("%s: %v", n, m.Files())
		}
	}
}

// A reload that a node did not take over in full is taken back, also where no
// tool complains: what runs is held against the file.
func TestConfIsVerifiedByWhatRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := clustertest.Running(t, 3, 3, nil)
		p, err := dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "5000"), w.View(t))
		if err != nil {
			t.Fatal(err)
		}
		for i := range p.Steps {
			if post := p.Steps[i].Do.Postcondition; post != nil {
				post.Cmap[0].Value = "6000" // as if it ran with another value than was written
			}
		}
		before := w.Machine("n1").Running()
		var undone *operation.UndoneError
		if err := w.CarryOut(t, p); !errors.As(err, &undone) || !strings.Contains(err.Error(), "totem.token") {
			t.Fatalf("got %v", err)
		}
		if now := w.Machine("n1").Running(); strings.Contains(now, "5000") || clustertest.Parsed(now).Totem.ConfigVersion <= clustertest.Parsed(before).Totem.ConfigVersion {
			t.Errorf("not taken back:\n%s", now)
		}
	})
}

// planRestore plans to restore a version from the journals of the machines. Package dryrun cannot read those.
func planRestore(t *testing.T, w *clustertest.World, version uint64) (*node.Plan, error) {
	c := &cluster.Client{
		Connector: &connect.Connector{Connect: w.Admin.Connect},
		Approve:   func(context.Context, *cluster.Task) (bool, error) { return false, nil },
	}
	task, err := c.RestoreConf(t.Context(), []node.PlanNode{{Name: "n1"}}, strconv.FormatUint(version, 10), planner.ConfSpec{})
	return task.Plan, err
}

func TestRestoreGoesBackUnderAHigherVersion(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	before := w.Machine("n1").Running()
	for _, s := range []planner.ConfSpec{clustertest.SetPath(t, "totem.token", "5000"), clustertest.SetPath(t, "totem.join", "70")} {
		p, err := dryrun.ChangeConf(s, w.View(t))
		if err != nil {
			t.Fatal(err)
		}
		if err := w.CarryOut(t, p); err != nil {
			t.Fatal(err)
		}
	}
	highest := clustertest.Parsed(w.Machine("n1").Running()).Totem.ConfigVersion
	p, err := planRestore(t, w, 1)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	w.SettledOn(t, "n1", "n2", "n3")
	now := w.Machine("n1").Running()
	version := clustertest.Parsed(now).Totem.ConfigVersion
	if version <= highest || strings.Replace(now, fmt.Sprintf("config_version: %d", version), "config_version: 1", 1) != before {
		t.Errorf("version %d, and the content is not that of before:\n%s", version, now)
	}
}

func TestRestoreDoesNotAddOrRemoveNodes(t *testing.T) {
	w := clustertest.Running(t, 3, 4, nil)
	p, err := w.PlanAdd(t, "n4")
	if err != nil {
		t.Fatal(err)
	}
	if err := w.CarryOut(t, p); err != nil {
		t.Fatal(err)
	}
	_, err = planRestore(t, w, 1)
	if ps := problem.ProblemsOf(err); len(ps) != 1 || ps[0].Code != problem.CodeDifferent || !strings.Contains(ps[0].Message, "n4") {
		t.Errorf("got %v", err)
	}
}

// restarting is a change that may restart corosync.
func restarting(t *testing.T, path, value string) planner.ConfSpec {
	s := clustertest.SetPath(t, path, value)
	s.Restart = true
	return s
}

func TestConfRestartsInTurn(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	p, err := dryrun.ChangeConf(restarting(t, "totem.link_mode", "active"), w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	if p.StopsAll() {
		t.Error("a rolling restart is said to stop all nodes")
	}
	w.RunToAgreement(t, p, nil)
	if mode := clustertest.Parsed(w.Machine("n2").Running()).Totem.LinkMode; mode != "active" {
		t.Errorf("n2 runs with link_mode %s", mode)
	}
}

// When a node does not come back, those before it are restarted once more,
// with what they ran before.
func TestConfInTurnIsTakenBack(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	p, err := dryrun.ChangeConf(restarting(t, "totem.link_mode", "active"), w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	var starts []string
	for _, m := range w.Machines() {
		m.Fail = func(note node.Note, o op.Op) error {
			switch {
			case (o.Kind == op.KindStartUnit || o.Kind == op.KindStartUnitIfItRan || o.Kind == op.KindRestartUnit) && m.Name() == "n2" && clustertest.Parsed(m.File(node.ConfPath)).Totem.LinkMode == "active":
				return errors.New("it refuses to start with this file")
			case note.Phase == node.Undoing && o.Kind == op.KindRestartUnit:
				starts = append(starts, m.Name())
			}
			return nil
		}
	}
	var undone *operation.UndoneError
	if err := w.CarryOut(t, p); !errors.As(err, &undone) {
		t.Fatal(err)
	}
	w.SettledOn(t, "n1", "n2", "n3")
	if mode := clustertest.Parsed(w.Machine("n1").Running()).Totem.LinkMode; mode != "passive" {
		t.Errorf("n1 runs with link_mode %s", mode)
	}
	if slices.Sort(starts); !slices.Equal(starts, []string{"n1", "n2"}) { // n3 had not been
		t.Errorf("asked to be restarted once more: %q", starts)
	}
}

func TestConfStopsAllWhereNothingLessDoes(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	old := w.Machine("n1").Running()
	p, err := dryrun.ChangeConf(restarting(t, "totem.cluster_name", "renamed"), w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	if !p.StopsAll() {
		t.Error("it is not said that all nodes are stopped")
	}
	for _, m := range w.Machines() {
		m.Fail = func(note node.Note, o op.Op) error {
			for _, other := range w.Machines() {
				if o.Kind == op.KindSwapFile && other.Active("corosync") {
					t.Errorf("%s still runs when %s gets the new file", other.Name(), m.Name())
				}
			}
			if note.Phase == node.Doing && o.Kind == op.KindStartUnit && m.Name() == "n3" {
				return errors.New("it refuses to start")
			}
			return nil
		}
	}
	var undone *operation.UndoneError
	if err := w.CarryOut(t, p); !errors.As(err, &undone) {
		t.Fatal(err)
	}
	w.SettledOn(t, "n1", "n2", "n3")
	// One that had restarted meanwhile would run version 2: the way back is by a higher one.
	if is := w.Machine("n2").Running(); is != strings.Replace(old, "config_version: 1", "config_version: 3", 1) {
		t.Errorf("after a node did not start:\n%s", is)
	}

	for _, m := range w.Machines() {
		m.Fail = nil
	}
	p, err = dryrun.ChangeConf(restarting(t, "totem.cluster_name", "renamed"), w.View(t))
	w.RunToAgreement(t, p, err)
	if name := clustertest.Parsed(w.Machine("n2").Running()).Totem.ClusterName; name != "renamed" {
		t.Errorf("n2 runs in cluster %s", name)
	}
}

// Where all nodes are stopped anyway, links move in the same go.
func TestConfThatStopsAllMovesLinksToo(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	move := planner.ConfSpec{What: "rename and move", Restart: true, Edit: func(f *corosyncconf.File) error {
		return errors.Join(f.Root().Section("totem").Set("cluster_name", "renamed"), f.Root().Section("nodelist").Section("node").Set("ring1_addr", "10.0.2.1"))
	}}
	p, err := dryrun.ChangeConf(move, w.View(t))
	if err != nil || !p.StopsAll() {
		t.Errorf("%v", err)
	}
	move.Restart = false
	if _, err := dryrun.ChangeConf(move, w.View(t)); len(problem.ProblemsOf(err).Errors()) != 1 {
		t.Errorf("without restarts: %v", err)
	}
}

func TestConfStopsAllOnlyWithEveryNode(t *testing.T) {
	w := withN3Stopped(t)
	_, err := dryrun.ChangeConf(restarting(t, "totem.cluster_name", "renamed"), w.View(t))
	if ps := problem.ProblemsOf(err); len(ps) == 0 || ps[0].Code != problem.CodeNoRunning || ps[0].Node != "n3" {
		t.Errorf("got %v", err)
	}
}

// A reload reads the key's file: nodes that have different ones must not begin
// to use them.
func TestConfDoesNotEncryptWithKeysThatDiffer(t *testing.T) {
	w := clustertest.Running(t, 3, 3, func(f *corosyncconf.File) error {
		totem := f.Root().Section("totem")
		totem.Unset("crypto_cipher")
		totem.Unset("crypto_hash")
		return nil
	})
	w.Machine("n2").SetFile(node.KeyPath, strings.Repeat("x", 256))
	s := planner.ConfSpec{What: "encrypt", Edit: func(f *corosyncconf.File) error {
		return errors.Join(f.Root().Section("totem").Set("crypto_cipher", "aes256"), f.Root().Section("totem").Set("crypto_hash", "sha256"))
	}}
	_, err := planner.Conf(s, w.View(t)) // a Client would make a new key
	if ps := problem.ProblemsOf(err); len(ps) == 0 || ps[0].Code != problem.CodeKeyDrift {
		t.Errorf("got %v", err)
	}
}

// Taking a rolling restart back costs no quorum either: with a member gone, the
// node that was restarted is left for later.
func TestConfInTurnIsNotTakenBackAtTheCostOfQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := clustertest.Running(t, 3, 3, nil)
		p, err := dryrun.ChangeConf(restarting(t, "totem.link_mode", "active"), w.View(t))
		if err != nil {
			t.Fatal(err)
		}
		w.Machine("n2").Fail = func(note node.Note, o op.Op) error {
			if note.Phase == node.Doing && o.Kind == op.KindStartUnit {
				trouble := w.Trouble
				w.Trouble = nil // n1 is alone until n2 is back
				w.Machine("n3").Deaf = true
				w.Machine("n3").Kill()
				w.Trouble = trouble
				return errors.New("it refuses to start")
			}
			return nil
		}
		for _, name := range []string{"n1", "n2"} {
			m := w.Machine(name)
			fail := m.Fail
			m.Fail = func(note node.Note, o op.Op) error {
				if o.Kind == op.KindRestartUnit {
					t.Errorf("%s is restarted once more, though n3 is gone", name)
				}
				if fail != nil {
					return fail(note, o)
				}
				return nil
			}
		}
		w.Trouble = nil
		var open *operation.UnfinishedOpError
		if err := w.CarryOut(t, p); !errors.As(err, &open) {
			t.Fatalf("got %v", err)
		}
	})
}

// A node that was away for the end of that, and was restarted once more, is not
// another time: with a member that is down, quorum needs it.
func TestConfInTurnIsTakenBackOnceWhereANodeMissedTheEnd(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	p, err := dryrun.ChangeConf(restarting(t, "totem.link_mode", "active"), w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	n1, n2 := w.Machine("n1"), w.Machine("n2")
	n2.Fail = func(note node.Note, o op.Op) error {
		if note.Phase == node.Doing && o.Kind == op.KindStartUnit {
			return errors.New("it refuses to start")
		}
		return nil
	}
	restarts := 0
	n1.Fail = func(note node.Note, o op.Op) error {
		switch {
		case o.Kind == op.KindRestartUnit:
			restarts++
		case note == (node.Note{Phase: node.Undoing, Step: "stage-1/0"}) && restarts == 1 && n2.Active("corosync"):
			n1.Deaf = true
			n1.Side(1)
			n2.Kill()
		}
		return nil
	}
	var open *operation.UnfinishedOpError
	if err := w.CarryOut(t, p); !errors.As(err, &open) {
		t.Fatalf("got %v", err)
	}
	n1.Deaf = false
	n1.Side(0)
	if said := clustertest.NotRestored(t, w.Undo(t)); !strings.HasPrefix(said, "n2: corosync is no longer running") {
		t.Error(said)
	}
	if open := w.Open(); len(open) > 0 || restarts != 1 {
		t.Errorf("restarted once more: %d times; open on %q", restarts, open)
	}
}
