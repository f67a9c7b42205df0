//go:build linux && node

package corosync

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// invitationTraces prints all that an invitation leaves on a member.
const invitationTraces = `cat /root/.ssh/authorized_keys; ls -a /root/.ssh
find /var/lib/clusterctl /etc/systemd /var/lib/systemd -name '*invit*'; systemctl list-units --all --no-legend '*invit*'`

// The line of an invitation joins one machine while its time lasts. A copy of it gives no other access to the members,
// and afterwards nothing of it is there.
//
//suite:containers 110s
//suite:runs invite
func TestNodeInvitation(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1})
	s.Must(cli.ExitOK, s.CreateOf("n1", "n2")...)
	before := s.ReadEach(invitationTraces)
	awaitEnd := func(node string) {
		t.Helper()
		s.Await("nothing of the invitation is left on "+node, func() bool {
			now, err := s.Node(node).Run(t.Context(), invitationTraces)
			return err == nil && now == before[node]
		})
	}
	isRefused := func(line string) {
		t.Helper()
		out, err := s.Node("n3").Run(t.Context(), line)
		if err == nil || !strings.Contains(err.Error(), "cannot log in to any cluster member") {
			t.Errorf("want it refused, got %v: %s", err, out)
		}
	}

	invite := func(args ...string) (line string) {
		t.Helper()
		cmd := s.CtlCommand(t.Context(), append([]string{"-H", "n1", "invite"}, args...)...)
		var errs bytes.Buffer
		cmd.Stderr = &errs
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("invite %v: %v\n%s", args, err, errs.String())
		}
		return string(out)
	}

	line := invite("n3")
	if r := s.Must(cli.ExitOK, "-H", "n2", "invite", "--list"); !strings.Contains(r.Out, "n3") {
		t.Errorf("the invitation is not listed: %v", r)
	}
	s.Must(cli.ExitOK, "invite", "--revoke")
	awaitEnd("n1")
	awaitEnd("n2")
	isRefused(line)

	invite("n3")
	invite()
	for _, node := range []string{"n1", "n2"} { // both end at once, as after a boot: the login of the lab remains
		s.On(node, "for end in /var/lib/clusterctl/invite/*/end; do sh $end & done; wait")
		awaitEnd(node)
	}

	line = invite("--for", "1m")
	s.Try(s.Node("n2").Kill(t.Context())) // its timer passes meanwhile
	awaitEnd("n1")
	isRefused(line)
	s.Try(s.Node("n2").Boot(t.Context()))
	awaitEnd("n2")
	s.Await("n1 and n2 are together", func() bool { return s.Ctl("status").Code == cli.ExitOK })

	line = invite()
	useCopy(s, line)
	if out, err := s.Node("n3").Run(t.Context(), line); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	s.Healthy()
	isRefused(line)
	if diff := cmp.Diff(before, s.ReadEach(invitationTraces)); diff != "" {
		t.Errorf("something of the invitation remains (-before +after):\n%s", diff)
	}
}

// useCopy tries to get more out of the key in a line than what it is for.
func useCopy(s *site.Site, line string) {
	s.T.Helper()
	key := regexp.MustCompile(`[A-Za-z0-9+/=]{300,}`).FindString(line)
	file := s.T.TempDir() + "/key"
	text := "-----BEGIN OPENSSH PRIVATE KEY-----\n" + key + "\n-----END OPENSSH PRIVATE KEY-----\n"
	s.Try(os.WriteFile(file, []byte(text), 0o600))
	for _, args := range [][]string{
		{"n1", "touch /root/taken"},
		{"-W", "10.99.10.12:22", "n1"},
		{"-s", "n1", "sftp"},
		{"n2", "touch /root/taken"},
	} {
		known := "UserKnownHostsFile=" + s.AdminHome + "/.ssh/known_hosts"
		cmd := s.Command(s.T.Context(), "/usr/bin/ssh", append([]string{"-F", "/dev/null", "-l", "root", "-i", file, "-o", known, "-o", "BatchMode=yes"}, args...)...)
		if out, err := cmd.CombinedOutput(); err == nil {
			s.T.Errorf("ssh %v works with the key of an invitation: %s", args, out)
		}
	}
	for _, node := range []string{"n1", "n2"} {
		s.On(node, "[ ! -e /root/taken ]")
	}
}
