package whatif

import (
	"context"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"clusterctl/cluster/internal/assess/verdict"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/internal/workload/pacemaker"
	"clusterctl/cluster/internal/workload/pve"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
	"clusterctl/internal/risk"
)

// Outcome is what a failure does. Its JSON is that of `whatif -o json`.
type Outcome struct {
	Failure
	// Survived is set if one partition keeps quorum, and what ran before runs afterwards, apart from what exists once per
	// node. It is false if anything is unknown.
	Survived bool           `json:"survived"`
	Quorate  []string       `json:"quorate"` // the nodes that have quorum afterwards
	Fenced   []string       `json:"fenced"`  // also those that a watchdog resets
	Moves    []risk.Move    `json:"moves"`
	Stops    []risk.Stopped `json:"stops"`
	Harms    []string       `json:"harms"`   // what else is not survived, such as a loss of quorum or a split brain
	Seconds  float64        `json:"seconds"` // an estimate of when the work is started elsewhere; 0: the membership stays
	Unknown  []string       `json:"unknown"`
	Remedy   string         `json:"remedy"`

	Accept   []string `json:"accept"`   // the words of --accept that cover the outcome; empty if none can
	Accepted bool     `json:"accepted"` // it is not survived, and the admin has given those words
	Checked  []string `json:"checked"`  // what the forecast rests on
	Untested []string `json:"untested"` // what it takes for granted
	Warnings []string `json:"warnings"` // faults that do not change the outcome; doctor has their remedies

	members []string // before the failure
	risks   []risk.Risk
	flaws   []risk.Risk
	leftOff []string // the fenced nodes that stay switched off
}

// Options are the admin's choices for a forecast.
type Options struct {
	Accepted       *risk.Accepted
	SkipsFenceTest bool // the fence devices do not log in
}

// Ask forecasts failures, or without any, every single failure. The commands in the remedies are not yet completed.
func Ask(ctx context.Context, v *view.View, nodes map[string]node.Node, options Options, asked ...Failure) ([]Outcome, error) {
	c, failures, err := begin(ctx, v, nodes, asked)
	if err != nil {
		return nil, err
	}
	outcomes, err := c.forecastAll(ctx, nodes, options, failures)
	return withoutRepeatedPower(outcomes), err
}

// withoutRepeatedPower leaves out each loss of power that ends as the crash of that node does.
func withoutRepeatedPower(outcomes []Outcome) []Outcome {
	crashes := map[string]Outcome{}
	for _, o := range outcomes {
		if o.Kind == Node {
			crashes[o.Nodes[0]] = o
		}
	}
	return slices.DeleteFunc(outcomes, func(o Outcome) bool {
		if o.Kind != Power {
			return false
		}
		crash, isListed := crashes[o.Nodes[0]]
		return isListed && o.Survived == crash.Survived && slices.Equal(o.Fenced, crash.Fenced) &&
			slices.Equal(o.Moves, crash.Moves) && slices.Equal(o.Accept, crash.Accept)
	})
}

// begin checks the cluster and the failures, and reads the routes to the arbiter.
func begin(ctx context.Context, v *view.View, nodes map[string]node.Node, asked []Failure) (*cluster, []Failure, error) {
	var ps problem.Problems
	if v.CheckProvider(&ps) && v.CheckNodelist(&ps) && view.CheckAnswered(&ps, v) && !v.IsQuorate() {
		ps.Add(problem.CodeNotQuorate, "", problem.ToolCommand("doctor")+" looks for the cause", "the cluster has no quorum even now")
	}
	if err := v.RootCauses(ps).Err(); err != nil {
		return nil, nil, err
	}
	c := newCluster(v)
	var failures []Failure
	for _, f := range asked {
		failures = append(failures, c.resolve(&ps, f))
	}
	if err := ps.Err(); err != nil {
		return nil, nil, err
	}
	if len(failures) == 0 {
		failures = c.singleFailures()
	}
	c.readRoutes(ctx, nodes)
	return c, failures, nil
}

// evidence is what the workloads' own tools say.
type evidence struct {
	pacemaker *pacemaker.Losses
	moving    problem.Problems
	arbiter   arbiterHome
	guests    *pve.Site        // nil: the nodes are not Proxmox VE
	machines  verdict.Machines // on Proxmox VE, those that fail
	bootRisks []risk.Risk      // what happens when nodes that have failed boot again
}

func (c *cluster) readEvidence(
	ctx context.Context, nodes map[string]node.Node, options Options, failures []Failure,
) (known evidence, err error) {
	var sides []risk.Side
	var dead [][]string
	for _, f := range failures {
		left := c.sides(&risk.Effects{}, f, false)
		switch sides = append(sides, left...); f.Kind {
		case Node, Power:
			if f.Kind == failures[0].Kind { // the list of single failures has each node under both kinds
				dead = append(dead, f.Nodes)
			}
		case Split:
			dead = append(dead, pve.FindResets(c.v, left))
		default:
			if reset := pve.FindResets(c.v, left); len(failures) == 1 && len(reset) > 0 { // that list asks about each node anyway
				dead = append(dead, reset)
			}
		}
	}
	if c.v.IsPVE() {
		inventory, err := pve.ReadInventoryForFailures(ctx, c.v, nodes)
		if err != nil {
			return known, err
		}
		known.guests = pve.NewSite(c.v, inventory)
		if known.machines, err = verdict.ReadLostMachines(ctx, c.v, dead, nodes); err != nil {
			return known, err
		}
	}
	var wg sync.WaitGroup
	wg.Go(func() { known.bootRisks = c.findBootRisks(ctx, nodes, slices.Concat(dead...)) })
	known.pacemaker = pacemaker.AskAboutLosses(ctx, c.v, sides, nodes, !options.SkipsFenceTest)
	wg.Wait()
	known.arbiter = c.findArbiterHome(known.guests)
	known.moving = verdict.Of(c.v, risk.Stop{Purpose: risk.Shutdown}, verdict.Evidence{}).Delays
	return known, ctx.Err()
}

func (c *cluster) findBootRisks(ctx context.Context, nodes map[string]node.Node, dead []string) []risk.Risk {
	var names []string
	for _, n := range c.members {
		if n.Facts != nil && n.Facts.UID == 0 && pacemaker.Runs(n.Facts) && slices.Contains(dead, n.Name) {
			names = append(names, n.Name)
		}
	}
	return verdict.ReadBootUnits(ctx, names, nodes).BootRisks(c.v)
}

func (c *cluster) forecastAll(ctx context.Context, nodes map[string]node.Node, options Options, failures []Failure) ([]Outcome, error) {
	known, err := c.readEvidence(ctx, nodes, options, failures)
	if err != nil {
		return nil, err
	}
	var outcomes []Outcome
	for _, f := range failures {
		o := c.forecast(f, known)
		o.Accept, o.Accepted = acceptWords(o.risks), areCovered(options.Accepted, o.risks)
		o.Warnings = []string{}
		for _, flaw := range o.flaws {
			if !areCovered(options.Accepted, []risk.Risk{flaw}) {
				o.Warnings = append(o.Warnings, flaw.Message)
			}
		}
		outcomes = append(outcomes, o)
	}
	return outcomes, nil
}

// isUntouched reports whether all members stay together, with quorum.
func (c *cluster) isUntouched(sides []risk.Side) bool {
	return len(sides) == 1 && len(sides[0].Nodes) == len(c.members) && sides[0].IsQuorate
}

// findEffects returns the sides after a failure, and what the workloads do then.
func (c *cluster) findEffects(f Failure, known evidence, isArbiterLost bool) (sides []risk.Side, e risk.Effects) {
	e.AddChecked("votes and links")
	if f.Kind == Link || f.Kind == NIC {
		e.AddUntested("other traffic on a failed network")
	}
	if sides = c.sides(&e, f, isArbiterLost); c.isUntouched(sides) {
		return sides, e
	}
	known.pacemaker.AddRecovery(&e, sides)
	if known.guests != nil {
		known.guests.AddRecovery(&e, view.NamesOf(c.members), sides)
	}
	lost := e.Fenced
	if f.losesNodes() {
		lost = f.Nodes
	}
	for _, name := range lost {
		for _, p := range known.machines[name].CephRefusals {
			e.AddHarm(p.Advice(), "%s", p.Message)
		}
	}
	if f.losesNodes() {
		concernsOthers := func(r risk.Risk) bool { return r.Node != "" && !slices.Contains(f.Nodes, r.Node) }
		e.Flaws = append(e.Flaws, slices.DeleteFunc(slices.Clone(known.bootRisks), concernsOthers)...)
	}
	c.addDoubts(&e, known)
	return sides, e
}

// forecast asks nobody.
func (c *cluster) forecast(f Failure, known evidence) Outcome {
	sides, e := c.findEffects(f, known, false)
	home := known.arbiter.node
	isArbiterLost := f.losesNodes() && slices.Contains(f.Nodes, home) || slices.Contains(e.Fenced, home)
	if isArbiterLost {
		sides, e = c.findEffects(f, known, true)
	}
	o, isUntouched := Outcome{Failure: f, members: view.NamesOf(c.members)}, c.isUntouched(sides)
	if !isUntouched {
		o.Seconds = math.Ceil((c.timeToNotice(f, sides) + e.Delay).Seconds())
	}
	quorate := lists.Filter(sides, func(s risk.Side) bool {
		return s.IsQuorate && len(lists.Without(s.Nodes, e.Fenced)) != 0
	})
	if isArbiterLost && len(quorate) == 0 {
		e.AddRisk(risk.Risk{
			Message: "no partition keeps quorum: " + known.arbiter.String() + ", and fails with it",
			Remedy:  "run the arbiter on a machine outside this cluster", IsFault: true,
		})
	} else {
		c.judgeQuorum(&e, f, sides, quorate)
	}
	// A drill blocks only corosync's packets. A node that loses all links with its NIC loses its resources anyway.
	if !f.isCutOff && len(quorate) == 1 && (f.Kind == Link || isUntouched) {
		known.pacemaker.AddNetworkLoss(&e, sides)
	}
	for _, s := range quorate {
		o.Quorate = append(o.Quorate, lists.Without(s.Nodes, e.Fenced)...)
	}
	o.Nodes, o.Quorate, o.Fenced = orEmpty(f.Nodes), c.inOrder(o.Quorate), c.inOrder(e.Fenced)
	o.Moves, o.Stops, o.Harms, o.Unknown = orEmpty(e.Moves), orEmpty(e.Stops), orEmpty(e.Harms), orEmpty(e.Unknown)
	o.Survived = len(o.Stops)+len(o.Harms)+len(o.Unknown) == 0
	if f.Kind == NIC && !isUntouched {
		e.AddRemedy("move one of the links to another NIC: " + problem.ToolCommand("link", "set", "N", "--network", "CIDR"))
	}
	if !o.Survived && len(e.Remedies) == 0 {
		e.AddRemedy("add a node that can take over: " + problem.ToolCommand("add", "NODE"))
	}
	o.Remedy, o.flaws = strings.Join(e.Remedies, "; "), e.Flaws
	o.Checked, o.Untested, o.risks, o.leftOff = orEmpty(e.Checked), orEmpty(e.Untested), e.Risks, e.LeftOff
	return o
}

// addDoubts adds what makes any forecast uncertain.
func (c *cluster) addDoubts(e *risk.Effects, known evidence) {
	for _, n := range c.members {
		if reasons := view.WhyUnknown(n); len(reasons) > 0 {
			e.AddUnknown(reasons[0].Advice(), "%s: %s", n.Name, reasons[0].Message)
		} else if n.Facts == nil {
			e.AddUnknown(problem.ToolCommand("status")+" says why", "%s is a member, but does not answer", n.Name)
		}
	}
	for _, p := range known.moving {
		e.AddUnknown(p.Advice(), "%s", p.Message)
	}
}

// timeToNotice returns how long it takes until the nodes know their new membership and quorum.
func (c *cluster) timeToNotice(f Failure, sides []risk.Side) time.Duration {
	var took time.Duration
	if len(sides) != 1 || len(sides[0].Nodes) < len(c.members) {
		took = view.TimeoutsOf(c.v.Conf, c.v.Release()).Failover()
	}
	if slices.ContainsFunc(c.members, func(n *view.Node) bool { return c.hasDeviceVote(n) && c.cutsArbiter(f, n) }) {
		took = max(took, c.timeToMissArbiter(f))
	}
	return took
}

// judgeQuorum finds a cluster in which no side keeps quorum, or several do. quorate has those that keep it and are not fenced.
func (c *cluster) judgeQuorum(e *risk.Effects, f Failure, sides, quorate []risk.Side) {
	blocksRecovery := func(r risk.Risk) bool { return r.Code == problem.CodeCannotFence && !r.IsUnknown }
	switch {
	case len(quorate) > 1 && slices.ContainsFunc(e.Risks, blocksRecovery):
		e.AddHarm(c.howToKeepQuorum(f), "%d partitions keep quorum, and cannot fence each other", len(quorate))
	case len(quorate) > 1 && !slices.ContainsFunc(e.Risks, mayHideHarm):
		e.AddHarm(c.howToKeepQuorum(f), "split brain: %d partitions keep quorum", len(quorate))
	case len(sides) == 0:
		e.AddHarm("", "no node is left")
	case !e.NeedsNoQuorum && !slices.ContainsFunc(sides, func(s risk.Side) bool { return s.IsQuorate }):
		e.AddHarm(c.howToKeepQuorum(f), "no partition keeps quorum")
	}
}

func (c *cluster) howToKeepQuorum(f Failure) string {
	offline := lists.Without(c.v.Names(), view.NamesOf(c.members))
	switch {
	case f.Kind == Link && len(c.conf.Links()) == 1:
		return "add a second link: " + problem.ToolCommand("link", "add", "N", "CIDR")
	case f.Kind == Link:
		return "repair the other links; " + problem.ToolCommand("link", "list") + " shows them"
	case len(offline) > 0:
		return "bring back " + problem.NamesOrCount(offline) + ": " + problem.ToolCommand("start", "--all")
	case c.v.HasDevice() && !c.v.HasDeviceVotes():
		return "repair the quorum device: " + problem.ToolCommand("qdevice", "status")
	case f.losesNodes() && len(f.Nodes) > 1 && c.conf.Quorum.LastManStanding:
		return "last_man_standing helps only if nodes fail one after the other: add nodes, or put these where they do not fail together"
	case !c.v.HasDevice() && view.WholeQuorum(c.conf).Votes%2 == 0 && 2*len(f.Nodes) <= len(c.members):
		return pacemaker.AddDevice
	}
	return "more than half of the votes must stay together: add nodes, or spread the votes evenly"
}

func (c *cluster) inOrder(names []string) []string {
	return orEmpty(slices.DeleteFunc(view.NamesOf(c.members), func(name string) bool { return !slices.Contains(names, name) }))
}

// orEmpty makes a list [] in JSON, and never null.
func orEmpty[T any](list []T) []T { return append([]T{}, list...) }
