package cluster

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// rejoinTime is how long a member may take to return that was lost when the key
// changed. Such a member has the new key too; see PlanRotate.
const rejoinTime = 20 * time.Second

// NewKey makes a random authkey of size bytes. The error is Problems if
// corosync does not accept a key of that size.
func NewKey(size int) ([]byte, error) {
	if size < MinKeySize || size > MaxKeySize {
		var ps Problems
		ps.Add(CodeBadOption, "", fmt.Sprintf("use %d to %d, or leave it out for %d", MinKeySize, MaxKeySize, KeySize), "a key of %d bytes: corosync does not take it", size)
		return nil, ps
	}
	key := make([]byte, size)
	if _, err := rand.Read(key); err != nil {
		return nil, fmt.Errorf("make a key: %w", err)
	}
	return key, nil
}

// CheckKeyFile refuses to replace a key file on this machine, unless force is
// set. Even force does not replace the key that a running cluster uses here.
func CheckKeyFile(path string, force bool) error {
	var ps Problems
	if _, err := os.Stat("/run/corosync.pid"); err == nil && filepath.Clean(path) == KeyPath && IsMember(ConfPath) {
		ps.Add(CodeKeyExists, "", problem.ToolCommand("key", "rotate")+" gives all nodes a new one", "corosync runs with %s here: the next reload would cut this node off", path)
		return ps
	}
	if _, err := os.Lstat(path); err != nil || force {
		return nil
	}
	ps.Add(CodeKeyExists, "", "--force keeps it as "+path+".bak; for the key of a cluster that runs: "+problem.ToolCommand("key", "rotate"), "%s exists already", path)
	return ps
}

// WriteKey writes a key to a file on this machine, with mode 0400. An existing
// file becomes path.bak.
func WriteKey(path string, key []byte) error {
	tmp, err := os.CreateTemp(filepath.Dir(path), ".authkey-*") // mode 0600
	if err != nil {
		return fmt.Errorf("write the key: %w", err)
	}
	defer func() { _ = os.Remove(tmp.Name()) }() // after a success it no longer exists
	if _, err = tmp.Write(key); err == nil {
		err = tmp.Chmod(0o400)
	}
	if err == nil {
		err = tmp.Sync()
	}
	if cerr := tmp.Close(); err == nil {
		err = cerr
	}
	if err == nil {
		err = setAside(path)
	}
	if err == nil {
		err = os.Rename(tmp.Name(), path)
	}
	if dir, derr := os.Open(filepath.Dir(path)); err == nil && derr == nil { // Windows cannot open directories
		_ = dir.Sync()
		_ = dir.Close()
	}
	if err != nil {
		return fmt.Errorf("write the key: %w", err)
	}
	return nil
}

// setAside makes path.bak of an existing file. path itself stays until it is
// replaced.
func setAside(path string) error {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := os.Remove(path + ".bak"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return os.Link(path, path+".bak")
}

// PlanRotate plans that a running cluster changes its key. The error, if any,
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
func PlanRotate(key []byte, v *View) (*Plan, error) {
	var all, ps Problems
	v.checkSettled(&all, false)
	for _, p := range all {
		if p.Code != CodeOwed { // unreachable nodes are reported below, as errors
			ps = append(ps, p)
		}
	}
	for _, n := range v.checkRekeyable(&ps, nil) {
		p := NodeProblem(n.Name, n.Err)
		p.Message = "a new key would lock it out, and it cannot be reached: " + p.Message
		p.SetRemedy("bring it back first, or, if it is dead: " + problem.ToolCommand("delnode", "--offline", n.Name))
		ps = append(ps, p)
	}
	if err := ps.Err(); err != nil {
		return nil, err
	}
	return planTwice(func(rollouts int) (*rollout, error) {
		p := v.plan()
		p.Notes = ps
		r := newRollout(v, p, rollouts)
		return r, r.planRekey(key)
	})
}

// checkRekeyable checks that the cluster can change its key while it runs. It
// ignores the nodes that are leaving. It returns the other nodes that are
// unreachable: they have to come back first.
func (v *View) checkRekeyable(ps *Problems, leaving []*ViewNode) (away []*ViewNode) {
	conf := v.effectiveConfig()
	switch {
	case !conf.Totem.Encrypted() || conf.Totem.Transport != "knet" && node.OldestRelease(v.ReachedFacts()) != corosyncconf.V24:
		ps.Add(CodeKeyUnused, "", "encryption is crypto_cipher and crypto_hash in the totem section, with transport knet", "the cluster does not encrypt, so no key is in use")
		return nil
	case conf.Totem.KeyFile != KeyPath:
		ps.Add(CodeKeyElsewhere, "", "change it by hand, on all nodes, and reload", "totem.keyfile says that the key is %s; only %s is changed", conf.Totem.KeyFile, KeyPath)
		return nil
	case v.hasKeyInConf():
		ps.Add(CodeKeyElsewhere, "", "move it to "+KeyPath+" on every node first", "the key stands in corosync.conf itself, as totem.key")
		return nil
	}
	var old Version // the oldest version that cannot change its key while it runs
	var first string
	for i := range v.Nodes {
		n := &v.Nodes[i]
		switch {
		case n.Conf == nil || isAmong(leaving, n.Name):
		case n.Facts == nil:
			away = append(away, n)
		case n.Facts.Corosync.Compare(Version{Major: 3, Minor: 1, Patch: 0}) < 0:
			first = cmp.Or(first, n.Name)
			if old.Major == 0 || n.Facts.Corosync.Compare(old) < 0 {
				old = n.Facts.Corosync
			}
		case !n.Facts.Key.Exists:
			ps.Add(CodeKeyDrift, n.Name, problem.ToolCommand("conf", "sync"), "it has no %s", KeyPath)
		}
	}
	if old.Major > 0 {
		ps.Add(CodeVersion, "", problem.ToolCommand("stop", "--all")+"; on "+first+": corosync-keygen; then: "+problem.ToolCommand("conf", "sync", "--from", first)+", and: "+problem.ToolCommand("start", "--all"),
			"corosync %s takes a new key only when it starts", old)
	}
	return away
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
	keep := node.RestoreFile(KeyPath)

	stage.What = "write a new key beside the old one, and test that it can be used"
	stage.Do.Ops = append([]Op{file.Write(old)}, stage.Do.Ops...)
	stage.Undo[0].Ops = append(stage.Undo[0].Ops, file.Unstage())

	// The key comes last, so a node that starts in between joins with the old
	// one.
	swap.What = "put it in place"
	swap.Do.Ops = append(swap.Do.Ops, file.Swap(old), node.PlannedFile{Path: ConfPath}.Test())
	swap.Undo[0].Ops = append([]Op{keep}, swap.Undo[0].Ops...)
	if len(r.members) == 0 {
		return nil
	}

	stage.Do.Ops = append([]Op{{Kind: OpRekey}}, stage.Do.Ops...)
	// An absent member would miss the reload, and one whose last reload has failed may fail again.
	stage.Do.Want = r.wantAfter(before)
	if r.count > 1 { // an earlier reload of this plan has shown that reloads work
		stage.Do.Want = r.wantMembers()
	}
	if hasty {
		swap.Do.Ops = append(swap.Do.Ops, Op{Kind: OpHasten})
	}

	reload := r.lastStep("reload")
	reload.What = "reload: make all members use it"
	r.planReread(&reload.Do, file.Hash, node.RereadFirst)
	r.planReread(&swap.Undo[slices.IndexFunc(swap.Undo, func(a Act) bool { return a.Conf != "" })], old, "")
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
	i := slices.IndexFunc(r.plan.Steps, func(s Step) bool { return s.ID == r.stepID("stage") })
	stage := r.plan.Steps[i]
	r.plan.Steps = slices.Delete(r.plan.Steps, i, i+1)
	swap := &r.plan.Steps[slices.IndexFunc(r.plan.Steps, func(s Step) bool { return s.ID == fmt.Sprintf("swap-%d", r.count-1) })]
	swap.Do.Ops = append(swap.Do.Ops, stage.Do.Ops...)
	swap.Undo = append(stage.Undo, swap.Undo...)
}

// planReread makes each member take part in a reload, because the key has changed or changes
// with it. The reload is not guarded: if members have fallen out, it brings them back. key is
// the hash of the key, and how is Op.Name.
func (r *rollout) planReread(reload *Act, key, how string) {
	reload.One, reload.Conf, reload.Ops = false, "", []Op{node.RereadKey(key, r.members[0].ID, how)}
}

// hasKeyInConf reports whether corosync.conf itself contains the key, as
// totem.key.
func (v *View) hasKeyInConf() bool {
	return slices.ContainsFunc(v.Conf.Root().Sections("totem"), func(s *corosyncconf.Section) bool { _, there := s.Get("key"); return there })
}

// keyHash returns the hash of the key that all nodes have.
func (r *rollout) keyHash() string {
	return r.view.Nodes[r.view.findNode(r.nodes[0])].Facts.Key.Hash
}

// lockOutByKey plans a new key after nodes have left, so that their copy of the
// old one is useless. If the key cannot be changed, that is only a warning. The
// nodes leave all the same, and the cluster remembers that it needs a new key.
func (d *deleting) lockOutByKey(key []byte) error {
	leaving := append(slices.Clone(d.down), d.alive...)
	names := problem.AndList(viewNames(leaving))
	var ps Problems
	away := viewNames(d.v.checkRekeyable(&ps, leaving))
	for _, p := range ps {
		if p.Code != CodeKeyUnused {
			d.plan.Notes.Warn(CodeKeyOwed, p.Node, p.Advice(), "the key stays the one that %s %s: %s", names, singularOrPlural(len(leaving), "has", "have"), p.Message)
		}
	}
	if ps.HasCode(CodeKeyUnused, "") {
		return nil
	}
	// The note is written before the nodes are off the list, and they are out for good after
	// the last step so far.
	stage := d.roll.lastStep("stage")
	stage.Do.Ops = append(stage.Do.Ops, node.NoteOldKey(cmp.Or(markOfOtherKey(d.v.Conf), d.roll.keyHash()), viewNames(leaving)))
	stage.Undo[0].Ops = append(stage.Undo[0].Ops, node.RestoreFile(OwedPath))
	if len(ps) > 0 {
		return nil
	}
	d.plan.Steps[len(d.plan.Steps)-1].Stands = d.whatIsReached()
	if len(away) == 0 {
		return d.roll.planRekey(key)
	}
	d.plan.Notes.Warn(CodeKeyOwed, "", problem.ToolCommand("key", "rotate")+", when "+problem.AndList(away)+" "+singularOrPlural(len(away), "is", "are")+" back",
		"the key stays the one that %s %s, since %s %s offline", names, singularOrPlural(len(leaving), "has", "have"), problem.AndList(away), singularOrPlural(len(away), "is", "are"))
	return nil
}

// nodesWithOldKey returns the nodes that left with the key that the cluster still has.
func nodesWithOldKey(v *View) []string {
	var gone []string
	other := markOfOtherKey(v.Conf)
	for _, f := range v.ReachedFacts() {
		if mark := cmp.Or(other, f.Key.Hash); mark != Absent && f.Owed.Hash == mark {
			gone = append(gone, f.Owed.Nodes...)
		}
	}
	slices.Sort(gone)
	return slices.Compact(gone)
}

// markOfOtherKey returns the hash that stands for the cluster's key if that is not in KeyPath, and
// else "". clusterctl does not read the file that totem.keyfile names, so its name stands for it.
func markOfOtherKey(conf *corosyncconf.File) string {
	if file := conf.Config().Totem.KeyFile; file != KeyPath {
		return Hash([]byte(file))
	}
	for _, totem := range conf.Root().Sections("totem") {
		if key, isSet := totem.Get("key"); isSet {
			return Hash([]byte(key))
		}
	}
	return ""
}

// howToReplaceKey returns the remedy for a key that a removed node still has.
func howToReplaceKey(v *View) string {
	if file := v.effectiveConfig().Totem.KeyFile; file != KeyPath {
		return "put a new key into " + file + " on all nodes and reload; then on each: rm " + OwedPath
	}
	if v.hasKeyInConf() {
		return "write a new totem.key into corosync.conf on all nodes, and reload"
	}
	var ps Problems
	if v.checkRekeyable(&ps, nil); ps.HasCode(CodeVersion, "") {
		return ps[len(ps)-1].Advice()
	}
	return "once every node is there: " + problem.ToolCommand("key", "rotate")
}
