//go:build linux && node

package site

import (
	"strings"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
	"clusterctl/test/manual"
)

// MaintenancePage is the page of the manual with the recipes for maintenance.
const MaintenancePage = "docs/maintenance.md"

// FollowRecipe runs the code block below a heading of the manual, and obeys its comments. A line that is only a comment calls outage.
func (s *Site) FollowRecipe(page, heading string, outage func()) {
	s.T.Helper()
	for _, line := range manual.Recipe(s.T, page, heading) {
		command, comment, _ := strings.Cut(line, "#")
		switch {
		case command == "":
			outage()
		case strings.Contains(comment, "on every node"):
			s.OnEach(command)
		case strings.Contains(comment, "repeat until"):
			s.Await(line, func() bool { return s.RecipeStepWorks(command) })
		case !s.RecipeStepWorks(command):
			s.T.Fatalf("%s: this has failed: %s", page, line)
		}
	}
}

// RecipeStepWorks runs clusterctl on the admin's machine, and any other command on n1.
func (s *Site) RecipeStepWorks(command string) bool {
	s.T.Helper()
	if args, ok := strings.CutPrefix(command, "clusterctl "); ok {
		r := s.Ctl(append(strings.Fields(strings.ReplaceAll(args, "'", "")), "--yes", "--connect-timeout", "60s")...)
		s.T.Logf("$ %s\n%v", command, r)
		return r.Code == cli.ExitOK
	}
	out, err := s.Node("n1").Run(s.T.Context(), command)
	s.T.Logf("$ %s (%v)\n%s", command, err, out)
	return err == nil
}

// WithSwitchDown cuts a link on all nodes until meanwhile has returned.
func (s *Site) WithSwitchDown(link int, meanwhile func()) {
	s.T.Helper()
	s.Each(func(n *lab.Node) error { return n.Cut(s.T.Context(), link) })
	meanwhile()
	s.Each(func(n *lab.Node) error { return n.HealAll(s.T.Context()) })
}

// AwaitAllAlone waits until each node has lost all others.
func (s *Site) AwaitAllAlone() {
	s.T.Helper()
	for _, name := range s.Names() {
		s.SeesMembers(name, 1)
	}
}
