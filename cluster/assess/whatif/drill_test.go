package whatif_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/test/clustertest"
)

// planDrill returns the plan of a drill, which it declines.
func (s *site) planDrill(t *testing.T, words string, lasts time.Duration) (*node.Plan, error) {
	t.Helper()
	var plan *node.Plan
	c := s.client()
	c.Approve = func(_ context.Context, task *cluster.Task) (bool, error) {
		plan = task.Plan
		return false, plan.Check()
	}
	_, err := c.Drill(t.Context(), seeds, cluster.DrillSpec{Failure: strings.Fields(words), For: lasts})
	return plan, err
}

func TestADrillBlocksOnlyTheClustersTraffic(t *testing.T) {
	s := newSite(t, 2).withDevice(t, "ffsplit").withPacemaker(t)
	const fromN2 = "udp,10.0.0.1,5405 udp,10.0.1.1,5406"
	for words, want := range map[string]string{
		"link 1":   "block link 1 for 60 s; n1 udp,10.0.1.2,5406; n2 udp,10.0.1.1,5406",
		"arbiter":  "block traffic to the arbiter for 60 s; n1 tcp,192.0.2.9,5403; n2 tcp,192.0.2.9,5403",
		"split n2": "isolate n2 for 60 s (n2 will actually be fenced); n2 " + fromN2,
		"node n2":  "isolate n2 for 60 s (n2 will actually be fenced); n2 " + fromN2 + " tcp,192.0.2.9,5403",
		"split n1": "isolate n1 for 60 s (n2 will actually be fenced); n2 " + fromN2,
	} {
		p, err := s.planDrill(t, words, 0)
		if err != nil {
			t.Fatal(err)
		}
		got := p.Steps[0].What
		for _, o := range p.Steps[0].Do.Ops {
			got += "; " + o.Node + " " + o.Name
		}
		if got != want {
			t.Errorf("%s:\ngot  %s\nwant %s", words, got, want)
		}
	}
}

func TestTheWinnersBlockASplitIfOnlySomeLosersAreReset(t *testing.T) {
	s := newPVESite(t, 5)
	edit := s.edit
	s.edit = func(f *node.Facts) { edit(f); f.PVE.Watchdog = f.Node != "n5" }
	p, err := s.planDrill(t, "split n4,n5", 4*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	mentions(t, p.Steps[0].Do.Nodes, "[n1 n2 n3]")
}

func TestADrillLooksAgainAfterItsQuestion(t *testing.T) {
	s := newSite(t, 3)
	c := s.client()
	c.Approve = func(context.Context, *cluster.Task) (bool, error) {
		s.Machine("n3").Plug(false, 1)
		s.Settle()
		return true, nil
	}
	_, err := c.Drill(t.Context(), seeds, cluster.DrillSpec{Failure: []string{"link", "0"}})
	mentions(t, err, "requires a healthy cluster")
}

func TestATimeoutDoesNotCostTheResultOfADrill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 3)
		s.Time(1)
		defer s.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		spec := cluster.DrillSpec{Failure: []string{"node", "n3"}, For: time.Hour}
		_, err := s.client().Drill(ctx, seeds, spec)
		mentions(t, err, "the timeout is too short for a drill")

		spec.For = time.Minute
		time.AfterFunc(20*time.Second, func() { s.Machine("n3").Deaf = true })
		r, err := s.client().Drill(ctx, seeds, spec)
		if err != nil {
			t.Fatal(err)
		}
		mentions(t, r.Lines, "{whole again yes no true}")
	})
}

func TestADrillSeesAMoveAfterASlowFencing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, 3).withPacemaker(t)
		s.Time(1)
		defer s.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
		defer cancel()
		moved := *s.state
		moved.Resources = slices.Clone(moved.Resources)
		moved.Resources[1].Nodes = []string{"n1"}
		began := time.Now()
		s.edit = func(f *node.Facts) {
			if time.Since(began) > 80*time.Second {
				f.Pacemaker = &moved
			}
		}
		time.AfterFunc(20*time.Second, func() { s.Machine("n2").Stop("corosync") })
		r, err := s.client().Drill(ctx, seeds, cluster.DrillSpec{Failure: []string{"node", "n2"}})
		if err != nil {
			t.Fatal(err)
		}
		mentions(t, r.Lines, "{moves app: n2 -> n1 app: n2 -> n1 false}")
	})
}

func TestResumingADrillBlocksNothing(t *testing.T) {
	s := newSite(t, 3)
	p, err := s.planDrill(t, "link 0", 0)
	if err != nil {
		t.Fatal(err)
	}
	clustertest.KillAtStep(t, s.World, p, "n1", "block")
	var sent []op.Kind
	s.Machine("n1").Fail = func(_ node.Note, o op.Op) error {
		sent = append(sent, o.Kind)
		return nil
	}
	task, err := s.client().Resume(t.Context(), seeds, "")
	if err != nil || len(s.Open()) > 0 || !slices.Equal(sent, []op.Kind{op.KindUnblockTraffic}) {
		t.Fatalf("%v; n1 got %v; open on %v", err, sent, s.Open())
	}
	mentions(t, task.Plan.Steps[0].What, "end the drill")
}

func TestADrillIsRefused(t *testing.T) {
	unhealthy, bound := newSite(t, 3), newSite(t, 3).withPacemaker(t)
	unhealthy.Machine("n3").Plug(false, 1)
	unhealthy.Settle()
	bindApp(bound)
	for _, tt := range []struct {
		site        *site
		words, want string
		lasts       time.Duration
	}{
		{unhealthy, "node n2", "requires a healthy cluster", 0},
		{bound, "node n2", "may not survive this failure (node n2): app stops", 0},
		{bound, "node n1", "10s is too short", 10 * time.Second},
		{newSite(t, 2).withPacemaker(t), "node n2", "fence race", 0}, // whatif says yes to a power cut
	} {
		p, err := tt.site.planDrill(t, tt.words, tt.lasts)
		if mentions(t, err, tt.want); p != nil {
			t.Errorf("%s was planned", tt.words)
		}
	}
}

func TestADrillReportsWhatHappens(t *testing.T) {
	for _, tt := range []struct {
		name, words string
		meanwhile   func(s *site, interrupt func())
		want        string
	}{
		{"a link", "link 1", nil, "true [{fault noticed yes after"},
		{"a node", "node n3", nil, "{quorum n1, n2 n1, n2 false}"},
		{"the other link fails too", "link 1", func(s *site, _ func()) {
			s.Machine("n3").Plug(false, 0)
			time.Sleep(50 * time.Second)
			s.Machine("n3").Plug(true, 0)
		}, "{quorum n1, n2, n3 n1, n2 true} {fenced none none false}"},
		{"a node has to be started", "link 1", func(s *site, _ func()) { s.Machine("n3").Stop("corosync") }, "{whole again yes yes false}"},
		{"Ctrl-C", "node n3", func(_ *site, interrupt func()) { interrupt() }, "the simulated failure was ended early"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t, 3)
				s.Time(1)
				defer s.Close()
				ctx, interrupt := context.WithCancel(t.Context())
				defer interrupt()
				if tt.meanwhile != nil {
					time.AfterFunc(20*time.Second, func() { tt.meanwhile(s, interrupt) })
				}
				r, err := s.client().Drill(ctx, seeds, cluster.DrillSpec{Failure: strings.Fields(tt.words)})
				if err != nil {
					mentions(t, err, tt.want)
					time.Sleep(10 * time.Second)
					if status, err := s.client().Status(t.Context(), seeds); err != nil || len(status.Problems) > 0 {
						t.Errorf("afterwards: %+v, %v", status, err)
					}
					return
				}
				mentions(t, fmt.Sprint(r.AsForecast, " ", r.Lines), tt.want)
				if isOnPage := !strings.Contains(string(r.HTML), "not as forecast"); r.AsForecast != (tt.meanwhile == nil) || isOnPage != r.AsForecast {
					t.Errorf("%+v\n%s", r.Result, r.HTML)
				}
			})
		})
	}
}

func TestOnlyAddressesAndPortsGetIntoTheRules(t *testing.T) {
	for words, isValid := range map[string]bool{
		"udp,10.0.0.1,5405 tcp,fd00::1,5403": true,
		"":                                   false, "udp,10.0.0.1": false, "icmp,10.0.0.1,1": false, "udp,n1,5405": false,
		"udp,fe80::1%a'b,5405": false, "udp,10.0.0.1,5405,x": false, "udp,10.0.0.1,70000": false,
	} {
		if err := op.CheckTraffic(words); (err == nil) != isValid {
			t.Errorf("%q: %v", words, err)
		}
	}
}
