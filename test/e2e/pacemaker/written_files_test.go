//go:build linux && node

package pacemaker

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
	"clusterctl/test/manual"
)

// writtenByServices is what systemd, corosync, Pacemaker and its resources write of their own accord.
var writtenByServices = manual.FileList{
	"/var/log/", "/run/log/", "/run/systemd/generator*/", "/run/systemd/journal/", "/run/systemd/units/", "/run/systemd/systemd-units-load",
	"/run/corosync.pid", "/run/corosync-qdevice/", "/var/lib/pacemaker/pengine/", "/run/note-*",
}

// findFiles runs find on a machine, once clusterctl's shell there has ended and removed its working files.
func findFiles(s *site.Site, n *lab.Node, expression string) string {
	s.T.Helper()
	var out string
	s.Await("the working files are gone from "+n.Name(), func() bool {
		var err error
		out, err = n.Run(s.T.Context(), "! ls -d /run/clusterctl.* 2>/dev/null && find / /run /tmp -xdev "+expression)
		return err == nil // find also fails if a file vanishes while it runs
	})
	return out
}

// nodeFile is a path on a machine.
type nodeFile struct{ node, path string }

// changeTimes returns when each file and symbolic link on the nodes and the arbiter was last changed.
func changeTimes(s *site.Site) map[nodeFile]string {
	s.T.Helper()
	times := map[nodeFile]string{}
	for _, n := range append(s.Nodes(), s.Arbiter()) {
		for line := range strings.Lines(findFiles(s, n, `-type f,l -printf '%C@ %p\n'`)) {
			time, path, _ := strings.Cut(strings.TrimSpace(line), " ")
			times[nodeFile{n.Name(), path}] = time
		}
	}
	return times
}

// changedPaths returns what was created, changed or removed on any machine.
func changedPaths(before, after map[nodeFile]string) []string {
	var paths []string
	for _, files := range []map[nodeFile]string{before, after} {
		for file := range files {
			if before[file] != after[file] {
				paths = append(paths, file.path)
			}
		}
	}
	return lists.SortedSet(paths)
}

// changesOnlyListedFiles runs command lines, and compares what each has changed with the manual's list.
func changesOnlyListedFiles(s *site.Site, lines ...string) {
	s.T.Helper()
	listed, before := manual.WrittenFiles(s.T), changeTimes(s)
	for _, line := range lines {
		s.Must(cli.ExitOK, strings.Fields(line)...)
		after := changeTimes(s)
		changed := changedPaths(before, after)
		if !slices.ContainsFunc(changed, listed.Has) {
			s.T.Errorf("%s changed none of the listed files", line)
		}
		for _, path := range changed {
			if !listed.Has(path) && !writtenByServices.Has(path) {
				s.T.Errorf("%s changed %s, which %s does not list", line, path, manual.FilesPage)
			}
		}
		before = after
	}
}

// traces returns the .bak copies, and the paths that are named after clusterctl, on each node.
func traces(s *site.Site) map[string][]string {
	s.T.Helper()
	all := map[string][]string{}
	for _, n := range s.Nodes() {
		found := findFiles(s, n, `\( -name '*clusterctl*' -o -name '*.bak' \) -print -prune`)
		all[n.Name()] = lists.SortedSet(strings.Fields(found))
	}
	return all
}

// The manual lists every file that changes during a cluster's life, and its commands remove clusterctl's traces.
//
//suite:containers 100s ci
func TestNodeWrittenFiles(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1, Arbiter: true, Packages: []string{"pacemaker", "pacemaker-cli-utils"}})
	s.OnEach("systemctl kill -s KILL pacemaker; systemctl stop pacemaker corosync; rm -f /var/lib/pacemaker/cib/*")
	untouched := traces(s)

	changesOnlyListedFiles(s, strings.Join(s.Create(), " ")+" --no-start")
	s.StartWithNotes()
	changesOnlyListedFiles(s, "park n2 --yes", "start n2 --wait", "delnode n2 --yes", "add n2 --wait",
		"qdevice add q1 --algorithm lms", "invite", "invite --revoke")

	if cmp.Equal(untouched, traces(s)) {
		t.Fatal("there are no traces to remove")
	}
	resources := s.ResourceLog()
	recipe := manual.Recipe(t, manual.FilesPage, "Remove clusterctl's traces")
	s.OnEach("bash -e <<'END'\n" + strings.Join(recipe, "\n") + "\nEND")
	if diff := cmp.Diff(untouched, traces(s)); diff != "" {
		t.Errorf("traces are left (-before +after):\n%s", diff)
	}
	s.GoodStatus()
	s.CheckUnharmed()
	if diff := cmp.Diff(resources, s.ResourceLog()); diff != "" {
		t.Errorf("resources were stopped or moved (-before +after):\n%s", diff)
	}

	changesOnlyListedFiles(s, "destroy prod --yes")
}
