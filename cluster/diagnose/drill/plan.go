// Package drill makes a failure happen for a while, and compares what follows with the forecast of package whatif.
package drill

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/assess/whatif"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Drill is a failure that a healthy cluster is forecast to survive, and the plan that begins it.
type Drill struct {
	*whatif.Rehearsal
	Plan *node.Plan
	For  time.Duration

	before   *view.View
	untested string // the announcement without a fence test, which CheckAgain compares
}

// New plans a drill that lasts for a time. It changes nothing.
func New(
	ctx context.Context, v *view.View, nodes map[string]node.Node, options whatif.Options, f whatif.Failure, lasts time.Duration,
) (*Drill, error) {
	if err := checkCluster(v).Err(); err != nil {
		return nil, err
	}
	r, err := whatif.Rehearse(ctx, v, nodes, options, f)
	if err != nil {
		return nil, err
	}
	d := &Drill{Rehearsal: r, For: lasts, before: v}
	if refusals := d.checkForecast(); len(refusals) > 0 {
		return nil, append(refusals, options.Accepted.Unused()...)
	}
	if d.untested, err = d.describeUntested(ctx, v, nodes); err != nil {
		return nil, err
	}
	d.Plan = v.NewPlan()
	d.Plan.Accepted = options.Accepted.Used()
	// This is a stored format, and must not be reworded: events reads the failure and its duration from it.
	d.Plan.Command = fmt.Sprintf("clusterctl drill %s --for %s", d.Failure, lasts)
	d.Plan.Quorum = v.UnchangedQuorum(v.EffectiveConfig())
	view.NoteLowest(d.Plan, d.Votes)
	block := node.Act{Nodes: slices.Sorted(maps.Keys(r.Blocked))}
	for _, name := range block.Nodes {
		block.Ops = append(block.Ops, op.BlockTraffic(r.Blocked[name], lasts).On(name))
	}
	d.Plan.Steps = []node.Step{{
		ID: "block", What: d.describe(), Class: node.ClassStop, Do: block, Undo: []node.Act{unblock(block.Nodes)},
	}}
	return d, nil
}

// describeUntested describes a new forecast. The fence devices do not log in again.
func (d *Drill) describeUntested(ctx context.Context, v *view.View, nodes map[string]node.Node) (string, error) {
	r, err := whatif.Rehearse(ctx, v, nodes, whatif.Options{SkipsFenceTest: true}, d.Failure)
	if err != nil {
		return "", err
	}
	return (&Drill{Rehearsal: r}).describeForecast(), nil
}

// CheckAgain refuses a drill whose forecast no longer holds. A link or the arbiter may fail while the admin reads the question.
func (d *Drill) CheckAgain(ctx context.Context, v *view.View, nodes map[string]node.Node) error {
	if err := checkCluster(v).Err(); err != nil {
		return err
	}
	now, err := d.describeUntested(ctx, v, nodes)
	if err == nil && now != d.untested {
		return problem.Refusal(problem.CodeChanged, "", howto.Step("Run the command again"),
			"the cluster has changed since the drill was planned; the new forecast is: %s", now)
	}
	return err
}

func unblock(nodes []string) node.Act { return node.ActOn(nodes, op.UnblockTraffic()) }

// PlanEnd returns the plan that ends the fault early on those of its nodes that are connected.
func (d *Drill) PlanEnd(nodes map[string]node.Node) *node.Plan {
	p := &node.Plan{Cluster: d.Plan.Cluster, Command: op.EndDrill}
	p.Nodes = lists.Filter(d.Plan.Nodes, func(n node.PlanNode) bool { return nodes[n.Name] != nil })
	p.Steps = []node.Step{{ID: "unblock", What: "end the drill", Class: node.ClassStart, Do: unblock(p.NodeNames())}}
	return p
}

func checkCluster(v *view.View) (ps problem.Problems) {
	for _, p := range status.New(v).Problems {
		ps.Add(p.Code, p.Node, p.Remedy, "a drill requires a healthy cluster: %s", p.Message)
	}
	if len(ps) > 0 {
		return ps
	}
	for i := range v.Nodes {
		advice.CheckUsable(&v.Nodes[i], &ps)
	}
	switch {
	case len(v.Names()) < 2:
		ps.Add(problem.CodeNotSurvived, "", howto.None, "a drill requires at least two nodes")
	case v.EffectiveConfig().Totem.Transport == "udp":
		ps.Add(problem.CodeBadOption, "", howto.None,
			"drills are not supported with the udp transport, because its multicast traffic cannot be blocked")
	}
	return ps
}

func (d *Drill) checkForecast() (ps problem.Problems) {
	if !d.Survived && !d.Accepted || d.IsTooDangerous() {
		row := whatif.Rows([]whatif.Outcome{d.Outcome})[0]
		if d.IsTooDangerous() {
			row.Steps = d.Steps // without the offer of --accept
		}
		ps.Add(problem.CodeNotSurvived, "", row.Steps,
			"the cluster may not survive this failure (%s): %s", d.Failure, strings.Join(row.Reasons, "; "))
		return ps
	}
	// A node that returns while it is being fenced would prove nothing.
	if least := (d.Takes * 3 / 2).Truncate(time.Second) + 3*time.Second; d.For < least {
		ps.Add(problem.CodeBadOption, "", howto.Say(fmt.Sprintf("Use --for %.0fs or longer.", least.Seconds())),
			"%s is too short: the cluster needs about %.0f s to recover from this failure", d.For, d.Takes.Seconds())
	}
	for _, name := range d.Fenced {
		if d.before.Node(name).Local {
			ps.Add(problem.CodeFence, name, howto.Step("Run the drill from another machine"),
				"clusterctl is running on this node, which would be fenced")
		}
	}
	return ps
}

func (d *Drill) describe() string {
	what := "block " + d.String()
	switch d.Kind {
	case whatif.Arbiter:
		what = "block traffic to the arbiter"
	case whatif.Node, whatif.Split:
		what = "isolate " + problem.AndList(d.Nodes)
	}
	what += fmt.Sprintf(" for %.0f s", d.For.Seconds())

	var warnings []string
	if len(d.Fenced) > 0 {
		warnings = append(warnings, problem.AndList(d.Fenced)+" will actually be fenced")
	}
	if len(d.LeftOff) > 0 {
		warnings = append(warnings, fmt.Sprintf("you will have to power %s back on manually", problem.AndList(d.LeftOff)))
	}
	if len(warnings) > 0 {
		what += " (" + strings.Join(warnings, "; ") + ")"
	}
	return what
}
