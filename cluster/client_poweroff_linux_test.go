package cluster_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
	"clusterctl/test/clustertest"
	"clusterctl/test/nodetest"
	"clusterctl/test/progresstest"
)

// powerOffRig is a simulated cluster that records the timers that its nodes are given. It runs none of them.
type powerOffRig struct {
	*cluster.Client
	world *clustertest.World

	mu       sync.Mutex
	timers   map[string][]string
	warnings string
	breaks   map[string]int // how often the connections to a node have broken
	noTimer  string         // the node that cannot start a timer
	hanging  string         // the node to which connecting takes for ever
	isLate   bool           // another call has started timers already
	order    []string       // as the latest timer was given it
}

func newPowerOffRig(t *testing.T) *powerOffRig {
	r := &powerOffRig{timers: map[string][]string{}, breaks: map[string]int{}}
	r.world, r.Client = runningCluster(t)
	r.world.Trouble, r.Report = nil, progresstest.Lines{OnWarn: r.keepWarning}
	r.Execute = func(context.Context, *node.Plan, map[string]node.Node) error { return nil }
	r.Connector.Connect = func(ctx context.Context, target node.PlanNode) (node.Node, error) {
		if target.Name == r.hanging {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		n, err := r.world.Admin.Connect(ctx, target)
		return timerNode{n, r, r.breaks[target.Name]}, err
	}
	return r
}

func (r *powerOffRig) keepWarning(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.warnings += text + "\n"
}

func (r *powerOffRig) powerOff(ctx context.Context, within time.Duration) (*cluster.Task, error) {
	return r.PowerOff(ctx, fromN1, planner.ServiceSpec{All: true, Within: within})
}

func (r *powerOffRig) checkTimers(t *testing.T, want []string, names ...string) {
	t.Helper()
	for _, name := range names {
		if !slices.Equal(r.timers[name], want) {
			t.Errorf("%s has the timers %q, want %q", name, r.timers[name], want)
		}
	}
}

// refusePlan makes the planner refuse the stop.
func (r *powerOffRig) refusePlan() {
	connect := r.Connector.Connect
	r.Connector.Connect = func(ctx context.Context, target node.PlanNode) (node.Node, error) {
		n, err := connect(ctx, target)
		if err != nil {
			return nil, err
		}
		return unprivilegedNode{n.(timerNode)}, nil
	}
}

type timerNode struct {
	node.Node
	rig    *powerOffRig
	breaks int // of the rig, when this connection was made
}

func (n timerNode) StartProgram(ctx context.Context, _ string, args ...string) (*ssh.Program, error) {
	n.rig.mu.Lock()
	if n.breaks != n.rig.breaks[n.Name()] || n.Name() == n.rig.noTimer {
		n.rig.mu.Unlock()
		return nil, io.ErrClosedPipe
	}
	timer := "later"
	if args[1] == "0" {
		timer = "now"
	}
	n.rig.timers[n.Name()] = append(n.rig.timers[n.Name()], timer)
	n.rig.order = args[5:]
	n.rig.mu.Unlock()
	if n.rig.isLate {
		return ssh.Local(n.Name(), false).Program(ctx, "echo joined")
	}
	return ssh.Local(n.Name(), false).Program(ctx, "echo armed")
}

func (n timerNode) RunScript(ctx context.Context, c ssh.Command) ([]byte, error) {
	answer, err := n.Node.RunScript(ctx, c)
	if n.rig.isLate && slices.Contains(c.Args, "look_at_work") {
		answer = append([]byte(nodetest.Section("powering-off", 0, "yes")), answer...)
	}
	return answer, err
}

// unprivilegedNode says that the login is not root.
type unprivilegedNode struct{ timerNode }

func (n unprivilegedNode) Facts(ctx context.Context, hosts []string) (*node.Facts, error) {
	f, err := n.timerNode.Facts(ctx, hosts)
	if err == nil {
		f.UID = 1000
	}
	return f, err
}

func TestTheNodesTakeOverAPowerOffThatCannotBeFinished(t *testing.T) {
	fails := func(context.Context, context.CancelFunc) error { return io.ErrUnexpectedEOF }
	succeeds := func(context.Context, context.CancelFunc) error { return nil }
	hangs := func(ctx context.Context, _ context.CancelFunc) error { <-ctx.Done(); return ctx.Err() }
	isInterrupted := func(ctx context.Context, cancel context.CancelFunc) error { cancel(); return ctx.Err() }
	for _, tt := range []struct {
		name      string
		within    time.Duration
		plan      func(context.Context, context.CancelFunc) error // nil: the answer is no
		isRefused bool
		want      []string // the timers of each node
		err       error
	}{
		{name: "the answer is no", within: time.Hour},
		{name: "the plan works", within: time.Hour, plan: succeeds, want: []string{"later"}},
		{name: "the plan fails", within: time.Hour, plan: fails, want: []string{"later", "now"}},
		{name: "the plan hangs", within: time.Hour, plan: hangs, want: []string{"later", "now"}},
		{name: "the plan is refused", within: time.Hour, plan: succeeds, isRefused: true, want: []string{"later", "now"}},
		{name: "there is no time for the plan", within: 10 * time.Second, plan: hangs, want: []string{"now", "now"}},
		{name: "Ctrl-C", within: time.Hour, plan: isInterrupted, want: []string{"later", "now"}},
		{name: "no limit", plan: succeeds},
		{name: "no limit, and the plan fails", plan: fails, err: io.ErrUnexpectedEOF},
		{name: "no limit, and Ctrl-C", plan: isInterrupted, err: context.Canceled},
	} {
		runInBubble(t, tt.name, func(t *testing.T, r *powerOffRig) {
			if tt.isRefused {
				r.refusePlan()
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			r.Approve = func(context.Context, *cluster.Task) (bool, error) { return tt.plan != nil, nil }
			r.Execute = func(ctx context.Context, _ *node.Plan, _ map[string]node.Node) error { return tt.plan(ctx, cancel) }
			task, err := r.powerOff(ctx, tt.within)
			if !errors.Is(err, tt.err) || task.Done != (tt.plan != nil && tt.err == nil) {
				t.Errorf("done: %v; error: %v", task.Done, err)
			}
			r.checkTimers(t, tt.want, "n1", "n2", "n3", "n4")
		})
	}
}

// runInBubble runs a subtest in which waiting takes no time.
func runInBubble(t *testing.T, name string, test func(*testing.T, *powerOffRig)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(t, newPowerOffRig(t)) }) })
}

func TestTheNodesTakeOverAPowerOffTogether(t *testing.T) {
	early, common := []string{"later", "now"}, []string{"later"}
	for _, tt := range []struct {
		name    string
		happen  func(*powerOffRig)
		n1, n2  []string
		warning string
	}{
		{"a connection breaks", func(r *powerOffRig) { r.breaks["n2"]++ }, early, early, ""},
		{"a node is not reached again", func(r *powerOffRig) { r.breaks["n2"]++; r.hanging = "n2" }, common, common,
			"as originally scheduled"},
		{"the second timer fails", func(r *powerOffRig) { r.noTimer = "n2" }, early, common, "n2: failed to start the power-off timer"},
	} {
		runInBubble(t, tt.name, func(t *testing.T, r *powerOffRig) {
			r.Execute = func(context.Context, *node.Plan, map[string]node.Node) error {
				tt.happen(r)
				return io.ErrUnexpectedEOF
			}
			if _, err := r.powerOff(t.Context(), time.Hour); err != nil || !strings.Contains(r.warnings, tt.warning) {
				t.Errorf("error: %v; warnings: %s", err, r.warnings)
			}
			r.checkTimers(t, tt.n1, "n1", "n3", "n4")
			r.checkTimers(t, tt.n2, "n2")
		})
	}
}

func TestAPowerOffThatIsUnderWayIsNotCalledImpossible(t *testing.T) {
	for name, isLate := range map[string]bool{"first call": false, "later call": true} {
		runInBubble(t, name, func(t *testing.T, r *powerOffRig) {
			r.isLate = isLate
			r.refusePlan()
			task, err := r.powerOff(t.Context(), time.Hour)
			if err != nil || task.Plan.Notes.HasCode(problem.CodeLeftToDo, "") == isLate {
				t.Errorf("error: %v; notes: %v", err, task.Plan.Notes)
			}
		})
	}
}

func TestWithoutADeadlineARefusalIsFinal(t *testing.T) {
	runInBubble(t, "no root", func(t *testing.T, r *powerOffRig) {
		r.refusePlan()
		if task, err := r.powerOff(t.Context(), 0); err == nil || task.Done {
			t.Errorf("done: %v; error: %v", task.Done, err)
		}
		r.checkTimers(t, nil, "n1", "n2", "n3", "n4")
	})
}

func TestAPowerOffNamesAMachineThatMayStayOn(t *testing.T) {
	now, later := []string{"later", "now"}, []string{"later"}
	isDeaf := func(r *powerOffRig) { r.world.Machine("n4").Deaf = true }
	for _, tt := range []struct {
		name      string
		within    time.Duration
		spoil     func(*powerOffRig)
		isRefused bool
		want      []string
		fails     bool
	}{
		{"it is no member", time.Hour, func(r *powerOffRig) { r.world.Lose("n4") }, true, now, false},
		{"a member is not reached", time.Hour, isDeaf, false, later, false},
		{"a member is not reached, and the plan is refused", time.Hour, isDeaf, true, now, false},
		{"no limit, and a member is not reached", 0, isDeaf, false, nil, false},
		{"connecting to a member hangs", time.Hour, func(r *powerOffRig) { r.hanging = "n4" }, false, later, false},
		{"its timer does not start", time.Hour, func(r *powerOffRig) { r.noTimer = "n4" }, true, now, true},
	} {
		runInBubble(t, tt.name, func(t *testing.T, r *powerOffRig) {
			if tt.spoil(r); tt.isRefused {
				r.refusePlan()
			}
			var named problem.Problems
			r.LeftUndone = func(undone problem.Problems) { named = undone }
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			_, err := r.powerOff(ctx, tt.within)
			if named = append(named, problem.ProblemsOf(err)...); (err != nil) != tt.fails || len(named) == 0 || named[0].Node != "n4" {
				t.Errorf("error: %v; named: %v", err, named)
			}
			r.checkTimers(t, tt.want, "n1", "n2", "n3")
		})
	}
}

func TestASecondCallJoinsThePowerOffThatIsUnderWay(t *testing.T) {
	for name, isRefused := range map[string]bool{"its plan would work": false, "its plan is refused": true} {
		runInBubble(t, name, func(t *testing.T, r *powerOffRig) {
			if r.isLate = true; isRefused {
				r.refusePlan()
			}
			r.Execute = func(context.Context, *node.Plan, map[string]node.Node) error {
				t.Error("the second call runs its plan")
				return nil
			}
			if task, err := r.powerOff(t.Context(), time.Hour); err != nil || !task.Done {
				t.Errorf("done: %v; error: %v", task.Done, err)
			}
			r.checkTimers(t, []string{"later"}, "n1", "n2", "n3", "n4")
		})
	}
}

func TestTheTimersKnowWhichMachineGoesDownLast(t *testing.T) {
	for _, tt := range []struct {
		name, last string
		spoil      func(*powerOffRig)
		want       string       // the rank and the first address of each machine
		code       problem.Code // of a warning
	}{
		{name: "none", want: "0,10.0.0.1 0,10.0.0.2 0,10.0.0.3 0,10.0.0.4"},
		{name: "by name", last: "n2", want: "0,10.0.0.1 0,10.0.0.3 0,10.0.0.4 2,10.0.0.2"},
		{name: "the plan is refused", last: "2", spoil: (*powerOffRig).refusePlan, want: "0,10.0.0.1 0,10.0.0.3 0,10.0.0.4 2,10.0.0.2"},
		{name: "it is dead", last: "n4", spoil: func(r *powerOffRig) { r.world.Lose("n4") }, want: "0,10.0.0.1 0,10.0.0.2 0,10.0.0.3"},
		{name: "it is no node", last: "n9", want: "0,10.0.0.1 0,10.0.0.2 0,10.0.0.3 0,10.0.0.4", code: problem.CodeNoSuchNode},
	} {
		runInBubble(t, tt.name, func(t *testing.T, r *powerOffRig) {
			if tt.spoil != nil {
				tt.spoil(r)
			}
			task, err := r.PowerOff(t.Context(), fromN1, planner.ServiceSpec{All: true, Within: time.Hour, Last: tt.last})
			if err != nil {
				t.Fatal(err)
			}
			if tt.code != "" && !task.Plan.Notes.HasCode(tt.code, tt.last) {
				t.Errorf("warnings: %v", task.Plan.Notes)
			}
			var got []string
			for _, machine := range r.order {
				got = append(got, strings.Join(strings.Split(machine, ",")[:2], ","))
			}
			if strings.Join(got, " ") != tt.want {
				t.Errorf("got the order %q, want %q", r.order, tt.want)
			}
		})
	}
}

func TestTheDeadlineAcceptsTheHarmsOfAPowerOff(t *testing.T) {
	runInBubble(t, "five minutes", func(t *testing.T, r *powerOffRig) {
		task, err := r.powerOff(t.Context(), 5*time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		if words := task.Plan.Notes.AcceptWords(); len(words) == 0 || !slices.Equal(words, task.Plan.Accepted) {
			t.Errorf("the harms are %q, and the plan has accepted %q", words, task.Plan.Accepted)
		}
	})
}

func TestThePlanOfAPowerOffNamesItsDeadline(t *testing.T) {
	for within, want := range map[time.Duration][]string{
		0:               nil,
		5 * time.Minute: {"anything that is still running after 4m40s will be killed"},
		14 * time.Second: {
			"anything that is still running after 2s will be killed", "there is not enough time left to stop the workloads cleanly",
		},
	} {
		runInBubble(t, within.String(), func(t *testing.T, r *powerOffRig) {
			r.Approve = func(context.Context, *cluster.Task) (bool, error) { return false, nil }
			task, err := r.powerOff(t.Context(), within)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, p := range task.Plan.Notes {
				if strings.Contains(p.Remedy.String(), "--within") {
					got = append(got, p.Message)
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
