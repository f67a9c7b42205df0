//go:build linux && node

package corosync

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/internal/lists"
	"clusterctl/quorum"
)

// traceEvent is something that has been done to the nodes of a trace.
type traceEvent struct {
	kind    string
	details string
	predict func(votequorum.State) []votequorum.State
}

func justOne(s votequorum.State) []votequorum.State { return []votequorum.State{s} }

// playRandomEvent does one of the things that are possible now. Each of the functions returns nil if its event is not.
func (tr *trace) playRandomEvent() *traceEvent {
	choices := []func() *traceEvent{
		tr.startAny, tr.startAny, tr.startAny, tr.stop, tr.stop, tr.split, tr.split, tr.heal, tr.heal,
		tr.install, tr.install, tr.reload, tr.expect, tr.expect, tr.setVotes, tr.cancelWait,
		tr.toggleDevice, tr.toggleDevice, tr.toggleDevice, tr.toggleArbiter,
	}
	for {
		if event := anyOf(tr.random, choices)(); event != nil {
			return event
		}
	}
}

func (tr *trace) startAny() *traceEvent {
	stopped := lists.Filter(lists.Without(tr.ids, tr.running()), func(id votequorum.ID) bool { return tr.installed[id].lists(id) })
	if len(stopped) == 0 {
		return nil
	}
	if len(tr.partitions) == 0 || hasChance(tr.random, 25) {
		return tr.start(anyOf(tr.random, stopped), nil)
	}
	return tr.start(anyOf(tr.random, stopped), anyOf(tr.random, tr.partitions))
}

// start starts corosync on a node that can reach only these others.
func (tr *trace) start(id votequorum.ID, others []votequorum.ID) *traceEvent {
	tr.loaded[id] = tr.installed[id]
	members := append([]votequorum.ID{id}, others...)
	if !tr.listEachOther(members) {
		return nil
	}

	tr.connect(members)
	tr.on(id, "systemctl start corosync")
	return &traceEvent{"start", fmt.Sprint(id, " beside ", others), func(s votequorum.State) []votequorum.State {
		return s.Start(id).Join(members...)
	}}
}

func (tr *trace) listEachOther(ids []votequorum.ID) bool {
	return !slices.ContainsFunc(ids, func(id votequorum.ID) bool { return !tr.loaded[id].lists(slices.Max(ids)) })
}

// mayLoseMembers keeps a trace within a limit of the model, which forgets the votes of absent nodes. ffsplit checks them.
func (tr *trace) mayLoseMembers() bool {
	return !tr.usesFFSplit() || !slices.ContainsFunc(tr.running(), func(id votequorum.ID) bool {
		return slices.ContainsFunc(tr.seen[id].status.Members, func(m quorum.Member) bool { return m.Votes != 1 })
	})
}

func (tr *trace) stop() *traceEvent {
	if len(tr.partitions) == 0 || !tr.mayLoseMembers() {
		return nil
	}

	id := anyOf(tr.random, tr.running())
	kind, script := "stop", "systemctl stop corosync"
	if hasChance(tr.random, 35) {
		kind, script = "kill", "systemctl kill --kill-who=main -s KILL corosync; systemctl stop corosync; rm -rf /dev/shm/qb-*"
	}
	tr.on(id, script)
	tr.leave(id)
	return &traceEvent{kind, fmt.Sprint(id), func(s votequorum.State) []votequorum.State { return s.Stop(id) }}
}

func (tr *trace) split() *traceEvent {
	large := lists.Filter(tr.partitions, func(members []votequorum.ID) bool { return len(members) > 1 })
	if len(large) == 0 || !tr.mayLoseMembers() {
		return nil
	}

	members := slices.Clone(anyOf(tr.random, large))
	tr.random.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	return tr.regroup("split", members[:1+tr.random.IntN(len(members)-1)])
}

func (tr *trace) heal() *traceEvent {
	if len(tr.partitions) < 2 {
		return nil
	}

	order := tr.random.Perm(len(tr.partitions))
	members := slices.Concat(tr.partitions[order[0]], tr.partitions[order[1]])
	if !tr.listEachOther(members) {
		return nil
	}
	return tr.regroup("heal", members)
}

func (tr *trace) regroup(kind string, members []votequorum.ID) *traceEvent {
	tr.connect(members)
	return &traceEvent{kind, fmt.Sprint(members), func(s votequorum.State) []votequorum.State { return s.Join(members...) }}
}

// install gives nodes another file, and mostly reloads it. All nodes get a file that adds or removes the last node, because
// members that do not agree on the nodelist form no stable membership.
func (tr *trace) install() *traceEvent {
	nodes, targets := len(tr.installed[1].votes), tr.ids
	mayChangeNodelist := len(tr.ids) > 2 && !tr.usesFFSplit() // ffsplit decides nothing while its clients have different ones
	switch {
	case mayChangeNodelist && nodes < len(tr.ids) && hasChance(tr.random, 60):
		nodes++
	case mayChangeNodelist && nodes == len(tr.ids) && hasChance(tr.random, 25):
		nodes--
	case hasChance(tr.random, 25):
		targets = []votequorum.ID{anyOf(tr.random, tr.ids)}
	}

	installation := tr.installOn(targets, tr.randomFile(nodes))
	if len(tr.partitions) == 0 || hasChance(tr.random, 15) {
		return installation
	}
	reload := tr.reload()
	return &traceEvent{"install and reload", installation.details + " via " + reload.details, func(s votequorum.State) []votequorum.State {
		return votequorum.Then(installation.predict(s), reload.predict)
	}}
}

func (tr *trace) installOn(ids []votequorum.ID, f *traceFile) *traceEvent {
	for _, id := range ids {
		tr.s.Try(tr.node(id).WriteFile(node.ConfPath, []byte(f.text), 0o644))
		tr.installed[id] = f
	}
	return &traceEvent{"install", fmt.Sprint(f, " on ", ids), func(s votequorum.State) []votequorum.State {
		return justOne(s.Install(f.model, ids...))
	}}
}

func (tr *trace) reload() *traceEvent {
	if len(tr.partitions) == 0 {
		return nil
	}

	members := anyOf(tr.random, tr.partitions)
	via := anyOf(tr.random, members)
	tr.on(via, "corosync-cfgtool -R")
	for _, id := range members {
		tr.loaded[id] = tr.installed[id]
	}
	if !tr.listEachOther(members) {
		tr.setApart(slices.Max(members))
	}
	return &traceEvent{"reload", fmt.Sprint(via), func(s votequorum.State) []votequorum.State { return s.Reload(via, false) }}
}

func (tr *trace) expect() *traceEvent {
	if len(tr.partitions) == 0 {
		return nil
	}

	members := anyOf(tr.random, tr.partitions)
	via, votes := anyOf(tr.random, members), max(1, len(members)+anyOf(tr.random, []int{-1, 0, 0, 0, 1, 1, 2, 3}))
	return tr.quorumtool(via, "-e", fmt.Sprint(votes), func(s votequorum.State) (votequorum.State, bool) { return s.Expect(via, votes) })
}

func (tr *trace) setVotes() *traceEvent {
	if len(tr.partitions) == 0 {
		return nil
	}

	members := anyOf(tr.random, tr.partitions)
	via, member, votes := anyOf(tr.random, members), anyOf(tr.random, members), tr.random.IntN(4)
	return tr.quorumtool(via, "-v", fmt.Sprint(votes, " -n ", member), func(s votequorum.State) (votequorum.State, bool) {
		return s.SetVotes(via, member, votes)
	})
}

// quorumtool makes a request that corosync may refuse. No state follows from one in which the model decides otherwise.
func (tr *trace) quorumtool(via votequorum.ID, flag, args string, request func(votequorum.State) (votequorum.State, bool)) *traceEvent {
	kind := "quorumtool " + flag
	isRefused := strings.Contains(tr.on(via, fmt.Sprintf("corosync-%s %s 2>&1; true", kind, args)), "CS_ERR_INVALID_PARAM")
	if isRefused {
		kind += " (refused)"
	}
	return &traceEvent{kind, fmt.Sprint(args, " via ", via), func(s votequorum.State) []votequorum.State {
		next, isAccepted := request(s)
		if isAccepted == isRefused {
			return nil
		}
		return justOne(next)
	}}
}

const cancelsWait = "cancel wait_for_all"

func (tr *trace) cancelWait() *traceEvent {
	waiting := lists.Filter(tr.running(), func(id votequorum.ID) bool {
		return slices.Contains(tr.seen[id].status.Flags, "WaitForAll")
	})
	if len(waiting) == 0 {
		return nil
	}

	via := anyOf(tr.random, waiting)
	tr.on(via, "corosync-cmapctl -s quorum.cancel_wait_for_all u8 1")
	return &traceEvent{cancelsWait, fmt.Sprint(via), func(s votequorum.State) []votequorum.State { return justOne(s.CancelWait(via)) }}
}

func (tr *trace) toggleDevice() *traceEvent {
	configured := lists.Filter(tr.running(), func(id votequorum.ID) bool { return tr.loaded[id].hasDevice && tr.loaded[id].lists(id) })
	if len(configured) == 0 {
		return nil
	}

	id := anyOf(tr.random, configured)
	if tr.seen[id].runsDevice && hasChance(tr.random, 60) { // most nodes should run it
		return nil
	}
	return tr.setDevice(id, !tr.seen[id].runsDevice)
}

func startOrStop(isRunning bool) string {
	if isRunning {
		return "start"
	}
	return "stop"
}

func (tr *trace) setDevice(id votequorum.ID, isRunning bool) *traceEvent {
	verb := startOrStop(isRunning)
	tr.on(id, "systemctl "+verb+" corosync-qdevice; true") // it may reject the votes
	return &traceEvent{verb + " qdevice", fmt.Sprint(id), func(s votequorum.State) []votequorum.State { return s.SetDevice(isRunning, id) }}
}

func (tr *trace) toggleArbiter() *traceEvent {
	if tr.kind.algorithm == "" {
		return nil
	}
	return tr.setArbiter(!tr.isArbiterUp)
}

func (tr *trace) setArbiter(isUp bool) *traceEvent {
	verb := startOrStop(isUp)
	_, err := tr.arbiter.Run(tr.s.T.Context(), fmt.Sprintf("systemctl %s qnetd@%d", verb, tr.port))
	tr.s.Try(err)
	tr.isArbiterUp = isUp
	return &traceEvent{verb + " arbiter", "", func(s votequorum.State) []votequorum.State { return s.SetArbiter(isUp) }}
}
