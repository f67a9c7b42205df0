package pacemaker

import (
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/internal/lists"
)

// Proof plans the steps which show that the managed resources work after a change of names or addresses.
type Proof struct {
	nodes     []string // where Pacemaker runs
	running   []string
	monitored []op.Monitor // each node picks those that it runs by then
}

// NewProof finds the resources that run now.
func NewProof(v *view.View) Proof {
	var p Proof
	for _, n := range v.Nodes {
		if !HasJoined(&n) {
			continue
		}
		p.nodes = append(p.nodes, n.Name)
		state := n.Facts.Pacemaker
		for _, res := range state.Resources {
			isHere := slices.Contains(res.Nodes, state.Member(n.Conf.ID).Name)
			if !isHere || !res.Managed || res.Failed || op.CheckResourceWords(res.ID) != nil {
				continue
			}
			p.running = append(p.running, res.ID)
			switch {
			case strings.HasPrefix(res.Agent, "stonith:"):
				p.monitored = append(p.monitored, op.FenceMonitor(res.ID))
			case res.Role == "Started" && !res.IsInBundle: // the monitor of a promotable resource would set its scores
				p.monitored = append(p.monitored, op.ResourceMonitor(res.ID))
			}
		}
	}
	p.running, p.monitored = lists.SortedSet(p.running), lists.SortedSet(p.monitored)
	return p
}

// HasResources reports whether there is anything to prove.
func (p Proof) HasResources() bool { return len(p.running) > 0 }

// NoteStep returns the step that must come before the change.
func (p Proof) NoteStep() node.Step {
	return p.stepOnEach("note-resources", "record which resources are currently healthy", op.NoteResources(p.monitored))
}

// MonitorStep returns a step that fails if a resource no longer passes its monitor. Pacemaker does not learn the result.
func (p Proof) MonitorStep(id string) node.Step {
	return p.stepOnEach(id, "run the monitor operation for each resource", op.MonitorResources(p.monitored))
}

// WatchStep returns a step that fails if Pacemaker notes a new failure within the interval of its monitors.
func (p Proof) WatchStep() node.Step {
	return node.Step{
		ID: "watch", What: "wait for Pacemaker's recurring monitors to run", Class: node.ClassPrepare,
		Do: node.Act{Nodes: p.nodes, One: true, Ops: []op.Op{op.WatchResources()}},
	}
}

func (p Proof) stepOnEach(id, what string, o op.Op) node.Step {
	return node.Step{ID: id, What: what, Class: node.ClassPrepare, Do: node.ActOn(p.nodes, o)}
}

// RetryActs let Pacemaker start what has failed for lack of the old names or addresses. A start that is under way may still fail.
func (p Proof) RetryActs() []node.Act {
	idle := op.AwaitIdle(crm.Wait{IgnoresIncidents: true, IfRunning: true})
	retry := op.RetryResources(p.running)
	return []node.Act{
		{Nodes: p.nodes, One: true, Soft: true, Ops: []op.Op{idle}},
		{Nodes: p.nodes, Soft: true, Ops: []op.Op{retry}},
	}
}
