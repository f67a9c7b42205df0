//go:build linux && node

package corosync

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// shownCommand is a command that a page has in its text.
var shownCommand = regexp.MustCompile("`((?:clusterctl|ssh-keygen) [^`]+)`")

// codeBlock is a fenced block of a page, which is not part of its text.
var codeBlock = regexp.MustCompile("(?ms)^ *```.*?^ *```$")

// notTried are commands of the tasks page that this test leaves out, each with the reason.
var notTried = map[string]string{
	"clusterctl start n1 n2": "TestNodeSplitBrain tries it",
}

// Every command of the tasks page works on nodes that are in the state that the page describes. Everyday commands lead to those states.
// Their networks are replaced by those of the lab, and all questions are answered with yes.
//
//suite:containers 150s
func TestNodeTasksPage(t *testing.T) {
	t.Parallel()
	page := codeBlock.ReplaceAllString(site.ReadFile(t, site.Root+"docs/recovery.md"), "")
	var shown []string
	for _, m := range shownCommand.FindAllStringSubmatch(page, -1) {
		shown = append(shown, strings.Join(strings.Fields(m[1]), " "))
	}
	s := site.New(t, lab.Options{Nodes: 5, Links: 3})
	dir := t.TempDir() // has the files that are named without a directory
	known := filepath.Join(s.AdminHome, ".ssh", "known_hosts")
	here := strings.NewReplacer("10.0.0.0/24", s.Net(0).String(), "10.0.1.0/24", s.Net(1).String(), "10.0.7.0/24", s.Net(2).String())

	tried := map[string]bool{}
	run := func(s *site.Site, command string, flags ...string) {
		t.Helper()
		tried[command] = true
		words := strings.Fields(here.Replace(command))
		cmd := s.CtlCommand(t.Context(), slices.Concat([]string{"--yes", "--accept-new-host-keys", "--connect-timeout", "2s"}, words[1:], flags)...)
		if words[0] != "clusterctl" {
			cmd = s.Command(t.Context(), words[0], append(words[1:], "-f", known)...)
		}
		cmd.Dir, cmd.Env = dir, append(cmd.Env, "VISUAL=sed -i s/5000/1000/")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
	}
	try := func(commands ...string) {
		t.Helper()
		for _, command := range commands {
			run(s, command)
		}
	}
	// plan is for commands that take long, and that other node tests carry out.
	plan := func(commands ...string) {
		t.Helper()
		for _, command := range commands {
			run(s, command, "--dry-run")
		}
	}
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	n3, n4, n5 := s.Node("n3"), s.Node("n4"), s.Node("n5")

	try("clusterctl help tasks")
	run(s, "clusterctl check n1 n2 n3 --link 10.0.0.0/24", "--quick")
	plan("clusterctl create prod n1 n2 n3 --link 10.0.0.0/24 --prepare")
	try("clusterctl create prod n1 n2 n3 --link 10.0.0.0/24", "clusterctl status", "clusterctl nodes", "clusterctl doctor", "clusterctl doctor --fix")
	run(s.Elsewhere(), "clusterctl -H n1 status")
	try("clusterctl link add 1 10.0.1.0/24", "clusterctl conf set totem.token 5000", "clusterctl conf history")
	var history struct{ Versions []confVersion }
	if err := json.Unmarshal([]byte(s.Must(cli.ExitOK, "conf", "history", "-o", "json").Out), &history); err != nil || len(history.Versions) < 2 {
		t.Fatalf("%v: %+v", err, history)
	}
	here = strings.NewReplacer("10.0.7.0/24", s.Net(2).String(), "restore 7", fmt.Sprint("restore ", history.Versions[1].Version))
	plan("clusterctl link set 0 --network 10.0.7.0/24", "clusterctl conf edit", "clusterctl conf restore 7", "clusterctl key rotate", "clusterctl restart --all", "clusterctl separate n3")
	must(os.WriteFile(filepath.Join(dir, "corosync.conf"), []byte(conf(s, "n1")), 0o600))
	try("clusterctl conf check --file corosync.conf", "clusterctl key generate --file ./authkey")

	// n3 is offline during a change.
	try("clusterctl stop n3", "clusterctl disable n3")
	must(n3.CutAll(t.Context()))
	s.Must(cli.ExitOK, "--connect-timeout", "2s", "conf", "set", "totem.token", "1000")
	plan("clusterctl delnode --offline n3")
	must(n3.HealAll(t.Context()))
	try("clusterctl conf sync", "clusterctl start n3", "clusterctl enable n3", "clusterctl enable n1 n2", "clusterctl status")

	// After a power cut, a node has another file than the others.
	try("clusterctl stop --all")
	s.On("n2", "sed -i '/^totem {/a max_messages: 16' /etc/corosync/corosync.conf")
	try("clusterctl conf sync --from n1", "clusterctl start --all", "clusterctl status")

	// Machines join and leave, and clusterctl is killed.
	try("clusterctl add n4", "clusterctl delnode n4")
	must(n4.CopyIn(site.Tool, "/usr/local/bin/clusterctl"), n4.CopyIn(filepath.Join(s.AdminHome, ".ssh", "id_ed25519"), "/root/.ssh/id_ed25519"), n4.CopyIn(known, "/root/.ssh/known_hosts"))
	s.On("n4", "clusterctl join n1")
	tried["clusterctl join n1"] = true
	s.KillMidway("n5", "add", "n5")
	try("clusterctl op list", "clusterctl op show", "clusterctl op undo")
	s.KillMidway("n5", "add", "n5")
	try("clusterctl op resume", "clusterctl status")

	// n3 has failed, and a new machine has its name.
	s.Reinstall("n3", "rm /etc/ssh/ssh_host_*; ssh-keygen -A; systemctl restart ssh")
	try("ssh-keygen -R n3")
	plan("clusterctl add n3")
	try("clusterctl add n3 --prepare", "clusterctl status")

	// Most of the nodes are destroyed.
	must(n3.Kill(t.Context()), n4.Kill(t.Context()), n5.Kill(t.Context()))
	s.Await("n1 has no quorum", func() bool { return !s.Status("-H", "n1").Quorum.Quorate })
	try("clusterctl expected 2", "clusterctl delnode --offline n3 n4 n5", "clusterctl status")

	for _, command := range shown {
		if _, isLeftOut := notTried[command]; !isLeftOut && !tried[command] {
			t.Errorf("nothing tries %s", command)
		}
	}
}
