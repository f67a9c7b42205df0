package upgrade

import (
	"cmp"
	"slices"
	"time"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/internal/howto"
)

// Spec is what upgrade or reboot was asked for.
type Spec struct {
	Nodes  []string // names or node ids
	All    bool     // every node of the cluster
	Reboot string   // for an upgrade: auto, always or never; "" means auto

	HealthyFor  time.Duration // how long the cluster must stay healthy before the next node goes down
	BootTimeout time.Duration // how long a reboot may take; 0 means DefaultBootTimeout
	Hooks       []string      // the moments at which the admin's own checks run: BeforeEach, AfterEach

	risk.Options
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

	Withheld []Withheld `json:"withheld"` // the updates that are not installed
}

// Choose returns the nodes of a request in the order of their turns. This machine comes last, because its reboot
// ends clusterctl, unless a promoted resource would then switch twice. verb is the command.
func Choose(s Spec, v *view.View, verb string) ([]*view.Node, error) {
	var ps problem.Problems
	if !slices.Contains([]string{"", auto, always, never}, s.Reboot) {
		ps.Add(problem.CodeBadOption, "", howto.Step("Use auto, always or never"), "invalid value %q for --reboot", s.Reboot)
	}
	chosen := planner.ChooseNodes(planner.ServiceSpec{Nodes: s.Nodes, All: s.All}, &ps, v, verb)
	for _, n := range chosen {
		if n.Facts != nil {
			advice.CheckUsable(n, &ps)
		}
	}
	return pacemaker.InRollingOrder(v, chosen, func(n *view.Node) bool { return n.Local }), ps.Err()
}

// Upgrade plans an update of the chosen nodes, one after the other. It skips nodes without updates.
func Upgrade(s Spec, v *view.View, chosen []*view.Node, surveys Surveys) (*node.Plan, []Forecast, error) {
	var ps problem.Problems
	var forecasts []Forecast
	for _, n := range chosen {
		survey := surveys[n.Name]
		f := newForecast(v, n, cmp.Or(s.Reboot, auto))
		f.Packages = append(f.Packages, survey.Updates...)
		if n.Facts != nil {
			checkUpdates(&ps, v, n, survey)
		}
		switch {
		case n.Facts != nil && len(survey.Updates) == 0:
			f = Forecast{Node: n.Name, Skipped: true, Packages: []Package{}, Reboot: never, Moves: []string{}, Stops: []string{}}
			if survey.NeedsReboot {
				ps = append(ps, pendingReboot(s, n.Name))
			}
		case f.Reboot == auto && (survey.NeedsReboot || hasKernel(survey.Updates)):
			f.Reboot = always
		}
		f.Withheld = append([]Withheld{}, survey.Withheld...)
		forecasts = append(forecasts, f)
	}
	plan, err := planTurns(s, v, ps, forecasts, surveys)
	return plan, forecasts, err
}

// pendingReboot is the problem of a node that is skipped although it needs a reboot.
func pendingReboot(s Spec, name string) problem.Problem {
	p := problem.New(problem.CodeLeftToDo, name, howto.Step("Reboot the node", howto.Tool("reboot", name)),
		"no updates are available, but a reboot is required")
	if s.Reboot == never {
		return p.AsNote(problem.Harmless("the admin has asked for no reboot"))
	}
	return p.AsUndone()
}

// Reboot plans a reboot of the chosen nodes, one after the other.
func Reboot(s Spec, v *view.View, chosen []*view.Node, surveys Surveys) (*node.Plan, []Forecast, error) {
	var forecasts []Forecast
	for _, n := range chosen {
		forecasts = append(forecasts, newForecast(v, n, always))
	}
	plan, err := planTurns(s, v, nil, forecasts, surveys)
	return plan, forecasts, err
}

func newForecast(v *view.View, n *view.Node, reboot string) Forecast {
	f := Forecast{Node: n.Name, Packages: []Package{}, Reboot: reboot, Moves: []string{}, Stops: []string{}, Withheld: []Withheld{}}
	for _, g := range ha.Read(v).Guests {
		if (g.Node == n.Name || g.Target == n.Name) && g.State != "stopped" {
			f.Moves = append(f.Moves, g.ID)
		}
	}
	return f
}

// bringsGuestUIDs reports whether a node accepts guests with a uid after this update.
func bringsGuestUIDs(p Package) bool {
	return p.Name == "pve-manager" && p.To != "" && !guest.DropsUIDs(p.To)
}

// planTurns checks the cluster, and plans a turn for each node that is not skipped. ps are the problems so far.
func planTurns(s Spec, v *view.View, ps problem.Problems, forecasts []Forecast, surveys Surveys) (*node.Plan, error) {
	plan := v.NewPlan()
	plan.Quorum = v.UnchangedQuorum(v.EffectiveConfig())
	var turns []turn
	var due []*view.Node
	var newerPVE []string
	site, updated := guest.NewSite(v, surveys.inventory()), skippedNodes(forecasts)
	for i, f := range forecasts {
		if f.Skipped {
			continue
		}
		t := newTurn(s, v, f, surveys[f.Node])
		t.request.NewerPVE = slices.Clone(newerPVE)
		t.request.Stop = site.Place(t.request.Stop, updated)
		forecasts[i].Stops = t.shutDownGuests()
		turns, due, updated = append(turns, t), append(due, v.Node(f.Node)), append(updated, f.Node)
		if slices.ContainsFunc(f.Packages, bringsGuestUIDs) {
			newerPVE = append(newerPVE, f.Node)
		}
	}
	if len(turns) == 0 {
		plan.Notes = ps
		return plan, ps.Err()
	}
	if advice.CheckAnswered(&ps, v) {
		checkHealth(&ps, v, due)
	}
	if ps.Err() != nil {
		return nil, ps.Err()
	}
	if turns[0].request.Updates {
		checkPacemakerRuns(&ps, v, due)
	}
	planner.CheckRestartable(&ps, v, due)
	majority := planner.PlanMajority(&ps, v, plan, due)
	for i, t := range turns {
		turns[i].request.ShiftsMajority = majority.Shifts
		view.NoteLowest(plan, verdict.Add(&ps, v, plan, turns[i].request.Stop))
		if v.Node(t.forecast.Node).Local && t.forecast.Reboot != never {
			ps.AddNote(problem.Harmless("the node is drained by then, and the operation stays open for op resume"),
				problem.CodeLeftToDo, t.forecast.Node,
				howto.Step("After the reboot, resume the operation", howto.Tool("op", "resume")),
				"clusterctl is running on this node and will be interrupted by the reboot")
		}
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}
	plan.Notes, plan.Pauses = ps, true
	if turns[0].request.Updates {
		plan.Steps = []node.Step{{
			ID: "fetch", What: "download the packages on " + problem.NamesOrCount(view.NamesOf(due)), Class: node.ClassPrepare,
			Do: node.ActOn(view.NamesOf(due), op.DownloadUpdates()),
		}}
	}
	plan.Steps = append(plan.Steps, majority.Before...)
	for i, t := range turns {
		plan.Steps = append(plan.Steps, view.InTurn(i+1, len(turns), t.allSteps(plan.NodeNames())...)...)
	}
	plan.Steps = slices.Concat(plan.Steps, majority.After, outofservice.CompareSteps(v))
	return plan, nil
}

func skippedNodes(forecasts []Forecast) []string {
	var names []string
	for _, f := range forecasts {
		if f.Skipped {
			names = append(names, f.Node)
		}
	}
	return names
}
