package operation

import (
	"errors"
	"slices"

	"clusterctl/cluster/node"
	"clusterctl/internal/op"
)

// This file has the checks that keep a rollback from costing quorum. run_majority.go has those for spare votes.

// errNoQuorum is why an act has to wait although there is no quorum to lose.
var errNoQuorum = errors.New("no node has quorum")

// checkReload returns the reason why an act must not reload now, or nil.
func (rb *rollbackState) checkReload(act node.Act, seen snapshot) error {
	conf, err := rb.plan.ConfigOf(act.Conf)
	if err != nil {
		return err
	}
	if err := seen.checkReloadQuorum(conf, act.Waits, act.Nodes, rb.leftOutIDs()); err != nil {
		return err
	}
	if seen.hasQuorum(act.Nodes...) {
		return nil
	}
	if err := seen.checkAnswered(act.Nodes); err != nil { // such a node may have quorum to lose
		return err
	}
	if !rb.noQuorum { // nodes that were started a moment ago may still join
		return errNoQuorum
	}
	return nil
}

// checkVoterStop refuses to stop nodes whose votes are needed for quorum. It judges the whole act,
// because the remaining one may have lost its Want.
func (rb *rollbackState) checkVoterStop(whole, remaining node.Act, seen snapshot) error {
	if !whole.StopsVoters() || rb.rejoinsStoppedNodes(remaining, seen) {
		return nil
	}

	// New nodes may stop if that costs nothing. Quorum may return only with the rest of the rollback.
	costsVotes := slices.ContainsFunc(remaining.Nodes, seen.isRunning) && seen.hasQuorum(rb.presentNodes()...)
	if stopsNewVoters(whole) && !costsVotes {
		return nil
	}
	return checkVotesWithout(whole, seen)
}

// stopsNewVoters reports whether an act stops voters for good, as the rollback of an add does.
func stopsNewVoters(act node.Act) bool { return act.StopsVoters() && !actHas(act, op.RestartsUnit) }

// rejoinsStoppedNodes reports whether an act restarts only stopped nodes, while another node runs.
// That costs no vote, and the other node may need them for quorum.
func (rb *rollbackState) rejoinsStoppedNodes(act node.Act, seen snapshot) bool {
	mayRun := func(name string) bool { return !seen.isStopped(name) }
	if !actHas(act, op.RestartsUnit) || slices.ContainsFunc(act.Nodes, mayRun) {
		return false
	}
	return slices.ContainsFunc(rb.presentNodes(), seen.isRunning)
}

// withSafeDeviceStop refuses to stop corosync-qdevice while quorum needs its vote. If the act is
// optional, it warns instead, and returns the act without the stop.
func (rb *rollback) withSafeDeviceStop(act node.Act, seen snapshot) (node.Act, error) {
	if !stopsDeviceAlone(act) {
		return act, nil
	}

	err := checkVotesWithoutDevice(rb.plan, act, seen)
	if err == nil || !act.Soft {
		return act, err
	}

	rb.run.warnOf("warning: ", err)
	act.Ops = withoutOps(act.Ops, op.StopsDevice)
	return act, nil
}
