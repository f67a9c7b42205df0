package pacemaker

import (
	"bytes"
	"maps"
	"regexp"
	"slices"
	"strconv"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/internal/howto"
	"clusterctl/internal/lists"
	"clusterctl/ssh"
)

const (
	pacemakerKeyPath = "/etc/pacemaker/authkey" // secures the connections to remote nodes, guest nodes and bundles
	uidgidDir        = "/etc/corosync/uidgid.d" // says who may use corosync besides root
)

// HandoverFiles are the files and settings that the new nodes get, by node.
type HandoverFiles map[string]*nodeFiles

// nodeFiles is what one new node gets.
type nodeFiles struct {
	key     []byte            // Pacemaker's authkey; nil: none
	uidgid  map[string][]byte // by name
	sbdPath string            // where its settings of sbd are; "": it gets none
	sbd     []byte
	sbdBoot op.Kind // op.KindEnableUnit or op.KindDisableUnit; "": sbd is left alone

	hasIdleSBD bool // sbd is enabled there, and does not run: see FirstSteps
}

// Decide returns what each new node gets. It refuses nodes that could not be fenced, and warns of
// what is left to the admin.
func (h Handover) Decide(ps *problem.Problems, j *view.Joining) HandoverFiles {
	files := HandoverFiles{}
	key := h.pacemakerKey(ps)
	for _, f := range j.Facts {
		g := &nodeFiles{uidgid: h.uidgidFor(ps, f), hasIdleSBD: usesSBD(f) && !runsSBD(f)}
		if f.Units["pacemaker"].Loaded { // its package brings the owner of the key
			g.key = key
		} else if key != nil {
			ps.AddNote(problem.Harmless("only Pacemaker reads the key; if the members run it, its absence is reported as undone"),
				problem.CodeLeftToDo, f.Node,
				howto.Step("Use --prepare to install Pacemaker first, or copy the key later and set its owner to hacluster:haclient"),
				"Pacemaker is not installed, so %s will not be copied to this node", pacemakerKeyPath)
		}
		CheckFeatureSet(ps, j.Members, f)
		h.decideSBD(ps, j.Members, f, g)
		h.noteLeftToDo(ps, f)
		files[f.Node] = g
	}
	return files
}

// pacemakerKey returns the key that most members have, or nil if none has one.
func (h Handover) pacemakerKey(ps *problem.Problems) []byte {
	holders := map[string][]string{}
	var key []byte
	for _, m := range h.members {
		holders[string(m.key)] = append(holders[string(m.key)], m.facts.Node)
		if len(m.key) > 0 && (key == nil || len(holders[string(m.key)]) > len(holders[string(key)])) {
			key = m.key
		}
	}
	if len(holders) > 1 {
		ps.AddNote(problem.Harmless("no member gets another key, and the new nodes match most members"),
			problem.CodeKeyDrift, "",
			howto.Step("Copy this key to the remaining members. Remote nodes and bundles require the same key on every node"),
			"%s is not the same on all members; new nodes will get the key from %s", pacemakerKeyPath, problem.AndList(holders[string(key)]))
	}
	return key
}

// uidgidFiles returns the files of all members. Of several with one name, the first counts.
func (h Handover) uidgidFiles() map[string][]byte {
	files := map[string][]byte{}
	for _, m := range slices.Backward(h.members) {
		maps.Copy(files, m.uidgid)
	}
	return files
}

var accountLine = regexp.MustCompile(`(?m)^\s*(uid|gid)\s*:[ \t]*(\S+)`)

// accountsIn returns the users and groups that a file of uidgid.d has by name. Numbers need not exist.
func accountsIn(text []byte) []question {
	var all []question
	for _, match := range accountLine.FindAllStringSubmatch(string(text), -1) {
		if _, err := strconv.Atoi(match[2]); err != nil {
			all = append(all, question{match[1], match[2]})
		}
	}
	return all
}

// uidgidFor returns the files of uidgid.d that a new node gets. None is replaced: corosync reads
// every file there, so a backup would stay in force.
func (h Handover) uidgidFor(ps *problem.Problems, f *node.Facts) map[string][]byte {
	own, files := h.newNodes[f.Node], h.uidgidFiles()
	isMissing := func(q question) bool {
		comesWithPacemaker := q == question{"uid", "hacluster"} || q == question{"gid", "haclient"}
		return !own.has(q) && (!comesWithPacemaker || !f.Units["pacemaker"].Loaded)
	}
	restart := howto.Tool("restart", f.Node)
	given := map[string][]byte{}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		text, exists := own.uidgid[name]
		accounts := accountsIn(files[name])
		switch missing := slices.IndexFunc(accounts, isMissing); {
		case exists && bytes.Equal(text, files[name]):
		case exists:
			ps.AddUndone(problem.CodeLeftToDo, f.Node,
				howto.If("If the files should match, copy the file from an existing member, then restart the cluster services", restart),
				"%s/%s differs from the copy on the existing members and will not be replaced", uidgidDir, name)
		case missing >= 0:
			ps.AddUndone(problem.CodeLeftToDo, f.Node,
				howto.Step("Create the user or group, copy the file from an existing member, then restart the cluster services", restart),
				"%s/%s will not be copied: %s %q does not exist on this node, which would prevent corosync from starting",
				uidgidDir, name, accounts[missing].kind, accounts[missing].name)
		default:
			given[name] = files[name]
		}
	}
	return given
}

// noteLeftToDo names what pcs would also give a node, and what only the admin knows.
func (h Handover) noteLeftToDo(ps *problem.Problems, f *node.Facts) {
	if slices.ContainsFunc(h.members, func(m inventory) bool { return m.usesPCS }) {
		ps.AddNote(problem.Harmless("neither Pacemaker nor clusterctl needs pcsd"), problem.CodeLeftToDo, f.Node,
			howto.Join(
				howto.Step("Afterwards, set the hacluster password and start pcsd on the new node",
					howto.Manual("passwd hacluster && systemctl enable --now pcsd")),
				howto.Step("Then authenticate the node from an existing member", howto.Manual(ssh.Quote("pcs", "host", "auth", view.JoiningServiceName(f))))),
			"the cluster uses pcs, but pcs is not yet authenticated to this node")
	}

	leaveUndone := func(applies func(inventory) bool, message string, remedy howto.Remedy) {
		if slices.ContainsFunc(h.members, applies) {
			ps.AddUndone(problem.CodeLeftToDo, f.Node, remedy, "%s", message)
		}
	}
	leaveUndone(func(m inventory) bool { return m.usesBooth }, "the booth configuration will not be copied to this node",
		howto.Step("Afterwards, copy /etc/booth to the node, or run this on an existing member", howto.OnAny("pcs booth sync")))
	isMissing := func(path string) bool { return !slices.Contains(h.newNodes[f.Node].sbdDropIns, path) }
	leaveUndone(func(m inventory) bool { return runsSBD(m.facts) && slices.ContainsFunc(m.sbdDropIns, isMissing) },
		"/etc/systemd/system/sbd.service.d will not be copied to this node; sbd needs it if SBD_DELAY_START sets a long delay",
		howto.Step("Copy the directory to the node first, then run this on the node", howto.Shell("systemctl daemon-reload")))
	leaveUndone(func(m inventory) bool { return m.unusual != "" },
		"files in "+uidgidDir+" with special characters in their names will not be copied to this node",
		howto.Step("Afterwards, copy the files manually and restart the cluster services", howto.Tool("restart", f.Node)))
}

// Steps returns the step that gives nodes their files, if they get any. It belongs after the step
// that gives them corosync.conf. The undo of that one restarts their old corosync, which must not
// start sbd.
func (files HandoverFiles) Steps(p *node.Plan, id string, nodes []string) []node.Step {
	var do, undo node.Act
	var whats []string
	for _, name := range nodes {
		add := func(what string, o op.Op, back ...op.Op) {
			do.Ops = append(do.Ops, o.On(name))
			for _, b := range back {
				undo.Ops = slices.Insert(undo.Ops, 0, b.On(name))
			}
			do.Nodes = lists.AppendNew(do.Nodes, name)
			whats = lists.AppendNew(whats, what)
		}
		put := func(what, path, mode string, content []byte) {
			add(what, op.NewFile(path, mode, p.AddBlob(content)).Put(), op.RestoreFile(path))
		}
		g := files[name]
		if g.key != nil {
			put("copy the Pacemaker authkey", pacemakerKeyPath, "0400", g.key) // as pcs has it; op_put sets the owner
		}
		for _, file := range slices.Sorted(maps.Keys(g.uidgid)) {
			put("copy uidgid.d", uidgidDir+"/"+file, "0644", g.uidgid[file])
		}
		if len(g.uidgid) > 0 {
			add("copy uidgid.d", op.TestInstalledConf())
		}
		if g.sbdPath != "" {
			put("copy the sbd configuration", g.sbdPath, "0644", g.sbd)
		}
		switch {
		case g.hasIdleSBD && g.sbdBoot == op.KindEnableUnit:
			add("enable sbd", op.EnableUnit("sbd"), op.DisableUnit("sbd"))
		case !g.hasIdleSBD && g.sbdBoot == op.KindEnableUnit:
			add("enable sbd", op.EnableUnit("sbd"), op.ResetBoot("sbd"))
		case !g.hasIdleSBD && g.sbdBoot == op.KindDisableUnit:
			add("disable sbd", op.DisableUnit("sbd"), op.ResetBoot("sbd"))
		}
	}
	if len(do.Nodes) == 0 {
		return nil
	}
	undo.Nodes = do.Nodes
	what := "set up " + problem.AndList(do.Nodes) + " to match the existing members: " + problem.AndList(whats)
	return []node.Step{{ID: id, What: what, Class: node.ClassPrepare, Do: do, Undo: []node.Act{undo}}}
}

// LockOutOps sets Pacemaker's key aside. It also disables sbd, as pcs does: sbd would start with
// the next corosync there, and could reset the machine.
func LockOutOps(v *view.View) (off, undo []op.Op) {
	facts := v.ReachedFacts()
	if slices.ContainsFunc(facts, func(f *node.Facts) bool { return f.Units["pacemaker"].Loaded }) {
		off, undo = append(off, op.MoveAside(pacemakerKeyPath)), append(undo, op.RestoreFile(pacemakerKeyPath))
	}
	if slices.ContainsFunc(facts, func(f *node.Facts) bool { return f.Units["sbd"].Enabled }) {
		off, undo = append(off, op.DisableUnit("sbd")), append(undo, op.ResetBoot("sbd"))
	}
	return off, undo
}
