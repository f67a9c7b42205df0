package pacemaker

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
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
		ps.AddWith(r.Code, r.Node, r.Remedy, "%s", r.Message)
	}
	e.diagnoseSuccessors(ps)
	e.diagnoseMoves(ps, on)
	e.diagnoseFormerNames(ps, on)
	diagnoseFeatureSets(ps, v, on)
}

func (e Examination) reportStandby(ps *problem.Problems, v *view.View, on *view.Node) {
	message, remedy := "all nodes are in standby, so no resources can run", howToEndStandby(v, on)
	if names := slices.Sorted(maps.Keys(e.standbyBy)); len(names) > 0 {
		message = fmt.Sprintf("all nodes are in standby, so no resources can run; "+
			"PCMK_node_start_state=standby puts %s in standby every time Pacemaker starts", problem.NamesOrCount(names))
		remedy = howto.Join(remedy,
			howto.If("To prevent this from happening again, remove PCMK_node_start_state from "+e.standbyBy[names[0]]))
	}
	ps.AddWith(problem.CodeCannotRun, "", remedy, "%s", message)
}

func (e Examination) diagnoseMoves(ps *problem.Problems, on *view.Node) {
	if e.constraintsErr != nil {
		ps.WarnWith(problem.CodeNoAnswer, on.Name,
			howto.Step("To investigate, run the query manually", view.CommandOnNode(on, "cibadmin --query --scope constraints")),
			"cannot check the Pacemaker constraints because cibadmin failed: %v", e.constraintsErr)
	}
	for _, c := range e.moves {
		format := "constraint %s, left over from a manual move, pins %s to %s"
		clear := []string{"crm_resource", "--clear", "--resource", c.Resource}
		if strings.HasPrefix(c.ID, "cli-ban-") {
			format = "constraint %s, left over from a manual move or ban, prevents %s from running on %s"
		}
		where := "some nodes"
		if c.Node != "" {
			where, clear = c.Node, append(clear, "--node", c.Node)
		}
		remedy := howto.If("If the constraint is no longer needed, remove it (the resource may move as a result)",
			view.CommandOnNode(on, ssh.Quote(clear...)))
		ps.WarnWith(problem.CodeLeftMove, "", remedy, format, c.ID, c.Resource, where)
	}
}
