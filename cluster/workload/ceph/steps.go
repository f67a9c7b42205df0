package ceph

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/lists"
)

// Turn is the turn of one node in a rolling run.
type Turn struct {
	Node, ID string // ID ends the ids of the steps
	Host     Host
	State    State

	Updates, MayReboot bool
	BootSeconds        uint32 // how long the daemons may take to come back
}

// Steps are Ceph's part of a turn. All are empty for a node without daemons.
type Steps struct {
	Ask          []node.Step // before the drain
	BeforeReboot []node.Step
	RebootOps    []op.Op     // before op.Reboot, in its step
	Back         []node.Step // before the node gets its work back
}

// Steps returns Ceph's part of the turn. The steps name the daemons, because after a reboot the node does not know which are missing.
func (t Turn) Steps() Steps {
	atRisk := t.Host.AtRisk(!t.MayReboot)
	if !atRisk.HasDaemons() {
		return Steps{Back: t.warnOfOldVersion()}
	}
	spare := op.AwaitCephOKToStop(atRisk.Daemons)
	s := Steps{Ask: []node.Step{t.step("ceph", node.ClassPrepare, t.asker(), "check that Ceph can tolerate stopping "+t.Node, spare)}}
	set, unset := t.nooutSteps()
	s.BeforeReboot = set
	if t.MayReboot && t.asker() != t.Node { // otherwise op.Reboot asks
		again := t.step("ceph-again", node.ClassPrepare, t.asker(), "check that Ceph can tolerate rebooting "+t.Node, spare)
		s.BeforeReboot, s.RebootOps = append(set, again), []op.Op{op.SkipCephCheck()}
	}
	s.Back = slices.Concat(t.awaitDaemons(), unset, t.awaitGroups(), t.warnOfOldVersion())
	return s
}

func (t Turn) step(id, class, on, what string, o op.Op) node.Step {
	return node.Step{ID: id + "-" + t.ID, What: what, Class: class, Do: node.ActOn([]string{on}, o)}
}

func (t Turn) asker() string {
	if len(t.State.Askers) == 0 {
		return t.Node
	}
	return t.State.Askers[0]
}

// running returns the daemons of some kinds that were not down before the run.
func (t Turn) running(kinds ...string) []string {
	return lists.Without(ofKinds(t.Host.Daemons, kinds...), t.State.Down)
}

// nooutSteps keep Ceph from rebalancing during the reboot. Another node carries them out if one can, so that a rollback
// clears the flag even if this node never boots. A Ceph that does not answer must not keep the operation open.
func (t Turn) nooutSteps() (set, unset []node.Step) {
	osds := t.running("osd")
	if !t.MayReboot || len(osds) == 0 {
		return nil, nil
	}
	on := t.Node
	if i := slices.IndexFunc(t.State.Askers, func(name string) bool { return name != t.Node }); i >= 0 {
		on = t.State.Askers[i]
	}
	first := t.step("noout", node.ClassPrepare, on, "set noout for the OSDs on "+t.Node, op.SetNoout(osds))
	last := t.step("clear-noout", node.ClassStart, on, "clear noout for the OSDs on "+t.Node, op.ClearNoout())
	first.Undo = []node.Act{{Nodes: last.Do.Nodes, Ops: last.Do.Ops, Soft: true}}
	return []node.Step{first}, []node.Step{last}
}

func (t Turn) awaitDaemons() []node.Step {
	daemons := t.running("osd", "mon")
	if len(daemons) == 0 {
		return nil
	}
	wait := op.AwaitCephDaemons(daemons, t.BootSeconds)
	what := fmt.Sprintf("wait for %s on %s to come up", describe(daemons), t.Node)
	return []node.Step{t.step("ceph-back", node.ClassStart, t.asker(), what, wait)}
}

// describe returns words such as "the 4 OSDs and the monitor".
func describe(daemons []string) string {
	var parts []string
	for _, kind := range []struct{ prefix, noun string }{{"osd", "OSD"}, {"mon", "monitor"}} {
		if count := len(ofKinds(daemons, kind.prefix)); count > 0 {
			parts = append(parts, "the "+strings.TrimPrefix(problem.CountOf(count, kind.noun), "1 "))
		}
	}
	return problem.AndList(parts)
}

func (t Turn) awaitGroups() []node.Step {
	if len(t.running("osd")) == 0 {
		return nil
	}
	what := "wait until Ceph's placement groups are clean"
	if t.State.Degraded > 0 {
		what = fmt.Sprintf("wait until Ceph's placement groups are clean, apart from the %d already degraded", t.State.Degraded)
	}
	return []node.Step{t.step("ceph-clean", node.ClassStart, t.asker(), what, op.AwaitCephClean(t.State.Degraded))}
}

func (t Turn) warnOfOldVersion() []node.Step {
	if !t.Updates || !t.Host.HasDaemons() {
		return nil
	}
	what := "check the version of the running Ceph daemons on " + t.Node
	return []node.Step{t.step("ceph-version", node.ClassPrepare, t.Node, what, op.WarnOfOldCeph())}
}
