package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/script"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve/ha"
	"clusterctl/internal/howto"
)

// Deadline has the moments at which the nodes of a power-off act by themselves: see script/poweroff.sh.
type Deadline struct {
	TakeOver time.Time // each node stops its workloads, and shuts down when all nodes have done that
	ShutDown time.Time // each node shuts down, whatever still runs
	Force    time.Time // each node kills what is left, and switches off

	Turn  time.Duration // how long a machine waits for each rank before its own, once the shutdown is late
	Order op.Order
}

const (
	forceTime    = 10 * time.Second // what force_poweroff takes
	turnTime     = 5 * time.Second  // from the moment at which a machine forces its power-off until it is off
	shutdownTime = 30 * time.Second // less than the minute after which Proxmox VE resets a node without quorum
	minStopTime  = 5 * time.Second  // no workload stops in less
	armLimit     = 20 * time.Second
)

// NewDeadline divides the time of a power-off that begins at start.
func NewDeadline(start time.Time, within time.Duration) Deadline {
	turn := min(turnTime, within/12).Truncate(time.Second)
	force := max(0, within-forceTime-time.Duration(op.RankLast)*turn)
	shutDown := force - min(shutdownTime, force/3)
	return Deadline{TakeOver: start.Add(shutDown * 2 / 3), ShutDown: start.Add(shutDown), Force: start.Add(force), Turn: turn}
}

// ConnectLimit returns how long a power-off waits for a node to answer. It is never so short that a healthy node
// would be left on.
func ConnectLimit(within time.Duration) time.Duration { return max(within/8, 10*time.Second) }

// DeadlineNotes returns what the plan of a power-off that began at start says about its time limit.
func DeadlineNotes(start time.Time, within time.Duration) problem.Problems {
	const remedy = "If the workloads need more time, increase or omit --within."
	var ps problem.Problems
	d := NewDeadline(start, within)
	ps.AddHarm(problem.LostData, problem.CodeTimeout, nil, "", howto.Say(remedy),
		"anything that is still running after %s will be killed", d.Force.Sub(start))
	if time.Until(d.ShutDown) < minStopTime {
		ps.AddHarm(problem.LostData, problem.CodeTimeout, nil, "", howto.Say(remedy), "there is not enough time left to stop the workloads cleanly")
	}
	return ps
}

// membersLeftOn warns of each node that was not reached, and that the others count as a member.
func membersLeftOn(v *view.View, chosen []*view.Node) problem.Problems {
	var ps problem.Problems
	message := "the node is a cluster member but is unreachable, so it will stay on while the other nodes power off"
	if ha.Read(v).MayHaveGuests() {
		message = "this member is unreachable and will stay on while the other nodes power off; " +
			"if HA is armed, the watchdog will reset it one minute after it loses quorum, without shutting down its guests"
	}
	for _, n := range chosen {
		if !n.IsRead() && v.StateOf(n).IsInPartition() {
			ps.AddUndone(problem.CodeAbsent, n.Name, howto.Step("Power off the node from its console"), "%s", message)
		}
	}
	return ps
}

// Arm makes a node keep the deadline without clusterctl. It takes no lock, and does not wait for a script that runs there.
// It reports whether the node had a timer already.
func (d Deadline) Arm(ctx context.Context, n node.Node) (hasJoined bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, armLimit)
	defer cancel()
	turn := strconv.Itoa(int(d.Turn / time.Second))
	args := []string{"arm_poweroff", secondsUntil(d.TakeOver), secondsUntil(d.ShutDown), secondsUntil(d.Force), turn}
	p, err := n.StartProgram(ctx, script.Change("poweroff.sh"), append(args, d.Order.Words()...)...)
	if err != nil {
		return false, fmt.Errorf("failed to start the power-off timer: %w", err)
	}
	context.AfterFunc(ctx, func() { _ = p.Close() })
	out, _ := io.ReadAll(p)
	answer := strings.TrimSpace(string(out))
	if answer != "armed" && answer != "joined" {
		return false, fmt.Errorf("failed to start the power-off timer: %s", cmp.Or(strings.TrimSpace(p.Stderr()), "no response"))
	}
	return answer == "joined", nil
}

// secondsUntil is relative, because the clocks of the nodes may be wrong.
func secondsUntil(t time.Time) string { return strconv.Itoa(max(0, int(time.Until(t)/time.Second))) }

// LastResort returns what is shown in place of the plan of PowerOff, if that was refused. The nodes carry it out
// by themselves. If another call has begun a power-off, that is what is in the way, and the refusal is not shown.
func LastResort(v *view.View, chosen []*view.Node, surveys Surveys, order Order, refusal error) *node.Plan {
	plan := v.NewPlan()
	if !surveys.isPoweringOff() {
		plan.Notes = WhyNodesTakeOver(refusal)
	}
	var names []string
	for _, n := range chosen {
		if n.Facts != nil {
			names = append(names, n.Name)
		} else {
			plan.Notes = append(plan.Notes, problem.OfNode(n.Name, n.Err).AsUndone())
		}
	}
	plan.Notes = slices.Concat(plan.Notes, order.Notes, membersLeftOn(v, chosen))
	plan.Quorum = v.UnchangedQuorum(v.EffectiveConfig())
	plan.Quorum.Lowest.Votes, plan.Quorum.After.Votes = 0, 0
	plan.Steps = []node.Step{{
		ID: "poweroff", What: "stop the workloads and power off " + order.describe(), Class: node.ClassStop,
		Do: node.ActOn(names, op.PowerOffInOrder(order.Machines())),
	}}
	return plan
}

// WhyNodesTakeOver returns the reasons why the plan of PowerOff was given up, as warnings. They have no
// remedies, because nobody waits for these.
func WhyNodesTakeOver(err error) problem.Problems {
	var ps problem.Problems
	for _, p := range problem.ProblemsOf(err) {
		switch p.SetRemedy(howto.None); {
		case p.Harm != "":
			p = p.AsTaken()
		case p.Code == problem.CodeFence:
			p = p.AsHarm(problem.Reset, p.Node)
		default:
			p = p.AsNote(problem.Harmless("it only explains why the nodes shut down on their own, which --within asks for"))
		}
		ps = append(ps, p)
	}
	remedy := howto.Join(howto.Step("After the nodes have booted, start the cluster", howto.Tool("start", "--all")),
		howto.If("If that reports an unfinished operation, roll it back", howto.Tool("op", "undo")))
	ps.AddNote(problem.Harmless("the nodes still stop their workloads and power off, as --within asks"),
		problem.CodeLeftToDo, "", remedy,
		"a coordinated shutdown is not possible, so each node will stop its workloads and power off on its own")
	return ps
}
