package foreign

import (
	"slices"
	"strings"

	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/op"
	"clusterctl/internal/secret"
)

// Refusals returns a problem for each conflict, with a remedy that preserves the change. giveUp says how
// to leave the operation half done.
func (r Rest) Refusals(operation string, conflicts []Conflict, giveUp string) (ps problem.Problems) {
	for _, c := range conflicts {
		remedy := problem.ToolCommand("op", "undo", "--force", operation)
		if !r.Undoes {
			remedy = problem.ToolCommand("op", "resume", "--force", operation)
		}
		remedy += " overwrites the change"
		if c.Now.Hash != node.Absent {
			remedy += ", and keeps the file as " + op.OverwrittenPath(operation, c.Path) + "; " + c.howToRepeat()
		}
		if c.Reason == lowerVersion {
			remedy = problem.ToolCommand("op", "undo", operation) + " keeps the file; then run the command again"
		}
		ps.Add(problem.CodeChanged, c.Node, remedy, "someone else has changed %s, and that cannot be kept: %s%s",
			c.Path, c.Reason, c.diff())
	}
	ps.Warn(problem.CodeUnfinished, "", giveUp, "you can also keep all files as they are, and leave the operation half done")
	return ps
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
	for line := range strings.Lines(corosyncconf.UnifiedDiff("as the operation left it", "now", c.Base.Text, c.Now.Text)) {
		shown.WriteString("\n" + secret.InLog(strings.TrimSuffix(line, "\n")))
	}
	return shown.String()
}

// howToRepeat says how to make a change again after it was overwritten.
func (c Change) howToRepeat() string {
	if c.Path != node.ConfPath && c.Path != node.PVEConfPath {
		return "make the change again afterwards"
	}
	settings, _ := settingsBetween(c.Base.Text, c.Now.Text)
	needsEditor := func(s corosyncconf.Change) bool {
		return s.Old+s.New == "" || s.Effect > corosyncconf.Reload || !strings.Contains(c.diff(), s.New)
	}
	if len(settings) == 0 || len(settings) > 3 || slices.ContainsFunc(settings, needsEditor) {
		return "make the change again afterwards: " + problem.ToolCommand("conf", "edit")
	}
	var commands []string
	for _, s := range settings {
		if s.Kind == corosyncconf.Removed {
			commands = append(commands, problem.ToolCommand("conf", "unset", s.Path))
		} else {
			commands = append(commands, problem.ToolCommand("conf", "set", s.Path, s.New))
		}
	}
	return "make the change again afterwards: " + problem.AndList(commands)
}

// Notes says what becomes of each changed file, once for all nodes.
func (r Result) Notes(operation string) (ps problem.Problems) {
	var texts []string
	nodes := map[string][]string{}
	add := func(c Change, fate string) {
		text := "someone else has changed " + c.Path + "; " + fate
		if nodes[text] == nil {
			texts = append(texts, text)
		}
		nodes[text] = append(nodes[text], c.Node)
	}
	for _, c := range r.Preserved {
		if !c.isOnlyVersion() {
			add(c, "that change is kept")
		}
	}
	for _, c := range r.Conflicts {
		if c.Now.Hash == node.Absent {
			add(c.Change, "it was removed, and is written again")
		} else {
			add(c.Change, "it is overwritten, and kept as "+op.OverwrittenPath(operation, c.Path))
		}
	}
	for _, text := range texts {
		ps.Warn(problem.CodeChanged, problem.NamesOrCount(nodes[text]), "", "%s", text)
	}
	return ps
}
