package planner

import (
	"context"
	"slices"
	"time"

	"clusterctl/cluster/advice"
	"clusterctl/cluster/change/outofservice"
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/companion"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
)

// rejoinTime is how long a member may take to return that was lost when the key
// changed. Such a member has the new key too; see RotateKey.
const rejoinTime = 20 * time.Second

// RotateKey plans that a running cluster changes its key. The error, if any,
// is Problems.
//
// Every node gets the new key beside the old one, and then in its place. One
// reload makes all members take it. Each member first decrypts with both keys,
// then encrypts with the new one, and then drops the old one (exec/cfg.c of
// corosync 3.1, message_handler_req_exec_cfg_reconfig_crypto). A member whose
// reload fails breaks the ring for all. So everything that a reload reads is
// tested on every node first. An offline node is left behind with the old key: see
// checkLockOut.
//
// The members do not wait for each other. A member that reads its files a
// moment later misses what the others already send with the new key. Its own
// message to change over then waits behind the messages that it missed. It asks
// for those only at the fifth token (miss_count_const). By then the others have
// dropped the old key, with which it still sends. So the configuration that
// comes with the key makes members ask at the first token. One more reload
// resets that.
//
// If a member drops out anyway, it has the new key too. It returns on its
// own after the token timeout and the consensus timeout. The plan waits for the
// member. Going back to the old key would separate the members once more.
func RotateKey(key []byte, v *view.View) (*node.Plan, error) {
	v = v.WithNodeIDs()
	ps := checkRotation(v)
	if err := ps.Err(); err != nil {
		return nil, err
	}

	return planTwice(func(rollouts int) (*rollout, error) {
		p := v.NewPlan()
		p.Notes = ps
		r := newRollout(v, p, rollouts)

		gone := formerKeyHolders(v)
		steps, blockers := planCsync2Removal(v, p, gone)
		if len(blockers) > 0 {
			return nil, blockers
		}

		p.Notes = slices.Concat(p.Notes, advice.CompareCsync2Without(v, gone))
		r.addSteps(steps...)
		if err := r.checkLockOut(); err != nil {
			return nil, err
		}
		return r, r.planRekey(key)
	})
}

// checkRotation checks that the cluster can change its key, and that every node which is up can be reached.
func checkRotation(v *view.View) problem.Problems {
	var ps problem.Problems
	CheckReadyForChange(v, &ps, false)
	for _, n := range advice.CheckRekeyable(&ps, v, nil) {
		if p := problem.OfNode(n.Name, n.Err); v.StateOf(n) != view.Unreachable && !ps.HasCode(p.Code, p.Node) {
			ps = append(ps, p)
		}
	}
	return ps
}

// missCount is the miss_count_const while the key changes: a member asks for a
// message that it missed at the first token.
const missCount = "1"

// planRekey plans that all nodes change the key. The configuration changes with
// it, even if only in its version. That version shows which members have taken
// the key.
func (r *rollout) planRekey(key []byte) error {
	old := r.keyHash()
	restoreKey := op.RestoreFile(node.KeyPath)
	if copied, isCopied := r.plan.Blobs[old]; isCopied { // some nodes got it from this plan
		restoreKey = r.plan.KeyFile(copied).Put()
	}

	file := r.plan.KeyFile(key)
	before := r.conf
	hasPeers := len(r.members) > 1
	c, err := r.beginEdit("rotate the authkey", func(f *corosyncconf.File) error {
		if !hasPeers {
			return nil
		}
		return f.Root().Section("totem").Set("miss_count_const", missCount)
	})
	if err != nil {
		return err
	}
	if len(r.members) > 0 {
		c.reload = r.asReread(c.reload, file.Hash, op.SwitchKey)
		c.reloadBack = r.asReread(c.reloadBack, old, op.SwitchAndProveKey)
	}
	if hasPeers {
		c.reload.Postcondition = nil // the second reload shows it
	}

	r.addSteps(r.stageKeyStep(c, file, old))

	// The key comes last, so a node that starts in between joins with the old one.
	swap := r.swapStep(c)
	swap.What = "install the new authkey and corosync.conf"
	swap.Do.Ops = append(swap.Do.Ops, file.Swap(old), op.File{Path: node.ConfPath}.Test())
	swap.Undo = r.undoSwap(c, restoreKey)
	reload := r.reloadSteps(c, "reload corosync to switch all members to the new authkey")
	if !hasPeers {
		r.addSteps(swap)
		r.addSteps(reload...)
		return nil
	}

	reset, err := r.beginChange("restore miss_count_const", before.Clone())
	if err != nil {
		return err
	}

	reset.phase = c.phase
	reset.reload = r.asReread(reset.reload, file.Hash, op.ProveKey)
	reset.reload.Postcondition.Deadline = rejoinTime
	stageReset := r.stageStep(reset) // it is a part of the first swap, which saves a round trip
	swap.Do.Ops = slices.Concat(swap.Do.Ops, []op.Op{op.RetransmitAtOnce()}, stageReset.Do.Ops)
	swap.Undo = append(stageReset.Undo, swap.Undo...)
	r.addSteps(swap)
	r.addSteps(reload...)
	// The second swap has no undo. If the members do not hear each other with the new key, a reload
	// that waits for them would never end. The undo of the first swap brings back the file, too.
	r.addSteps(r.swapStep(reset))
	r.addSteps(r.reloadSteps(reset, "reload corosync to restore miss_count_const, and verify that the new authkey works on all members")...)
	return nil
}

// stageKeyStep returns the step that stages a new key together with its configuration. old is the
// hash of the present key.
func (r *rollout) stageKeyStep(c confChange, key op.File, old string) node.Step {
	c.stageOps = []op.Op{op.NoteKeyVersion(key.Hash, c.conf.ConfigVersion())}
	c.stageUndo = []op.Op{key.Unstage(), op.RestoreFile(op.KeyVersionPath)}

	var first []op.Op
	if len(r.members) > 0 {
		first = []op.Op{op.CheckKeyReload()}
		// An absent member would miss the reload, and one whose last reload has failed may fail again.
		c.stagePostcondition = r.confIsLoaded(c.old)
		if r.count > 1 { // an earlier reload of this plan has shown that reloads work
			c.stagePostcondition = r.membersAreTogether()
		}
	}

	stage := r.stageStep(c)
	stage.What = "stage and validate the new authkey"
	stage.Do.Ops = slices.Concat(first, []op.Op{key.Write(old)}, stage.Do.Ops)
	return stage
}

// asReread turns a reload into one that every member runs, because the key changes with it.
// It has no guard, since it also brings back members that have dropped out. key is the key's hash.
func (r *rollout) asReread(reload node.Act, key string, round op.Round) node.Act {
	reload.One = false
	reload.Conf = ""
	reload.Ops = []op.Op{op.RereadKey(key, r.members[0].ID, round)}
	return reload
}

// keyHash returns the hash of the key that all nodes have.
func (r *rollout) keyHash() string {
	holder := append(node.MemberNames(r.members), r.nodes...)[0] // a stopped node may get the key only from this plan
	return r.view.Nodes[r.view.FindNode(holder)].Facts.Key.Hash
}

// keyAfterRemoval is what a removal of nodes does about the key that they know.
type keyAfterRemoval struct {
	isPending   bool // the cluster records that it needs a new key
	isRekeyable bool // its corosync can change the key while it runs
	changes     bool // and no host list of csync2 would give the new key away
}

// checkRekey decides whether the key changes after nodes have left. If it cannot, that is left
// undone: the nodes leave anyway.
func checkRekey(v *view.View, notes *problem.Problems, leaving []*view.Node) keyAfterRemoval {
	holders := problem.AndList(view.NamesOf(leaving))
	var ps problem.Problems
	advice.CheckRekeyable(&ps, v, leaving)
	for _, p := range ps {
		if p.Code != problem.CodeKeyUnused {
			notes.AddUndone(problem.CodeKeyOwed, p.Node, p.Remedy, "the authkey known to %s will not be rotated: %s", holders, p.Message)
		}
	}

	if len(ps) > 0 {
		return keyAfterRemoval{isPending: !ps.HasCode(problem.CodeKeyUnused, "")}
	}
	return keyAfterRemoval{isPending: true, isRekeyable: true, changes: true}
}

// SharedKey reads the cluster's authkey from a member. It returns nil if the
// cluster does not encrypt, or has its key in corosync.conf.
func SharedKey(ctx context.Context, v *view.View, nodes map[string]node.Node) ([]byte, error) {
	totem := v.EffectiveConfig().Totem
	if !totem.Encrypted() || v.HasKeyInConf() {
		return nil, nil
	}
	if totem.KeyFile != node.KeyPath {
		return nil, problem.Refusal(problem.CodeKeyElsewhere, "", howto.Step("Move the authkey to "+node.KeyPath+" on every node first"),
			"totem.keyfile points to a non-default location (%s)", totem.KeyFile)
	}

	var last error
	for _, n := range v.Nodes {
		hasReadableKey := view.IsActive(&n) && n.Facts.Key.Exists && n.Facts.UID == 0
		if hasReadableKey && nodes[n.Name] != nil && v.HasOwnFile(n.Facts) {
			key, err := nodes[n.Name].Key(ctx)
			if err == nil {
				return key, nil
			}
			last = node.WrapError(n.Name, err)
		}
	}

	if last == nil {
		return nil, problem.Refusal(problem.CodeKeyDrift, "",
			howto.Join(
				howto.If("If the cluster should be running, start it", howto.Tool("start", "--all")),
				howto.OrIf("If the cluster should stay stopped, do the following instead"),
				advice.SyncFromMost(v),
			),
			"the cluster uses encryption, but %s could not be read from any running member", node.KeyPath)
	}
	return nil, last
}

// lockOutOps returns the operations after which a node cannot return to the cluster on its own.
// They stop corosync again, because the node may have rebooted since it was stopped.
func lockOutOps(v *view.View) []op.Op {
	stop, off, _ := companion.LeaveOps(v)
	return slices.Concat(
		companion.OnUnits(v, op.DisableUnit), []op.Op{op.DisableUnit("corosync")},
		stop, outofservice.StopUnitsOps(v),
		[]op.Op{op.MoveAside(node.ConfPath), op.MoveAside(node.KeyPath)}, off)
}

// undoLockOutOps undoes lockOutOps, but does not start corosync. confBack gives the node its corosync.conf.
func undoLockOutOps(v *view.View, confBack op.Op) []op.Op {
	_, _, undo := companion.LeaveOps(v)
	return slices.Concat(
		[]op.Op{op.ResetBoot("corosync")}, companion.OnUnits(v, op.ResetBoot),
		[]op.Op{op.RestoreFile(node.KeyPath), confBack}, undo)
}
