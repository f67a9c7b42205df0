package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/change/prepare"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/internal/howto"
)

// fix is what doctor --fix does about a cause. The zero fix does nothing.
type fix struct {
	verb  fixVerb
	nodes []string // the nodes to fix
	from  string   // the node whose files are right; "": use the files that the quorate partition runs
	unit  string
	votes int
	op    *operation.Operation
}

// fixVerb is the command that does the same as a fix, if there is one.
type fixVerb string

const (
	fixNothing  fixVerb = ""
	fixStart    fixVerb = "start"
	fixStop     fixVerb = "stop" // only nodes that have no quorum
	fixRestart  fixVerb = "restart"
	fixEnable   fixVerb = "enable"
	fixAdd      fixVerb = "add" // only reinstalled machines
	fixSync     fixVerb = "sync"
	fixExpect   fixVerb = "expected" // the votes of the file
	fixUndo     fixVerb = "undo"
	fixResume   fixVerb = "resume"
	fixKeyMode  fixVerb = "protect the key"
	fixMend     fixVerb = "restore the last good corosync.conf"
	fixHosts    fixVerb = "correct /etc/hosts"
	fixFirewall fixVerb = "open the ports"
	fixKill     fixVerb = "kill corosync"
	fixServices fixVerb = "restore the services"
	fixUnmask   fixVerb = "unmask and start the services"
	fixRelease  fixVerb = "unmask or resume a unit"
	fixPmxcfs   fixVerb = "start pmxcfs"
	fixDatabase fixVerb = "start pmxcfs with a new database"
)

// combinedWith returns a fix for the nodes of both. Both must be of one kind, or one must
// be the zero fix.
func (f fix) combinedWith(o fix) fix {
	if f.verb == fixNothing {
		return o
	}
	for _, n := range o.nodes {
		if o.verb == f.verb && !slices.Contains(f.nodes, n) {
			f.nodes = append(f.nodes, n)
		}
	}
	return f
}

// isOnlyInDoctor reports whether no other command does the same as the fix.
func (f fix) isOnlyInDoctor() bool {
	return slices.Contains([]fixVerb{fixMend, fixKeyMode, fixHosts, fixKill, fixServices, fixUnmask}, f.verb)
}

// command is the command line that does the same as the fix. It is other if there is none.
func (f fix) command(v *view.View, other howto.Command) howto.Command {
	isLeftOut := func(n view.Node) bool { return n.Conf != nil && !slices.Contains(f.nodes, n.Name) }
	switch {
	case f.isOnlyInDoctor():
		return howto.Tool("doctor", "--fix")
	case f.verb == fixStart && !slices.ContainsFunc(v.Nodes, isLeftOut):
		return howto.Tool("start", "--all")
	case slices.Contains([]fixVerb{fixStart, fixStop, fixRestart, fixEnable, fixAdd}, f.verb):
		return howto.Tool(append([]string{string(f.verb)}, f.nodes...)...)
	case f.verb == fixSync && f.from != "":
		return howto.Tool("conf", "sync", "--from", f.from)
	case f.verb == fixSync:
		return howto.Tool("conf", "sync")
	case f.verb == fixExpect:
		return howto.Tool("expected", fmt.Sprint(f.votes))
	case f.op != nil:
		return howto.Tool("op", string(f.verb), f.op.ID)
	}
	return other
}

// fixedByCommand is fixedBy with the command line of the fix itself.
func (c *RootCause) fixedByCommand(v *view.View, f fix) { c.fixedBy(f, f.command(v, howto.NoCommand)) }

// FixKey identifies the fix of a cause across examinations. Several steps for one cause can have the command doctor --fix.
func FixKey(c Cause) string {
	return fmt.Sprintf("%s %s %v %s", c.Code, c.root.fix.verb, c.root.fix.nodes, c.Command)
}

// PlanFix plans the fix of a cause that Diagnose found in v. nodes are the connected nodes
// of v.
func PlanFix(ctx context.Context, c *Cause, v *view.View, nodes map[string]node.Node) (*node.Plan, error) {
	if !c.Fixable() {
		return nil, fmt.Errorf("%s cannot be fixed automatically", c.Code)
	}
	return c.root.fix.plan(ctx, v, nodes)
}

func (f fix) plan(ctx context.Context, v *view.View, nodes map[string]node.Node) (*node.Plan, error) {
	switch f.verb {
	case fixStart:
		return planner.StartConnected(ctx, planner.ServiceSpec{Nodes: f.nodes, Each: !v.IsQuorate(), Wait: true}, v, nodes)
	case fixRestart:
		return planner.Restart(planner.ServiceSpec{Nodes: f.nodes}, v)
	case fixSync:
		s := planner.SyncSpec{From: f.from}
		key, err := planner.SyncKey(ctx, s, v, nodes)
		if err != nil {
			return nil, err
		}
		return planner.Sync(s, v, key)
	case fixAdd:
		return planner.PlanReturn(ctx, f.nodes, v, nodes)
	case fixEnable:
		return planner.Enable(planner.ServiceSpec{Nodes: f.nodes}, v, true)
	case fixExpect:
		return planner.Expected(f.votes, v)
	case fixKeyMode:
		return planKeyMode(f.nodes, v)
	case fixMend:
		return PlanMend(v)
	case fixStop:
		return planner.Stop(planner.ServiceSpec{Nodes: f.nodes}, v)
	case fixKill:
		return planKill(f.nodes, v), nil
	case fixServices, fixUnmask:
		return planServices(f, v), nil
	case fixRelease:
		return planRelease(f, v), nil
	case fixPmxcfs, fixDatabase:
		return planPmxcfs(f, v), nil
	case fixHosts:
		return planHosts(ctx, v, nodes)
	case fixFirewall:
		return prepare.PlanOpenPorts(ctx, v, nodes, f.nodes)
	}
	return nil, errors.New("this step has no plan")
}

// newPlan returns a plan that does not change the votes.
func newPlan(v *view.View) *node.Plan {
	p := v.NewPlan()
	p.Quorum = v.UnchangedQuorum(v.EffectiveConfig())
	return p
}
