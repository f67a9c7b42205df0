package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"clusterctl/internal/lists"
)

// chooser chooses the moves of a random walk. It prefers what an admin might try in the present state, such as
// starting the nodes that are stopped, but any node can be the host or an argument.
type chooser struct {
	*walker
	rng *rand.Rand
}

func pick[T any](rng *rand.Rand, from []T) T { return from[rng.IntN(len(from))] }

// isOneIn is true in one of so many calls.
func (c chooser) isOneIn(calls int) bool { return c.rng.IntN(calls) == 0 }

// nextMove returns a move that applies. A prediction is usually put to the test.
func (c chooser) nextMove() Move {
	if c.forecast != nil && !c.isOneIn(3) {
		return c.forecast.move
	}

	// An admin who finds no quorum is tempted to force it, and then to bring the other nodes back.
	if forced := c.nodeAndVotes(); forced != nil && !slices.ContainsFunc(c.all, hasQuorum) && c.isOneIn(3) {
		return Move{"-H", forced[0], "expected", forced[1]}
	}
	// An operation is often resumed only after the nodes that were down have returned.
	if off := c.namesWhere(isOff); len(off) > 0 && slices.ContainsFunc(c.all, hasOpenOperation) && c.isOneIn(2) {
		return append(Move{"boot"}, off...)
	}
	if stopped := c.namesWhere(canStart); len(stopped) > 1 && c.isOneIn(6) {
		return append(Move{"-H", c.host(), "start"}, stopped...)
	}

	if !c.options.ForLab && len(c.strikes) == 0 && c.isOneIn(12) {
		return c.strike()
	}

	type option struct {
		name      string
		isCommand bool
		choose    func(chooser) []string
	}
	var options []option
	for _, k := range eventKinds() {
		if !k.simOnly || !c.options.ForLab {
			options = append(options, slices.Repeat([]option{{k.name, false, k.choose}}, k.weight)...)
		}
	}
	for _, k := range commandKinds() {
		if !k.simOnly || !c.options.ForLab {
			options = append(options, slices.Repeat([]option{{k.name, true, k.choose}}, k.weight)...)
		}
	}

	for {
		o := pick(c.rng, options)
		args := o.choose(c)
		switch {
		case args == nil:
		case o.isCommand:
			// add would connect to its own -H twice at once. The order of those connections cannot be replayed.
			if host := c.host(); o.name != "add" || !slices.Contains(args, host) {
				return slices.Concat([]string{"-H", host}, strings.Fields(o.name), args)
			}
		default:
			return append(Move{o.name}, args...)
		}
	}
}

// host is mostly a node that answers.
func (c chooser) host() string {
	usable := c.namesWhere(func(m *Machine) bool { return hasConf(m) && !m.Deaf && !m.refusesLogin })
	if len(usable) == 0 || c.isOneIn(20) {
		return pick(c.rng, c.all).name
	}
	return pick(c.rng, usable)
}

func (c chooser) namesWhere(is func(*Machine) bool) []string {
	var names []string
	for _, m := range lists.Filter(c.all, is) {
		names = append(names, m.name)
	}
	return names
}

// nodes returns the machines that are in the cluster, or were when the walk began.
func (c chooser) nodes() []string {
	return c.namesWhere(func(m *Machine) bool { return m.number <= c.sc.Members || hasConf(m) })
}

// some returns at least one of the names, in their order, or nil if there are none.
func (c chooser) some(names []string) []string {
	if len(names) == 0 {
		return nil
	}
	chosen := slices.Clone(names)
	for range c.rng.IntN(len(names)) {
		i := c.rng.IntN(len(chosen))
		chosen = slices.Delete(chosen, i, i+1)
	}
	return chosen
}

// always chooses one of the arguments, or none if there are none.
func always(args ...string) func(chooser) []string {
	return func(c chooser) []string {
		if len(args) == 0 {
			return []string{}
		}
		return []string{pick(c.rng, args)}
	}
}

// ifAny is for a move without arguments that applies if is holds for any machine.
func ifAny(is func(*Machine) bool) func(chooser) []string {
	return func(c chooser) []string { return appliesIf(slices.ContainsFunc(c.all, is)) }
}

func appliesIf(applies bool) []string {
	if !applies {
		return nil
	}
	return []string{}
}

// oneWhere chooses a node for which is holds.
func oneWhere(is func(*Machine) bool) func(chooser) []string {
	return func(c chooser) []string {
		names := lists.Filter(c.nodes(), func(name string) bool { return is(c.Machine(name)) })
		if len(names) == 0 {
			return nil
		}
		return []string{pick(c.rng, names)}
	}
}

func (c chooser) oneNode() []string { return []string{pick(c.rng, c.nodes())} }

// someNodes leaves out at least one node.
func (c chooser) someNodes() []string { return c.some(lists.Without(c.nodes(), c.oneNode())) }

func (c chooser) someRunningNodes() []string {
	return c.some(lists.Without(c.namesWhere(runsCorosync), c.oneNode()))
}

func (c chooser) nodesOrAll() []string {
	switch c.rng.IntN(5) {
	case 0:
		return []string{"--all"}
	case 1:
		return c.someNodes()
	}
	return c.oneNode()
}

func (c chooser) nodesToStart() []string {
	stopped := c.namesWhere(canStart)
	switch {
	case len(stopped) == 0 && !c.isOneIn(5):
		return nil
	case len(stopped) == 0 || c.isOneIn(3):
		return c.nodesOrAll()
	case c.isOneIn(2):
		return stopped
	}
	return c.some(stopped)
}

// votes are mostly those of a partition.
func (c chooser) votes() []string {
	if nodeAndVotes := c.nodeAndVotes(); nodeAndVotes != nil && !c.isOneIn(5) {
		return nodeAndVotes[1:]
	}
	return []string{fmt.Sprint(1 + c.rng.IntN(c.sc.Machines))}
}

// nodeAndVotes chooses a node without quorum, and the lowest number of votes that it can expect.
func (c chooser) nodeAndVotes() []string {
	node := oneWhere(func(m *Machine) bool { return m.corosync != nil && !m.corosync.shown })(c)
	if node == nil {
		return nil
	}
	running := c.Machine(node[0]).corosync
	return append(node, fmt.Sprint(running.presentVotes()+running.conf.deviceVotes()))
}

func (c chooser) nodeAndLink() []string { return append(c.oneNode(), fmt.Sprint(c.rng.IntN(2))) }

func (c chooser) callNumber() []string { return []string{fmt.Sprint(4 + c.rng.IntN(16))} }

func (c chooser) hasDevice() bool {
	return slices.ContainsFunc(c.all, func(m *Machine) bool { return m.corosync != nil && m.corosync.conf.Quorum.Device != nil })
}

func (c chooser) ifArbiterRuns() []string   { return appliesIf(c.hasDevice() && !c.ArbiterDead) }
func (c chooser) ifArbiterIsDead() []string { return appliesIf(c.ArbiterDead) }

// sometimes adds a flag in one of two calls.
func (c chooser) sometimes(flag string, args []string) []string {
	if args != nil && c.isOneIn(2) {
		return append(args, flag)
	}
	return args
}

func (c chooser) deviceRemoval() []string {
	return c.sometimes("--host-gone", appliesIf(c.hasDevice()))
}
func (c chooser) nodeAndForce() []string { return c.sometimes("--force", c.oneNode()) }

// destruction is rare, because little can happen afterwards.
func (c chooser) destruction() []string {
	if !c.isOneIn(3) {
		return nil
	}
	return c.sometimes("--offline", []string{"prod"})
}

func (c chooser) nodeToAdd() []string {
	free := c.namesWhere(func(m *Machine) bool { return m.up && !hasConf(m) })
	if len(free) == 0 || c.isOneIn(5) {
		return c.nodeAndForce()
	}
	return []string{pick(c.rng, free)}
}

func (c chooser) nodesToRemove() []string {
	if unreachable := c.some(c.namesWhere(func(m *Machine) bool { return !m.up || m.Deaf || m.refusesLogin })); unreachable != nil {
		return c.sometimes("--force", append(unreachable, "--offline"))
	}
	return c.nodeAndForce()
}

func (c chooser) syncSource() []string {
	if c.isOneIn(2) {
		return []string{}
	}
	return append([]string{"--from"}, c.oneNode()...)
}

// setting chooses a change that needs a reload, a rolling restart or a full restart, or one that affects the votes.
func (c chooser) setting() []string {
	settings := [][]string{
		{"totem.window_size", fmt.Sprint(40 + c.rng.IntN(10))},
		{"totem.link_mode", pick(c.rng, []string{"active", "passive"}), "--restart"},
		{"totem.netmtu", pick(c.rng, []string{"1400", "1500"}), "--restart"},
		{"quorum.two_node", fmt.Sprint(c.rng.IntN(2)), "--restart"},
		{"quorum.wait_for_all", fmt.Sprint(c.rng.IntN(2)), "--restart"},
		{"nodelist.node[" + pick(c.rng, c.nodes()) + "].quorum_votes", fmt.Sprint(c.rng.IntN(4))},
	}
	if c.options.ForLab {
		return settings[0]
	}
	return pick(c.rng, settings)
}
