// Package foreign keeps the changes that other people have made to the files of an open operation.
//
// A node replaces no file whose content its journal does not know (is_known in script/replace.sh).
// Reconcile finds such files, and rewrites the rest of the plan so that it has their changes too. The
// journal keeps the plan as it was made, and each resume and each rollback reconciles it again.
package foreign

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/internal/linediff"
	"clusterctl/internal/lists"
)

// Rest is the part of an operation that remains to be resumed or rolled back.
type Rest struct {
	Plan   *node.Plan
	Undoes bool
	First  int // the index of the first step to run, or of the earliest one to undo
	Last   int // the index of the last step that was begun

	IsLate bool // the other nodes were rolled back before, and the cluster may have been changed since

	// HasJustFailed is set if the last step has just reported a failure. Nobody has had time to edit what
	// it has written.
	HasJustFailed bool
}

// Change is what someone else has done to a file on a node.
type Change struct {
	Node, Path string
	op.JournalFile
	Base op.FileContent // the content that the operation had written, and that was then edited
}

// Conflict is a change that the rest of the operation cannot keep.
type Conflict struct {
	Change
	Reason string
}

// Result is the rest of an operation, with other people's changes merged in.
type Result struct {
	Plan      *node.Plan
	CatchUp   []node.Act        // run before the steps that are resumed
	Blobs     map[string][]byte // the contents that Plan needs, and the journals lack
	Preserved []Change
	Conflicts []Conflict // Plan overwrites them; it may run only if the admin insists
}

// acts returns pointers to the remaining acts of p, which must have the same steps as r.Plan.
func (r Rest) acts(p *node.Plan) (acts []*node.Act) {
	for i := r.First; i < len(p.Steps); i++ {
		step := &p.Steps[i]
		switch {
		case !r.Undoes:
			acts = append(acts, &step.Do)
		case i <= r.Last:
			for j := range step.Undo {
				acts = append(acts, &step.Undo[j])
			}
		}
	}
	return acts
}

// replacedPath returns the file that an Op replaces or relies on, if admins edit such files; or "".
func replacedPath(o op.Op) string {
	switch {
	case o.Kind == op.KindPublishConf:
		return node.PVEConfPath
	case o.Kind == op.KindUnstageFile, o.Kind == op.KindTestConf, o.Kind == op.KindCheckPendingFile:
		return ""
	case !strings.HasPrefix(o.Path, "/etc/"), o.Path == node.CertificatePath:
		return ""
	}
	return o.Path
}

// opsOn returns the Ops of an act that concern one file on one node.
func opsOn(a node.Act, name, path string) []op.Op {
	if !slices.Contains(a.Nodes, name) {
		return nil
	}
	return lists.Filter(a.OpsFor(name), func(o op.Op) bool { return replacedPath(o) == path })
}

// Paths returns the files of a node that Reconcile needs.
func (r Rest) Paths(name string) (paths []string) {
	if r.rollsOutConf() {
		paths = append(paths, node.ConfPath)
	}
	for _, act := range r.acts(r.Plan) {
		isSkipped := r.IsLate && act.One
		if isSkipped || !slices.Contains(act.Nodes, name) {
			continue
		}
		for _, o := range act.OpsFor(name) {
			if path := replacedPath(o); path != "" && !slices.Contains(paths, path) {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// IsPlanned reports whether a plan refers to the content with this hash.
func IsPlanned(p *node.Plan, hash string) bool {
	for _, was := range p.Seen {
		if was.Conf == hash || was.Key == hash {
			return true
		}
	}
	return slices.ContainsFunc(node.OpsOf(p.AllActs()), func(o op.Op) bool { return o.Blob == hash || o.Base == hash })
}

func (r Rest) wasMember(name string) bool {
	was := r.Plan.Seen[name]
	return was.Version > 0 || was.Baseline != nil && was.Baseline.IsInCluster
}

// Changes returns what other people have changed. files are those of Paths, by node.
func (r Rest) Changes(files map[string]op.JournalFiles) (changes []Change) {
	for _, name := range r.Plan.NodeNames() {
		for _, path := range slices.Sorted(maps.Keys(files[name])) {
			c := r.changeOf(name, path, files[name][path])
			if r.isForeign(c, files) {
				changes = append(changes, c)
			}
		}
	}
	return changes
}

// isForeign reports whether someone other than the operation has changed the file.
func (r Rest) isForeign(c Change, files map[string]op.JournalFiles) bool {
	switch hash := c.Now.Hash; {
	case hash == c.Before.Hash:
		return false
	case hash == node.Absent: // nothing is lost on a machine that was only about to join
		movesAside := func(o op.Op) bool { return o.Kind == op.KindMoveAside }
		return r.wasMember(c.Node) && !slices.ContainsFunc(r.begunOps(c), movesAside)
	case c.Path == node.PVEConfPath && !r.isOnlyInPmxcfs(c, files):
		return false
	}
	return !IsPlanned(r.Plan, c.Now.Hash)
}

// isOnlyInPmxcfs reports whether /etc/pve/corosync.conf has a new content that no node has yet. Once
// pmxcfs has copied it to a node, it counts as a change of that node's own file.
func (r Rest) isOnlyInPmxcfs(c Change, files map[string]op.JournalFiles) bool {
	for _, own := range files {
		if own[node.ConfPath].Now.Hash == c.Now.Hash {
			return false
		}
	}

	was := r.Plan.Seen[c.Node].Baseline
	wasPublished := was != nil && was.IsPublished
	return wasPublished && r.Plan.Blobs[c.Now.Hash] == nil
}

// begunOps returns the Ops on a file in the steps that were begun. Those of their undos come first.
func (r Rest) begunOps(c Change) (ops []op.Op) {
	for _, s := range r.Plan.Steps[:r.Last+1] {
		ops = append(ops, opsOn(s.Do, c.Node, c.Path)...)
		for _, act := range s.Undo {
			ops = append(opsOn(act, c.Node, c.Path), ops...)
		}
	}
	return ops
}

// changeOf works out which content was edited. A killed run may or may not have finished its last Op,
// so it takes the closest content that the operation can have left. A tie goes to the later one.
func (r Rest) changeOf(name, path string, f op.JournalFile) Change {
	c := Change{Node: name, Path: path, JournalFile: f, Base: f.Before}
	if strings.HasPrefix(path, "/etc/pve/") { // the journal has no copy of these files
		ops := node.OpsOf(r.Plan.AllActs())
		i := slices.IndexFunc(ops, func(o op.Op) bool { return replacedPath(o) == path && o.Base != "" })
		if i >= 0 {
			c.Before = r.content(ops[i].Base)
			c.Base = c.Before
		}
	}

	now := withoutVersion(path, c.Now.Text)
	distance := func(base op.FileContent) int {
		if !isText(c.Now) {
			return 0
		}
		return linediff.Distance(withoutVersion(path, base.Text), now)
	}

	for _, o := range r.begunOps(c) {
		written := r.content(o.Blob)
		if !installs(o) || distance(written) > distance(c.Base) {
			continue
		}
		if r.mayHaveWritten(o, c) {
			c.Base = written
		}
	}
	return c
}

// mayHaveWritten reports whether an Op may have replaced the file before it was edited. An Op of the
// last step may have refused to do so.
func (r Rest) mayHaveWritten(o op.Op, c Change) bool {
	isOfLastStep := c.Path != node.ConfPath && slices.Contains(r.Plan.Steps[r.Last].Do.Ops, o)
	if !isOfLastStep || !isText(c.Now) {
		return true
	}

	written := r.content(o.Blob)
	if c.hasTraceOf(written) {
		return true
	}
	return !r.HasJustFailed && c.mayHaveEdited(written)
}

// installs reports whether an Op puts its Blob in place.
func installs(o op.Op) bool {
	kinds := []op.Kind{
		op.KindPutFile, op.KindSwapFile, op.KindRollBackFile,
		op.KindKeepNetwork, op.KindShareFile, op.KindPublishConf,
	}
	return o.Blob != "" && slices.Contains(kinds, o.Kind)
}

// hasTraceOf reports whether the file has one of the lines that next adds to Base. If next only removes
// lines, one of their words must be gone: otherwise the admin has merely edited such a line.
func (c Change) hasTraceOf(next op.FileContent) bool {
	added := linediff.Added(c.Base.Text, next.Text)
	if len(added) == 0 {
		return c.mayHaveEdited(next)
	}
	return slices.ContainsFunc(added, func(line string) bool { return strings.Contains(string(c.Now.Text), line) })
}

// mayHaveEdited reports whether the admin may have edited the very lines that next had changed. That
// is ruled out only if the file has none of the words that next adds to Base, and still has all that
// it removes.
func (c Change) mayHaveEdited(next op.FileContent) bool {
	before, after, now := countWords(c.Base.Text), countWords(next.Text), countWords(c.Now.Text)
	for word, count := range after {
		if count > before[word] && now[word] > before[word] {
			return true
		}
	}
	for word, count := range before {
		if after[word] < count && now[word] < count {
			return true
		}
	}
	return false
}

// countWords counts how often each name, number or address occurs in a file.
func countWords(text []byte) map[string]int {
	isSeparator := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(",;:=", r) }
	counts := map[string]int{}
	for word := range strings.FieldsFuncSeq(string(text), isSeparator) {
		counts[word]++
	}
	return counts
}

func (r Rest) content(hash string) op.FileContent {
	return op.FileContent{Hash: hash, Text: r.Plan.Blobs[hash]}
}

// reconciling is the state of one call of Reconcile.
type reconciling struct {
	Rest
	result Result
	files  map[string]op.JournalFiles
	facts  map[string]*node.Facts

	published string // the hash of /etc/pve/corosync.conf after the acts that were rewritten so far
}

// Reconcile adapts the rest of an operation to what other people have changed. facts must cover the
// nodes in files.
func (r Rest) Reconcile(files map[string]op.JournalFiles, facts map[string]*node.Facts) Result {
	plan := *r.Plan
	plan.Steps = slices.Clone(plan.Steps)
	for i := range plan.Steps {
		plan.Steps[i].Undo = slices.Clone(plan.Steps[i].Undo)
	}
	c := &reconciling{Rest: r, files: files, facts: facts, result: Result{Plan: &plan, Blobs: map[string][]byte{}}}

	var clusterWide []Change
	for _, change := range r.Changes(files) {
		if r.isClusterWide(change) {
			clusterWide = append(clusterWide, change)
		} else {
			c.reconcileFile(change)
		}
	}
	if len(clusterWide) > 0 {
		c.reconcileConf(clusterWide)
	}
	return c.result
}

// isClusterWide reports whether a change has to be merged into the corosync.conf of all nodes.
func (r Rest) isClusterWide(c Change) bool {
	if c.Path != node.ConfPath || r.IsLate {
		return false
	}
	return r.rollsOutConf() && r.hasClusterConf(c)
}

func (c *reconciling) addBlob(text []byte) string {
	hash := node.Hash(text)
	c.result.Blobs[hash] = text
	return hash
}

// rewriteFor replaces each remaining Op for one file on one node. An Op for all nodes is split into one
// Op per node.
func (c *reconciling) rewriteFor(name, path string, rewrite func(op.Op) []op.Op) {
	for _, act := range c.acts(c.result.Plan) {
		if len(opsOn(*act, name, path)) == 0 {
			continue
		}

		var ops []op.Op
		for _, o := range act.Ops {
			isForAll := o.Node == ""
			isForNode := isForAll || o.Node == name
			if !isForNode || replacedPath(o) != path {
				ops = append(ops, o)
				continue
			}

			for _, own := range rewrite(o) {
				own.Node = name
				ops = append(ops, own)
			}
			if isForAll {
				for _, other := range lists.Without(act.Nodes, []string{name}) {
					o.Node = other
					ops = append(ops, o)
				}
			}
		}
		act.Ops = ops
	}
}

// LowersVersion reports whether Plan would give a member a lower config_version. Then it must not run at all.
func (r Result) LowersVersion() bool {
	return slices.ContainsFunc(r.Conflicts, func(c Conflict) bool { return c.Reason == lowerVersion })
}

// AcceptedOn returns the files that the operation may now replace on a node.
func (r Result) AcceptedOn(name string) (accepted []op.AcceptedFile) {
	for _, c := range r.Preserved {
		if c.Node == name {
			accepted = append(accepted, op.AcceptedFile{Path: c.Path, Hash: c.Now.Hash})
		}
	}
	for _, c := range r.Conflicts {
		if c.Node == name {
			accepted = append(accepted, op.AcceptedFile{Path: c.Path, Hash: c.Now.Hash, IsOverwritten: true})
		}
	}
	return accepted
}

// isText reports whether the whole content is known. A NUL byte cuts Text short.
func isText(c op.FileContent) bool { return node.Hash(c.Text) == c.Hash }
