package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/change/planner"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
)

// The recovery of the guests of a failed node: script/lost_look.sh and lost_ops.sh. No simulated guest has a replica.

// DrainOffline is `clusterctl drain --offline`.
func DrainOffline(names ...string) Command {
	drain := throughClient((*cluster.Client).Drain, planner.ServiceSpec{Nodes: names, Offline: true})
	return expecting(withScripts(drain), areRecovered(names))
}

func areRecovered(names []string) effect {
	return effect{nodes: []string{"n1"}, missing: "a guest has not been recovered", holds: func(m *Machine, _ history) bool {
		return !slices.ContainsFunc(m.w.ha.others, func(g *plainGuest) bool {
			isLeftBehind := slices.Contains(names, g.node.name) && !g.isTied
			r := m.w.ha.receipts[g.id]
			return isLeftBehind || r != nil && r.isShutDown
		})
	}}
}

// describeLostNodes adds the answers of look_at_lost_nodes and probe_lost_nodes to the sections. h may be nil.
func (h *haManager) describeLostNodes(m *Machine, args []string, sections map[string]string) {
	if h == nil || len(args) == 0 {
		return
	}

	switch args[0] {
	case "probe_lost_nodes":
		sections["answers"] = strings.Join(m.answeringAddresses(args[1:]), " (ping)\n")
	case "look_at_lost_nodes":
		for _, name := range args[1:] {
			var files string
			for _, g := range h.plainGuestsOn(h.w.machines[name]) {
				files += g.configuration()
			}
			for _, id := range h.guestsIn(h.w.machines[name], guestStarted, guestFrozen) {
				files += (&plainGuest{id: id}).configuration()
			}
			sections["configurations:"+name] = files
		}
	}
}

// answeringAddresses returns those of the addresses at which a machine answers m.
func (m *Machine) answeringAddresses(addresses []string) []string {
	var answering []string
	for _, address := range addresses {
		for _, other := range m.w.all {
			hasAddress := strings.HasSuffix(address, fmt.Sprintf(".%d", other.number))
			if hasAddress && other.up && m.w.areLinked(m, other) && !isCut(address, false, m, other) {
				answering = append(answering, address)
			}
		}
	}
	return answering
}

func (sh *shell) opCheckNodeDown(o op.Op) error {
	lost := op.LostNodeOf(o)
	if err := runAll(func() error { return sh.opAwaitWritable(o) }, func() error { return sh.takeStep(2*time.Second, 3*time.Second) }); err != nil {
		return err
	}
	if answering := sh.m.answeringAddresses(lost.Addresses); len(answering) > 0 {
		return fmt.Errorf("%s responds at %s, so its guests may be running", lost.Name, answering[0])
	}
	return nil
}

// takeGuest returns a guest if its file is on a machine, once /etc/pve is writable.
func (sh *shell) takeGuest(o op.Op, id string, on *Machine) (*plainGuest, error) {
	if err := runAll(sh.takeQuickStep, func() error { return sh.opAwaitWritable(o) }); err != nil {
		return nil, err
	}
	for _, g := range sh.w.ha.plainGuestsOn(on) {
		if g.id == id {
			return g, nil
		}
	}
	return nil, nil
}

func (sh *shell) opRecoverGuest(o op.Op) error {
	h, r := sh.w.ha, op.RecoveryOf(o)
	lost := sh.w.machines[r.From]
	g, err := sh.takeGuest(o, r.Guest, lost)
	if g == nil {
		return err
	}
	if h.isOnline(lost) {
		return fmt.Errorf("%s has rejoined the cluster, so its guests may be running", r.From)
	}
	if g.isRunning {
		sh.w.reportTrouble("%s is taken from %s, where it is running", g.id, r.From)
	}

	h.receipts[g.id] = &receipt{guest: g, home: lost, place: sh.m, isShutDown: r.Starts, isRecovery: true}
	g.node = sh.m
	return nil
}

func (sh *shell) opRevertRecovery(o op.Op) error {
	h, r := sh.w.ha, op.RecoveryOf(o)
	if left := h.receipts[r.Guest]; left == nil || left.place != sh.m {
		return sh.takeQuickStep()
	}

	g, err := sh.takeGuest(o, r.Guest, sh.m)
	if g != nil && !g.isRunning {
		g.node = sh.w.machines[r.From]
		delete(h.receipts, g.id)
	}
	return err
}

// opDetachGuest only needs /etc/pve, because simulated guests have no volumes and no replication jobs.
func (sh *shell) opDetachGuest(o op.Op) error {
	_, err := sh.takeGuest(o, op.RecoveryOf(o).Guest, sh.m)
	return err
}

func (sh *shell) opAwaitHARecovery(o op.Op) error {
	h := sh.w.ha
	isAwaited := func(g *haGuest) bool { return slices.Contains(op.GuestsOf(o), g.id) && g.runsOn == nil }
	if !sh.waitUntil(time.Minute, func() bool { return !slices.ContainsFunc(h.guests, isAwaited) }) {
		return node.ErrPending
	}
	return sh.takeQuickStep()
}

// recoveredFrom returns the guests that were recovered while a machine was down.
func (h *haManager) recoveredFrom(m *Machine) []string {
	var ids []string
	for _, id := range sortedKeys(h.receipts) {
		if r := h.receipts[id]; r.isRecovery && r.home == m {
			ids = append(ids, id)
		}
	}
	return ids
}

func (sh *shell) opClaimRecovered(o op.Op) error {
	guests := strings.Join(op.GuestsOf(o), "\n") + "\n"
	return sh.replaceFile(displacedPath, withoutWords(sh.m.File(displacedPath), guests)+guests)
}

func (sh *shell) opForgetRecovered(o op.Op) error {
	for _, id := range op.GuestsOf(o) {
		if r := sh.w.ha.receipts[id]; r != nil {
			r.isRecovery = false
		}
	}
	return sh.takeQuickStep()
}
