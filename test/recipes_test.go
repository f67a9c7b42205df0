//go:build linux && node

package test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
	"clusterctl/test/manual"
)

const maintenancePage = "docs/maintenance.md"

// followRecipe runs the code block below a heading of the manual, and obeys its comments. A line that is only a comment calls outage.
func (s *site) followRecipe(page, heading string, outage func()) {
	s.t.Helper()
	for _, line := range manual.Recipe(s.t, page, heading) {
		command, comment, _ := strings.Cut(line, "#")
		switch {
		case command == "":
			outage()
		case strings.Contains(comment, "on every node"):
			s.onEach(command)
		case strings.Contains(comment, "repeat until"):
			s.await(line, func() bool { return s.recipeStepWorks(command) })
		case !s.recipeStepWorks(command):
			s.t.Fatalf("%s: this has failed: %s", page, line)
		}
	}
}

// recipeStepWorks runs clusterctl on the admin's machine, and any other command on n1.
func (s *site) recipeStepWorks(command string) bool {
	s.t.Helper()
	if args, ok := strings.CutPrefix(command, "clusterctl "); ok {
		r := s.ctl(append(strings.Fields(strings.ReplaceAll(args, "'", "")), "--yes", "--connect-timeout", "60s")...)
		s.t.Logf("$ %s\n%v", command, r)
		return r.code == cli.ExitOK
	}
	out, err := s.Node("n1").Run(s.t.Context(), command)
	s.t.Logf("$ %s (%v)\n%s", command, err, out)
	return err == nil
}

// withSwitchDown cuts a link on all nodes until meanwhile has returned.
func (s *site) withSwitchDown(link int, meanwhile func()) {
	s.t.Helper()
	s.each(func(n *lab.Node) error { return n.Cut(s.t.Context(), link) })
	meanwhile()
	s.each(func(n *lab.Node) error { return n.HealAll(s.t.Context()) })
}

// awaitAllAlone waits until each node has lost all others.
func (s *site) awaitAllAlone() {
	s.t.Helper()
	for _, name := range s.names() {
		s.seesMembers(name, 1)
	}
}

// The README's commands print what it shows, and each of its tasks gets a plan. The recipes for plain corosync use the same cluster.
//
//suite:containers 90s ci
func TestNodeReadmeAndRecipes(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 4, Links: 2, Bare: true, Arbiter: true})
	created := s.typed(cli.ExitOK, "-l root create prod n1 n2 n3 --link 10.99.10.0/24 --prepare")
	manual.Check(t, "README.md", "clusterctl -l root create prod n1 n2 n3 --link 10.99.10.0/24 --prepare", created)
	s.typed(cli.ExitOK, "-l root add n4 --prepare")

	tasks := regexp.MustCompile("(?m)\\| `([^`]+)` \\|$").FindAllStringSubmatch(manual.Section(t, "README.md", "Common tasks"), -1)
	if len(tasks) == 0 {
		t.Error("the README has no tasks")
	}
	for _, task := range tasks {
		s.typed(cli.ExitOK, "-H root@n1 "+task[1]+" --dry-run")
	}

	s.followRecipe("docs/links.md", "Change corosync's port", nil)
	s.onEach("ss -Hlun sport = :5505 | grep -q .")

	s.typed(cli.ExitBad, "whatif split n3,n4")
	s.followRecipe("docs/two-nodes.md", "Two rooms or two sites", nil)
	s.typed(cli.ExitBad, "whatif node n1 n2")

	s.typed(cli.ExitBad, "whatif link 0")
	s.must(cli.ExitOK, "link", "add", "1", s.Net(1).String())
	const departures = "journalctl -u corosync | grep -c 'Members left'; true"
	before := s.readEach(departures)
	s.followRecipe(maintenancePage, "With a second link", func() { s.withSwitchDown(0, func() { s.until("link") }) })
	if diff := cmp.Diff(before, s.readEach(departures)); diff != "" {
		t.Errorf("members have left (-before +after):\n%s", diff)
	}
}

// The ports of the switch come back one by one, so two nodes have quorum while the third, which runs the resources, is still lost.
//
//suite:containers 70s
func TestNodeSwitchDownWithPacemaker(t *testing.T) {
	t.Parallel()
	s := fencedSite(t, lab.Options{Nodes: 3, Links: 1})
	before := s.resourceLog()
	s.followRecipe(maintenancePage, "With Pacemaker", func() {
		s.withSwitchDown(0, func() {
			s.awaitAllAlone()
			s.try(s.Node("n1").HealAll(t.Context()), s.Node("n2").HealAll(t.Context()))
			s.await("Pacemaker has quorum without n3, and is idle", func() bool {
				return s.recipeStepWorks(`crm_mon -1 | grep 'partition with quorum' && crmadmin -t 2s -S "$(crmadmin -t 2s -qD)" | grep S_IDLE`)
			})
		})
	})
	s.on("n1", "crm_resource --wait")
	s.checkUnharmed()
	if diff := cmp.Diff(before, s.resourceLog()); diff != "" {
		t.Errorf("resources were stopped or started (-before +after):\n%s", diff)
	}
	s.goodStatus()
}

// The recipes for a shorter token timeout, for the path to an arbiter, and for removing a node that is stopped.
//
//suite:containers 60s
func TestNodeRecipesForATunedCluster(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 2, Arbiter: true})
	s.typed(cli.ExitOK, "create prod n1 n2 n3 --link 10.99.10.0/24")

	s.followRecipe("docs/configuration.md", "Lower the token timeout", nil)
	s.onEach("corosync-cmapctl -g runtime.config.totem.token | grep -q '= 2650$'")

	s.on("n3", "systemctl stop corosync")
	s.seesMembers("n1", 2)
	s.typed(cli.ExitOK, "delnode n3")
	s.on("n3", "test ! -e /etc/corosync/corosync.conf && ! systemctl is-enabled corosync")

	s.typed(cli.ExitOK, "qdevice add q1")
	s.typed(cli.ExitBad, "whatif link 0")
	s.followRecipe("docs/two-nodes.md", "A redundant path to the arbiter", nil)
}
