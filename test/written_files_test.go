//go:build linux && node

package test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/internal/lists"
	"clusterctl/test/lab"
	"clusterctl/test/manual"
)

// writtenByServices is what systemd, corosync, Pacemaker and its resources write of their own accord.
var writtenByServices = manual.FileList{
	"/var/log/", "/run/log/", "/run/systemd/generator*/", "/run/systemd/journal/", "/run/systemd/units/", "/run/systemd/systemd-units-load",
	"/run/corosync.pid", "/run/corosync-qdevice/", "/var/lib/pacemaker/pengine/", "/run/note-*",
}

// findFiles runs find on a machine, once clusterctl's shell there has ended and removed its working files.
func (s *site) findFiles(n *lab.Node, expression string) string {
	s.t.Helper()
	var out string
	s.await("the working files are gone from "+n.Name(), func() bool {
		var err error
		out, err = n.Run(s.t.Context(), "! ls -d /run/clusterctl.* 2>/dev/null && find / /run /tmp -xdev "+expression)
		return err == nil // find also fails if a file vanishes while it runs
	})
	return out
}

// nodeFile is a path on a machine.
type nodeFile struct{ node, path string }

// changeTimes returns when each file and symbolic link on the nodes and the arbiter was last changed.
func (s *site) changeTimes() map[nodeFile]string {
	s.t.Helper()
	times := map[nodeFile]string{}
	for _, n := range append(s.Nodes(), s.Arbiter()) {
		for line := range strings.Lines(s.findFiles(n, `-type f,l -printf '%C@ %p\n'`)) {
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
func (s *site) changesOnlyListedFiles(lines ...string) {
	s.t.Helper()
	listed, before := manual.WrittenFiles(s.t), s.changeTimes()
	for _, line := range lines {
		s.must(cli.ExitOK, strings.Fields(line)...)
		after := s.changeTimes()
		changed := changedPaths(before, after)
		if !slices.ContainsFunc(changed, listed.Has) {
			s.t.Errorf("%s changed none of the listed files", line)
		}
		for _, path := range changed {
			if !listed.Has(path) && !writtenByServices.Has(path) {
				s.t.Errorf("%s changed %s, which %s does not list", line, path, manual.FilesPage)
			}
		}
		before = after
	}
}

// traces returns the .bak copies, and the paths that are named after clusterctl, on each node.
func (s *site) traces() map[string][]string {
	s.t.Helper()
	all := map[string][]string{}
	for _, n := range s.Nodes() {
		found := s.findFiles(n, `\( -name '*clusterctl*' -o -name '*.bak' \) -print -prune`)
		all[n.Name()] = lists.SortedSet(strings.Fields(found))
	}
	return all
}

// The manual lists every file that changes during a cluster's life, and its commands remove clusterctl's traces.
//
//suite:containers 100s ci
func TestNodeWrittenFiles(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 1, Arbiter: true, Packages: []string{"pacemaker", "pacemaker-cli-utils"}})
	s.onEach("systemctl kill -s KILL pacemaker; systemctl stop pacemaker corosync; rm -f /var/lib/pacemaker/cib/*")
	untouched := s.traces()

	s.changesOnlyListedFiles(strings.Join(s.create(), " ") + " --no-start")
	s.startWithNotes()
	s.changesOnlyListedFiles("park n2 --yes", "start n2 --wait", "delnode n2 --yes", "add n2 --wait",
		"qdevice add q1 --algorithm lms", "invite", "invite --revoke")

	if cmp.Equal(untouched, s.traces()) {
		t.Fatal("there are no traces to remove")
	}
	resources := s.resourceLog()
	recipe := manual.Recipe(t, manual.FilesPage, "Remove clusterctl's traces")
	s.onEach("bash -e <<'END'\n" + strings.Join(recipe, "\n") + "\nEND")
	if diff := cmp.Diff(untouched, s.traces()); diff != "" {
		t.Errorf("traces are left (-before +after):\n%s", diff)
	}
	s.goodStatus()
	s.checkUnharmed()
	if diff := cmp.Diff(resources, s.resourceLog()); diff != "" {
		t.Errorf("resources were stopped or moved (-before +after):\n%s", diff)
	}

	s.changesOnlyListedFiles("destroy prod --yes")
}
