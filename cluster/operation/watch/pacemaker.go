package watch

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// pacemaker is the manager of Pacemaker's resources.
type pacemaker struct {
	*Watch
	services *resources
	fenced   sync.Map // the names of the nodes that Pacemaker has fenced during this run

	// The state of a rollback.
	restarted      sync.Map // the names of the nodes on which the current act has stopped Pacemaker
	unjoined       []string // the nodes on which pacemakerGuard refused to start it
	mayBeInStandby []string // the nodes whose standby could not be restored
}

// resources is what is known of the resources during a move. Its methods never call a node.
type resources struct {
	*move
	before *crm.Baseline       // nil if they are not watched
	ranOn  map[string][]string // where the resources served then

	cameFrom         map[string][]string // where the resources served when a node came into service; nil until then
	beforeArrival    *crm.State          // the state before that; nil if it is not known
	harmlessFailures []crm.Failure       // the actions that have failed since, without an outage
}

func newResources(m *move) *resources {
	w := &resources{move: m}
	if keepsQuorum(m.plan) && m.plan.Pacemaker != nil {
		w.compareWith(m.plan.Pacemaker)
	}
	return w
}

// compareWith makes a baseline the state before the move.
func (w *resources) compareWith(b *crm.Baseline) {
	w.before = b
	w.ranOn = map[string][]string{}
	for _, id := range b.Promoted { // older journals record nothing more
		w.ranOn[id] = b.Promotable[id][:min(1, len(b.Promotable[id]))]
	}
	maps.Copy(w.ranOn, b.ServedOn)
	w.lastOn = maps.Clone(w.ranOn)
}

// noteResources is note for a state of Pacemaker.
func (w *resources) noteResources(s *crm.State) []string {
	if w.before == nil || s.DC == "" {
		return nil
	}
	var failed []string
	for _, f := range w.before.NewFailures(s) {
		failed = append(failed, f.Resource)
	}
	return w.note(w.before.DownIn(s), failed, w.before.ServingNodes(s))
}

// beforeMove takes a new baseline: the current state if Pacemaker is at rest, and otherwise that of the plan.
func (p *pacemaker) beforeMove(ctx context.Context, step node.Step) {
	p.services = newResources(p.move)
	if p.services.before == nil || p.hasEarlierRunMoved(step) {
		return
	}

	_, snap := p.askPacemaker(ctx, "")
	if snap.State != nil && snap.State.Activity() == "" {
		p.services.compareWith(snap.State.Baseline())
	}
}

// beforeDrain has nothing to add, because the baseline covers all nodes.
func (p *pacemaker) beforeDrain(context.Context, []string) error { return nil }

func (p *pacemaker) isWatching() bool { return p.services.before != nil }

func (p *pacemaker) outageCode() problem.Code { return problem.CodeResource }

// patience is longer if the services may depend on a promotion.
func (p *pacemaker) patience() time.Duration {
	if p.hasPromoted() {
		return promotionLimit
	}
	return idleLimit
}

func (p *pacemaker) hasPromoted() bool { return p.isWatching() && len(p.services.before.Promoted) > 0 }

// read also asks the DC of the last answer whether it is idle.
func (p *pacemaker) read(ctx context.Context, last status) status {
	dc := ""
	if last.pacemaker != nil {
		dc = last.pacemaker.DC
	}
	from, answer := p.askPacemaker(ctx, dc)
	if answer.State == nil {
		return status{}
	}

	down := p.services.noteResources(answer.State)
	return status{
		from:      from,
		down:      down,
		isBusy:    answer.State.Activity() != "",
		isIdle:    answer.IsIdle,
		pacemaker: answer.State,
	}
}

// askPacemaker returns the answer of the node that sees the most nodes online. It stops at the first one
// that sees a majority.
func (p *pacemaker) askPacemaker(ctx context.Context, dc string) (from string, best node.PacemakerLook) {
	mostOnline := 0
	for _, name := range p.ConnectedFirst() {
		was := p.Entry.Plan.Seen[name].Baseline
		if was == nil || !was.IsInCluster {
			continue
		}
		if mostOnline > 0 && p.Connection(name) == nil { // a better answer is not worth a reconnect
			continue
		}

		n, err := p.Node(ctx, name)
		if err != nil {
			continue
		}
		snap, err := n.LookAtPacemaker(ctx, dc)
		if node.LostConnection(err) {
			p.DropNode(name)
		}
		if snap.State == nil || snap.State.DC == "" {
			continue
		}

		online := lists.Filter(snap.State.Nodes, func(n crm.Node) bool { return n.Online })
		if len(online) > mostOnline {
			from, best = name, snap
			mostOnline = len(online)
		}
		if 2*mostOnline > len(snap.State.Nodes) {
			break
		}
	}
	return from, best
}

func (p *pacemaker) repairs(first, now status, _ string) (repairs []node.Step) {
	for _, f := range p.services.blockingStarts(first, now) {
		repairs = append(repairs, node.Step{
			What: fmt.Sprintf("allow %s to start on any node except %s, where it failed", f.Resource, f.Node),
			Do:   node.ActOn([]string{now.from}, op.ConfineFailure(f.Resource, f.Node)),
		})
	}
	return repairs
}

// blockingStarts returns the failed starts that this run has caused by moving a resource, and that keep
// it off the nodes that could run it. Either the agent calls the failure fatal, or Pacemaker keeps
// retrying the same node.
func (w *resources) blockingStarts(first, now status) []crm.Failure {
	if now.pacemaker == nil || !w.hasMoved {
		return nil
	}

	return lists.Filter(w.before.FirstFailures(now.pacemaker), func(f crm.Failure) bool {
		wasMoved := slices.Contains(now.down, f.Resource) && w.hasMovedTo(f.Resource, f.Node)
		if f.Action != "start" || !wasMoved {
			return false
		}

		isRepeated := slices.ContainsFunc(first.pacemaker.Failures, func(earlier crm.Failure) bool {
			isSameAction := earlier.Resource == f.Resource && earlier.Node == f.Node && earlier.Action == f.Action
			return isSameAction && earlier.Call != f.Call
		})
		mayStillRun := slices.ContainsFunc(now.pacemaker.Resources, func(r crm.Resource) bool {
			isOutOfControl := r.Blocked || !r.Managed
			mayBeStarting := r.IsActive() && !isRepeated
			return r.ID == f.Resource && (isOutOfControl || mayBeStarting)
		})
		return !mayStillRun && (f.IsFatal() || isRepeated)
	})
}

// hasMovedTo reports whether a resource served somewhere else before the latest move.
func (w *resources) hasMovedTo(id, name string) bool {
	from := w.ranOn[id]
	if w.isArriving() {
		from = w.cameFrom[id]
	}
	return len(from) > 0 && !slices.Contains(from, name)
}

func howToCleanUp() howto.Remedy {
	return howto.Step("Fix the cause, then clear the failure on any member", howto.OnAny("crm_resource --cleanup"))
}

func howToStartRepaired(name string) howto.Remedy {
	return howto.If("Once the node is repaired and back online, start it", howto.Tool("start", name))
}
