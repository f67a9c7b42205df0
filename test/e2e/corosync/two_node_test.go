//go:build linux && node

package corosync

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/cluster/diagnose/doctor"
	"clusterctl/cluster/node"
	"clusterctl/cluster/problem"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
	"clusterctl/test/termtest"
)

// A container has no watchdog. So a unit that does nothing stands for an sbd that is enabled.
const enableSBD = `printf '[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=emergency.target\n' >/etc/systemd/system/sbd.service
systemctl enable sbd 2>&1
echo '#SBD_DEVICE=""' >/etc/default/sbd`

// Three nodes with sbd and no disk become two. Each refusal on the way is followed by its remedy.
//
//suite:containers 90s
func TestNodeTwoNodesBesideDisklessSBD(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1, Arbiter: true})
	says := func(code int, words string, args ...string) {
		t.Helper()
		if r := s.Must(code, args...); !strings.Contains(r.Out+r.Err, words) {
			t.Fatalf("want %q: %v", words, r)
		}
	}
	doctorObjects := func() bool {
		return slices.ContainsFunc(s.Causes(), func(c doctor.Cause) bool { return c.Code == problem.CodeTwoNode })
	}
	hasTieBreaker := func() bool { return slices.Contains(s.MembersOf("n1").Flags, "AutoTieBreaker") }
	s.Must(cli.ExitOK, s.Create()...)
	s.OnEach(enableSBD + "; echo SBD_DEVICE=/dev/sdb >>/etc/default/sbd")
	says(cli.ExitOK, "whenever either node is offline", "delnode", "n3", "--dry-run")
	s.OnEach(enableSBD)
	says(cli.ExitFailed, "qdevice add HOST --force", "delnode", "n3")
	s.Must(cli.ExitOK, "qdevice", "add", "q1", "--force")
	s.Must(cli.ExitOK, "delnode", "n3")

	s.Must(cli.ExitOK, "stop", "n2")
	says(cli.ExitFailed, "would then reset it immediately", "qdevice", "remove")
	s.On("n1", "systemctl stop corosync")
	s.Must(cli.ExitOK, "start", "n1")
	u := termtest.User{Answers: [][2]string{{"[y/N] ", "n"}}}
	screen, _ := u.Run(t, s.CtlCommand(t.Context(), "qdevice", "remove", "--host-gone"))
	if len(u.Asked) != 1 || !strings.Contains(conf(s, "n1"), "device") {
		t.Fatalf("--host-gone did not wait for a yes:\n%s", screen)
	}
	removal := s.Must(cli.ExitOK, "qdevice", "remove", "--host-gone", "--accept", "second-quorum:n2")
	if !strings.Contains(removal.Err, "conf unset quorum.two_node") || strings.Contains(removal.Err, "delnode --offline") {
		t.Errorf("want advice for the return of n2, which is only stopped: %v", removal)
	}
	s.Must(cli.ExitOK, "start", "n2")
	s.SameQuorum("n1", "n2")
	if !doctorObjects() {
		t.Error("doctor accepts two_node")
	}

	for _, n := range []string{"n1", "n2"} {
		s.On(n, "sed -i 's/two_node: 1/auto_tie_breaker: 1/' "+node.ConfPath)
	}
	s.On("n1", "corosync-cfgtool -R")
	s.Await("two_node is off", func() bool { return !slices.Contains(s.MembersOf("n1").Flags, "2Node") })
	if hasTieBreaker() || !doctorObjects() {
		t.Errorf("after a reload: flags %v, doctor %v", s.MembersOf("n1").Flags, s.Causes())
	}
	for _, n := range []string{"n1", "n2"} {
		s.On(n, "sed -i 's/auto_tie_breaker: 1/two_node: 1/' "+node.ConfPath)
	}
	s.On("n1", "corosync-cfgtool -R")
	s.Await("two_node is on", func() bool { return slices.Contains(s.MembersOf("n1").Flags, "2Node") })
	says(cli.ExitBad, "quorum.auto_tie_breaker", "doctor")
	s.Must(cli.ExitOK, "conf", "set", "quorum.two_node", "0", "quorum.auto_tie_breaker", "1", "--restart", "--yes",
		"--accept", "fence") // the restart may start sbd
	if !hasTieBreaker() || doctorObjects() {
		t.Errorf("after a start: flags %v, doctor %v", s.MembersOf("n1").Flags, s.Causes())
	}
	says(cli.ExitFailed, "would lose quorum", "stop", "n1")
	s.Must(cli.ExitOK, "stop", "n2")
	s.SameQuorum("n1")
}
