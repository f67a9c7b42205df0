package pacemaker

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/remote"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/ssh"
)

// Examination is what doctor asks Pacemaker beyond the facts. The zero value means that nothing was asked.
type Examination struct {
	moves     []crm.ManualMove
	placement []byte            // the constraints, the fencing levels and the fence devices; those come last, since the others refer to them
	standbyBy map[string]string // by node, the file in which PCMK_node_start_state is standby
	lostRoles []Stranded        // the promoted roles that have no successor

	unfenceable    []risk.Risk // of the nodes that are down
	constraintsErr error       // why the constraints are not known
}

// Examine asks the members on which Pacemaker has joined. It changes nothing.
func Examine(ctx context.Context, v *view.View, nodes map[string]node.Node) Examination {
	x := newExaminer(v, nodes)
	if x == nil {
		return Examination{}
	}
	var wg sync.WaitGroup
	wg.Go(func() { x.readPlacement(ctx) })
	wg.Go(func() { x.lostRoles = findLostRoles(ctx, v, x.members, nodes) })
	x.unfenceable = x.findUnfenceable(ctx, v)
	wg.Wait()
	return x.Examination
}

// newExaminer returns nil if Pacemaker can be asked on no node.
func newExaminer(v *view.View, nodes map[string]node.Node) *examiner {
	on := Contact(v)
	if on == nil || !HasJoined(on) || on.Facts.UID != 0 {
		return nil
	}
	x := &examiner{on: on, shells: map[string]node.Node{}}
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if n.Conf == nil || !on.Facts.Pacemaker.HasJoined(n.Conf.ID) {
			continue
		}
		x.addMember(n, nodes[n.Name])
	}
	if len(x.shells) == 0 {
		return nil
	}
	return x
}

type examiner struct {
	Examination
	on      *view.Node
	members []*view.Node
	shells  map[string]node.Node // the members that are connected
	input   [][]byte             // the standard input of each script
}

func (x *examiner) addMember(n *view.Node, conn node.Node) {
	x.members = append(x.members, n)
	if conn != nil {
		x.shells[n.Name] = conn
	}
}

// namesOf returns Pacemaker's names of the nodes.
func (x *examiner) namesOf(nodes []*view.Node) []string {
	var names []string
	for _, n := range nodes {
		names = append(names, nameIn(x.on.Facts.Pacemaker, n))
	}
	return names
}

// ask runs a function of script/pacemaker_doctor.sh on each node that has arguments for it. A node that fails has no sections.
func (x *examiner) ask(ctx context.Context, function string, args map[string][]string) map[string]map[string]node.Section {
	answers, _ := remote.Collect(slices.Sorted(maps.Keys(args)), func(name string) (remote.Sections, error) {
		command := ssh.Command{Script: script.Named("pacemaker-doctor"), Args: append([]string{function}, args[name]...), Stdin: x.input}
		return remote.Read(ctx, x.shells[name], command)
	})
	return answers
}

func (x *examiner) readPlacement(ctx context.Context) {
	asked := map[string][]string{x.on.Name: nil}
	if isAllInStandby(x.on.Facts.Pacemaker) {
		for _, n := range x.members {
			asked[n.Name] = nil
		}
	}
	answers := x.ask(ctx, "put_placement", asked)
	constraints, err := answers[x.on.Name]["constraints"].Text()
	parsed, _ := crm.ParseConstraints([]byte(constraints), "")                                      // the text is empty if cibadmin has failed, which err says
	fencing := answers[x.on.Name]["levels"].Unchecked() + answers[x.on.Name]["devices"].Unchecked() // cibadmin fails if there are none
	x.moves, x.placement = parsed.ManualMoves, []byte("<cib>"+constraints+fencing+"</cib>")
	x.constraintsErr, x.standbyBy = err, map[string]string{}
	for name, sec := range answers {
		// This only explains a finding. grep fails as a rule, since a node has just one of the two files.
		if file := parseStandbyAtStart(sec["startstate"].Unchecked()); file != "" {
			x.standbyBy[name] = file
		}
	}
}

// parseStandbyAtStart reads lines of the form FILE:PCMK_node_start_state=VALUE. It returns the file if the last value is standby.
func parseStandbyAtStart(lines string) string {
	found := ""
	for line := range strings.Lines(lines) {
		file, setting, _ := strings.Cut(line, ":")
		_, value, _ := strings.Cut(setting, "=")
		if found = ""; strings.EqualFold(strings.Trim(value, "\"' \t\n"), "standby") {
			found = file
		}
	}
	return found
}

// Diagnose finds what doctor reports beyond the problems of status.
func (e Examination) Diagnose(ps *problem.Findings, v *view.View) {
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
	e.diagnoseFormerNames(ps, v, on)
	diagnoseFeatureSets(ps, v, on)
}

func (e Examination) reportStandby(ps *problem.Findings, v *view.View, on *view.Node) {
	message, remedy := "all nodes are in standby, so no resources can run", howToEndStandby(v, on)
	if names := slices.Sorted(maps.Keys(e.standbyBy)); len(names) > 0 {
		message = fmt.Sprintf("all nodes are in standby, so no resources can run; "+
			"PCMK_node_start_state=standby puts %s in standby every time Pacemaker starts", problem.NamesOrCount(names))
		remedy = howto.Join(remedy,
			howto.If("To prevent this from happening again, remove PCMK_node_start_state from "+e.standbyBy[names[0]]))
	}
	ps.Add(problem.CodeCannotRun, "", remedy, "%s", message)
}

func (e Examination) diagnoseMoves(ps *problem.Findings, on *view.Node) {
	if e.constraintsErr != nil {
		ps.Warn(problem.CodeNoAnswer, on.Name,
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
		ps.Warn(problem.CodeLeftMove, "", remedy, format, c.ID, c.Resource, where)
	}
}
