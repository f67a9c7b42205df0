package failover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
)

// Change is what the scheduler makes of the loss of some nodes.
type Change struct {
	Before, After *crm.State
	// Planned has the moves that the scheduler tries first. If one of them is blocked, After should be what it does with Bans.
	Planned []crm.Move
	Off     []string // the machines that no longer answer
	IsCrash bool     // the resources there were not stopped in order
}

func (s *Site) isBlocked(id, node string) bool {
	found := s.obstacles[placed{primitiveID(id), node}]
	return len(found) > 0 && found[0].effect >= fails
}

// Blocks reports whether one of the moves ends with a start that fails.
func (s *Site) Blocks(moves []crm.Move) bool {
	return slices.ContainsFunc(moves, func(m crm.Move) bool {
		return slices.ContainsFunc(m.To, func(node string) bool { return s.isBlocked(m.Resource, node) })
	})
}

// Bans returns where starts fail. For the scheduler, a failed start is the same as a ban.
func (s *Site) Bans() []crm.Ban {
	var bans []crm.Ban
	nodes := s.nodeNames()
	for _, r := range s.resources {
		for _, node := range nodes {
			if s.isBlocked(r.ID, node) {
				bans = append(bans, crm.Ban{Resource: r.ID, Node: node})
			}
		}
	}
	return bans
}

// judge is the state of Risks.
type judge struct {
	*Site
	Change
	moves   []crm.Move
	was, is map[string][]string // the nodes of each primitive
	risks   []risk.Risk
	flaws   []risk.Risk
}

// Risks returns why resources stay down although the scheduler has a node for them, or may.
// flaws are the starts that fail on the way to a node that can run the resource.
func (s *Site) Risks(c Change) (risks, flaws []risk.Risk) {
	if s.err != nil {
		return []risk.Risk{{
			Code: problem.CodeNotKnown, Subject: "cib", IsUnknown: true,
			Remedy:  howto.Step("Check that cibadmin works on "+s.on.Name, howto.On(s.on.Name, "cibadmin --query")),
			Message: fmt.Sprintf("cannot determine resource requirements: failed to read the CIB on %s: %v", s.on.Name, s.err),
		}}, nil
	}
	j := judge{Site: s, Change: c, moves: crm.Moves(c.Before, c.After), was: placement(c.Before), is: placement(c.After)}
	j.judgeFailedStarts()
	for _, r := range s.resources {
		for _, node := range j.is[r.ID] {
			if j.arrives(r.ID, node) {
				j.judgeStart(r, node)
			}
			j.judgeProviders(r, node)
			j.judgeServers(r, node)
		}
		j.judgeQuorum(r)
		j.judgeSynchronousStandbys(r)
	}
	j.judgeAttributes()
	j.judgePromotions()
	return j.risks, j.flaws
}

// StaysDown returns the risk that is certain to keep a resource down, or nil.
func StaysDown(risks []risk.Risk, id string) *risk.Risk {
	if i := slices.IndexFunc(risks, func(r risk.Risk) bool { return !r.IsUnknown && slices.Contains(r.Resources, id) }); i >= 0 {
		return &risks[i]
	}
	return nil
}

// AddEvidence says what a yes to the moves in e rests on.
func (s *Site) AddEvidence(e *risk.Effects) {
	for _, r := range s.resources {
		if len(r.nodes) > 1 && !r.IsPromotable && len(s.ports[r.ID]) > 0 && s.votingOf(r) == noVoting {
			e.AddUntested("internal quorum of unrecognized services")
		}
	}
	for _, m := range e.Moves {
		if s.byID[primitiveID(m.ID)] == nil {
			continue
		}
		e.AddUntested("actual resource startup")
		isAutomounted := func(n need) bool { return n.kind == aPath && s.machines[m.To].automountOf(n.name) != "" }
		if slices.ContainsFunc(s.needs[placed{primitiveID(m.ID), m.To}], isAutomounted) {
			e.AddUntested("automounts")
		}
		isRemote := slices.ContainsFunc(s.now.Nodes, func(n crm.Node) bool { return n.Name == m.To && n.Type == "remote" })
		if isRemote || s.byID[primitiveID(m.ID)].isImplicit {
			e.AddUntested("containers and remote nodes")
		} else if m.Role == "" {
			e.AddChecked("resource requirements")
		}
		if to := s.machines[m.To]; to != nil && to.configs[primitiveID(m.ID)].hasPassed {
			e.AddChecked("configuration tests")
		} else if to != nil && s.byID[primitiveID(m.ID)].hasOwnTest(to) {
			e.AddUntested("the configuration of " + primitiveID(m.ID))
		}
	}
}

func placement(s *crm.State) map[string][]string {
	nodes := map[string][]string{}
	for _, r := range s.Resources {
		nodes[primitiveID(r.ID)] = append(nodes[primitiveID(r.ID)], r.Nodes...)
	}
	return nodes
}

func (j *judge) arrives(id, node string) bool {
	return slices.Contains(j.is[id], node) && !slices.Contains(j.was[id], node)
}

// add completes a risk with the resources that depend on id.
func (j *judge) add(id string, r risk.Risk) {
	if r.Subject = cmp.Or(r.Subject, id); r.Resources == nil {
		r.Resources = slices.DeleteFunc(j.layout.WithDependents(id), func(other string) bool { return len(j.was[other]) == 0 })
	}
	if m := j.machines[r.Node]; m != nil {
		r.Node = m.node.Name
	}
	if !slices.ContainsFunc(j.risks, func(other risk.Risk) bool { return other.Message == r.Message }) {
		j.risks = append(j.risks, r)
	}
}

func (j *judge) addUnknown(code problem.Code, id, remedy, format string, args ...any) {
	j.add(id, risk.Risk{Code: code, IsUnknown: true, Remedy: howto.Say(remedy), Message: fmt.Sprintf(format, args...)})
}

// mostObstacles keeps the message short for a node that lacks a whole package.
const mostObstacles = 3

// describe makes one risk of the most certain obstacles on a node.
func describe(id, node string, found []obstacle) risk.Risk {
	var reasons []string
	var remedies []howto.Remedy
	least := min(found[0].effect, fails)
	if least == mayFail {
		least = mayNotStart
	}
	for _, o := range found[:min(len(found), mostObstacles)] {
		if o.effect >= least {
			reasons, remedies = append(reasons, o.reason), append(remedies, o.remedy)
		}
	}
	r := risk.Risk{Code: problem.CodeCannotFailOver, Node: node, Remedy: howto.Join(append(remedies, found[0].followUp)...)}
	var format string
	switch found[0].effect {
	case unchecked, differs, mayHang:
		r.Code, r.IsUnknown, format = problem.CodeNotKnown, true, "cannot tell whether %s can start on %s: %s"
	case mayNotStart, mayFail:
		r.IsUnknown, format = true, "%s may not work on %s: %s"
	default:
		r.IsFault, format = true, "%s cannot start on %s: %s"
	}
	r.Message = fmt.Sprintf(format, id, node, strings.Join(reasons, ", and "))
	return r
}

// judgeFailedStarts says what follows from the planned starts that fail.
func (j *judge) judgeFailedStarts() {
	var lost []string // only because of them
	for _, m := range j.moves {
		if m.Stranded && !slices.ContainsFunc(j.Planned, func(p crm.Move) bool { return p.Stranded && p.Resource == m.Resource }) {
			lost = append(lost, m.Resource)
		}
	}
	for _, m := range j.Planned {
		for _, node := range m.To {
			if j.isBlocked(m.Resource, node) {
				j.judgeFailedStart(j.byID[primitiveID(m.Resource)], node, slices.Compact(slices.Clone(lost)))
			}
		}
	}
	for _, id := range lost { // it has followed another resource to a node on which it cannot start itself
		for _, node := range j.nodeNames() {
			if StaysDown(j.risks, id) == nil && j.isBlocked(id, node) {
				j.judgeFailedStart(j.byID[primitiveID(id)], node, lost)
			}
		}
	}
}

func (j *judge) judgeFailedStart(r *resource, node string, lost []string) {
	risk, affected := describe(r.ID, node, j.obstacles[placed{r.ID, node}]), j.layout.WithDependents(r.ID)
	for _, id := range lost {
		if slices.Contains(affected, primitiveID(id)) {
			risk.Resources = append(risk.Resources, id)
		}
	}
	isUpToAgent := func(name string) bool {
		return j.isBlocked(r.ID, name) && j.obstacles[placed{r.ID, name}][0].effect == fails
	}
	switch {
	case len(risk.Resources) > 0 || len(j.is[r.ID]) == 0 || slices.Contains(j.is[r.ID], node):
	case !j.layout.TriesNextNode(r.Primitive):
		risk.IsUnknown = true
		risk.Message += "; Pacemaker may not try another node, depending on on-fail, start-failure-is-fatal and migration-threshold"
	case slices.ContainsFunc(j.nodeNames(), isUpToAgent):
		risk.IsUnknown = true
		risk.Message = fmt.Sprintf("%s; whether the resource recovers on %s depends on how the start fails",
			risk.Message, problem.AndList(j.is[r.ID]))
	default:
		risk.Subject, risk.Node = r.ID, j.machines[node].node.Name
		risk.Message = fmt.Sprintf("%s; Pacemaker would try %s first, then recover the resource on %s",
			risk.Message, node, problem.AndList(j.is[r.ID]))
		j.flaws = append(j.flaws, risk)
		return
	}
	j.add(r.ID, risk)
}

// judgeStart adds what is uncertain about a node that gets a resource.
func (j *judge) judgeStart(r *resource, node string) {
	found := j.obstacles[placed{r.ID, node}]
	if j.machines[node] == nil && j.layout.HasFailedProbe(r.ID, node) { // nothing else is known of a remote node
		found = []obstacle{{mayNotStart, failedProbe, howto.Say(howToInstallNeeds(r.ID, node)), j.howToProbe(r.ID, node)}}
	} else if j.machines[node] == nil && !r.IsCloned {
		found = []obstacle{{
			effect: unchecked, reason: "clusterctl does not log in to remote nodes",
			remedy: howto.Step("Test the failover by moving " + r.ID + " to " + node),
		}}
	}
	canGoBack := j.layout.TriesNextNode(r.Primitive) // otherwise a failed start may block the resource, or fence the node
	if len(found) > 0 {
		risk := describe(r.ID, node, found)
		risk.ShowsAtStart = canGoBack && found[0].effect <= mayNotStart
		j.add(r.ID, risk)
	}
	for _, risk := range resourceClasses.Unread(r.ID, r.Class) {
		risk.ShowsAtStart = canGoBack
		j.add(r.ID, risk)
	}
	for _, own := range j.ports[r.ID] {
		for _, other := range j.resources {
			meets := other != r && slices.Contains(j.is[other.ID], node) && !slices.Contains(other.nodes, r.nodes[0])
			if meets && slices.ContainsFunc(j.ports[other.ID], own.clashesWith) {
				j.add(r.ID, risk.Risk{
					Code: problem.CodeCannotFailOver, IsUnknown: true,
					Remedy:  howto.Say("Give the two resources different ports or addresses, or add a constraint to keep them on separate nodes."),
					Message: fmt.Sprintf("%s may not work on %s: %s also uses %s port %s", r.ID, node, other.ID, own.protocol, own.port),

					ShowsAtStart: canGoBack && own.protocol == "tcp", // servers can share a UDP port
				})
			}
		}
	}
}

// judgeProviders finds a mount or an address that a resource uses now, and that does not come with it, or not in time.
func (j *judge) judgeProviders(r *resource, node string) {
	here := j.home(r)
	check := func(what string, providers ...string) {
		used := slices.IndexFunc(providers, func(id string) bool { return slices.Contains(j.byID[id].nodes, here.name) })
		if used < 0 || slices.Contains(providers, r.ID) {
			return
		}
		remedy := fmt.Sprintf("Put %s and %s in a group, or add colocation and ordering constraints.", providers[used], r.ID)
		ran := slices.ContainsFunc(providers, func(id string) bool { return slices.Contains(j.was[id], node) })
		switch i := slices.IndexFunc(providers, func(id string) bool { return slices.Contains(j.is[id], node) }); {
		case i < 0 && (ran || j.arrives(r.ID, node)):
			j.addUnknown(problem.CodeCannotFailOver, r.ID, remedy,
				"%s may not work on %s: it requires %s, and the resource that provides it (%s) would not be running on that node",
				r.ID, node, what, providers[used])
		case i >= 0 && !ran && j.arrives(r.ID, node) && !slices.Contains(j.layout.Predecessors(r.ID), providers[i]):
			j.addUnknown(problem.CodeCannotFailOver, r.ID, remedy,
				"%s may not work on %s: it requires %s, but no constraint makes it start after resource %s, which provides it",
				r.ID, node, what, providers[i])
		}
	}
	for _, n := range j.needs[placed{r.ID, here.name}] {
		if n.kind == aPath && (n.weight != guessed || n.parameter == "") && r.Type != "symlink" {
			check(cmp.Or(findAbove(j.providers, n.name), n.name), j.providersOf(here, n.name)...)
		}
	}
	for _, l := range j.ports[r.ID] {
		if id := j.floating[l.address]; id != "" && !here.bindsNonlocal && !r.IsCloned {
			check(l.address.String(), id)
		}
	}
}
