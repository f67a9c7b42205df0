package guest

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/cluster/workload/pve/harm"
	"clusterctl/cluster/workload/pve/pveconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// CheckMoves judges the guests that move away from some nodes by HA's settings and by their replication. It returns refusals
// and warnings, and what is not known.
func (s *Site) CheckMoves(stop risk.Stop, guests []risk.Guest) (ps problem.Problems, risks []risk.Risk) {
	var managed []string
	var harms []harm.BrokenRule
	online, cluster := s.onlineWithout(stop.Nodes), s.EstateOn(s.v.PVEMember())
	for _, g := range guests {
		if g.Effect == risk.Stuck || g.Effect == risk.ShutDown {
			continue
		}
		targets := []string{g.To}
		if g.IsHA {
			managed = append(managed, g.ID)
			targets, _ = s.ChoicesOfHA(g.ID, online)
			s.checkReplicasOfHA(&ps, g, append(s.stopoversOfHA(g.ID, g.From, stop.Nodes), targets...))
			s.checkTargetsOfHA(&ps, g, targets, stop.To)
		}
		harms = append(harms, cluster.FindHarmOfMove(pveconf.GuestAt(g.ID, g.From), targets)...)
		if g.IsHA && s.mayBeCrowdedOut(g.ID, stop.Nodes, online) {
			risks = append(risks, s.crowdedOut(g.ID))
		}
		for _, job := range s.jobsOf(g.ID) {
			risks = append(risks, job.unread...)
			if fault := s.findJobFault(job, g.From); fault.Message != "" && slices.Contains(targets, job.target) {
				ps.AddNote(problem.Harmless("a guest whose migration fails keeps running, and the plan waits for it before the node goes down"),
					problem.CodeNoReplica, g.From, fault.Remedy, "%s may fail to migrate: %s", g.ID, fault.Message)
			}
		}
	}
	harm.Report(&ps, harms)
	return ps, append(risks, s.findUnread(managed)...)
}

// checkReplicasOfHA refuses to let HA choose a node without the replica. HA ignores replicas, and forces the migration.
func (s *Site) checkReplicasOfHA(ps *problem.Problems, g risk.Guest, choices []string) {
	without := lists.Filter(choices, func(name string) bool { return s.whatEndsReplication(g.ID, name) != "" })
	if len(without) == 0 {
		return
	}
	holders := problem.AndList(append([]string{g.From}, s.ReplicasOf(g.ID)...))
	ps.AddHarm(problem.LostData, problem.CodeNoReplica, []string{g.ID}, g.From,
		howto.Step(fmt.Sprintf("Replicate the guest to every possible target, or restrict it to %s with a strict HA rule or group", holders)),
		"HA may move %s to %s, where the guest has no replica; this can break replication", g.ID, problem.OrList(without))
}

// CheckReturnsOfHA refuses to end the maintenance mode of nodes to which HA would return a guest without its replica. That happens
// if the job was created after the drain. With an inventory, it also compares the processors.
func CheckReturnsOfHA(ps *problem.Problems, v *view.View, nodes []string, inventory Inventory) {
	s := NewSite(v, nil)
	for _, r := range s.returnsOfHA(nodes) {
		s.checkReturn(ps, r.guest, r.to, inventory)
	}
}

// MayHAReturnAVM reports whether HA may migrate a VM to one of the nodes when their maintenance mode ends.
func MayHAReturnAVM(v *view.View, nodes []string) bool {
	return slices.ContainsFunc(NewSite(v, nil).returnsOfHA(nodes), func(r haReturn) bool { return strings.HasPrefix(r.guest.ID, "vm:") })
}

// haReturn is a move that HA may make when a node leaves maintenance mode.
type haReturn struct {
	guest ha.Guest
	to    string
}

func (s *Site) returnsOfHA(nodes []string) (returns []haReturn) {
	if !s.v.IsQuorate() { // no job can be changed, and the nodes are needed
		return nil
	}
	returning := lists.Filter(nodes, s.HA.IsInMaintenance)
	online := append(s.onlineWithout(nil), returning...)
	for _, g := range s.HA.Started() {
		choices := s.rules.asWritten(g.ID).choices(s.HA, g.ID, online)
		for _, name := range returning {
			if slices.Contains(choices, name) && !slices.Contains(choices, g.Node) && !s.staysAway(g.ID) {
				returns = append(returns, haReturn{g, name})
			}
		}
	}
	return returns
}

func (s *Site) checkReturn(ps *problem.Problems, g ha.Guest, name string, inventory Inventory) {
	if reason := s.whatEndsReplication(g.ID, name); reason != "" && slices.ContainsFunc(s.jobsOf(g.ID), replicationJob.isActive) {
		ps.Add(problem.CodeNoReplica, name, howto.Join(
			howto.Step("Add a replication job with target "+name),
			howto.Or("Alternatively, temporarily disable the guest's replication jobs from any cluster node",
				howto.OnAny("pvesr disable ID"))),
			"HA may move %s to this node, which can break replication: %s", g.ID, reason)
	}
	if reason := inventory.WhyNotBack(g.ID, g.Node, name); reason != "" {
		ps.Add(problem.CodeHAGuest, name, howto.Join(
			howto.Step("Use an HA rule to keep the guest off this node"),
			howto.Or("Alternatively, temporarily stop the guest from any cluster node",
				howto.OnAny("ha-manager set "+g.ID+" --state stopped"))),
			"HA may migrate %s to this node, where it could crash: %s", g.ID, reason)
	}
}

// asWritten returns a guest's own group or node rule, for plans that do not ask HA which rules are in force.
func (c haConfig) asWritten(id string) haRules {
	affinity := c.affinity[id]
	for _, e := range c.written[id] {
		if e.Kind == "node-affinity" && e.Text("affinity") != "negative" {
			affinity = nodeAffinity{parsePriorities(e.Text("nodes")), pveconf.IsTrue(e.Text("strict"))}
		}
	}
	return haRules{affinity: map[string]nodeAffinity{id: affinity}}
}

func (s *Site) crowdedOut(id string) risk.Risk {
	rule := s.rules.describeRules(id)
	return risk.Risk{
		Code: problem.CodeNotKnown, Subject: id, IsUnknown: true,
		Message: fmt.Sprintf("after the other guests have moved, %s may leave guest %s with no node to run on", rule, id),
		Remedy:  howto.Say(howToRelax(rule)),
	}
}

func howToRelax(rule string) string {
	return fmt.Sprintf("Change %s so that the guest can run on another node.", rule)
}
