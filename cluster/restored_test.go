package cluster_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/problem"
)

// notRestored returns what err says is not as before, and fails the test if it says something else.
func notRestored(t *testing.T, err error) string {
	t.Helper()
	left, ok := errors.AsType[*cluster.UnfinishedOpError](err)
	if !ok || !left.NotRestored {
		t.Fatalf("want a rollback that has not restored the cluster, got %T: %v", err, err)
	}
	ps := cluster.ProblemsOf(left.Undo)
	if slices.ContainsFunc(ps, func(p cluster.Problem) bool { return p.Code != problem.CodeNotRestored || p.Remedy == "" }) {
		t.Errorf("each difference needs its code and a remedy: %+v", ps)
	}
	return ps.Error()
}

// failWith makes the first operation of a plan fail on n1, after something else has happened.
func (w *world) failWith(happen func()) {
	w.Trouble = nil
	w.Machine("n1").Fail = func(n cluster.Note, _ cluster.Op) error {
		if n.Phase != cluster.Doing {
			return nil
		}
		happen()
		return errors.New("it broke")
	}
}

func planLongerToken(t *testing.T, w *world) *cluster.Plan {
	t.Helper()
	p, err := cluster.PlanConf(setPath(t, "totem.token", "5000"), w.view(t))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestARollbackSaysWhatIsNotAsBefore(t *testing.T) {
	for _, c := range []struct {
		name       string
		happen     func(*world)
		want       string
		isInOldLog bool // the journal of an older clusterctl shows it too
	}{
		{"corosync dies", func(w *world) { w.Machine("n3").Kill() }, "ran before, and no longer run", true},
		{"pacemaker stops", func(w *world) { w.Machine("n3").Stop("pacemaker") }, "n3: pacemaker ran before", false},
		{"a node is cut off", func(w *world) { w.Machine("n3").Side(1) }, "n1, n2: corosync no longer sees n3", false},
		{"quorum is lost", func(w *world) { w.Machine("n3").Side(1) }, "n3: quorum is lost", true},
		{"a link fails", func(w *world) { w.Machine("n3").Plug(false, 1) }, "n1, n2: link 1 no longer reaches n3", false},
		{"the key changes", func(w *world) { w.Machine("n3").SetFile(cluster.KeyPath, "other") }, "n3: /etc/corosync/authkey is not", true},
		{"the file changes", func(w *world) { m := w.Machine("n3"); m.SetFile(cluster.ConfPath, m.Running()+"# edit\n") },
			"n3: /etc/corosync/corosync.conf is not", true},
		{"a unit is enabled", func(w *world) { w.Machine("n3").Enable("corosync-qdevice") }, "n3: enabled at boot", false},
	} {
		for _, isOld := range []bool{false, true} {
			if isOld && !c.isInOldLog {
				continue
			}
			t.Run(c.name, func(t *testing.T) {
				w := running(t, 3, 3, nil)
				if err := w.Machine("n3").Pace(); err != nil {
					t.Fatal(err)
				}
				p := planLongerToken(t, w)
				if isOld {
					dropBaselines(p)
				}
				w.failWith(func() { c.happen(w) })
				if said := notRestored(t, w.carryOut(t, p)); !strings.Contains(said, c.want) {
					t.Errorf("want %q in:\n%s", c.want, said)
				}
				if open := w.open(); len(open) > 0 {
					t.Errorf("the operation blocks the remedies on %v", open)
				}
			})
		}
	}
}

func dropBaselines(p *cluster.Plan) {
	for name, was := range p.Seen {
		was.Baseline = nil
		p.Seen[name] = was
	}
}

func TestWhatWasWrongBeforeIsNoDifference(t *testing.T) {
	w := running(t, 4, 4, nil)
	w.Trouble = nil
	w.Machine("n4").Stop("corosync")
	w.Machine("n3").Plug(false, 1)
	p := planLongerToken(t, w)
	w.failWith(func() {})
	if err := w.carryOut(t, p); !errors.As(err, new(*cluster.UndoneError)) {
		t.Errorf("%T: %v", err, err)
	}
}

// The rollback of a reload leaves a file with a higher version, whose hash the journal does not have from before.
func TestAnOperationOfAnOlderVersionIsUndone(t *testing.T) {
	w := running(t, 3, 3, nil)
	p := planLongerToken(t, w)
	dropBaselines(p)
	w.Machine("n1").Fail = func(n cluster.Note, o cluster.Op) error {
		if n.Phase == cluster.Undoing || o.Kind == cluster.OpReload {
			return errors.New("it broke")
		}
		return nil
	}
	if err := w.carryOut(t, p); len(w.open()) == 0 {
		t.Fatalf("no operation is open: %v", err)
	}
	w.Machine("n1").Fail = nil
	if err := w.undo(t); err != nil {
		t.Error(err)
	}
}

func TestAJournalCannotPutCommandsIntoARemedy(t *testing.T) {
	p := planLongerToken(t, running(t, 3, 3, nil))
	if err := p.Check(); err != nil {
		t.Fatal(err)
	}
	p.Seen["n1"].Baseline.Running = []string{"corosync; reboot"}
	if p.Check() == nil {
		t.Error("the plan is accepted")
	}
}

// The rollback has reached its deadline, so no node has time to answer. That must not look like
// a cluster without members, in which there is no reload to do and no effect to wait for.
func TestARollbackThatTimesOutStaysOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := running(t, 3, 3, nil)
		p := planLongerToken(t, w)
		w.Machine("n1").Fail = func(n cluster.Note, o cluster.Op) error {
			if n.Phase == cluster.Doing && o.Kind == cluster.OpReload {
				return errors.New("it broke")
			}
			return nil
		}
		nodes := w.nodes()
		defer cluster.CloseAll(nodes)
		for name, n := range nodes {
			nodes[name] = &stallingNode{Node: n}
		}
		err := w.executor().Run(t.Context(), p, nodes)
		if !errors.As(err, new(*cluster.UnfinishedOpError)) || !strings.Contains(err.Error(), "timed out") || len(w.open()) == 0 {
			t.Errorf("open on %v: %v", w.open(), err)
		}
	})
}

// stallingNode does not say what corosync reports, once a rollback has put a file back.
type stallingNode struct {
	cluster.Node
	isStalled bool
}

func (n *stallingNode) Do(ctx context.Context, op string, note cluster.Note, ops []cluster.Op, limit time.Duration) error {
	n.isStalled = n.isStalled || note.Phase == cluster.Undoing && ops[0].Kind == cluster.OpPut
	return n.Node.Do(ctx, op, note, ops, limit)
}

func (n *stallingNode) Runtime(ctx context.Context) (*cluster.Runtime, error) {
	if n.isStalled {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return n.Node.Runtime(ctx)
}

// muteNode has a corosync whose tools time out.
type muteNode struct{ cluster.Node }

func (muteNode) Runtime(context.Context) (*cluster.Runtime, error) {
	return &cluster.Runtime{Err: errors.New("corosync-quorumtool -s prints nothing")}, nil
}

func TestNoReloadWhileTheVotesOfAMemberAreUnknown(t *testing.T) {
	w := running(t, 3, 3, nil)
	p := planLongerToken(t, w)
	w.Machine("n1").Fail = func(n cluster.Note, o cluster.Op) error {
		if n.Phase == cluster.Doing && o.Kind == cluster.OpReload {
			t.Error("it has reloaded")
		}
		return nil
	}
	nodes := w.nodes()
	defer cluster.CloseAll(nodes)
	nodes["n3"] = muteNode{nodes["n3"]}
	for _, s := range p.Steps {
		for _, act := range s.Undo {
			if act.Want != nil {
				act.Want.Deadline = time.Millisecond
			}
		}
	}
	if err := w.executor().Run(t.Context(), p, nodes); !cluster.ProblemsOf(err).HasCode(problem.CodeNoAnswer, "n3") {
		t.Error(err)
	}
}

func TestALinkToAMemberThatWasNotReachedIsCompared(t *testing.T) {
	w := running(t, 5, 5, nil)
	w.Machine("n5").Deaf = true
	p, err := cluster.PlanRestart(cluster.ServiceSpec{Nodes: []string{"n1"}}, w.view(t))
	if err != nil {
		t.Fatal(err)
	}
	w.failWith(func() { w.Machine("n5").Plug(false, 1) })
	if said := notRestored(t, w.carryOut(t, p)); !strings.Contains(said, "link 1 no longer reaches node id 5") {
		t.Error(said)
	}
}
