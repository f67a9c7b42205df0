package planner

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"clusterctl/cluster/internal/phrase"
	"clusterctl/cluster/internal/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// rejoinTime is how long a member may take to return that was lost when the key
// changed. Such a member has the new key too; see PlanRotate.
const rejoinTime = 20 * time.Second

// RotateKey plans that a running cluster changes its key. The error, if any,
// is Problems.
//
// Every node gets the new key beside the old one, and then in its place. One
// reload makes all members take it. Each member first decrypts with both keys,
// then encrypts with the new one, and then drops the old one (exec/cfg.c of
// corosync 3.1, message_handler_req_exec_cfg_reconfig_crypto). A member whose
// reload fails breaks the ring for all. So everything that a reload reads is
// tested on every node first. The change is refused unless every node can be
// reached: none may be left behind with the old key.
//
// The members do not wait for each other. A member that reads its files a
// moment later misses what the others already send with the new key. Its own
// message to change over then waits behind the messages that it missed. It asks
// for those only at the fifth token (miss_count_const). By then the others have
// dropped the old key, with which it still sends. So the configuration that
// comes with the key makes members ask at the first token. One more reload
// resets that.
//
// If a member falls out all the same, it has the new key too. It returns on its
// own after the token timeout and the consensus timeout. The plan waits for the
// member. Going back to the old key would separate the members once more.
func RotateKey(key []byte, v *view.View) (*node.Plan, error) {
	var all, ps problem.Problems
	CheckReadyForChange(v, &all, false)
	for _, p := range all {
		if p.Code != problem.CodeOwed { // unreachable nodes are reported below, as errors
			ps = append(ps, p)
		}
	}
	for _, n := range v.CheckRekeyable(&ps, nil) {
		p := view.NodeProblem(n.Name, n.Err)
		p.Message = "a new key would lock it out, and it cannot be reached: " + p.Message
		p.SetRemedy("bring it back first, or, if it is dead: " + problem.ToolCommand("delnode", "--offline", n.Name))
		ps = append(ps, p)
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}
	return planTwice(func(rollouts int) (*rollout, error) {
		p := v.NewPlan()
		p.Notes = ps
		r := newRollout(v, p, rollouts)
		return r, r.planRekey(key)
	})
}

// missCount is the miss_count_const while the key changes: a member asks for a
// message that it missed at the first token.
const missCount = "1"

// planRekey plans that all nodes change the key. The configuration changes with
// it, even if only in its version. That version shows which members have taken
// the key.
func (r *rollout) planRekey(key []byte) error {
	old, file := r.keyHash(), r.plan.KeyFile(key)
	before := r.conf
	hasty := len(r.members) > 1
	if err := r.planEdit("change the key", func(f *corosyncconf.File) error {
		if !hasty {
			return nil
		}
		return f.Root().Section("totem").Set("miss_count_const", missCount)
	}); err != nil {
		return err
	}
	stage, swap := r.lastStep("stage"), r.lastStep("swap")
	keep := node.RestoreFile(node.KeyPath)

	stage.What = "write a new key beside the old one, and test that it can be used"
	stage.Do.Ops = append([]node.Op{file.Write(old)}, stage.Do.Ops...)
	stage.Undo[0].Ops = append(stage.Undo[0].Ops, file.Unstage())

	// The key comes last, so a node that starts in between joins with the old
	// one.
	swap.What = "put it in place"
	swap.Do.Ops = append(swap.Do.Ops, file.Swap(old), node.PlannedFile{Path: node.ConfPath}.Test())
	swap.Undo[0].Ops = append([]node.Op{keep}, swap.Undo[0].Ops...)
	if len(r.members) == 0 {
		return nil
	}

	stage.Do.Ops = append([]node.Op{{Kind: node.OpRekey}}, stage.Do.Ops...)
	// An absent member would miss the reload, and one whose last reload has failed may fail again.
	stage.Do.Want = r.wantAfter(before)
	if r.count > 1 { // an earlier reload of this plan has shown that reloads work
		stage.Do.Want = r.wantMembers()
	}
	if hasty {
		swap.Do.Ops = append(swap.Do.Ops, node.Op{Kind: node.OpHasten})
	}

	reload := r.lastStep("reload")
	reload.What = "reload: make all members use it"
	r.planReread(&reload.Do, file.Hash, node.RereadFirst)
	r.planReread(&swap.Undo[slices.IndexFunc(swap.Undo, func(a node.Act) bool { return a.Conf != "" })], old, "")
	if !hasty {
		return nil
	}
	reload.Do.Want = nil // the next reload shows it
	if err := r.planReplacement("set miss_count_const back", before.Clone()); err != nil {
		return err
	}
	r.stageEarly()
	// If the members do not hear each other with the new key, a reload that waits for them would
	// never end. What undoes the first swap brings back the file, too.
	r.lastStep("swap").Undo = nil
	reload = r.lastStep("reload")
	reload.What += ", and see that all members hear each other with the new key"
	r.planReread(&reload.Do, file.Hash, node.RereadAgain)
	reload.Do.Want.Deadline = rejoinTime
	return nil
}

// stageEarly saves a round trip: the nodes write and test the configuration that was planned
// last as soon as the one before is in place.
func (r *rollout) stageEarly() {
	i := slices.IndexFunc(r.plan.Steps, func(s node.Step) bool { return s.ID == r.stepID("stage") })
	stage := r.plan.Steps[i]
	r.plan.Steps = slices.Delete(r.plan.Steps, i, i+1)
	swap := &r.plan.Steps[slices.IndexFunc(r.plan.Steps, func(s node.Step) bool { return s.ID == fmt.Sprintf("swap-%d", r.count-1) })]
	swap.Do.Ops = append(swap.Do.Ops, stage.Do.Ops...)
	swap.Undo = append(stage.Undo, swap.Undo...)
}

// planReread makes each member take part in a reload, because the key has changed or changes
// with it. The reload is not guarded: if members have fallen out, it brings them back. key is
// the hash of the key, and how is Op.Name.
func (r *rollout) planReread(reload *node.Act, key, how string) {
	reload.One, reload.Conf, reload.Ops = false, "", []node.Op{node.RereadKey(key, r.members[0].ID, how)}
}

// keyHash returns the hash of the key that all nodes have.
func (r *rollout) keyHash() string {
	return r.view.Nodes[r.view.FindNode(r.nodes[0])].Facts.Key.Hash
}

// lockOutByKey plans a new key after nodes have left, so that their copy of the
// old one is useless. If the key cannot be changed, that is only a warning. The
// nodes leave all the same, and the cluster remembers that it needs a new key.
func (d *deleting) lockOutByKey(key []byte) error {
	leaving := append(slices.Clone(d.down), d.alive...)
	names := problem.AndList(view.NamesOf(leaving))
	var ps problem.Problems
	away := view.NamesOf(d.v.CheckRekeyable(&ps, leaving))
	for _, p := range ps {
		if p.Code != problem.CodeKeyUnused {
			d.plan.Notes.Warn(problem.CodeKeyOwed, p.Node, p.Advice(),
				"the key stays the one that %s %s: %s", names, phrase.SingularOrPlural(len(leaving), "has", "have"), p.Message)
		}
	}
	if ps.HasCode(problem.CodeKeyUnused, "") {
		return nil
	}
	// The note is written before the nodes are off the list, and they are out for good after
	// the last step so far.
	stage := d.roll.lastStep("stage")
	stage.Do.Ops = append(stage.Do.Ops, node.NoteOldKey(cmp.Or(view.MarkOfOtherKey(d.v.Conf), d.roll.keyHash()), view.NamesOf(leaving)))
	stage.Undo[0].Ops = append(stage.Undo[0].Ops, node.RestoreFile(node.OwedPath))
	if len(ps) > 0 {
		return nil
	}
	d.plan.Steps[len(d.plan.Steps)-1].Stands = d.whatIsReached()
	if len(away) == 0 {
		return d.roll.planRekey(key)
	}
	d.plan.Notes.Warn(problem.CodeKeyOwed, "",
		problem.ToolCommand("key", "rotate")+", when "+problem.AndList(away)+" "+phrase.SingularOrPlural(len(away), "is", "are")+" back",
		"the key stays the one that %s %s, since %s %s offline",
		names, phrase.SingularOrPlural(len(leaving), "has", "have"), problem.AndList(away), phrase.SingularOrPlural(len(away), "is", "are"))
	return nil
}
