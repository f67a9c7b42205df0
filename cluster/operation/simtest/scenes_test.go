package simtest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/format/pveha"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/quorum"
	"clusterctl/ssh"
	"clusterctl/test/tally"
)

// A scene is what the cluster manager reports for a while. Before any scene, the service runs on n1.
type scene struct {
	name      string
	isDown    bool
	pacemaker func(s *crm.State, db *crm.Resource)
	guest     string // its entry in the status of HA
	err       error  // of each read
}

func pacemakerScenes() []scene {
	move := func(_ *crm.State, db *crm.Resource) { db.Nodes = []string{"n2"} }
	stop := func(_ *crm.State, db *crm.Resource) { db.Role, db.Nodes = "Stopped", nil }
	failing := func(action string, code int, call string, then func(*crm.State, *crm.Resource)) func(*crm.State, *crm.Resource) {
		return func(s *crm.State, db *crm.Resource) {
			s.Failures = []crm.Failure{{Resource: "db", Action: action, Node: "n2", ExitCode: code, Reason: "error", Call: call}}
			then(s, db)
		}
	}
	return []scene{
		{name: "moved", pacemaker: move},
		{name: "back after a failed start", pacemaker: failing("start", 1, "1", func(*crm.State, *crm.Resource) {})},
		{name: "running after a failed monitor", pacemaker: failing("monitor", 7, "1", move)},
		{name: "stopped", isDown: true, pacemaker: stop},
		{name: "failed start", isDown: true, pacemaker: failing("start", 1, "1", stop)},
		{name: "another failed start", isDown: true, pacemaker: failing("start", 1, "2", stop)},
		{name: "fatal start", isDown: true, pacemaker: failing("start", 6, "1", stop)},
		{name: "failed promotion", isDown: true, pacemaker: failing("promote", 1, "1", stop)},
		{name: "failed monitor", isDown: true, pacemaker: failing("monitor", 7, "1", stop)},
		{name: "blocked", pacemaker: failing("stop", 1, "1", func(_ *crm.State, db *crm.Resource) { db.Blocked, db.Failed = true, true })},
		{name: "starting", pacemaker: func(_ *crm.State, db *crm.Resource) {
			db.Role, db.Pending, db.Nodes = "Starting", "Starting", []string{"n2"}
		}},
		{name: "fenced", isDown: true, pacemaker: func(s *crm.State, db *crm.Resource) {
			stop(s, db)
			s.Nodes[0].Online = false
			s.FenceEvents = []crm.FenceEvent{{Target: "n1", Action: "reboot", Status: "success"}}
		}},
		{name: "election", pacemaker: func(s *crm.State, _ *crm.Resource) { s.DC = "" }},
		{name: "disconnected", err: node.ErrGone},
	}
}

func guestScenes() []scene {
	return []scene{
		{name: "moved", guest: `{"node": "n2", "state": "started", "running": 1, "maintenance_node": "n1"}`},
		{name: "migrating", guest: `{"node": "n1", "state": "migrate"}`},
		{name: "stopped", guest: `{"node": "n2", "state": "stopped"}`},
		{name: "unconfirmed", isDown: true, guest: `{"node": "n2", "state": "started"}`},
		{name: "failed start", isDown: true, guest: `{"node": "n2", "state": "started", "failed_nodes": ["n2"]}`},
		{name: "error", isDown: true, guest: `{"node": "n2", "state": "error"}`},
		{name: "disconnected", err: node.ErrGone},
	}
}

// A stage is two nodes that show two scenes once the first step has begun, and record what they are told.
type stage struct {
	*listener
	scenes     [2]scene
	role       string // of the resource; "" on Proxmox VE
	healsAfter op.Kind
	failing    []op.Kind

	mu        sync.Mutex
	began     time.Time
	isDrained bool
	hasHealed bool
	journals  map[string]node.Entry
}

func (s *stage) now() scene {
	switch {
	case s.began.IsZero() || s.hasHealed:
		return scene{pacemaker: func(*crm.State, *crm.Resource) {}, guest: `{"node": "n1", "state": "started", "running": 1}`}
	case time.Since(s.began) < 3*time.Second:
		return s.scenes[0]
	}
	return s.scenes[1]
}

type stageNode struct {
	node.Node
	*stage
	name string
}

func (n stageNode) Facts(context.Context, []string) (*node.Facts, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := n.now()
	if now.err != nil {
		return nil, now.err
	}

	f := &node.Facts{Node: n.name, Hostname: n.name, IsDrained: n.isDrained && n.name == "n1"}
	if entry, isOpen := n.journals[n.name]; isOpen {
		f.Ops = []node.Entry{entry}
	}
	if n.role == "" {
		f.PVE = &node.PVE{Writable: true, Files: map[string]string{pveha.StatusFile: `{"service_status": {"vm:100": ` + now.guest + `}}`}}
		return f, nil
	}
	f.Pacemaker = &crm.State{
		DC:        "n2",
		Nodes:     []crm.Node{{Name: "n1", ID: "1", Online: true, Standby: n.isDrained}, {Name: "n2", ID: "2", Online: true}},
		Resources: []crm.Resource{{ID: "db", Role: n.role, Nodes: []string{"n1"}, Managed: true}},
	}
	if n.isDrained && n.role == "Promoted" {
		f.Pacemaker.StoppedCandidates = []crm.Candidate{{Resource: "db", Node: "n1", Score: "1000"}}
	}
	now.pacemaker(f.Pacemaker, &f.Pacemaker.Resources[0])
	return f, nil
}

func (n stageNode) LookAtPacemaker(ctx context.Context, _ string) (node.PacemakerLook, error) {
	f, err := n.Facts(ctx, nil)
	if err != nil || f.Pacemaker == nil {
		return node.PacemakerLook{}, err
	}
	return node.PacemakerLook{Unit: node.Unit{Active: "active"}, State: f.Pacemaker, IsIdle: f.Pacemaker.Activity() == ""}, nil
}

func (n stageNode) Do(_ context.Context, _ string, note node.Note, ops []op.Op, limit time.Duration) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.began.IsZero() {
		n.began = time.Now()
	}
	n.log(note)
	for _, o := range ops {
		n.add("sent", fmt.Sprint(note.Phase, " ", note.Step, ": ", o.Kind, " within ", limit))
		if slices.Contains(n.failing, o.Kind) {
			return errors.New("it broke")
		}
		n.isDrained = o.Kind == op.KindDrain || n.isDrained && o.Kind != op.KindUndrain
		n.hasHealed = n.hasHealed || o.Kind == n.healsAfter
	}
	if note.Phase == node.Doing {
		n.log(node.Note{Phase: node.Did, Step: note.Step})
	}
	return nil
}

func (n stageNode) log(note node.Note) {
	entry := n.journals[n.name]
	entry.Log = append(slices.Clone(entry.Log), note)
	n.journals[n.name] = entry
}

func (n stageNode) Begin(_ context.Context, e node.Entry, _ map[string][]byte, _, _ []string, _ map[string]node.Phase) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if _, hasBegun := n.journals[n.name]; !hasBegun {
		n.journals[n.name] = e
	}
	return nil
}

func (n stageNode) Journal(context.Context, string) (*node.Entry, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return new(n.journals[n.name]), nil
}

func (stageNode) ReadFiles(context.Context, string, []string) (op.JournalFiles, error) {
	return nil, nil
}

// RunScript finds no file that an update has kept.
func (stageNode) RunScript(context.Context, ssh.Command) ([]byte, error) { return nil, nil }

func (n stageNode) Runtime(context.Context) (*node.Runtime, error) {
	members := []quorum.Member{{NodeID: 1, Votes: 1}, {NodeID: 2, Votes: 1}}
	id := map[string]node.ID{"n1": 1, "n2": 2}[n.name]
	return &node.Runtime{Quorum: quorum.Status{NodeID: id, Quorate: true, Expected: 2, Total: 2, Quorum: 1, Members: members}}, nil
}

// Votes has no members, so the executor asks Runtime.
func (stageNode) Votes(context.Context) (quorum.Status, error) { return quorum.Status{}, nil }

func (n stageNode) SimulatePacemaker(context.Context, []crm.Phase) ([]*crm.State, error) {
	return nil, errors.ErrUnsupported
}

func (n stageNode) Name() string                                             { return n.name }
func (n stageNode) Address() string                                          { return n.name }
func (n stageNode) Preconditions(ctx context.Context) (*node.Facts, error)   { return n.Facts(ctx, nil) }
func (n stageNode) Blobs(context.Context, string) (map[string][]byte, error) { return nil, nil }
func (n stageNode) Lock(context.Context, node.Holder) error                  { return nil }
func (n stageNode) End(context.Context, string, node.Phase) error            { return nil }
func (n stageNode) Retire(context.Context, string) error                     { return nil }
func (n stageNode) Close() error                                             { return nil }

func (n stageNode) HangUp()                 { _ = n.Close() }
func (n stageNode) Rename(string)           {}
func (n stageNode) IsBehind(node.Node) bool { return false }

func (s *stage) nodes() map[string]node.Node {
	return map[string]node.Node{"n1": stageNode{stage: s, name: "n1"}, "n2": stageNode{stage: s, name: "n2"}}
}

// play runs the steps. ending is "rollback", or what the admin does if the plan pauses: "resume" or "undo".
func (s *stage) play(t *testing.T, steps []node.Step, ending string, objection error) {
	s.journals = map[string]node.Entry{}
	plan := &node.Plan{
		Command: "clusterctl reboot", Steps: steps, Pauses: ending != "rollback", Outages: &risk.Outages{},
		Nodes: []node.PlanNode{{Name: "n1"}, {Name: "n2"}},
		Seen: map[string]node.Seen{
			"n1": {Baseline: &node.Baseline{IsInCluster: true, ID: 1}}, "n2": {Baseline: &node.Baseline{IsInCluster: true, ID: 2}},
		},
	}
	if f, _ := s.nodes()["n1"].Facts(t.Context(), nil); f.Pacemaker != nil {
		plan.Pacemaker = f.Pacemaker.Baseline()
	}
	x := operation.Executor{
		Report: s.reporter(), User: "root", Host: "admin",
		Connect: func(_ context.Context, n node.PlanNode) (node.Node, error) {
			s.add("call", "connect")
			return s.nodes()[n.Name], nil
		},
		Recheck: func(context.Context, *node.Plan, node.Step, map[string]node.Node) error {
			s.add("call", "recheck")
			return objection
		},
	}

	err := s.listen(func() error { return x.Run(t.Context(), plan, s.nodes()) })
	if err == nil && s.now().isDown {
		t.Errorf("%s: success, although the service is down", s.name)
	}
	if _, isUndone := errors.AsType[*operation.UndoneError](err); isUndone && s.isDrained {
		t.Errorf("%s: rolled back, although the node is drained", s.name)
	}
	if err == nil || !plan.Pauses {
		return
	}

	facts := []*node.Facts{{Node: "n1", Ops: []node.Entry{s.journals["n1"]}}, {Node: "n2", Ops: []node.Entry{s.journals["n2"]}}}
	s.end(t, &x, operation.Operations(facts)[0], ending, s.nodes())
}

func stepOn(name string, do op.Op, undo ...node.Act) node.Step {
	id := strings.ReplaceAll(string(do.Kind), "_", "-")
	return node.Step{ID: id, What: id, Class: node.ClassPrepare, Do: node.ActOn([]string{name}, do), Undo: undo}
}

func drainStep() node.Step {
	return stepOn("n1", op.Drain(), node.ActOn([]string{"n1"}, op.Undrain(op.ByThisOperation)))
}

var endings = []string{"rollback", "resume", "undo"}

// Whatever two things the cluster manager reports after a move, a service that is down is never a success.
func TestMovesThroughEveryPairOfScenes(t *testing.T) {
	idle := stepOn("n2", op.AwaitIdle(crm.Wait{}))
	answers := tally.New(t)
	for _, move := range []struct {
		name, role string
		scenes     []scene
		steps      []node.Step
	}{
		{"drain", "Started", pacemakerScenes(), []node.Step{drainStep(), idle}},
		{"drain a primary", "Promoted", pacemakerScenes(), []node.Step{drainStep(), idle}},
		{"stop", "Started", pacemakerScenes(), []node.Step{stepOn("n1", op.StopUnit("pacemaker"), node.ActOn([]string{"n1"}, op.StartUnit("pacemaker"))), idle}},
		{"arrive", "Started", pacemakerScenes(), []node.Step{stepOn("n2", op.Undrain(op.ByThisOperation))}},
		{"drain HA", "", guestScenes(), []node.Step{drainStep(), stepOn("n1", op.AwaitHASettled())}},
	} {
		for i, first := range move.scenes {
			for j, second := range move.scenes {
				ending := endings[(i+j)%len(endings)]
				s := &stage{scenes: [2]scene{first, second}, role: move.role}
				if j%2 == i%2 {
					s.healsAfter = []op.Kind{op.KindReclaimGuest, op.KindUndrain, op.KindConfineFailure}[i%3]
				}
				s.listener = newListener(answers, fmt.Sprintf("%s: %s, then %s, %s", move.name, first.name, second.name, ending))
				synctest.Test(t, func(t *testing.T) { s.play(t, move.steps, ending, nil) })
			}
		}
	}
	answers.Compare("testdata/scenes.tally")
}

// Guests outside HA leave a node, while steps fail and the second look at the cluster has objections.
func TestDrainsWithEveryFailureAndObjection(t *testing.T) {
	refusal := problem.Problems{problem.New(problem.CodeGuests, "n1", howto.None, "no room")}
	objections := []error{
		nil, refusal, node.WrapError("n2", node.ErrGone),
		problem.Problems{problem.New(problem.CodeGuests, "n1", howto.None, "little room").AsNote(problem.Harmless("a test"))},
		&risk.UnsafeReturnError{Guests: []string{"vm:101"}, Err: refusal},
		&risk.NoSuccessorError{Until: "db can be promoted", Err: refusal},
	}
	guests := []string{"vm:101"}
	migrate := func(to string, way op.Way) op.Op {
		return op.MigrateGuests(op.Migration{Way: way, Parallel: 1, Moves: []op.Move{{Guest: guests[0], To: to}}})
	}
	steps := []node.Step{
		stepOn("n1", op.AdoptGuests(nil), node.ActOn([]string{"n2"}, migrate("n1", op.Back)), node.ActOn([]string{"n1"}, op.RunNotedGuests())),
		drainStep(),
		stepOn("n1", op.AwaitHASettled()),
		stepOn("n1", migrate("n2", op.Away)),
		stepOn("n2", op.RunGuests(guests)),
		stepOn("n1", op.InstallUpdates(op.Update{})),
	}
	steps[len(steps)-1].StopToRecheck = &risk.Stop{Nodes: []string{"n1"}}

	answers := tally.New(t)
	moved := guestScenes()[0]
	for _, failing := range [][]op.Kind{
		nil, {op.KindMigrateGuests}, {op.KindRunGuests}, {op.KindInstallUpdates},
		{op.KindMigrateGuests, op.KindRunGuests}, {op.KindRunGuests, op.KindRunNotedGuests}, {op.KindRunGuests, op.KindUndrain},
	} {
		for i, objection := range objections {
			for _, ending := range endings {
				s := &stage{scenes: [2]scene{moved, moved}, failing: failing}
				s.listener = newListener(answers, fmt.Sprintf("%v fail, objection %d, %s", failing, i, ending))
				synctest.Test(t, func(t *testing.T) { s.play(t, steps, ending, objection) })
			}
		}
	}
	answers.Compare("testdata/drains.tally")
}
