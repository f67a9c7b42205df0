package recording

import (
	"context"
	"fmt"

	"clusterctl/cluster"
	"clusterctl/cluster/assess/status"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/model/machine"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// Scene is a state of Proxmox VE nodes in a node test. Its recording has the answers to the commands that Play runs.
type Scene string

// The scenes, which are also the names of their files.
const (
	EqualJobs      Scene = "equal-jobs"       // n1 and n2 are standalone, and have one storage under two names
	RunningGuests  Scene = "running-guests"   // the cluster of those two, with the guests on n2
	OneNodeCluster Scene = "one-node-cluster" // n1 is a cluster, and n2 is another, with an HA guest whose ID is taken
	DeadNodes      Scene = "dead-nodes"       // n2 and n3 are dead, n2 has guests, and n1 has been given quorum
)

// Outcome is the result of one command.
type Outcome struct {
	Plan     *node.Plan // nil if the command has none, or was refused
	Findings problem.Problems
	Err      error
}

// Play runs the commands of a scene as dry runs. It returns the outcomes by command.
func (s Scene) Play(ctx context.Context, c *cluster.Client) (map[string]Outcome, error) {
	c.SkipFenceTest = true
	c.Approve = func(context.Context, *cluster.Task) (bool, error) { return false, nil }
	seeds, n2 := []node.PlanNode{{Name: "n1", Addresses: []string{"n1"}}}, []string{"n2"}

	switch s {
	case EqualJobs:
		spec := planner.CreateSpec{Name: "prod", Nodes: []machine.NodeSpec{{Name: "n1"}, {Name: "n2"}}, Links: ringLink(), KeepGuests: true}
		return map[string]Outcome{"create": ofTask(c.Create(ctx, spec))}, nil
	case OneNodeCluster:
		spec := planner.AddSpec{Nodes: []machine.NodeSpec{{Name: "n2"}}, KeepGuests: true, GuestIDs: []string{"auto"}}
		return map[string]Outcome{"add": ofTask(c.Add(ctx, seeds, spec, false))}, nil
	case RunningGuests:
		return map[string]Outcome{
			"status":   ofStatus(c.Status(ctx, seeds)),
			"doctor":   ofDiagnosis(c.Diagnose(ctx, seeds)),
			"drain":    ofTask(c.Drain(ctx, seeds, planner.ServiceSpec{Nodes: n2})),
			"delnode":  ofRemoval(c.Delete(ctx, seeds, planner.DeleteSpec{Nodes: n2})),
			"separate": ofRemoval(c.Separate(ctx, seeds, planner.DeleteSpec{Nodes: []string{"n2"}})),
			"destroy":  ofRemoval(c.Destroy(ctx, seeds, planner.DestroySpec{Name: "prod"})),
		}, nil
	case DeadNodes:
		return map[string]Outcome{
			"status":  ofStatus(c.Status(ctx, seeds)),
			"doctor":  ofDiagnosis(c.Diagnose(ctx, seeds)),
			"drain":   ofTask(c.Drain(ctx, seeds, planner.ServiceSpec{Nodes: n2, Offline: true})),
			"delnode": ofRemoval(c.Delete(ctx, seeds, planner.DeleteSpec{Nodes: []string{"n2", "n3"}, Offline: true})),
		}, nil
	}
	return nil, fmt.Errorf("unknown scene %q", s)
}

// ringLink is link 0 on the lab's second network, whose addresses differ from lab to lab.
func ringLink() []machine.LinkSpec { return []machine.LinkSpec{{Interface: "link1"}} }

func ofTask(t *cluster.Task, err error) Outcome {
	if err != nil {
		return Outcome{Err: err}
	}
	return Outcome{Plan: t.Plan, Findings: t.Plan.Notes}
}

func ofRemoval(r *cluster.Removal, err error) Outcome { return ofTask(r.Task, err) }

func ofStatus(s *status.Status, err error) Outcome {
	if err != nil {
		return Outcome{Err: err}
	}
	return Outcome{Findings: s.Problems}
}

func ofDiagnosis(d *cluster.Diagnosis, err error) Outcome {
	if err != nil {
		return Outcome{Err: err}
	}
	var found problem.Findings
	for _, c := range d.Causes {
		found.Report(c.Severity, problem.Problem{Code: c.Code, Node: c.Node, Message: c.Message})
	}
	return Outcome{Findings: found.Problems}
}
