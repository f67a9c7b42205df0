package simtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/operation"
	"clusterctl/test/clustertest"
	"clusterctl/test/clustertest/dryrun"
)

// withDatabase returns a state in which db and web run on n3, after a change.
func withDatabase(change func(*crm.State)) *crm.State {
	s := &crm.State{DC: "n2", Fencing: true, Resources: []crm.Resource{
		{ID: "db", Nodes: []string{"n3"}}, {ID: "web", Nodes: []string{"n3"}},
	}}
	for id := 1; id <= 3; id++ {
		s.Nodes = append(s.Nodes, crm.Node{Name: fmt.Sprint("n", id), ID: fmt.Sprint(id), Online: true})
	}
	change(s)
	return s
}

func failDatabase(s *crm.State) {
	s.Failures, s.Resources[0].Nodes = []crm.Failure{{Resource: "db", Action: "start", Node: "n3"}}, nil
}

func moveDatabase(s *crm.State) {
	failDatabase(s)
	s.Resources[0].Nodes = []string{"n1"}
}

// pacedNode has a pacemaker that reports what look returns.
type pacedNode struct {
	node.Node
	look func() node.PacemakerLook
}

func (n pacedNode) Facts(ctx context.Context, names []string) (*node.Facts, error) {
	f, err := n.Node.Facts(ctx, names)
	if err == nil {
		f.Pacemaker = n.look().State
		f.Maintenance = f.Pacemaker.Maintenance
	}
	return f, err
}

func (n pacedNode) LookAtPacemaker(context.Context, string) (node.PacemakerLook, error) {
	return n.look(), nil
}

// rollBackBesidePacemaker plans while db and web run, and lets the plan fail.
func rollBackBesidePacemaker(t *testing.T, edit func(*node.Plan), look func() node.PacemakerLook) error {
	t.Helper()
	w := clustertest.WithPacemaker(t, 3, 3)
	v := w.View(t)
	for _, n := range v.Nodes {
		n.Facts.Pacemaker = withDatabase(func(*crm.State) {})
	}
	p, err := dryrun.ChangeConf(clustertest.SetPath(t, "totem.token", "5000"), v)
	if err != nil {
		t.Fatal(err)
	}
	edit(p)
	w.FailWith(func() {})
	nodes := w.Nodes()
	defer connect.CloseAll(nodes)
	for name, n := range nodes {
		nodes[name] = pacedNode{Node: n, look: look}
	}
	x := w.Executor()
	x.Grace = 30 * time.Second
	return x.Run(t.Context(), p, nodes)
}

func TestARollbackLooksAtPacemaker(t *testing.T) {
	type state = crm.State
	asInJournal := func(p *node.Plan) {
		var stored node.Plan
		if text, _ := json.Marshal(p); json.Unmarshal(text, &stored) != nil {
			t.Error("the plan is no JSON")
		}
		p.Pacemaker = stored.Pacemaker
	}
	withMaintenance := func(p *node.Plan) {
		p.Steps = append(p.Steps, node.Step{ID: "maintain", Do: node.ActOn(all3, op.Op{Kind: op.KindSetMaintenance, Name: "on"})})
	}
	for _, c := range []struct {
		name   string
		edit   func(*node.Plan)
		happen func(*state)
		want   string // "": everything is undone
	}{
		{"nothing", asInJournal, func(*state) {}, ""},
		{"a resource is down", asInJournal, failDatabase,
			"db was running before and has not recovered: the start operation for db failed on n3"},
		{"another one needs it", asInJournal, func(s *state) { failDatabase(s); s.Resources[1].Nodes = nil },
			"Pacemaker resource web is no longer running"},
		{"it runs elsewhere", asInJournal, moveDatabase, ""},
		{"a node is unclean", asInJournal, func(s *state) { s.Nodes[2].Unclean = true },
			"n3 is unclean, and Pacemaker is about to fence it"},
		{"a node is fenced", asInJournal, func(s *state) {
			s.Nodes[2].Online, s.FenceEvents = false, []crm.FenceEvent{{Target: "n3", Action: "reboot", Status: "success"}}
		}, "clusterctl start n3"},
		{"there is no DC yet", asInJournal, func(s *state) { s.DC, s.Nodes[2].Unclean = "", true }, "has not joined"},
		{"a node has not joined", asInJournal, func(s *state) { s.Nodes[2].Online = false },
			"n3: Pacemaker is running but has not joined"},
		{"maintenance mode is left", withMaintenance, func(s *state) { s.Maintenance = true }, "still in maintenance mode"},
		{"maintenance mode has ended", withMaintenance, func(*state) {}, ""},
		{"maintenance mode is not the plan's", asInJournal, func(s *state) { s.Maintenance = true }, ""},
		{"an older journal", func(p *node.Plan) { p.Pacemaker = nil }, failDatabase, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				err := rollBackBesidePacemaker(t, c.edit, func() node.PacemakerLook {
					return node.PacemakerLook{State: withDatabase(c.happen), IsIdle: true}
				})
				if c.want == "" {
					if !errors.As(err, new(*operation.UndoneError)) {
						t.Errorf("%T: %v", err, err)
					}
				} else if said := clustertest.NotRestored(t, err); !strings.Contains(said, c.want) {
					t.Errorf("want %q in:\n%s", c.want, said)
				}
			})
		})
	}
}

func TestARollbackWaitsForARecoveryOnlyWhilePacemakerIsBusy(t *testing.T) {
	for _, isIdle := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			recovered := time.Now().Add(20 * time.Second)
			err := rollBackBesidePacemaker(t, func(*node.Plan) {}, func() node.PacemakerLook {
				if time.Now().After(recovered) {
					return node.PacemakerLook{State: withDatabase(moveDatabase), IsIdle: true}
				}
				return node.PacemakerLook{State: withDatabase(failDatabase), IsIdle: isIdle}
			})
			if errors.As(err, new(*operation.UndoneError)) == isIdle {
				t.Errorf("idle %v: %T: %v", isIdle, err, err)
			}
		})
	}
}

// Pacemaker may remember a failure for months. That does not make the next one harmless.
func TestAFailureThatRepeatsStopsARestart(t *testing.T) {
	for _, isDown := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := clustertest.WithPacemaker(t, 3, 3)
			v := w.View(t)
			for _, n := range v.Nodes {
				n.Facts.Pacemaker = withDatabase(moveDatabase)
			}
			p, err := dryrun.Restart(planner.ServiceSpec{All: true}, v)
			if err != nil {
				t.Fatal(err)
			}
			now := withDatabase(map[bool]func(*crm.State){false: moveDatabase, true: failDatabase}[isDown])
			now.Failures[0].Call = "99"
			nodes := w.Nodes()
			defer connect.CloseAll(nodes)
			for name, n := range nodes {
				nodes[name] = pacedNode{Node: n, look: func() node.PacemakerLook {
					return node.PacemakerLook{Unit: node.Unit{Active: "active"}, State: now, IsIdle: true}
				}}
			}
			if err = w.Executor().Run(t.Context(), p, nodes); (err != nil) != isDown {
				t.Errorf("db is down: %t; got %v", isDown, err)
			}
		})
	}
}
