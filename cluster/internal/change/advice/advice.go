// Package advice plans the commands that remedies offer, so that none is offered which would be refused.
package advice

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"clusterctl/cluster/internal/assess/splitbrain"
	"clusterctl/cluster/internal/assess/verdict"
	"clusterctl/cluster/internal/change/planner"
	"clusterctl/cluster/internal/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
)

// Checker plans commands against one view of a cluster. It changes nothing.
type Checker struct {
	v       *view.View
	nodes   map[string]node.Node
	answers map[string]Answer // by command line
}

// NewChecker returns a Checker for a view and its connected nodes. If nodes is nil, it goes by the view alone, and does not plan
// the commands that need more.
func NewChecker(v *view.View, nodes map[string]node.Node) *Checker {
	return &Checker{v: v, nodes: nodes, answers: map[string]Answer{}}
}

// Answer is what a command would do. The zero Answer is also that of a command which a Checker cannot plan.
type Answer struct {
	Obstacles problem.Problems // it would be refused with these errors
	IsIdle    bool             // it would find nothing to do, or wait for nodes that nobody starts
}

// IsUseless reports whether the command would change nothing.
func (a Answer) IsUseless() bool { return a.IsIdle || len(a.Obstacles) > 0 }

// FirstCommand returns the command with which a remedy begins. Later commands are meant for a cluster that has changed by then.
func FirstCommand(remedy howto.Remedy) howto.Command {
	way := remedy.UsualWay()
	if len(way) == 0 || len(way[0].Commands()) == 0 {
		return howto.NoCommand
	}
	return way[0].Commands()[0]
}

// Try plans a command.
func (c *Checker) Try(ctx context.Context, command howto.Command) Answer {
	args := command.ToolArgs()
	lacksRoot := slices.ContainsFunc(c.v.ReachedFacts(), func(f *node.Facts) bool { return f.UID != 0 }) // the facts are incomplete
	if len(args) < 2 || c.v.Conf == nil || lacksRoot || len(command.Placeholders()) > 0 {
		return Answer{}
	}

	line := strings.Join(args, " ")
	answer, isKnown := c.answers[line]
	if !isKnown {
		answer = c.answer(ctx, args)
		c.answers[line] = answer
	}
	return answer
}

func (c *Checker) answer(ctx context.Context, args []string) Answer {
	if len(args) == 3 && args[0] == "op" && c.nodes != nil {
		return c.answerForOperation(ctx, args[1], args[2])
	}

	p, err := c.plan(ctx, args)
	if err == nil && p != nil {
		err = splitbrain.CheckPlan(ctx, c.v, p, view.StepActs(p), c.nodes).Err()
	}
	return Answer{Obstacles: problem.ProblemsOf(err).Errors(), IsIdle: err == nil && p != nil && len(p.Steps) == 0}
}

// answerForOperation returns the Answer of op resume or op undo.
func (c *Checker) answerForOperation(ctx context.Context, verb, id string) Answer {
	for _, o := range c.v.Operations() {
		if undoes := verb == "undo"; o.ID == id && o.Check() == nil && (undoes || verb == "resume") {
			left := o.Left(undoes)
			err := verdict.CheckOpenOperation(ctx, c.v, o, undoes, left, c.nodes)
			return Answer{Obstacles: problem.ProblemsOf(err).Errors(), IsIdle: !undoes && o.State != operation.StateDone && c.awaitsStoppedNode(left)}
		}
	}
	return Answer{}
}

// awaitsStoppedNode reports whether a step waits for a member that has stopped since the plan was made.
func (c *Checker) awaitsStoppedNode(p *node.Plan) bool {
	stopped := view.NamesOf(c.v.NodesIn(view.Stopped))
	for _, act := range view.StepActs(p) {
		if op.TraitsOf(act.Ops...).Has(op.StartsUnit | op.RestartsUnit | op.Reboots) {
			stopped = lists.Without(stopped, act.Nodes)
		}
		isStopped := func(m node.Member) bool { return slices.Contains(stopped, m.Name) }
		if act.Want != nil && slices.ContainsFunc(act.Want.Members, isStopped) {
			return true
		}
	}
	return false
}

// plan returns the plan of a command that repairs a cluster. It returns neither a plan nor an error for other commands.
func (c *Checker) plan(ctx context.Context, args []string) (*node.Plan, error) {
	names := lists.Without(args[1:], []string{"--all", "--force"})
	service := planner.ServiceSpec{Nodes: names, All: slices.Contains(args, "--all"), Force: slices.Contains(args, "--force")}
	isUnlisted := func(name string) bool { return c.v.ListedNode(name) == nil } // a new or a parked machine

	isFlag := func(word string) bool { return strings.HasPrefix(word, "-") }

	switch {
	case args[0] != "conf" && slices.ContainsFunc(names, isFlag): // such as --wait, which has work to do without any step
		return nil, nil
	case args[0] == "start" && !slices.ContainsFunc(names, isUnlisted):
		return planner.Start(service, c.v)
	case args[0] == "stop":
		return planner.Stop(service, c.v)
	case args[0] == "restart":
		return planner.Restart(service, c.v)
	case args[0] == "undrain":
		return planner.Undrain(service, c.v)
	case args[0] == "enable":
		return planner.Enable(service, c.v, true)
	case args[0] == "expected":
		votes, _ := strconv.Atoi(args[1])
		return planner.Expected(votes, c.v)
	case args[0] == "add" && c.nodes != nil && !service.Force && !slices.ContainsFunc(names, isUnlisted):
		return planner.PlanReturn(ctx, names, c.v, c.nodes)
	case slices.Equal(args, []string{"qdevice", "remove"}):
		return planner.RemoveDevice(false, c.v)
	case args[0] == "conf" && args[1] == "sync":
		return c.planSync(ctx, planner.SyncSpec{From: strings.Join(lists.Without(args[2:], []string{"--from"}), "")})
	}
	return nil, nil
}

func (c *Checker) planSync(ctx context.Context, s planner.SyncSpec) (*node.Plan, error) {
	if c.nodes == nil { // without the key, only a refusal is certain
		_, err := planner.Sync(s, c.v, nil)
		return nil, err
	}

	key, err := planner.SyncKey(ctx, s, c.v, c.nodes)
	if err != nil {
		return nil, err
	}
	return planner.Sync(s, c.v, key)
}

// Unblocked returns a remedy whose first command would be accepted. That is the given one, or else it names what stands in the
// way of that command, and how to remove it.
func (c *Checker) Unblocked(ctx context.Context, remedy howto.Remedy) howto.Remedy {
	return c.unblocked(ctx, remedy, nil)
}

// unblocked is Unblocked for the remedy of an obstacle. waiting are the commands that it holds up.
func (c *Checker) unblocked(ctx context.Context, remedy howto.Remedy, waiting []howto.Command) howto.Remedy {
	command := FirstCommand(remedy)
	if slices.Contains(waiting, command) { // the advice would go round in a circle
		return howto.None
	}

	var steps []howto.Remedy
	for _, obstacle := range c.Try(ctx, command).Obstacles {
		if fix := c.unblocked(ctx, obstacle.HowTo(), append(waiting, command)); fix != howto.None {
			reason := obstacle.Message
			if obstacle.Node != "" {
				reason = obstacle.Node + ": " + obstacle.Message
			}
			steps = append(steps, howto.Step("Another problem must be fixed first ("+reason+")"), fix)
		}
	}
	return cmp.Or(howto.Join(steps...), remedy)
}

// maxPlans is how many commands PointToDoctor plans, so that status stays fast if many nodes have a problem.
const maxPlans = 16

// PointToDoctor replaces each remedy whose first command would change nothing.
func (c *Checker) PointToDoctor(ctx context.Context, ps problem.Problems) {
	for i, p := range ps {
		command := FirstCommand(p.HowTo())
		if command.ToolArgs() == nil || command.IsReadOnly() {
			continue
		}
		if len(c.answers) >= maxPlans || c.Try(ctx, command).IsUseless() {
			ps[i].SetHowTo(howto.Step("To find out what to fix first, run", howto.Tool("doctor")))
		}
	}
}
