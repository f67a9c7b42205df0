//go:build linux && node

package corosync

import (
	"context"
	"testing"
	"time"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// Two nodes and a quorum device: each failure pauses the run, and no node reboots twice.
//
//suite:containers 140s
func TestNodeUpgradePauses(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 2, Links: 2, Arbiter: true})
	s.Must(cli.ExitOK, s.CreateOf("n1", "n2")...)
	s.Must(cli.ExitOK, "qdevice", "add", "q1")
	s.OfferUpdate("n1", "n2")
	other := s.Elsewhere()

	t.Log("a package fails")
	s.On("n1", "touch /etc/demo.broken")
	upgrade := append([]string{"upgrade", "n1", "--boot-timeout", "3s", "--after-each", "true"}, site.QuickTurns...)
	s.Says(s.Must(cli.ExitPartial, upgrade...), "demo cannot be set up", "is paused")
	s.Says(s.Must(cli.ExitBad, "ok-to-stop", "n2"), "must be resumed or undone")

	t.Log("the boot hangs")
	s.On("n1", "rm /etc/demo.broken; systemctl -q mask ssh.service ssh.socket")
	s.Says(other.Must(cli.ExitUsage, "-H", "n2", "op", "resume"), "never read back from the journal")
	resume := []string{"-H", "n2", "op", "resume", "--after-each", "true"}
	s.Says(other.Must(cli.ExitPartial, resume...), "timed out after 3s waiting for the node to reboot", "--after-each true")
	s.Await("n1 has booted", func() bool {
		_, err := s.Node("n1").Run(t.Context(), "test -s /var/log/boots && systemctl -q is-active multi-user.target")
		return err == nil
	})
	s.WantTurns(map[string]string{"n1": "2/1", "n2": "1/0"})

	t.Log("the node returns without a link")
	s.Try(s.Node("n1").Cut(t.Context(), 1))
	s.On("n1", "systemctl -q unmask ssh.service ssh.socket; systemctl start ssh")
	s.Says(other.Must(cli.ExitPartial, resume...), "link 1 to n")
	s.Try(s.Node("n1").Heal(t.Context(), 1))

	t.Log("the admin's check fails")
	s.Says(s.Must(cli.ExitPartial, "op", "resume", "--after-each", "echo checked $CLUSTERCTL_NODE; exit 1"), "checked n1")
	s.WantTurns(map[string]string{"n1": "2/1", "n2": "1/0"})

	s.Says(s.Must(cli.ExitOK, "op", "resume", "--after-each", "true"), "completed operation")

	t.Log("clusterctl is killed again and again")
	s.KillMidway("n2", append([]string{"upgrade"}, site.QuickTurns...)...)
	random := moments(t)
	for range 9 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(200+random.IntN(1000))*time.Millisecond)
		out, err := other.CtlCommand(ctx, "-H", "n1", "op", "resume").CombinedOutput()
		cancel()
		t.Logf("%v: %s", err, out)
	}
	s.Await("the run is finished", func() bool {
		return other.Ctl("-H", "n1", "op", "resume").Code == cli.ExitOK // it fails while n2 boots
	})
	s.WantTurns(map[string]string{"n1": "2/1", "n2": "2/1"})

	t.Log("a node reboots itself")
	n2 := s.Node("n2")
	s.Try(n2.CopyIn(site.Tool, "/usr/local/bin/clusterctl"),
		n2.WriteFile("/root/.ssh/id_ed25519", []byte(site.ReadFile(t, s.Home()+"/.ssh/id_ed25519")), 0o600))
	out, _ := n2.Run(t.Context(), "clusterctl --accept-new-host-keys reboot n2 --yes --healthy-for 1s 2>&1; true") // it may be cut off
	s.Says(site.Result{Out: out}, "will be interrupted by the reboot", "After the reboot, resume the operation")
	s.Await("the run is finished", func() bool { return s.Ctl("op", "resume").Code == cli.ExitOK })
	s.WantTurns(map[string]string{"n1": "2/1", "n2": "2/2"})

	t.Log("the whole cluster is switched off")
	s.Says(s.Must(cli.ExitOK, "stop", "--all", "--poweroff", "--yes"), "powering off: n1, n2")
	for _, name := range []string{"n1", "n2"} {
		s.Await(name+" is off", func() bool { return s.Node(name).State() == lab.Off })
		s.Try(s.Node(name).Boot(t.Context()))
	}
	s.Must(cli.ExitOK, "start", "--all")
}
