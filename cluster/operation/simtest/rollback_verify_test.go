package simtest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/quorum"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

func planLongerToken(t *testing.T, w *clustertest.World) *node.Plan {
	t.Helper()
	p, err := dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "5000"), w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestARollbackSaysWhatIsNotAsBefore(t *testing.T) {
	for _, c := range []struct {
		name       string
		happen     func(*clustertest.World)
		want       string
		isInOldLog bool // the journal of an older clusterctl shows it too
	}{
		{"corosync dies", func(w *clustertest.World) { w.Machine("n3").Kill() }, "no longer running", true},
		{"pacemaker stops", func(w *clustertest.World) { w.Machine("n3").Stop("pacemaker") }, "n3: pacemaker is no longer running", false},
		{"a node is cut off", func(w *clustertest.World) { w.Machine("n3").Side(1) }, "n1, n2: corosync can no longer see n3", false},
		{"quorum is lost", func(w *clustertest.World) { w.Machine("n3").Side(1) }, "n3: quorum was lost", true},
		{"a link fails", func(w *clustertest.World) { w.Machine("n3").Plug(false, 1) },
			"n1, n2: link 1 is no longer connected to n3", false},
		{"the key changes", func(w *clustertest.World) { w.Machine("n3").SetFile(node.KeyPath, "other") },
			"n3: the original key was not restored in /etc/corosync/authkey", true},
		{"the file changes", func(w *clustertest.World) { m := w.Machine("n3"); m.SetFile(node.ConfPath, m.Running()+"# edit\n") },
			"n3: /etc/corosync/corosync.conf differs between nodes", true},
		{"a unit is enabled", func(w *clustertest.World) { w.Machine("n3").Enable("corosync-qdevice") },
			"n3: the operation left corosync-qdevice enabled at boot", false},
	} {
		for _, isOld := range []bool{false, true} {
			if isOld && !c.isInOldLog {
				continue
			}
			t.Run(c.name, func(t *testing.T) {
				w := clustertest.Running(t, 3, 3, nil)
				if err := w.Machine("n3").Pace(); err != nil {
					t.Fatal(err)
				}
				p := planLongerToken(t, w)
				if isOld {
					dropBaselines(p)
				}
				w.FailWith(func() { c.happen(w) })
				if said := clustertest.NotRestored(t, w.CarryOut(t, p)); !strings.Contains(said, c.want) {
					t.Errorf("want %q in:\n%s", c.want, said)
				}
				if open := w.Open(); len(open) > 0 {
					t.Errorf("the operation blocks the remedies on %v", open)
				}
			})
		}
	}
}

func TestOneCommandStartsCorosyncAndPacemakerAgain(t *testing.T) {
	w := clustertest.WithPacemaker(t, 3, 3)
	p := planLongerToken(t, w)
	w.FailWith(w.Machine("n3").Kill)
	said := clustertest.NotRestored(t, w.CarryOut(t, p))
	if !strings.Contains(said, "corosync and pacemaker are no longer running") || strings.Contains(said, "systemctl start") {
		t.Error(said)
	}
	p, err := dryrun.Start(planner.ServiceSpec{Nodes: []string{"n3"}}, w.View(t))
	w.Machine("n1").Fail = nil
	if w.MustRun(t, p, err); !w.Machine("n3").Active("pacemaker") {
		t.Error("start has left pacemaker off")
	}
}

func TestARollbackSaysThatItHasLoadedAnEarlierEdit(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	w.Trouble = nil
	clustertest.Replacing(w, "totem {", "totem {\n\tmax_messages: 20", "n1", "n2", "n3")
	p := planLongerToken(t, w)
	for _, name := range p.NodeNames() {
		w.Machine(name).Fail = func(n node.Note, o op.Op) error {
			if n.Phase == node.Doing && o.Kind == op.KindReloadConf {
				return errors.New("it broke")
			}
			return nil
		}
	}
	if said := clustertest.NotRestored(t, w.CarryOut(t, p)); !strings.Contains(said, "has loaded changes in corosync.conf") {
		t.Error(said)
	}
}

func dropBaselines(p *node.Plan) {
	for name, was := range p.Seen {
		was.Baseline = nil
		p.Seen[name] = was
	}
}

func TestWhatWasWrongBeforeIsNoDifference(t *testing.T) {
	w := clustertest.Running(t, 4, 4, nil)
	w.Trouble = nil
	w.Machine("n4").Stop("corosync")
	w.Machine("n3").Plug(false, 1)
	p := planLongerToken(t, w)
	w.FailWith(func() {})
	if err := w.CarryOut(t, p); !errors.As(err, new(*operation.UndoneError)) {
		t.Errorf("%T: %v", err, err)
	}
}

// The rollback of a reload leaves a file with a higher version, whose hash the journal does not have from before.
func TestAnOperationOfAnOlderVersionIsUndone(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	p := planLongerToken(t, w)
	dropBaselines(p)
	w.Machine("n1").Fail = func(n node.Note, o op.Op) error {
		if n.Phase == node.Undoing || o.Kind == op.KindReloadConf {
			return errors.New("it broke")
		}
		return nil
	}
	if err := w.CarryOut(t, p); len(w.Open()) == 0 {
		t.Fatalf("no operation is open: %v", err)
	}
	w.Machine("n1").Fail = nil
	if err := w.Undo(t); err != nil {
		t.Error(err)
	}
}

func TestAJournalCannotPutCommandsIntoARemedy(t *testing.T) {
	p := planLongerToken(t, clustertest.Running(t, 3, 3, nil))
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
		w := clustertest.Running(t, 3, 3, nil)
		p := planLongerToken(t, w)
		w.Machine("n1").Fail = func(n node.Note, o op.Op) error {
			if n.Phase == node.Doing && o.Kind == op.KindReloadConf {
				return errors.New("it broke")
			}
			return nil
		}
		nodes := w.Nodes()
		defer connect.CloseAll(nodes)
		for name, n := range nodes {
			nodes[name] = &stallingNode{Node: n}
		}
		err := w.Executor().Run(t.Context(), p, nodes)
		if !errors.As(err, new(*operation.UnfinishedOpError)) || !strings.Contains(err.Error(), "timed out") || len(w.Open()) == 0 {
			t.Errorf("open on %v: %v", w.Open(), err)
		}
	})
}

// stallingNode does not say what corosync reports, once a rollback has put a file back.
type stallingNode struct {
	node.Node
	isStalled bool
}

func (n *stallingNode) Do(ctx context.Context, o string, note node.Note, ops []op.Op, limit time.Duration) error {
	n.isStalled = n.isStalled || note.Phase == node.Undoing && ops[0].Kind == op.KindPutFile
	return n.Node.Do(ctx, o, note, ops, limit)
}

func (n *stallingNode) Runtime(ctx context.Context) (*node.Runtime, error) {
	if n.isStalled {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return n.Node.Runtime(ctx)
}

// Votes has no members, so the executor asks Runtime.
func (*stallingNode) Votes(context.Context) (quorum.Status, error) { return quorum.Status{}, nil }

// muteNode has a corosync whose tools time out.
type muteNode struct{ node.Node }

func (muteNode) Runtime(context.Context) (*node.Runtime, error) {
	return &node.Runtime{Err: errors.New("corosync-quorumtool -s prints nothing")}, nil
}

// Votes has no members, so the executor asks Runtime.
func (muteNode) Votes(context.Context) (quorum.Status, error) { return quorum.Status{}, nil }

func TestNoReloadWhileTheVotesOfAMemberAreUnknown(t *testing.T) {
	w := clustertest.Running(t, 3, 3, nil)
	p := planLongerToken(t, w)
	w.Machine("n1").Fail = func(n node.Note, o op.Op) error {
		if n.Phase == node.Doing && o.Kind == op.KindReloadConf {
			t.Error("it has reloaded")
		}
		return nil
	}
	nodes := w.Nodes()
	defer connect.CloseAll(nodes)
	nodes["n3"] = muteNode{nodes["n3"]}
	for _, s := range p.Steps {
		for _, act := range s.Undo {
			if act.Postcondition != nil {
				act.Postcondition.Deadline = time.Millisecond
			}
		}
	}
	if err := w.Executor().Run(t.Context(), p, nodes); !problem.ProblemsOf(err).HasCode(problem.CodeNoAnswer, "n3") {
		t.Error(err)
	}
}

func TestALinkToAMemberThatWasNotReachedIsCompared(t *testing.T) {
	w := clustertest.Running(t, 5, 5, nil)
	w.Machine("n5").Deaf = true
	p, err := dryrun.Restart(planner.ServiceSpec{Nodes: []string{"n1"}}, w.View(t))
	if err != nil {
		t.Fatal(err)
	}
	w.FailWith(func() { w.Machine("n5").Plug(false, 1) })
	if said := clustertest.NotRestored(t, w.CarryOut(t, p)); !strings.Contains(said, "link 1 is no longer connected to node id 5") {
		t.Error(said)
	}
}
