package simtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/quorum"
	"clusterctl/test/clustertest"
	"clusterctl/test/sim"
	"clusterctl/test/tally"
)

// A symptom is something that n2 shows from some step on, whatever clusterctl does about it.
type symptom struct {
	name     string
	isDamage bool // a rollback that leaves it has not restored the cluster
	facts    func(*node.Facts)
	runtime  func(*node.Runtime)
	stepErr  error
	readErr  error
}

func symptoms() []symptom {
	unit := func(name, active string, isEnabled bool) func(*node.Facts) {
		return func(f *node.Facts) { f.Units[name] = node.Unit{Loaded: true, Active: active, Enabled: isEnabled} }
	}
	return []symptom{
		{name: "another file", isDamage: true, facts: clustertest.Carrying(clustertest.OtherConf)},
		{name: "another key", isDamage: true, facts: func(f *node.Facts) { f.Key.Hash = node.Hash(nil) }},
		{name: "disabled", isDamage: true, facts: unit("corosync", "active", false)},
		{name: "starting", facts: unit("corosync", "activating", true)},
		{name: "Pacemaker failed", facts: unit("pacemaker", "failed", true)},
		{name: "no pmxcfs", facts: func(f *node.Facts) { f.PVE = &node.PVE{} }},
		{name: "no quorum", isDamage: true, runtime: func(r *node.Runtime) { r.Quorum.Quorate = false }},
		{name: "more votes expected", runtime: func(r *node.Runtime) { r.Quorum.Expected++ }},
		{name: "no links", runtime: func(r *node.Runtime) {
			r.Links.Links = []quorum.Link{{Peers: []quorum.Peer{{NodeID: 1, State: quorum.Disconnected}}}}
		}},
		{name: "no device", runtime: func(r *node.Runtime) { r.Quorum.Device = nil }},
		{name: "another ring", runtime: func(r *node.Runtime) { r.Quorum.RingID = "2.99" }},
		{name: "alone", isDamage: true, runtime: func(r *node.Runtime) { r.Quorum.Members = []quorum.Member{{NodeID: 2, Votes: 1}} }},
		{name: "silent", runtime: func(r *node.Runtime) { *r = node.Runtime{Err: errors.New("no answer")} }},
		{name: "steps fail", stepErr: errors.New("it broke")},
		{name: "steps are cut off", stepErr: node.ErrOutcomeUnknown},
		{name: "steps do not end", stepErr: node.ErrPending},
		{name: "reads fail", readErr: errors.New("it broke")},
		{name: "gone", stepErr: node.ErrGone, readErr: node.ErrGone},
	}
}

// An illness gives n2 a symptom when a step begins on any node.
type illness struct {
	*listener
	symptom
	step     string
	failStep bool
	hasBegun atomic.Bool
}

type illNode struct {
	node.Node
	*illness
}

func (n illNode) shows() symptom {
	if n.hasBegun.Load() && n.Name() == "n2" {
		return n.symptom
	}
	return symptom{}
}

func (n illNode) Do(ctx context.Context, id string, note node.Note, ops []op.Op, limit time.Duration) error {
	n.add("sent", fmt.Sprint(note.Phase, " within ", limit))
	if note == (node.Note{Phase: node.Doing, Step: n.step}) {
		n.hasBegun.Store(true)
		if n.failStep {
			return errors.New("the step failed")
		}
	}
	if err := n.shows().stepErr; err != nil {
		return err
	}
	return n.Node.Do(ctx, id, note, ops, limit)
}

func (n illNode) distort(r *node.Runtime) *node.Runtime {
	if change := n.shows().runtime; change != nil && r != nil {
		r = new(*r)
		change(r)
	}
	return r
}

func (n illNode) Runtime(ctx context.Context) (*node.Runtime, error) {
	if err := n.shows().readErr; err != nil {
		return nil, err
	}
	r, err := n.Node.Runtime(ctx)
	return n.distort(r), err
}

// Votes has no members, so the executor asks Runtime.
func (illNode) Votes(context.Context) (quorum.Status, error) { return quorum.Status{}, nil }

func (n illNode) Preconditions(ctx context.Context) (*node.Facts, error) { return n.Facts(ctx, nil) }

func (n illNode) Facts(ctx context.Context, names []string) (*node.Facts, error) {
	f, err := n.Node.Facts(ctx, names)
	if err := cmp.Or(err, n.shows().readErr); err != nil {
		return nil, err
	}
	f.Runtime = n.distort(f.Runtime)
	if change := n.shows().facts; change != nil {
		change(f)
	}
	return f, nil
}

// A rollback is never called complete while a node shows damage.
func TestChangesWithEverySymptom(t *testing.T) {
	three := func(t *testing.T) *clustertest.World { return clustertest.Running(t, 3, 4, nil) }
	withPacemaker := func(t *testing.T) *clustertest.World { return clustertest.WithPacemaker(t, 2, 3) }
	pair := func(t *testing.T) *clustertest.World { return clustertest.WithPVE(t, 2, 2) }
	withDevice := func(t *testing.T) *clustertest.World {
		w := clustertest.Running(t, 2, 3, nil)
		if err := w.Device("ffsplit", "n1", "n2"); err != nil {
			t.Fatal(err)
		}
		return w
	}

	answers := tally.New(t)
	for i, change := range []struct {
		name    string
		world   func(*testing.T) *clustertest.World
		command sim.Command
	}{
		{"delnode", three, sim.RemoveAndRotate("n3")},
		{"link add", three, sim.LinkAdd},
		{"restart beside a device", withDevice, sim.Restart()},
		{"add", withPacemaker, sim.Add("n3")},
		{"restart Pacemaker", withPacemaker, sim.Restart()},
		{"stop Pacemaker", withPacemaker, sim.Stop()},
		{"restart a pair", pair, sim.Restart()},
		{"restart all with HA", clustertest.WithHAGuests, sim.ConfSet("totem", "netmtu", "1400")},
	} {
		for j, s := range symptoms() {
			for round := range 2 {
				synctest.Test(t, func(t *testing.T) {
					ill := &illness{listener: newListener(answers, change.name+", "+s.name), symptom: s, failStep: round == 0 || s.facts != nil}
					ill.strike(t, change.world(t), change.command, 3*i+5*j+2*round)
				})
			}
		}
	}
	answers.Compare("testdata/symptoms.tally")
}

// strike runs a command, and begins the illness at the step with this number, modulo the number of steps.
func (ill *illness) strike(t *testing.T, w *clustertest.World, command sim.Command, number int) {
	w.Trouble = nil
	w.Time(1)
	defer w.Close()

	connector := &connect.Connector{Connect: func(ctx context.Context, target node.PlanNode) (node.Node, error) {
		ill.add("call", "connect")
		n, err := w.Admin.Connect(ctx, target)
		if err != nil {
			return nil, err
		}
		return illNode{n, ill}, nil
	}}
	x := &operation.Executor{Connect: connector.Connect, Report: ill.reporter(), User: "root", Host: "admin", Grace: 5 * time.Second}
	hasRun := false
	execute := func(ctx context.Context, p *node.Plan, nodes map[string]node.Node) error {
		hasRun = true
		p.Command, ill.step = "clusterctl change", p.Steps[number%len(p.Steps)].ID
		for _, step := range p.Steps {
			for _, act := range slices.Concat(step.Undo, []node.Act{step.Do}) {
				if act.Postcondition != nil {
					act.Postcondition.Deadline = 8 * time.Second
				}
			}
		}

		err := ill.listen(func() error { return x.Run(ctx, p, nodes) })
		if undone, ok := errors.AsType[*operation.UndoneError](err); ok && ill.isDamage && undone.CommitPoint == "" {
			t.Errorf("%s at step %s: reported as rolled back", ill.listener.name, ill.step)
		}
		return err
	}
	if err := command(t.Context(), &cluster.Client{Connector: connector, Execute: execute, SkipReachTest: true}); !hasRun {
		t.Fatalf("%s: %v", ill.listener.name, err)
	}
}
