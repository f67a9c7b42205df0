package whatif

import (
	"context"
	"math"
	"net/netip"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/assess/splitbrain"
	"clusterctl/cluster/assess/verdict"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/cluster/workload/pve/guest"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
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
	Steps    howto.Remedy   `json:"steps"` // Remedy as data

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

	SpareNetwork netip.Prefix // what remedies propose for a second link, if one is known
}

// Ask forecasts the given failures, or every single failure if none is given.
// The caller still has to complete the commands in the remedies.
func Ask(
	ctx context.Context, v *view.View, nodes map[string]node.Node, options Options, asked ...Failure,
) ([]Outcome, error) {
	c, failures, err := begin(ctx, v, nodes, asked)
	if err != nil {
		return nil, err
	}
	c.spareNetwork = options.SpareNetwork
	outcomes, err := c.forecastAll(ctx, nodes, options, failures)
	return withoutRepeatedPower(outcomes), err
}

// withoutRepeatedPower drops each power loss that has the same outcome as a crash of that node.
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
		return isListed && o.endsLike(crash)
	})
}

func (o Outcome) endsLike(other Outcome) bool {
	return o.Survived == other.Survived &&
		slices.Equal(o.Fenced, other.Fenced) &&
		slices.Equal(o.Moves, other.Moves) &&
		slices.Equal(o.Accept, other.Accept)
}

// checkCluster adds the first reason, if any, why no forecast is possible for the cluster.
func checkCluster(ps *problem.Problems, v *view.View) {
	if ok := advice.CheckProvider(ps, v); !ok {
		return
	}
	if ok := advice.CheckNodelist(ps, v); !ok {
		return
	}
	if ok := advice.CheckAnswered(ps, v); !ok {
		return
	}

	switch v.QuorumState() {
	case view.OneQuorum:
	case view.SplitBrain:
		*ps = append(*ps, splitbrain.Find(v)...)
	case view.NoQuorum, view.UnknownQuorum:
		ps.Add(problem.CodeNotQuorate, "", howto.Step("Diagnose the cause", howto.Tool("doctor")),
			"cannot predict the effect of a failure: %s", v.DescribeLackOfQuorum())
	}
}

// begin checks the cluster and the failures, and reads the routes to the arbiter.
func begin(ctx context.Context, v *view.View, nodes map[string]node.Node, asked []Failure) (*cluster, []Failure, error) {
	var ps problem.Problems
	checkCluster(&ps, v)
	if err := advice.RootCauses(v, ps).Err(); err != nil {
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
	guests    *guest.Site      // nil: the nodes are not Proxmox VE
	machines  verdict.Machines // on Proxmox VE, those that fail
	bootRisks []risk.Risk      // what happens when nodes that have failed boot again
}

// readEvidence asks the workloads' tools about all failures at once.
func (c *cluster) readEvidence(
	ctx context.Context, nodes map[string]node.Node, options Options, failures []Failure,
) (known evidence, err error) {
	sides, dead := c.sidesAndDeadNodes(failures)

	if c.v.IsPVE() {
		inventory, err := guest.ReadInventoryForFailures(ctx, c.v, nodes)
		if err != nil {
			return known, err
		}
		known.guests = guest.NewSite(c.v, inventory)

		known.machines, err = verdict.ReadLostMachines(ctx, c.v, dead, nodes)
		if err != nil {
			return known, err
		}
	}

	var wg sync.WaitGroup
	wg.Go(func() { known.bootRisks = c.findBootRisks(ctx, nodes, slices.Concat(dead...)) })
	known.pacemaker = pacemaker.AskAboutLosses(ctx, c.v, sides, nodes, !options.SkipsFenceTest)
	wg.Wait()

	known.arbiter = c.findArbiterHome(known.guests)
	known.moving = verdict.Moves(c.v)
	return known, ctx.Err()
}

// sidesAndDeadNodes returns the partitions that the failures leave, and the groups of nodes that go down together.
func (c *cluster) sidesAndDeadNodes(failures []Failure) (sides []risk.Side, dead [][]string) {
	for _, f := range failures {
		left := c.sides(&risk.Effects{}, f, false)
		sides = append(sides, left...)

		switch f.Kind {
		case Node, Power:
			// The list of single failures has each node under both kinds, and it must count only once.
			if f.Kind == failures[0].Kind {
				dead = append(dead, f.Nodes)
			}
		case Split:
			dead = append(dead, guest.FindResets(c.v, left))
		default:
			// The list of single failures covers each node anyway.
			reset := guest.FindResets(c.v, left)
			if len(failures) == 1 && len(reset) > 0 {
				dead = append(dead, reset)
			}
		}
	}
	return sides, dead
}

// findBootRisks finds Pacemaker resources whose systemd units are also enabled on the dead nodes. After a reboot,
// such a resource could run twice.
func (c *cluster) findBootRisks(ctx context.Context, nodes map[string]node.Node, dead []string) []risk.Risk {
	var names []string
	for _, n := range c.members {
		canReadCIB := n.Facts != nil && n.Facts.UID == 0 && pacemaker.Runs(n.Facts)
		if canReadCIB && slices.Contains(dead, n.Name) {
			names = append(names, n.Name)
		}
	}
	return verdict.ReadBootUnits(ctx, names, nodes).BootRisks(c.v)
}

func (c *cluster) forecastAll(
	ctx context.Context, nodes map[string]node.Node, options Options, failures []Failure,
) ([]Outcome, error) {
	known, err := c.readEvidence(ctx, nodes, options, failures)
	if err != nil {
		return nil, err
	}

	var outcomes []Outcome
	for _, f := range failures {
		o := c.forecast(f, known)
		o.Accept = acceptWords(o.risks)
		o.Accepted = areCovered(options.Accepted, o.risks)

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
		e.AddUntested("non-cluster traffic on a failed network")
	}

	sides = c.sides(&e, f, isArbiterLost)
	if c.isUntouched(sides) {
		if !votequorum.IsMajority(c.runtime.Quorum.MemberVotes(), c.conf.ExpectedVotes()) { // the members can disagree on quorum
			c.addUnknowns(&e, evidence{})
		}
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
			e.AddHarm(p.Remedy, "%s", p.Message)
		}
	}

	if f.losesNodes() {
		concernsFailedNodes := func(r risk.Risk) bool { return r.Node == "" || slices.Contains(f.Nodes, r.Node) }
		e.Flaws = append(e.Flaws, lists.Filter(known.bootRisks, concernsFailedNodes)...)
	}

	c.addUnknowns(&e, known)
	return sides, e
}

// forecast determines the outcome of one failure. It is a pure function of the evidence, and contacts no node.
func (c *cluster) forecast(f Failure, known evidence) Outcome {
	sides, e := c.findEffects(f, known, false)

	// If the arbiter runs on a node that fails or is fenced, start over without the arbiter.
	home := known.arbiter.node
	homeFails := f.losesNodes() && slices.Contains(f.Nodes, home)
	isArbiterLost := homeFails || slices.Contains(e.Fenced, home)
	if isArbiterLost {
		sides, e = c.findEffects(f, known, true)
	}

	isUntouched := c.isUntouched(sides)
	var seconds float64
	if !isUntouched {
		seconds = math.Ceil((c.timeToNotice(f, sides) + e.Delay).Seconds())
	}

	quorate := lists.Filter(sides, func(s risk.Side) bool {
		unfenced := lists.Without(s.Nodes, e.Fenced)
		return s.IsQuorate && len(unfenced) > 0
	})
	if isArbiterLost && len(quorate) == 0 {
		e.AddRisk(risk.Risk{
			Message: known.arbiter.describeLoss(),
			Remedy:  howto.Step("Move the arbiter to a machine outside this cluster"),
			IsFault: true,
		})
	} else {
		c.judgeQuorum(&e, f, sides, quorate)
	}

	// Resources may need the failed network too. That does not apply to a drill, which blocks only corosync's packets,
	// or to a node that loses all links with its NIC, which loses its resources anyway.
	mayCutOffResources := !f.isCutOff && (f.Kind == Link || isUntouched)
	if mayCutOffResources && len(quorate) == 1 {
		known.pacemaker.AddNetworkLoss(&e, sides)
	}

	if f.Kind == NIC && !isUntouched {
		e.AddRemedy(howto.Step("Move one of the links to another NIC", howto.Tool("link", "set", "N", "--network", "CIDR")))
	}
	if !isSurvived(e) && len(e.Remedies) == 0 {
		e.AddRemedy(howto.Step("Add a node that can take over", howto.Tool("add", "NODE")))
	}

	return c.newOutcome(f, e, quorate, seconds)
}

// isSurvived reports whether nothing stops, nothing else is harmed, and nothing is unknown.
func isSurvived(e risk.Effects) bool {
	return len(e.Stops) == 0 && len(e.Harms) == 0 && len(e.Unknown) == 0
}

// newOutcome converts the effects of a failure into an Outcome. forecastAll adds the fields that depend on --accept.
func (c *cluster) newOutcome(f Failure, e risk.Effects, quorate []risk.Side, seconds float64) Outcome {
	var quorateNodes []string
	for _, s := range quorate {
		quorateNodes = append(quorateNodes, lists.Without(s.Nodes, e.Fenced)...)
	}

	f.Nodes = orEmpty(f.Nodes)
	remedy := howto.Join(e.Remedies...).For("")
	return Outcome{
		Failure:  f,
		Survived: isSurvived(e),
		Quorate:  c.inOrder(quorateNodes),
		Fenced:   c.inOrder(e.Fenced),
		Moves:    orEmpty(e.Moves),
		Stops:    orEmpty(e.Stops),
		Harms:    orEmpty(e.Harms),
		Seconds:  seconds,
		Unknown:  orEmpty(e.Unknown),
		Remedy:   remedy.String(),
		Steps:    remedy,
		Checked:  orEmpty(e.Checked),
		Untested: orEmpty(e.Untested),

		members: view.NamesOf(c.members),
		risks:   e.Risks,
		flaws:   e.Flaws,
		leftOff: e.LeftOff,
	}
}

// addUnknowns adds what makes any forecast uncertain: members that could not be read, and moves that are under way.
func (c *cluster) addUnknowns(e *risk.Effects, known evidence) {
	for _, n := range c.members {
		if reasons := advice.WhyNodeUnknown(n); len(reasons) > 0 {
			e.AddUnknown(reasons[0].Remedy, "%s: %s", n.Name, reasons[0].Message)
		} else if n.Facts == nil {
			e.AddUnknown(howto.Step("Check the cluster status for details", howto.Tool("status")),
				"%s is a member, but is not responding", n.Name)
		}
	}
	for _, p := range known.moving {
		e.AddUnknown(p.Remedy, "%s", p.Message)
	}
}

// timeToNotice returns how long it takes until the nodes know their new membership and quorum.
func (c *cluster) timeToNotice(f Failure, sides []risk.Side) time.Duration {
	var took time.Duration
	if len(sides) != 1 || len(sides[0].Nodes) < len(c.members) {
		took = view.TimeoutsOf(c.v.Conf, c.v.Release()).Failover()
	}

	losesArbiter := func(n *view.Node) bool { return c.hasDeviceVote(n) && c.cutsArbiter(f, n) }
	if slices.ContainsFunc(c.members, losesArbiter) {
		took = max(took, c.timeToMissArbiter(f))
	}
	return took
}

// judgeQuorum adds a harm if no side keeps quorum, or if several do.
// quorate has the sides that keep quorum and are not fenced.
func (c *cluster) judgeQuorum(e *risk.Effects, f Failure, sides, quorate []risk.Side) {
	blocksRecovery := func(r risk.Risk) bool { return r.Code == problem.CodeCannotFence && !r.IsUnknown }
	isQuorate := func(s risk.Side) bool { return s.IsQuorate }

	switch {
	case len(quorate) > 1 && slices.ContainsFunc(e.Risks, blocksRecovery):
		e.AddHarm(c.howToKeepQuorum(f), "%d partitions keep quorum and cannot fence each other", len(quorate))
	case len(quorate) > 1 && !slices.ContainsFunc(e.Risks, mayHideHarm):
		e.AddHarm(c.howToKeepQuorum(f), "split brain: %d partitions keep quorum", len(quorate))
	case len(sides) == 0:
		e.AddHarm(howto.None, "no nodes are left running")
	case !e.NeedsNoQuorum && !slices.ContainsFunc(sides, isQuorate):
		e.AddHarm(c.howToKeepQuorum(f), "no partition keeps quorum")
	}
}

func (c *cluster) howToKeepQuorum(f Failure) howto.Remedy {
	offline := lists.Without(c.v.Names(), view.NamesOf(c.members))
	losesSeveralNodes := f.losesNodes() && len(f.Nodes) > 1

	switch {
	case f.Kind == Link && len(c.conf.Links()) == 1:
		return AddSecondLink(c.spareNetwork, c.conf.Links()[0])
	case f.Kind == Link:
		return howto.Step("Check the state of the other links, and repair them", howto.Tool("link", "list"))
	case len(c.v.NodesIn(view.Apart, view.Unreadable)) > 0: // a start would not help them
		return advice.HowToBringBack(c.v, offline...)
	case len(offline) > 0:
		return howto.Step("Bring "+problem.NamesOrCount(offline)+" back online", howto.Tool("start", "--all"))
	case c.v.HasDevice() && !c.v.HasDeviceVotes():
		return howto.Step("Check the state of the quorum device, and repair it", howto.Tool("qdevice", "status"))
	case losesSeveralNodes && c.conf.Quorum.LastManStanding:
		return howto.Join(howto.Step("Add nodes, or place these nodes so that they cannot fail at the same time"),
			howto.Step("Note that last_man_standing only helps if nodes fail one at a time"))
	case !c.v.HasDevice() && c.wouldDeviceHelp(f):
		return pacemaker.AddDevice
	}
	return howto.Step("Add nodes or distribute the votes evenly, so that one partition keeps more than half of the votes")
}

// wouldDeviceHelp reports whether the number of votes is even, and the failure affects at most half of the members.
func (c *cluster) wouldDeviceHelp(f Failure) bool {
	return view.WholeQuorum(c.conf).Votes%2 == 0 && 2*len(f.Nodes) <= len(c.members)
}

// inOrder returns the named members in the order of the nodelist. The result is never nil.
func (c *cluster) inOrder(names []string) []string {
	isNamed := func(name string) bool { return slices.Contains(names, name) }
	return orEmpty(lists.Filter(view.NamesOf(c.members), isNamed))
}

// orEmpty makes a list [] in JSON, and never null.
func orEmpty[T any](list []T) []T { return append([]T{}, list...) }

// AddSecondLink returns the remedy for the failure of a cluster's only link. Without a network, the command has a placeholder.
func AddSecondLink(spare netip.Prefix, only int) howto.Remedy {
	free, network := "1", "CIDR"
	if only != 0 {
		free = "0"
	}
	if spare.IsValid() {
		network = spare.String()
	}
	return howto.Step("Add a second link", howto.Tool("link", "add", free, network))
}

// WithCommands returns the outcome with the commands of its remedy completed.
func (o Outcome) WithCommands(complete howto.CompleteCommand) Outcome {
	o.Steps = o.Steps.Completed(complete)
	o.Remedy = o.Steps.String()
	return o
}
