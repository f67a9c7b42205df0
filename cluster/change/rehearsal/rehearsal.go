// Package rehearsal plans the commands that remedies offer, so that none is offered which would be refused.
package rehearsal

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pacemaker"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
)

// Checker plans commands against one view of a cluster. It changes nothing.
type Checker struct {
	v       *view.View
	nodes   map[string]node.Node
	answers map[string]Answer // by command line
	canPlan bool
}

// NewChecker returns a Checker for a view and its connected nodes. If nodes is nil, it goes by the view alone, and does not plan
// the commands that need more.
func NewChecker(v *view.View, nodes map[string]node.Node) *Checker {
	lacksRoot := slices.ContainsFunc(v.ReachedFacts(), func(f *node.Facts) bool { return f.UID != 0 }) // the facts are incomplete
	return &Checker{v: v, nodes: nodes, answers: map[string]Answer{}, canPlan: v.Conf != nil && !lacksRoot}
}

// Answer is what a command would do. The zero Answer is also that of a command which a Checker cannot plan.
type Answer struct {
	Obstacles problem.Problems // it would be refused with these errors
	IsIdle    bool             // it would find nothing to do
	Plan      *node.Plan       // nil if there is none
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

// ChoosesFile reports whether a command decides which node has the right files. It is conditional because the admin must
// make that choice. Other conditional commands are often meant for later.
func ChoosesFile(command howto.Command) bool { return slices.Contains(command.ToolArgs(), "--from") }

// Try plans a command.
func (c *Checker) Try(ctx context.Context, command howto.Command) Answer {
	args := command.ToolArgs()
	if len(args) < 2 || !c.canPlan || len(command.Placeholders()) > 0 {
		return Answer{}
	}

	if on := c.v.Node(command.Node()); on != nil && !on.IsRead() { // that node may reach more of the cluster
		return Answer{}
	}

	line := strings.Join(args, " ")
	answer, isKnown := c.answers[line]
	if !isKnown {
		if r, ok := c.newRequest(args); ok {
			answer = r.answer(ctx)
		}
		c.answers[line] = answer
	}
	return answer
}

// Unblocked returns a remedy whose first command would be accepted. That is the given one, or else it names what blocks
// that command, and how to fix it. It is howto.None if no way is left.
func (c *Checker) Unblocked(ctx context.Context, remedy howto.Remedy) howto.Remedy {
	return c.unblocked(ctx, remedy, nil)
}

// unblocked is Unblocked for the remedy of an obstacle. waiting are the commands that it holds up.
func (c *Checker) unblocked(ctx context.Context, remedy howto.Remedy, waiting []howto.Command) howto.Remedy {
	command := FirstCommand(remedy)
	answer := c.Try(ctx, command)
	if !answer.IsUseless() {
		return remedy
	}
	if slices.Contains(waiting, command) { // the advice would go round in a circle
		return howto.None
	}

	var steps []howto.Remedy
	for _, obstacle := range answer.Obstacles {
		fix := c.unblocked(ctx, obstacle.Remedy, append(waiting, command))
		isOutdated := makesChange(fix) && slices.ContainsFunc(steps, makesChange) // it was planned for the cluster as it is
		if fix == howto.None || isOutdated || slices.Contains(steps, withoutOwnFlags(fix)) {
			continue
		}
		if fix == obstacle.Remedy { // otherwise it has an obstacle of its own, which comes first
			steps = append(steps, howto.Step("Another problem must be fixed first ("+obstacle.Text()+")"))
		}
		steps = append(steps, withoutOwnFlags(fix))
	}
	offered := howto.Join(steps...).Commands()
	others := slices.DeleteFunc(c.OtherWays(ctx, remedy).Alternatives(), func(way howto.Remedy) bool {
		return slices.ContainsFunc(way.Commands(), func(other howto.Command) bool { return isAmong(offered, other) })
	})
	return howto.Combine(append(steps, others...)...)
}

// isAmong reports whether one of the commands does the same as command, whichever node it asks.
func isAmong(commands []howto.Command, command howto.Command) bool {
	return command.ToolArgs() != nil && slices.ContainsFunc(commands, func(other howto.Command) bool {
		return slices.Equal(withoutHost(other.ToolArgs()), withoutHost(command.ToolArgs()))
	})
}

func withoutHost(args []string) []string {
	if len(args) > 2 && args[0] == "-H" {
		return args[2:]
	}
	return args
}

func isChange(command howto.Command) bool { return command.ToolArgs() != nil && !command.IsReadOnly() }

func beginsWithChange(remedy howto.Remedy) bool { return isChange(FirstCommand(remedy)) }

// makesChange is beginsWithChange for a remedy that may first name an obstacle.
func makesChange(remedy howto.Remedy) bool {
	for _, step := range remedy.UsualWay() {
		if commands := step.Commands(); len(commands) > 0 {
			return isChange(commands[0])
		}
	}
	return false
}

// withoutOwnFlags drops the alternatives without a command from the remedy of an obstacle. They are about the command that
// has met the obstacle, as in "use --force", and the admin has typed another one.
func withoutOwnFlags(remedy howto.Remedy) howto.Remedy {
	ways := lists.Filter(remedy.Alternatives(), func(way howto.Remedy) bool { return len(way.Commands()) > 0 })
	return howto.Join(remedy.FirstWay(), howto.Join(ways...))
}

// OtherWays returns the alternatives of a remedy, except for those that begin with a useless command.
func (c *Checker) OtherWays(ctx context.Context, remedy howto.Remedy) howto.Remedy {
	return howto.Join(lists.Filter(remedy.Alternatives(), func(way howto.Remedy) bool {
		first := way.Items()[0]
		command := cmp.Or(first.Commands()...)
		mayBeForLater := first.IsConditional && !ChoosesFile(command)
		return mayBeForLater || !c.Try(ctx, command).IsUseless()
	})...)
}

// WithUsableAlternatives returns a remedy without the alternatives that OtherWays leaves out. If the remedy has no usual way,
// they are not optional, and say instead what blocks them.
func (c *Checker) WithUsableAlternatives(ctx context.Context, remedy howto.Remedy) howto.Remedy {
	if len(remedy.FirstWay().UsualWay()) > 0 {
		return howto.Join(remedy.FirstWay(), c.OtherWays(ctx, remedy))
	}

	ways := []howto.Remedy{remedy.FirstWay()}
	for _, way := range remedy.Alternatives() {
		if usable := c.Unblocked(ctx, way); usable != way {
			way = cmp.Or(usable, howto.Step("Fix the other problems first")).AsAlternative("Otherwise, ")
		}
		ways = append(ways, way)
	}
	return howto.Join(ways...)
}

// WithUsableAdvice returns a refusal whose advice would not be refused in turn. Other errors stay as they are.
func (c *Checker) WithUsableAdvice(ctx context.Context, err error) error {
	refusals, isRefusal := err.(problem.Problems) //nolint:errorlint // a wrapper has more to say than the problems
	if !isRefusal {
		return err
	}

	refusals = slices.Clone(refusals)
	for i, p := range refusals {
		if p.Severity() != problem.Error || p.Remedy == howto.None || len(c.answers) >= maxPlans {
			continue
		}

		remedy := c.Unblocked(ctx, p.Remedy)
		switch {
		case remedy == p.Remedy:
			remedy = c.WithUsableAlternatives(ctx, remedy)
		case remedy.FirstWay() == howto.None:
			remedy = howto.Join(askDoctor(), remedy)
		default:
			remedy = howto.Join(remedy, howto.Step("Then run this command again"))
		}
		if remedy = c.WithBootLoopAdvice(p.Code, remedy); remedy != p.Remedy {
			refusals[i].SetRemedy(remedy)
		}
	}
	return refusals
}

// HowToReachMissing returns what a person can do for the missing votes while no command helps. It is howto.None for other problems.
func (c *Checker) HowToReachMissing(code problem.Code) howto.Remedy {
	if !slices.Contains([]problem.Code{problem.CodeNotQuorate, problem.CodeWaiting, problem.CodeQuorum}, code) {
		return howto.None
	}

	var steps []howto.Remedy
	if offline := view.NamesOf(c.v.NodesIn(view.Unreachable)); len(offline) > 0 {
		steps = append(steps, howto.Step("Also bring "+problem.NamesOrCount(offline)+" back online"))
	}
	if apart := view.NamesOf(c.v.NodesIn(view.Apart)); len(apart) > 0 {
		steps = append(steps, howto.Step("Also restore communication with "+problem.NamesOrCount(apart)))
	}
	for _, n := range c.v.NodesIn(view.Unreadable) {
		steps = append(steps, howto.Step("Also fix the problem on "+n.Name+" ("+view.WhyUnplaced(n)+")"))
	}
	return c.WithBootLoopAdvice(code, howto.Join(steps...))
}

// WithBootLoopAdvice is pacemaker.WithBootLoopAdvice for this cluster.
func (c *Checker) WithBootLoopAdvice(code problem.Code, remedy howto.Remedy) howto.Remedy {
	return pacemaker.WithBootLoopAdvice(c.v, code, remedy)
}

func askDoctor() howto.Remedy {
	return howto.Step("To find out what to fix first, run", howto.Tool("doctor"))
}

// maxPlans limits the planning for status and for a refusal, so that they stay fast if many nodes have a problem.
const maxPlans = 16

// PointToDoctor replaces each remedy whose first command would change nothing.
func (c *Checker) PointToDoctor(ctx context.Context, ps problem.Problems) {
	for i, p := range ps {
		if !beginsWithChange(p.Remedy) {
			continue
		}
		if len(c.answers) >= maxPlans || c.Try(ctx, FirstCommand(p.Remedy)).IsUseless() {
			ps[i].SetRemedy(askDoctor())
		}
	}
}
