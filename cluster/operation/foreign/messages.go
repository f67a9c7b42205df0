package foreign

import (
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/howto"
	"clusterctl/internal/secret"
)

// Refusals returns a problem for each conflict, with a remedy that preserves the change. giveUp says how
// to leave the operation half done.
func (r Rest) Refusals(operation string, conflicts []Conflict, giveUp howto.Remedy) (ps problem.Problems) {
	for _, c := range conflicts {
		ps.Add(problem.CodeChanged, c.Node, r.howToResolve(operation, c),
			"%s was modified outside this operation, and the change cannot be merged: %s%s", c.Path, c.Reason, c.diff())
	}
	ps.AddNote(problem.Harmless("it only adds a way out to a refusal"), problem.CodeUnfinished, "", giveUp,
		"you can also keep all files as they are and leave the operation incomplete")
	return ps
}

// howToResolve returns the remedy for one conflict.
func (r Rest) howToResolve(operation string, c Conflict) howto.Remedy {
	if c.Reason == lowerVersion {
		return howto.Join(
			howto.Step("Roll back the operation, which keeps the modified file", howto.Tool("op", "undo", operation)),
			howto.Step("Then run the original command again"))
	}

	force := howto.Tool("op", "resume", "--force", operation)
	if r.Undoes {
		force = howto.Tool("op", "undo", "--force", operation)
	}
	if c.Now.Hash == node.Absent {
		return howto.If("To continue and overwrite the change, run", force)
	}
	backup := op.OverwrittenPath(operation, c.Path)
	return howto.Join(howto.If("To overwrite the change and save the modified file as "+backup+", run", force), c.howToRepeat())
}

// diff returns the lines that follow a message. Files that may have secrets are not shown.
func (c Change) diff() string {
	if c.Now.Hash == node.Absent {
		return "\nthe file was removed"
	}

	mayHaveSecrets := strings.HasPrefix(c.Path, "/etc/pve/priv/") || c.Path == "/etc/pve/user.cfg"
	if mayHaveSecrets || !isText(c.Now) {
		return ""
	}
	var shown strings.Builder
	for line := range strings.Lines(corosyncconf.UnifiedDiff("expected", "current", c.Base.Text, c.Now.Text)) {
		shown.WriteString("\n" + secret.InLog(strings.TrimSuffix(line, "\n")))
	}
	return shown.String()
}

// howToRepeat says how to make a change again after it was overwritten.
func (c Change) howToRepeat() howto.Remedy {
	const reapply = "Then reapply the change"
	if c.Path != node.ConfPath && c.Path != node.PVEConfPath {
		return howto.If(reapply)
	}
	settings, _ := settingsBetween(c.Base.Text, c.Now.Text)
	needsEditor := func(s corosyncconf.Change) bool {
		return s.Old+s.New == "" || s.Effect > corosyncconf.Reload || !strings.Contains(c.diff(), s.New)
	}
	if len(settings) == 0 || len(settings) > 3 || slices.ContainsFunc(settings, needsEditor) {
		return howto.If(reapply, howto.Tool("conf", "edit"))
	}
	var commands []howto.Command
	for _, s := range settings {
		if s.Kind == corosyncconf.Removed {
			commands = append(commands, howto.Tool("conf", "unset", s.Path))
		} else {
			commands = append(commands, howto.Tool("conf", "set", s.Path, s.New))
		}
	}
	return howto.If(reapply, commands...)
}

// Notes says what becomes of each changed file, once for all nodes.
func (r Result) Notes(operation string) (ps problem.Problems) {
	var texts []string
	nodes := map[string][]string{}
	add := func(c Change, text string) {
		if nodes[text] == nil {
			texts = append(texts, text)
		}
		nodes[text] = append(nodes[text], c.Node)
	}
	for _, c := range r.Preserved {
		if !c.isOnlyVersion() {
			add(c, c.Path+" was modified outside this operation; the change will be preserved")
		}
	}
	for _, c := range r.Conflicts {
		if c.Now.Hash == node.Absent {
			add(c.Change, c.Path+" was deleted outside this operation and will be recreated")
		} else {
			add(c.Change, c.Path+" was modified outside this operation and will be overwritten; a copy is saved as "+
				op.OverwrittenPath(operation, c.Path))
		}
	}
	for _, text := range texts {
		ps.AddNote(problem.Harmless("the other change is kept, or the admin has passed --force and gets a copy"),
			problem.CodeChanged, problem.NamesOrCount(nodes[text]), howto.None, "%s", text)
	}
	return ps
}
