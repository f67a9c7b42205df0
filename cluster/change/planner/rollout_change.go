package planner

import (
	"cmp"
	"fmt"
	"slices"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
)

// confChange is one new configuration of a rollout. Its steps are: stage (write and test the
// file), swap (install it), publish (only on Proxmox VE) and reload.
//
// A command that needs more than that calls beginChange, fills in the extras, and calls planChange.
type confChange struct {
	what, phase     string
	old, conf, undo *corosyncconf.File // undo is old under a higher version
	was, is, back   op.File            // the same as files of the plan

	replaces string // the hash of the nodes' file; "": each has the file with which the operation began
	adoption string // see describeAdoption

	stayed     []string   // the members that the rollback keeps
	reload     node.Act   // makes the members load conf
	reloadBack node.Act   // makes those that stay load undo
	undoReload []node.Act // see undoVotesFirst

	// The extras.
	stageOps, stageUndo []op.Op             // come last in stage, and in its undo
	stagePostcondition  *node.Postcondition // is awaited at the end of stage
	stageWaitText       string              // says what that is
	stagePhase          string              // the phase of stage, if that is not the change itself
	undoBeforeReload    []node.Act          // in the undo of swap: before the members reload the old file,
	undoAfterReload     []node.Act          // right after that,
	undoLast            []node.Act          // and at the end
}

// planEdit is planReplacement with an edited copy of the configuration.
func (r *rollout) planEdit(what string, edit func(*corosyncconf.File) error, extend ...func(confChange) confChange) error {
	conf, err := r.edited(edit)
	if err != nil {
		return err
	}
	return r.planReplacement(what, conf, extend...)
}

// planReplacement plans that conf takes effect under the next version. The functions in extend can add to that change.
func (r *rollout) planReplacement(what string, conf *corosyncconf.File, extend ...func(confChange) confChange) error {
	c, err := r.beginChange(what, conf)
	if err != nil {
		return err
	}

	for _, more := range extend {
		c = more(c)
	}
	r.planChange(c)
	return nil
}

// beginEdit is beginChange with an edited copy of the configuration.
func (r *rollout) beginEdit(what string, edit func(*corosyncconf.File) error) (confChange, error) {
	conf, err := r.edited(edit)
	if err != nil {
		return confChange{}, err
	}
	return r.beginChange(what, conf)
}

// edited returns an edited copy of the configuration.
func (r *rollout) edited(edit func(*corosyncconf.File) error) (*corosyncconf.File, error) {
	conf := r.conf.Clone()
	if err := edit(conf); err != nil {
		return nil, fmt.Errorf("failed to edit corosync.conf: %w", err)
	}
	return conf, nil
}

// beginChange makes conf the rollout's configuration, under the next version, unless that costs
// quorum. It adds no steps. what describes the change in the steps.
func (r *rollout) beginChange(what string, conf *corosyncconf.File) (confChange, error) {
	c, err := r.nextConf(what, conf)
	if err != nil {
		return c, err
	}

	chosen := r.chooseOrder(c.conf)
	if err := r.checkOrder(what, chosen); err != nil {
		return c, err
	}
	r.checkSplitReload(c.conf)
	view.NoteLowest(r.plan, r.tallyWith(c.conf.Config(), r.members))

	// During the rollback, nodes that were added may be leaving already.
	stayed := lists.Filter(r.members, func(m node.Member) bool { return slices.Contains(r.before, m) })
	c.stayed = node.MemberNames(stayed)
	c.reload = r.forwardReload(c, chosen.forward)
	c.reloadBack = r.rollbackReload(c, stayed, chosen.back)
	if c.undoReload, err = r.undoVotesFirst(c); err != nil {
		return c, err
	}

	r.conf = c.conf
	r.linksBefore = r.linksAfter
	return c, nil
}

// forwardReload returns the act that makes the members load the new file of c.
func (r *rollout) forwardReload(c confChange, first []op.Op) node.Act {
	post := r.confIsLoaded(c.conf)
	post.Cmap = r.values

	act := r.reloadAct(r.members, c.is.Hash, post, first...)
	act.Carry = carryingLinks(r.members, r.linksBefore, r.linksAfter)
	act.Force = r.force
	return act
}

// rollbackReload returns the act that makes members load the rollback file of c.
func (r *rollout) rollbackReload(c confChange, members []node.Member, first []op.Op) node.Act {
	post := r.confIsLoaded(c.undo)
	post.Members = members
	post.Links = r.linksBefore

	act := r.reloadAct(members, c.back.Hash, post, first...)
	act.Carry = carryingLinks(members, r.linksAfter, r.linksBefore)

	oldLinks := c.old.Config().Links()
	returnsToOneLink := len(oldLinks) == 1 && len(c.conf.Config().Links()) > 1
	if returnsToOneLink && len(members) > 1 {
		act.Carry = oldLinks // even if that link was briefly down when the plan was made
	}
	return act
}

// undoVotesFirst returns the acts that remove the votes of a third node or a quorum device before the rollback restores
// two_node. If one reload did both and reached only one side of a split, that side would have quorum by two_node, and the
// other by the old votes. The acts are a precaution, which the rollback skips if quorum needs those votes by then.
func (r *rollout) undoVotesFirst(c confChange) ([]node.Act, error) {
	conf := c.conf.Config()
	hasThirdVoter := conf.CountVoters() > 2 && len(r.members) > 2 || conf.DeviceVotes() > 0 && len(r.members) > 1
	if !c.undo.Config().Quorum.TwoNode || !hasThirdVoter {
		return nil, nil
	}

	pair := c.undo.Clone()
	if err := pair.SetTwoNode(false); err != nil {
		return nil, fmt.Errorf("failed to edit corosync.conf: %w", err)
	}
	pair, err := setVersion(pair, r.back)
	if err != nil {
		return nil, err
	}
	r.back--
	r.extraUndos++

	file := r.plan.ConfFile(pair)
	reload := r.reloadAct(r.members, file.Hash, r.confIsLoaded(pair), usualRollbackOps(conf, pair.Config())...)
	reload.Soft = true
	return []node.Act{node.ActOn(r.nodes, file.Put()), reload}, nil
}

// planChange adds the steps of the change that was begun last.
func (r *rollout) planChange(c confChange) {
	r.addSteps(r.stageStep(c))
	swap := r.swapStep(c)
	swap.Undo = r.undoSwap(c)
	r.addSteps(swap)
	r.addSteps(r.reloadSteps(c, reloadTitle(c.what))...)
}

// reloadTitle returns the title of the reload that activates a change.
func reloadTitle(what string) string {
	if what == "" {
		return "reload corosync"
	}
	return "reload corosync to " + what
}

// stageStep returns the step that writes the new file beside the old one and tests it.
func (r *rollout) stageStep(c confChange) node.Step {
	ops := []op.Op{r.view.RememberIDs(c.old, r.top)}
	// Test only the first rollback file. Later ones differ from a tested file only in config_version.
	if r.count == 1 || c.undo.Config().Quorum.TwoNode != c.old.Config().Quorum.TwoNode {
		ops = append(ops, c.back.Test())
	}

	ops = append(ops, c.is.Stage(c.replaces))
	what := "validate the new corosync.conf"
	if c.what != "" {
		what += ": " + c.what
	}
	if c.stagePostcondition != nil {
		what = c.stageWaitText + ", then " + what
	}

	return node.Step{
		ID:          r.stepID("stage"),
		What:        what,
		Class:       node.ClassPrepare,
		CommitPoint: r.commitPoint,
		Phase:       cmp.Or(c.stagePhase, c.phase),
		Do:          node.Act{Nodes: r.nodes, Ops: append(ops, c.stageOps...), Postcondition: c.stagePostcondition},
		Undo:        []node.Act{node.ActOn(r.nodes, append([]op.Op{c.is.Unstage()}, c.stageUndo...)...)},
	}
}

// swapStep returns the step that installs the new file. It has no undo yet: that depends on what
// runs by then.
func (r *rollout) swapStep(c confChange) node.Step {
	return node.Step{
		ID: r.stepID("swap"), What: "install the new corosync.conf" + c.adoption, Class: node.ClassSwitch, Phase: c.phase,
		Do: node.ActOn(r.nodes, c.is.Swap(c.replaces), r.view.RememberIDs(c.conf, r.top)),
	}
}

// undoSwap returns the acts that undo swap and reload. restore comes before the old file is installed.
func (r *rollout) undoSwap(c confChange, restore ...op.Op) []node.Act {
	if len(r.members) == 0 {
		return append([]node.Act{node.ActOn(r.nodes, append(restore, c.is.TakeBack(c.replaces))...)}, c.undoLast...)
	}

	// After the swap a node that restarts runs the new version, before any reload. So the rollback
	// needs a higher version.
	return slices.Concat(
		[]node.Act{node.ActOn(r.nodes, append(restore, c.back.Put())...), node.ActOn(c.stayed, op.StartUnit("corosync"))},
		c.undoBeforeReload,
		[]node.Act{c.reloadBack},
		c.undoAfterReload,
		r.publishActs(c.back.Hash), // /etc/pve may need the quorum that the reload brings back
		c.undoLast,
	)
}

// reloadSteps returns the steps that make the members run the new file, if there are any members.
func (r *rollout) reloadSteps(c confChange, what string) []node.Step {
	if len(r.members) == 0 {
		return nil
	}
	reload := node.Step{ID: r.stepID("reload"), What: what, Class: node.ClassReload, Do: c.reload, Undo: c.undoReload}
	return view.InPhase(c.phase, r.withPublish(reload, c.is.Hash, c.was.Hash)...)
}

// nextConf gives conf the next version and adds it to the plan.
func (r *rollout) nextConf(what string, conf *corosyncconf.File) (c confChange, err error) {
	c = confChange{what: what, phase: cmp.Or(what, "change corosync.conf"), old: r.conf}
	r.version++
	c.conf, err = setVersion(conf, r.version)
	if err != nil {
		return c, err
	}

	rollbackTo := r.rollbackTarget(c.conf.Config())
	if r.commitPoint != "" {
		rollbackTo = c.conf
	}

	c.undo, err = setVersion(rollbackTo.Clone(), r.back)
	if err != nil {
		return c, err
	}

	r.back--
	r.count++
	c.was = r.plan.ConfFile(c.old)
	c.is = r.plan.ConfFile(c.conf)
	c.back = r.plan.ConfFile(c.undo)
	if r.count > 1 || len(r.view.NodesWithEquivalentFile()) == 0 {
		c.replaces = c.was.Hash
	}
	if r.count == 1 {
		c.adoption = describeAdoption(r.view)
	}
	return c, nil
}

// rollbackTarget returns the configuration to which the rollback of the next one returns.
//
// If that takes the vote of a new node that is the second of two voters, two_node keeps the first one quorate meanwhile.
// The rollback of the change before removes it again.
func (r *rollout) rollbackTarget(next corosyncconf.Config) *corosyncconf.File {
	old := r.conf.Config()
	addsSecondVoter := old.CountVoters() == 1 && next.CountVoters() == 2 && lacksTieBreaker(next)
	isFirstChange := r.conf == r.view.Conf
	if isFirstChange || !addsSecondVoter || old.Quorum.TwoNode || len(old.Nodes) == 1 && !next.Quorum.TwoNode {
		return r.conf
	}

	target := r.conf.Clone()
	if target.SetTwoNode(true) != nil {
		return r.conf // the checker then finds that this rollback costs quorum
	}
	return target
}

// setVersion gives conf a config_version, and returns it as the nodes will read it.
func setVersion(conf *corosyncconf.File, version uint64) (*corosyncconf.File, error) {
	if err := conf.SetConfigVersion(version); err != nil {
		return nil, fmt.Errorf("failed to edit corosync.conf: %w", err)
	}
	conf, err := corosyncconf.Parse(node.ConfPath, conf.Bytes())
	if err != nil {
		return nil, fmt.Errorf("failed to edit corosync.conf: %w", err)
	}
	return conf, nil
}

// reloadAct returns the act that makes members load the configuration with the
// hash conf. The operations in first come before the reload.
func (r *rollout) reloadAct(members []node.Member, conf string, post *node.Postcondition, first ...op.Op) node.Act {
	_, waits := findWaitForAll(r.view)
	reloads := slices.Repeat([]op.Op{op.ReloadConf()}, max(1, r.reloads))
	return node.Act{
		Nodes:         node.MemberNames(members),
		One:           true,
		Ops:           slices.Concat(first, reloads),
		Conf:          conf,
		Waits:         waits,
		Postcondition: post,
	}
}

// carryingLinks returns the links that connect the members while a reload
// removes another link. It returns nil if no link is removed.
func carryingLinks(members []node.Member, before, after []int) []int {
	kept := lists.Filter(before, func(link int) bool { return slices.Contains(after, link) })
	if len(members) < 2 || len(kept) == len(before) {
		return nil
	}
	return kept
}
