package pacemaker

import (
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/ssh"
)

// Diagnose finds what doctor reports beyond the problems of status.
func (e Examination) Diagnose(ps *problem.Problems, v *view.View) {
	on := Contact(v)
	if on == nil || !HasJoined(on) || on.Facts.Holder != nil { // an operation may be restarting or updating nodes
		return
	}
	if isAllInStandby(on.Facts.Pacemaker) {
		e.reportStandby(ps, v, on)
	} else {
		diagnoseNoNode(ps, on)
	}
	for _, r := range e.unfenceable {
		ps.Add(r.Code, r.Node, r.Remedy, "%s", r.Message)
	}
	e.diagnoseSuccessors(ps)
	e.diagnoseMoves(ps, on)
	e.diagnoseFormerNames(ps, on)
	diagnoseFeatureSets(ps, v, on)
}

func (e Examination) reportStandby(ps *problem.Problems, v *view.View, on *view.Node) {
	message, remedy := "all nodes are in standby, so nothing can run", howToEndStandby(v, on)
	if names := slices.Sorted(maps.Keys(e.standbyBy)); len(names) > 0 {
		message += "; PCMK_node_start_state=standby puts " + problem.NamesOrCount(names) + " there whenever pacemaker starts"
		remedy += "; to keep it from coming back, remove that setting from " + e.standbyBy[names[0]]
	}
	ps.Add(problem.CodeCannotRun, "", remedy, "%s", message)
}

func (e Examination) diagnoseMoves(ps *problem.Problems, on *view.Node) {
	if e.constraintsErr != nil {
		ps.Warn(problem.CodeNoAnswer, on.Name, "see why: "+view.CommandOnNode(on, "cibadmin --query --scope constraints"),
			"pacemaker's constraints were not checked: cibadmin: %v", e.constraintsErr)
	}
	for _, c := range e.moves {
		effect, clear := "ties "+c.Resource+" to", []string{"crm_resource", "--clear", "--resource", c.Resource}
		if strings.HasPrefix(c.ID, "cli-ban-") {
			effect = "keeps " + c.Resource + " off"
		}
		where := "some nodes"
		if c.Node != "" {
			where, clear = c.Node, append(clear, "--node", c.Node)
		}
		ps.Warn(problem.CodeLeftMove, "", "if it is no longer wanted, clear it; the resource may then move: "+
			view.CommandOnNode(on, ssh.Quote(clear...)), "the constraint %s is left from a move or a ban, and %s %s", c.ID, effect, where)
	}
}
