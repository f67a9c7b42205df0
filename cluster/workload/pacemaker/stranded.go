package pacemaker

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker/failover"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

// explanation says why a resource cannot move, and what the admin can do about that.
type explanation struct {
	reasons          []string
	remedies         []howto.Remedy
	isLocked         bool
	isFault          bool // a failure keeps it off a node
	isCircumstantial bool // a reason is the present state of a node, and not the configuration
	lagging          []crm.Candidate

	on    *view.Node     // where the remedies run
	site  *failover.Site // may be nil
	move  crm.Move
	after *crm.State // the simulated state without the nodes
	names []string   // those that constraints may have for the resource

	banned map[string][]string // the nodes, by constraint
}

// mostReasons keeps the explanation of a large cluster readable.
const mostReasons = 6

// explainStranded looks for the reason on each of the nodes that stay. The scheduler itself gives none.
func explainStranded(on *view.Node, site *failover.Site, m crm.Move, p crm.Phase, c crm.Constraints, after *crm.State) explanation {
	e := explanation{on: on, site: site, move: m, after: after, names: familyOf(after, m.Resource), banned: map[string][]string{}}
	var unexplained []string
	for _, n := range after.Nodes {
		if !slices.Contains(p.Nodes, n.Name) && n.Type != "remote" && !e.explainNode(n, c) {
			unexplained = append(unexplained, n.Name)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(e.banned)) {
		e.addConfigured(howto.None, "constraint %s bans the resource from %s", id, problem.AndList(e.banned[id]))
	}
	switch needed := slices.IndexFunc(c.Needs, e.lacksOther); {
	case len(unexplained) == 0:
	case c.HasShutdownLock && !p.IsStandby && m.Role != crm.Promoted: // Pacemaker never locks that role
		e.reasons, e.remedies, e.isFault, e.isLocked = nil, nil, false, true
		e.add(howto.Step("Put the node in standby to move the resource first. The reboot and stop --poweroff commands do this automatically"),
			"shutdown-lock is enabled, so the resource stays locked to %s", problem.AndList(m.From))
	case needed >= 0:
		e.reasons, e.remedies, e.isFault = nil, nil, false
		e.addConfigured(howto.None, "the resource has a dependency (constraint %s) on %s, which would also stop",
			c.Needs[needed].ID, c.Needs[needed].Other)
	case m.Role == crm.Promoted:
		e.explainScores(unexplained)
	case after.IsOptIn:
		e.addConfigured(howto.Step("Add a location constraint that allows the resource to run on another node"),
			"symmetric-cluster is false, and no location constraint allows the resource to run on %s", problem.AndList(unexplained))
	default:
		e.add(howToShowScores(on), "the scheduler cannot place the resource on %s", problem.AndList(unexplained))
	}
	if len(e.reasons) == 0 {
		e.addConfigured(howto.None, "there are no other nodes in the cluster")
	}
	if more := len(e.reasons) - mostReasons; more > 0 {
		e.reasons = append(e.reasons[:mostReasons], "and "+problem.CountOf(more, "more reason"))
	}
	e.remedies = e.remedies[:min(len(e.remedies), mostReasons)]
	return e
}

// remedy returns the remedies as alternatives, because the resource needs only one other node.
func (e *explanation) remedy() howto.Remedy {
	remedies := slices.Clone(e.remedies)
	for i := 1; i < len(remedies); i++ { // each begins with a verb
		remedies[i] = remedies[i].AsAlternative("Alternatively, ")
	}
	return howto.Join(remedies...)
}

// isByDesign reports whether the configuration alone leaves the resource no other node.
func (e *explanation) isByDesign(pins []string) bool {
	return !e.isCircumstantial && len(lists.Without(slices.Collect(maps.Keys(e.banned)), pins)) == 0
}

func (e *explanation) add(remedy howto.Remedy, format string, args ...any) {
	e.isCircumstantial = true
	e.addConfigured(remedy, format, args...)
}

// addConfigured adds a reason that the admin has set up.
func (e *explanation) addConfigured(remedy howto.Remedy, format string, args ...any) {
	e.reasons = append(e.reasons, fmt.Sprintf(format, args...))
	if remedy != howto.None && !slices.Contains(e.remedies, remedy) {
		e.remedies = append(e.remedies, remedy)
	}
}

// explainScores adds the promotion scores of nodes on which nothing else forbids the promoted role.
func (e *explanation) explainScores(nodes []string) {
	var scores []string
	for _, name := range nodes {
		c := e.after.Candidate(e.move.Resource, name)
		scores = append(scores, c.String())
		if e.isCandidate(name) && !c.IsPromotable() {
			e.lagging = append(e.lagging, c)
		}
	}
	e.add(HowToCatchUp, "the resource cannot be promoted on %s", problem.AndList(scores))
}

func (e *explanation) isCandidate(name string) bool {
	return slices.Contains(e.after.Candidates, e.after.Candidate(e.move.Resource, name))
}

// explainNode adds why a node does not take the resource. It returns false if it finds no reason.
func (e *explanation) explainNode(n crm.Node, c crm.Constraints) bool {
	run := func(words ...string) howto.Command { return view.CommandOnNode(e.on, ssh.Quote(words...)) }
	ban := slices.IndexFunc(e.after.Bans, func(b crm.Ban) bool {
		return b.Node == n.Name && b.IsAbsolute() && slices.Contains(e.names, b.Resource) && (!b.IsPromotedOnly || e.move.Role != "")
	})
	failure := slices.IndexFunc(e.after.Failures, func(f crm.Failure) bool { return f.Node == n.Name && slices.Contains(e.names, f.Resource) })
	avoided := slices.IndexFunc(c.Avoids, func(r crm.Relation) bool {
		return slices.Contains(e.names, r.Resource) && e.runsWhere(r.Other, func(other crm.Resource) bool { return other.RunsOn(n.Name) })
	})
	exhausted := slices.IndexFunc(e.names, func(id string) bool { return e.site.HasReachedThreshold(id, n.Name) })
	howToClearFailure := func(id string) howto.Remedy {
		return howto.Step("Fix the cause, then clear the failure", run("crm_resource", "--cleanup", "--resource", id, "--node", n.Name))
	}
	switch {
	case ban >= 0 && e.after.Bans[ban].IsFailedStart():
		e.add(howto.None, "%s cannot start on %s", e.after.Bans[ban].Resource, n.Name)
	case ban >= 0 && strings.HasPrefix(e.after.Bans[ban].ID, "cli-"):
		b := e.after.Bans[ban]
		e.add(howto.Step("Remove the leftover constraint", run("crm_resource", "--clear", "--resource", b.Resource, "--node", n.Name)),
			"constraint %s, left over from a manual move or ban, prevents the resource from running on %s", b.ID, n.Name)
	case ban >= 0:
		id := e.after.Bans[ban].ID
		e.banned[id] = append(e.banned[id], n.Name)
	case !n.Online:
		e.add(howto.Step("Start the cluster services on "+n.Name, howto.Tool("start", n.Name)), "%s is offline", n.Name)
	case n.Pending: // Pacemaker shows it in standby until it has joined
		e.add(howto.Step("Wait until "+n.Name+" has joined"), "%s is still joining", n.Name)
	case n.Standby:
		e.add(howto.Step("Take "+n.Name+" out of standby", run("crm_standby", "--node", n.Name, "--delete")), "%s is in standby", n.Name)
	case n.Maintenance:
		e.add(howto.Step("Take "+n.Name+" out of maintenance mode",
			run("crm_attribute", "--node", n.Name, "--name", "maintenance", "--delete")),
			"%s is in maintenance mode", n.Name)
	case avoided >= 0: // this depends on where the other resource runs at the moment
		e.add(howto.None, "constraint %s prevents the resource from running alongside %s on %s",
			c.Avoids[avoided].ID, c.Avoids[avoided].Other, n.Name)
	case failure >= 0 && !e.isCandidate(n.Name): // an instance that runs has recovered from it
		e.isFault = true
		e.add(howToClearFailure(e.after.Failures[failure].Resource), "%s", e.after.Failures[failure])
	case exhausted >= 0:
		e.isFault = true
		e.add(howToClearFailure(e.names[exhausted]), "%s has reached its migration threshold on %s", e.names[exhausted], n.Name)
	default:
		return false
	}
	return true
}

// lacksOther reports whether a constraint makes the resource depend on one that runs nowhere.
func (e *explanation) lacksOther(r crm.Relation) bool {
	return slices.Contains(e.names, r.Resource) && !e.runsWhere(r.Other, crm.Resource.IsActive)
}

// runsWhere reports whether is returns true for a resource, or for a member of the group or clone with that id.
func (e *explanation) runsWhere(id string, is func(crm.Resource) bool) bool {
	return slices.ContainsFunc(e.after.Resources, func(r crm.Resource) bool { return (r.ID == id || r.Parent == id) && is(r) })
}

// needsOf returns the family of a resource, and the families of all that it needs, directly or through others.
func needsOf(s *crm.State, c crm.Constraints, id string) []string {
	all := familyOf(s, id)
	for i := 0; i < len(all); i++ { // the list grows
		for _, r := range c.Needs {
			if r.Resource == all[i] {
				members := s.IDsWhere(func(member crm.Resource) bool { return member.Parent == r.Other })
				all = lists.AppendNew(all, append(familyOf(s, r.Other), members...)...)
			}
		}
	}
	return all
}

// familyOf returns the ids of a resource, of its group, clone or bundle, and of the other members there.
func familyOf(s *crm.State, id string) []string {
	i := slices.IndexFunc(s.Resources, func(r crm.Resource) bool { return r.ID == id })
	if i < 0 || s.Resources[i].Parent == "" {
		return []string{id}
	}
	parent := s.Resources[i].Parent
	return append(s.IDsWhere(func(r crm.Resource) bool { return r.Parent == parent }), parent)
}
