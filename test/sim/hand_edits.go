package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/cluster/format/hosts"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
)

// The fault Edit: an admin changes files by hand while an operation is open.

const (
	editedComment = "# edited by hand\n"
	mergeableKey  = "max_messages"             // of the section totem
	conflictKey   = "last_man_standing_window" // of the section quorum, whose changes no plan takes over

	editedHost = " edited-by-hand" // an alias in the first line of /etc/hosts

	plainSyslog, editedSyslog = "to_syslog: yes", "to_syslog: no"
	plainAuto, editedAuto     = "auto eno1\n", "auto eno1 eno9\n"
)

// editStyle is how an admin edits. It follows from the number of the fault's call.
type editStyle struct {
	conflicts    bool   // clusterctl cannot keep the edit
	changesLines bool   // existing lines are changed; otherwise lines are only added
	versionStep  uint64 // by how much config_version is raised
}

func editStyleOf(f *Fault) editStyle {
	if f.Call%9 == 0 { // a rare admin leaps over all versions that the plan uses
		return editStyle{conflicts: true, versionStep: 100}
	}

	return editStyle{conflicts: f.Call%3 == 0, changesLines: f.Call%2 == 1, versionStep: 1}
}

// editText edits /etc/hosts or the interfaces file.
func (s editStyle) editText(path, text string) string {
	switch {
	case !s.changesLines:
		return text + editedComment
	case path == hosts.Path:
		return strings.Replace(text, "\n", editedHost+"\n", 1)
	}

	return strings.Replace(text, plainAuto, editedAuto, 1)
}

// editSettings edits corosync.conf, apart from its version.
func (s editStyle) editSettings(f *corosyncconf.File) error {
	root := f.Root()
	if s.changesLines && root.Section("logging") != nil {
		if err := root.Section("logging").Set("to_syslog", "no"); err != nil || !s.conflicts {
			return err
		}
	}

	if s.conflicts {
		return root.Section("quorum").Set(conflictKey, "10013")
	}

	return root.Section("totem").Set(mergeableKey, "13")
}

// handEdits is the edit of a schedule. There is at most one.
type handEdits struct {
	due     *Fault
	files   []editedFile
	version uint64 // of the edited corosync.conf
}

type editedFile struct {
	m    *Machine
	path string
}

// withoutEdits returns a file as it would be without the admin's edit.
func withoutEdits(text string) string {
	return uneditedTexts.of(text, func() string {
		lines := slices.DeleteFunc(slices.Collect(strings.Lines(text)), func(line string) bool {
			return line == editedComment || strings.Contains(line, mergeableKey+": 13") || strings.Contains(line, conflictKey+": 10013")
		})
		return strings.NewReplacer(editedHost, "", editedSyslog, plainSyslog, editedAuto, plainAuto).Replace(strings.Join(lines, ""))
	})
}

func hasEdit(text string) bool { return withoutEdits(text) != text }

func (w *World) strikeEdit(f *Fault, k *call) {
	if f.For > 30*time.Second {
		k.c.a.Die()
	}
	if w.watch.edits.files == nil {
		w.watch.edits.due = f
		w.editIfDue()
	}
}

// editIfDue makes the edit when no script runs. The number of the call decides whether clusterctl can keep it.
func (w *World) editIfDue() {
	e := &w.watch.edits
	if e.due == nil {
		return
	}
	for _, m := range w.all {
		if slices.ContainsFunc(m.sessions, func(s *session) bool { return s.script != nil }) {
			return
		}
	}
	m, style := w.machines[e.due.Node], editStyleOf(e.due)
	if e.due = nil; !m.up || len(m.Open()) == 0 {
		return
	}
	for _, path := range []string{hosts.Path, node.InterfacesPath} {
		if text := m.File(path); text != "" && (path == hosts.Path || style.conflicts) {
			m.SetFile(path, style.editText(path, text))
			e.files = append(e.files, editedFile{m, path})
		}
	}
	if w.isReadyForEdit(m) {
		w.editConf(m, style)
	}
}

// isReadyForEdit reports whether a careful admin would edit corosync.conf now: all nodes of the nodelist are members, and
// run the file that they have. Otherwise the edit itself would do harm.
func (w *World) isReadyForEdit(on *Machine) bool {
	c := on.corosync
	if c == nil || !c.shown || c.isStalled() || len(c.members) != len(c.conf.Nodes) {
		return false
	}
	return !slices.ContainsFunc(c.members, func(o *corosync) bool {
		isPublished := o.m.pve == nil || o.m.Published() == c.conf.text && o.m.canWritePVE()
		return o.conf.text != c.conf.text || o.m.File(node.ConfPath) != c.conf.text || o.key != o.m.File(node.KeyPath) || !isPublished
	})
}

// editConf changes a setting on all members, raises the version, and reloads.
func (w *World) editConf(on *Machine, style editStyle) {
	e, c := &w.watch.edits, on.corosync
	f, err := corosyncconf.Parse("", []byte(c.conf.text))
	if err == nil {
		e.version = f.ConfigVersion() + style.versionStep
		err = runAll(func() error { return style.editSettings(f) }, func() error { return f.SetConfigVersion(e.version) })
	}
	if err != nil {
		w.reportTrouble("edit by hand: %v", err)
		return
	}
	delete(w.watch.versions, versionKey(c.conf.Totem.ClusterName, e.version)) // see isUnawareOfEdit
	for _, member := range c.members {
		if backup := node.ConfPath + ".bak"; member.m.File(backup) == "" {
			member.m.SetFile(backup, c.conf.text)
		}
		member.m.SetFile(node.ConfPath, string(f.Bytes()))
		e.files = append(e.files, editedFile{member.m, node.ConfPath})
	}
	if on.pve != nil {
		on.publishConf(string(f.Bytes()))
	}
	c.requestReload(w.now)
}

// isUnawareOfEdit reports whether a machine that is about to join has a planned file with the version that the admin has
// taken meanwhile. Neither can know of the other. That file must never run, and never reach a member.
func (w *World) isUnawareOfEdit(m *Machine, c *config) bool {
	e := w.watch.edits
	return c.configVersion() == e.version && !hasEdit(c.text) && !slices.Contains(e.files, editedFile{m, node.ConfPath})
}

// judgeVersionAfterEdit reports a file with a lower version than the admin has given that member.
func (w *World) judgeVersionAfterEdit(m *Machine, c *config) {
	_, isMember := c.nodeNamed(m.name)
	if e := w.watch.edits; isMember && c.configVersion() < e.version && slices.Contains(e.files, editedFile{m, node.ConfPath}) {
		w.reportTrouble("config_version goes down on %s, from %d to %d", m.name, e.version, c.configVersion())
	}
}

// wasShownConflict reports whether a refusal has shown the edit of a file, or with "" of any file, and has given
// this advice.
func (p *player) wasShownConflict(path, advice string) bool {
	return slices.ContainsFunc(p.reported, func(said problem.Problem) bool {
		return strings.Contains(said.Remedy.String(), advice) && strings.Contains(said.Message, path) && (hasEdit(said.Message+"\n") || strings.Contains(said.Message+"\n", editedComment))
	})
}

// judgeEdits checks that each edit is still there. After --force, a copy is enough. Then the admin follows the remedy for
// nodes that have missed the edit, and takes the comments out again.
func (p *player) judgeEdits(ctx context.Context) {
	p.mu.Lock()
	for _, edited := range p.watch.edits.files {
		m, text := edited.m, edited.m.File(edited.path)
		hasCopy := slices.ContainsFunc(sortedKeys(m.disk.files), func(name string) bool {
			return strings.Contains(name, "/overwritten/") && strings.HasSuffix(name, edited.path) && hasEdit(m.File(name))
		})
		if edited.path == node.ConfPath {
			if _, isMember := p.parseConfig(text).nodeNamed(m.name); !isMember { // the edit belongs to the cluster that it has left
				text = p.all[0].File(edited.path)
			}
			if isDestroyed := text == ""; isDestroyed && hasEdit(m.File(edited.path+".bak")) {
				continue
			}
		}
		if !hasEdit(text) && (!hasCopy || !p.wasShownConflict(edited.path, "--force")) {
			p.Trouble("the edit of " + edited.path + " is lost on " + m.name)
		}
		if edited.path != node.ConfPath {
			m.SetFile(edited.path, withoutEdits(text))
		} else if c := m.corosync; c != nil && c.conf.text != text && p.parseConfig(text).configVersion() == p.watch.edits.version {
			c.requestReload(p.now) // a split has kept the admin's own reload from it
			p.wakeUp()
		}
	}
	from := ""
	for _, said := range p.reported {
		if names := proposedNodes(said.Remedy.String(), "clusterctl conf sync --from"); names != nil && said.Code == problem.CodeNotRestored {
			from = names[0]
		}
	}
	p.mu.Unlock()
	if from == "" {
		return
	}
	p.synced = true
	err := p.Admin(44).Run(ctx, Sync(from))
	if names := proposedNodes(fmt.Sprint(err), "clusterctl stop"); names != nil {
		if err = p.Admin(45).Run(ctx, Stop(names...)); err == nil {
			err = p.Admin(46).Run(ctx, Sync(from))
		}
	}
	if err != nil {
		p.reportTrouble("conf sync --from %s: %v", from, err)
	}
}

// OwnSetting is the option that RunOwnSetting adds.
const OwnSetting = "max_messages"

// RunOwnSetting makes corosync run a file that no other machine has, although its config_version stays the same.
func (m *Machine) RunOwnSetting() {
	edited := fmt.Sprintf("totem {\n\t%s: %d", OwnSetting, 20+m.number)
	m.SetFile(node.ConfPath, strings.Replace(m.File(node.ConfPath), "totem {", edited, 1))
	m.corosync.conf = m.w.parseConfig(m.File(node.ConfPath))
}
