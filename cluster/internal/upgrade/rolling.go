package upgrade

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"clusterctl/cluster/internal/pacemaker"
	"clusterctl/cluster/internal/planner"
	"clusterctl/cluster/internal/pve"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// Spec is what upgrade or reboot was asked for.
type Spec struct {
	Nodes  []string // names or node ids
	All    bool     // every node of the cluster
	Reboot string   // for an upgrade: auto, always or never; "" means auto

	HealthyFor  time.Duration // how long the cluster must stay healthy before the next node goes down
	BootTimeout time.Duration // how long a reboot may take; 0 means DefaultBootTimeout
	Hooks       []string      // the moments at which the admin's own checks run: BeforeEach, AfterEach
}

// DefaultBootTimeout leaves time for guests to shut down, and for the firmware of a large server.
const DefaultBootTimeout = 30 * time.Minute

// The moments of a node's turn at which the admin's own checks run.
const (
	BeforeEach = "before-each"
	AfterEach  = "after-each"
)

// The values of Spec.Reboot and Forecast.Reboot.
const (
	auto   = "auto"
	always = "always"
	never  = "never"
)

// Forecast is what happens to one node.
type Forecast struct {
	Node     string    `json:"node"`
	Skipped  bool      `json:"skipped"` // it has no updates
	Packages []Package `json:"packages"`
	Reboot   string    `json:"reboot"` // always, never, or auto if that shows only after the update
	Moves    []string  `json:"moves"`  // the HA guests that leave the node
	Stops    []string  `json:"stops"`  // the guests that a reboot shuts down
}

// Choose returns the nodes of a request in the order of their turns. This machine comes last,
// because its reboot ends clusterctl. verb is the command.
func Choose(s Spec, v *view.View, verb string) ([]*view.Node, error) {
	var ps problem.Problems
	if !slices.Contains([]string{"", auto, always, never}, s.Reboot) {
		ps.Add(problem.CodeBadOption, "", "give auto, always or never", "--reboot cannot be %q", s.Reboot)
	}
	chosen := planner.ChooseNodes(planner.ServiceSpec{Nodes: s.Nodes, All: s.All}, &ps, v, verb)
	for _, n := range chosen {
		if n.Facts != nil {
			view.CheckUsable(n, &ps)
		}
	}
	chosen = pacemaker.WithDCLast(chosen)
	if i := slices.IndexFunc(chosen, func(n *view.Node) bool { return n.Local }); i >= 0 {
		chosen = slices.Concat(chosen[:i], chosen[i+1:], chosen[i:i+1])
	}
	return chosen, ps.Err()
}

// Upgrade plans an update of the chosen nodes, one after the other. It skips nodes without updates.
func Upgrade(s Spec, v *view.View, chosen []*view.Node, surveys Surveys) (*node.Plan, []Forecast, error) {
	var ps problem.Problems
	var forecasts []Forecast
	for _, n := range chosen {
		survey := surveys[n.Name]
		f := newForecast(v, n, survey, cmp.Or(s.Reboot, auto))
		f.Packages = append(f.Packages, survey.Updates...)
		if n.Facts != nil {
			checkUpdates(&ps, n, survey)
		}
		switch {
		case n.Facts != nil && len(survey.Updates) == 0:
			f = Forecast{Node: n.Name, Skipped: true, Packages: []Package{}, Reboot: never, Moves: []string{}, Stops: []string{}}
			if survey.NeedsReboot {
				ps.Warn(problem.CodeLeftToDo, n.Name, problem.ToolCommand("reboot", n.Name),
					"it has no updates, but needs a reboot")
			}
		case f.Reboot == auto && (survey.NeedsReboot || hasKernel(survey.Updates)):
			f.Reboot = always
		}
		forecasts = append(forecasts, f)
	}
	plan, err := planTurns(s, v, ps, forecasts, surveys)
	return plan, forecasts, err
}

// Reboot plans a reboot of the chosen nodes, one after the other.
func Reboot(s Spec, v *view.View, chosen []*view.Node, surveys Surveys) (*node.Plan, []Forecast, error) {
	var forecasts []Forecast
	for _, n := range chosen {
		forecasts = append(forecasts, newForecast(v, n, surveys[n.Name], always))
	}
	plan, err := planTurns(s, v, nil, forecasts, surveys)
	return plan, forecasts, err
}

func newForecast(v *view.View, n *view.Node, survey Survey, reboot string) Forecast {
	f := Forecast{Node: n.Name, Packages: []Package{}, Reboot: reboot, Moves: []string{}, Stops: []string{}}
	for _, g := range pve.ReadHA(v).Guests {
		if (g.Node == n.Name || g.Target == n.Name) && g.State != "stopped" {
			f.Moves = append(f.Moves, g.ID)
		}
	}
	if reboot != never {
		f.Stops = append(f.Stops, guestsOutsideHA(v, survey)...)
	}
	return f
}

// planTurns checks the cluster, and plans a turn for each node that is not skipped. ps are the problems so far.
func planTurns(s Spec, v *view.View, ps problem.Problems, forecasts []Forecast, surveys Surveys) (*node.Plan, error) {
	forecasts = slices.DeleteFunc(slices.Clone(forecasts), func(f Forecast) bool { return f.Skipped })
	if len(forecasts) == 0 {
		plan := v.NewPlan()
		plan.Notes, plan.Quorum = ps, v.UnchangedQuorum(v.EffectiveConfig())
		return plan, ps.Err()
	}
	var due []*view.Node
	for _, f := range forecasts {
		n := v.Node(f.Node)
		due = append(due, n)
		checkDrain(&ps, v, n, surveys[f.Node])
		reportGuests(&ps, true, f.Node, f.Stops)
		if n.Local && f.Reboot != never {
			ps.Warn(problem.CodeLeftToDo, n.Name, "after its reboot, finish the run with: "+problem.ToolCommand("op", "resume"),
				"clusterctl runs on this node, so it goes last")
		}
	}
	if checkHealth(&ps, v, due); ps.Err() != nil {
		return nil, ps.Err()
	}
	plan, err := planner.Restart(planner.ServiceSpec{Nodes: view.NamesOf(due)}, v) // for its checks, and its votes
	if ps = append(ps, problemsOf(plan, err)...); ps.Err() != nil {
		return nil, ps.Err()
	}
	plan.Notes, plan.Pauses, plan.Steps = ps, true, nil
	if len(forecasts[0].Packages) > 0 {
		plan.Steps = []node.Step{{
			ID: "fetch", What: "download the packages on " + problem.NamesOrCount(view.NamesOf(due)), Class: node.ClassPrepare,
			Do: node.ActOn(view.NamesOf(due), node.Op{Kind: node.OpFetch}),
		}}
	}
	for i, f := range forecasts {
		steps := turn{v, due[i], surveys[f.Node]}.allSteps(s, f, plan.NodeNames())
		plan.Steps = append(plan.Steps, view.InTurn(i+1, len(forecasts), steps...)...)
	}
	return plan, nil
}

// allSteps returns the whole turn. All nodes note its first step, so that each of them refuses
// other changes while the run is paused.
func (t turn) allSteps(s Spec, f Forecast, everyNode []string) []node.Step {
	check := t.step("check", node.ClassPrepare, "check that the cluster is healthy before %s goes down")
	check.Do.Nodes, check.Do.Want, check.Undo = everyNode, t.healthy(), t.undo()
	steady := t.step("steady", node.ClassStart,
		"check that the cluster stays healthy with %s for "+s.HealthyFor.String(), t.revive()...)
	steady.Do.Want = t.healthy()
	steady.Do.Want.Steady = s.HealthyFor
	units := "corosync on " + t.n.Name
	if runsPacemaker(t.n) {
		units = "corosync and pacemaker on " + t.n.Name
	}
	stop, start := view.InPhase("stop "+units, t.stop()...), view.InPhase("start "+units, t.start()...)
	stays := view.InPhase("check that the cluster stays healthy with "+t.n.Name, append([]node.Step{steady}, t.settled()...)...)
	return slices.Concat(
		[]node.Step{check}, t.hook(s, BeforeEach), t.askCeph(), t.drain(), stop,
		t.restCRM(f), t.update(f), t.reboot(s, f),
		start, t.awaitCeph(), t.undrain(), stays, t.hook(s, AfterEach),
	)
}

func (t turn) hook(s Spec, moment string) []node.Step {
	if !slices.Contains(s.Hooks, moment) {
		return nil
	}
	step := t.step(moment, node.ClassPrepare, "run --"+moment+" for %s")
	step.Hook = moment
	return []node.Step{step}
}

// restCRM stops pve-ha-crm before an update. The HA master holds the watchdog even in maintenance
// mode, and packages restart corosync and pmxcfs. revive starts it again.
func (t turn) restCRM(f Forecast) []node.Step {
	if len(f.Packages) == 0 || !t.v.IsPVE() || !t.n.Facts.Units[pve.CrmUnit].Running() {
		return nil
	}
	return []node.Step{t.step("ha-crm", node.ClassPrepare, "stop pve-ha-crm on %s",
		node.Op{Kind: node.OpQuiet, Unit: pve.CrmUnit})}
}

// update stops the units once more, because a resumed run may find that the node has booted and started them.
func (t turn) update(f Forecast) []node.Step {
	if len(f.Packages) == 0 {
		return nil
	}
	update := node.Op{Kind: node.OpUpdate, Name: "alone"}
	if t.v.IsPVE() {
		update.Name = ""
	}
	title := fmt.Sprintf("update %s on %%s", problem.CountOf(len(f.Packages), "package"))
	return []node.Step{t.guarded(t.step("update", node.ClassStop, title, append(t.stopUnits(), update)...))}
}

func (t turn) reboot(s Spec, f Forecast) []node.Step {
	limit := cmp.Or(s.BootTimeout, DefaultBootTimeout)
	reboot, title := node.Op{Kind: node.OpReboot, Name: f.Reboot, N: uint32((limit + time.Second - 1) / time.Second)}, "reboot %s"
	switch f.Reboot {
	case never:
		return nil
	case auto:
		title += " if it needs that"
	}
	return []node.Step{t.guarded(t.step("reboot", node.ClassStop, title, reboot))}
}

func (t turn) awaitCeph() []node.Step {
	if !t.survey.hasCeph() {
		return nil
	}
	return []node.Step{t.step("ceph-back", node.ClassStart, "wait until Ceph has recovered with %s",
		node.Op{Kind: node.OpCeph, Name: "back"})}
}
