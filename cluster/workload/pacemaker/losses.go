package pacemaker

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/workload/pacemaker/failover"
	"clusterctl/cluster/workload/pacemaker/fencing"
	"clusterctl/internal/lists"
)

// Losses is what the scheduler and the fencers say about partitions that have lost the other nodes.
type Losses struct {
	v *view.View
	x *examiner // nil: Pacemaker could not be asked

	transitions map[string]crm.Transition // by lossOf; those for which crm_simulate has failed are missing
	constraints crm.Constraints
	targets     targets
	fencing     *fencing.Survey // nil: no side fences
	site        *failover.Site  // set if a link fails
}

// AskAboutLosses asks what each of the sides would do. It changes nothing. With testsFencing, the fence devices log in.
func AskAboutLosses(ctx context.Context, v *view.View, sides []risk.Side, nodes map[string]node.Node, testsFencing bool) *Losses {
	l := &Losses{v: v, x: newExaminer(v, nodes), transitions: map[string]crm.Transition{}}
	if l.x == nil {
		return l
	}
	losesLinks := len(cutAddresses(sides)) > 0
	sides = lists.Filter(sides, func(s risk.Side) bool { return l.takesOver(s) && l.lossOf(s) != "" })
	var wg sync.WaitGroup
	wg.Go(func() {
		l.simulate(ctx, sides)
		l.checkTargets(ctx, sides)
		if l.site = l.targets.site; l.site == nil && losesLinks {
			l.site = l.x.readSite(ctx)
		}
	})
	if l.state().Fencing && len(sides) > 0 {
		l.surveyFencing(ctx, sides, testsFencing)
	}
	wg.Wait()
	return l
}

func (l *Losses) state() *crm.State { return l.x.on.Facts.Pacemaker }

// membersOf returns the nodes of a side on which Pacemaker runs, and the other nodes on which it does.
func (l *Losses) membersOf(s risk.Side) (own, lost []*view.Node) {
	for _, n := range l.x.members {
		if s.Has(n.Name) {
			own = append(own, n)
		} else {
			lost = append(lost, n)
		}
	}
	return own, lost
}

// lossOf returns Pacemaker's names of the nodes that a side has lost, in one string.
func (l *Losses) lossOf(s risk.Side) string {
	_, lost := l.membersOf(s)
	return strings.Join(l.x.namesOf(lost), " ")
}

// simulate shares the work among the members, since the scheduler needs seconds for a large cluster.
func (l *Losses) simulate(ctx context.Context, sides []risk.Side) {
	var losses, workers []string
	for _, s := range sides {
		losses = append(losses, l.lossOf(s))
	}
	for _, n := range l.x.members {
		if l.x.shells[n.Name] != nil {
			workers = append(workers, n.Name)
		}
	}
	shares := map[string][]string{}
	for i, loss := range lists.SortedSet(losses) {
		worker := workers[i%len(workers)]
		shares[worker] = append(shares[worker], loss)
	}
	var settings map[string]node.Section
	for worker, sec := range l.x.ask(ctx, "put_losses", shares) {
		for i, loss := range shares[worker] {
			graph := func(name string) string { return sec[name].Unchecked() } // the parser refuses one that is missing or cut short
			if t, err := crm.ReadLoss(i, graph); err == nil {
				l.transitions[loss], settings = t, sec
			}
		}
	}
	l.constraints, _ = crm.ParseConstraints([]byte(settings["constraints"].Unchecked()), "") // they only explain the forecast
}

// surveyFencing reads how the nodes that the sides have lost are fenced.
func (l *Losses) surveyFencing(ctx context.Context, sides []risk.Side, logsIn bool) {
	var targets []string
	for _, s := range sides {
		targets = append(targets, strings.Fields(l.lossOf(s))...)
	}
	if l.fencing = l.x.readFencing(ctx); logsIn {
		l.fencing.LogIn(ctx, targets)
	}
}

// AddNetworkLoss adds what happens to the resources if the networks of the failed links are down as a whole. It asks nobody.
func (l *Losses) AddNetworkLoss(e *risk.Effects, sides []risk.Side) {
	addresses := cutAddresses(sides)
	if len(addresses) == 0 || !l.isAnswered(e) {
		return
	}

	risks, flaws := l.site.NetworkRisks(addresses)
	for _, r := range risks {
		e.AddRisk(r)
	}
	e.Flaws = append(e.Flaws, flaws...)
}

func cutAddresses(sides []risk.Side) []string {
	var addresses []string
	for _, s := range sides {
		addresses = append(addresses, s.CutAddresses...)
	}
	return addresses
}

// targets says whether the nodes can run what they get after a loss.
type targets struct {
	site    *failover.Site
	planned map[string][]crm.Move // by lossOf, the moves that the scheduler tries first
}

func (x *examiner) readSite(ctx context.Context) *failover.Site {
	return failover.Read(ctx, x.on, x.members, x.shells)
}

// checkTargets replaces each transition that has a start which would fail by what the scheduler does after that failure.
func (l *Losses) checkTargets(ctx context.Context, sides []risk.Side) {
	if len(sides) == 0 {
		return
	}
	l.targets = targets{l.x.readSite(ctx), map[string][]crm.Move{}}
	var blocked []risk.Side
	for _, s := range sides {
		_, lost := l.membersOf(s)
		gone := l.x.namesOf(lost)
		after := l.state().After(l.transitions[l.lossOf(s)], func(name string) bool { return !slices.Contains(gone, name) })
		moves := crm.Moves(l.state(), after)
		if l.targets.planned[l.lossOf(s)] = moves; l.targets.site.Blocks(moves) {
			blocked = append(blocked, s)
		}
	}
	if len(blocked) == 0 {
		return
	}
	bans := crm.BansAsXML(l.targets.site.Bans())
	x := &examiner{on: l.x.on, members: l.x.members, shells: l.x.shells, input: [][]byte{bans}}
	again := Losses{v: l.v, x: x, transitions: map[string]crm.Transition{}}
	again.simulate(ctx, blocked)
	maps.Copy(l.transitions, again.transitions)
}
