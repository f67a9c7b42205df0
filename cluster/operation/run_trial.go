package operation

import (
	"context"
	"fmt"
	"slices"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
)

// A node that tries a new network may lose its connection, or get another address. This file
// has what the executor does about that. node/script/keeper.sh is the node's side.

// confirmPatience is how long the connection is tried over which a new network is confirmed.
const confirmPatience = 10 * time.Second

// connectFor returns the connection over which a node is to carry out ops.
func (r *run) connectFor(ctx context.Context, name string, ops []node.Op) (node.Node, error) {
	if slices.ContainsFunc(ops, func(o node.Op) bool { return o.Kind == node.OpConfirm }) {
		return r.connectAnew(ctx, name, confirmPatience)
	}
	return r.node(ctx, name)
}

// followTrial finds a node again that has begun a trial and is disconnected by it. It waits there
// until the new network is set up. err is how ops have ended; it is returned in all other cases.
func (r *run) followTrial(ctx context.Context, name string, note node.Note, ops []node.Op, err error) error {
	i := slices.IndexFunc(ops, node.Op.BeginsTrial)
	if i < 0 || ctx.Err() != nil {
		return err
	}
	trial := ops[i]
	if isMoving := err == nil && trial.Kind == node.OpLaunch; !isMoving && !node.LostConnection(err) {
		return err
	}
	n, err := r.connectAnew(ctx, name, time.Duration(trial.N)*time.Second)
	if err != nil {
		return &problem.NodeError{Node: name, Code: problem.CodeNetwork, Remedy: "check that this machine reaches the new address; if a switch needs more time, raise --confirm",
			Err: fmt.Errorf("it cannot be reached with the new network: %s", problem.ProblemsOf(err)[0].Message)}
	}
	trial.Kind = node.OpAwait
	return n.Do(ctx, r.entry.ID, note, []node.Op{trial}, netTimeout)
}

// connectAnew closes the connection to a node, and makes another one to the address that the node
// has with its new network. An old connection may survive a change that keeps everybody else out.
func (r *run) connectAnew(ctx context.Context, name string, patience time.Duration) (node.Node, error) {
	r.mu.Lock()
	if n := r.nodes[name]; n != nil {
		r.hangUpBehind(name, n)
		node.HangUp(n)
		r.nodes[name] = nil
	}
	r.mu.Unlock()
	for deadline, pause := time.Now().Add(patience), pollLast; ; pause = min(2*pause, 2*time.Second) {
		n, err := r.connectAndLock(ctx, r.plannedNode(name).AfterChange())
		if err == nil || !node.MayWorkLater(err) || isRefusedLogin(err) || time.Now().After(deadline) || !pauseFor(ctx, pause) {
			return n, err
		}
	}
}

// isRefusedLogin reports whether a node has refused the login. More tries could lock the account.
func isRefusedLogin(err error) bool {
	return problem.ProblemsOf(err)[0].Code == problem.CodeAuth
}
