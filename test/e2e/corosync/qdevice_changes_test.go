//go:build linux && node

package corosync

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
	"clusterctl/test/manual"
)

// changeKeepingQuorum runs clusterctl on the first node. The nodes must keep their quorum.
func changeKeepingQuorum(s *site.Site, nodes []string, args ...string) {
	s.T.Helper()
	s.KeepQuorum(func() { s.Must(cli.ExitOK, append([]string{"--yes", "-H", nodes[0]}, args...)...) }, nodes...)
}

// lose cuts the power of a node. Those that are left must keep their quorum.
func lose(s *site.Site, node string, left ...string) {
	s.T.Helper()
	s.KeepQuorum(func() {
		power(false, node)(s)
		for _, n := range left {
			s.SeesMembers(n, len(left))
		}
	}, left...)
}

// Beside an arbiter, the second of two nodes survives the loss of the first one, with which the
// arbiter sides in a tie. Then the two grow to four, and a node can leave while another one is
// dead. TestNodeQuorumDevice loses the other machines.
//
//suite:containers 50s
func TestNodeQuorumDeviceSurvivesLosses(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 4, Links: 1, Arbiter: true})
	s.Must(cli.ExitOK, s.CreateOf("n1", "n2")...)
	two := []string{"n1", "n2"}
	changeKeepingQuorum(s, two, "qdevice", "add", "q1")
	lose(s, "n1", "n2")
	power(true, "n1")(s)
	voting(s, two...)
	changeKeepingQuorum(s, two, "add", "n3", "n4")
	voting(s, "n1", "n2", "n3", "n4")
	lose(s, "n4", "n1", "n2", "n3")
	s.KeepQuorum(func() { // with its old nodelist, n4 would keep the arbiter from deciding, and the key stays
		s.Must(cli.ExitBad, "-H", "n1", "delnode", "n3", "--accept", "owed:n4")
	}, two...)
	if left := s.On("n3", "ls /etc/corosync/qdevice/net; systemctl is-active corosync-qdevice corosync; true"); left != "nssdb.bak\ninactive\ninactive\n" {
		t.Errorf("n3 has left with %s", left)
	}
}

// With lms, the last of three nodes continues, and can then remove a dead node.
//
//suite:containers 50s
func TestNodeQuorumDeviceLeavesTheLastNodeQuorate(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1, Arbiter: true})
	s.Must(cli.ExitOK, s.CreateOf("n1", "n2")...)
	changeKeepingQuorum(s, []string{"n1", "n2"}, "qdevice", "add", "q1", "--algorithm", "lms")
	changeKeepingQuorum(s, []string{"n1", "n2"}, "add", "n3")
	voting(s, "n1", "n2", "n3")
	// With the short timeouts of a test, systemd might otherwise give up the restarts below.
	s.On("n2", "echo DefaultStartLimitIntervalSec=0 >>/etc/systemd/system.conf")
	lose(s, "n3", "n1", "n2")
	lose(s, "n2", "n1")
	s.KeepQuorum(func() { // the arbiter could vote for n2, and the key stays
		s.Must(cli.ExitBad, "--yes", "-H", "n1", "delnode", "--offline", "n3", "--accept", "owed:n2")
	}, "n1")
	// n2 has its old file, so corosync ends there when it meets n1. corosync-qdevice starts it again and again.
	s.KeepQuorum(func() {
		power(true, "n2")(s)
		holdBetweenRestarts(s, "n2")
	}, "n1")
	changeKeepingQuorum(s, []string{"n1"}, "stop", "n2")
	if awaitsRestart(s, "n2") {
		t.Error("n2 was stopped, but corosync-qdevice will start corosync again")
	}
	s.On("n2", "rm -r /run/systemd/system/corosync-qdevice.service.d && systemctl daemon-reload")
	changeKeepingQuorum(s, []string{"n1"}, "conf", "sync")
	changeKeepingQuorum(s, []string{"n1"}, "start", "n2")
	voting(s, "n1", "n2")
	changeKeepingQuorum(s, []string{"n1", "n2"}, "qdevice", "remove")
	withoutDevice(s, "n1", "n2")
}

// holdBetweenRestarts waits until corosync-qdevice has started corosync again on a node. When both end
// the next time, systemd waits for an hour before it starts them.
func holdBetweenRestarts(s *site.Site, node string) {
	s.T.Helper()
	s.Await("a restart of corosync-qdevice on "+node, func() bool {
		return s.On(node, "systemctl show --value -p NRestarts corosync-qdevice") != "0\n"
	})
	s.On(node, `d=/run/systemd/system/corosync-qdevice.service.d; mkdir $d && printf '[Service]\nRestartSec=1h\n' >$d/hold.conf && systemctl daemon-reload`)
	s.Await("the end of corosync on "+node, func() bool {
		return awaitsRestart(s, node) && s.On(node, "pidof corosync; true") == ""
	})
}

// awaitsRestart reports whether systemd is about to start corosync-qdevice again on a node.
func awaitsRestart(s *site.Site, node string) bool {
	s.T.Helper()
	return s.On(node, "systemctl show --value -p SubState corosync-qdevice") == "auto-restart\n"
}

// A quorum device that pvecm or pcs has set up is as good as one of clusterctl's: all nodes
// share a key, and corosync.conf has what that tool writes.
//
//suite:containers 50s
func TestNodeQuorumDeviceOfOtherTools(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1, Arbiter: true})
	two := []string{"n1", "n2"}
	s.Must(cli.ExitOK, s.CreateOf(two...)...)
	deviceByHand(s, fmt.Sprintf("model: net\nvotes: 1\nnet {\nalgorithm: ffsplit\nhost: %s\ntls: on\n}", s.Arbiter().Addr(lab.Mgmt)), two...)
	voting(s, two...)
	s.DoctorSaysHealthy()

	s.MakeAdminMachine("n3")
	s.KeepQuorum(func() { s.On("n3", "clusterctl join n1") }, two...)
	voting(s, "n1", "n2", "n3")
	changeKeepingQuorum(s, two, "separate", "n3")
	s.Must(cli.ExitOK, "restart", "n1")
	voting(s, two...)
	s.Must(cli.ExitOK, "--yes", "conf", "set", "totem.cluster_name", "renamed", "--restart")
	voting(s, two...)
	changeKeepingQuorum(s, two, "qdevice", "remove")
	withoutDevice(s, two...)
}

// deviceByHand gives nodes a quorum device as corosync-qdevice-net-certutil(8) describes it.
func deviceByHand(s *site.Site, device string, nodes ...string) {
	s.T.Helper()
	const db = "/etc/corosync/qdevice/net/nssdb"
	move := func(from, file, to string) string {
		s.T.Helper()
		s.On(to, fmt.Sprintf("echo '%s' | base64 -d >/root/moved", s.On(from, "base64 -w 0 "+file)))
		return "/root/moved"
	}
	for _, n := range nodes {
		s.On(n, "rm -rf "+db+" && corosync-qdevice-net-certutil -i -c "+move("q1", "/etc/corosync/qnetd/nssdb/qnetd-cacert.crt", n))
	}
	s.On(nodes[0], "corosync-qdevice-net-certutil -r -n prod")
	s.On("q1", "corosync-qnetd-certutil -s -n prod -c "+move(nodes[0], db+"/qdevice-net-node.crq", "q1"))
	s.On(nodes[0], "corosync-qdevice-net-certutil -M -c "+move("q1", "/etc/corosync/qnetd/nssdb/cluster-prod.crt", nodes[0]))
	for _, n := range nodes[1:] {
		s.On(n, "corosync-qdevice-net-certutil -m -c "+move(nodes[0], db+"/qdevice-net-node.p12", n))
	}
	for _, n := range nodes {
		s.On(n, fmt.Sprintf(`awk -v device='%s' '/two_node/ {next} /config_version/ {sub(/[0-9]+/, $2 + 1)} {print} /provider:/ {print "device {\n" device "\n}"}' /etc/corosync/corosync.conf >/root/new && cat /root/new >/etc/corosync/corosync.conf`,
			strings.ReplaceAll(device, "\n", `\n`)))
	}
	s.On(nodes[0], "corosync-cfgtool -R")
	for _, n := range nodes {
		s.Await("corosync-qdevice starts on "+n, func() bool {
			return s.On(n, "systemctl reset-failed corosync-qdevice; systemctl enable --now corosync-qdevice >/dev/null 2>&1 && echo yes; true") == "yes\n"
		})
	}
}

// A clusterctl that is killed while it adds or removes a quorum device leaves nothing
// behind that another one cannot finish or undo.
//
//suite:containers 50s
func TestNodeQuorumDeviceIsFinishedOrUndone(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 2, Links: 1, Arbiter: true})
	s.Must(cli.ExitOK, s.Create()...)
	random := moments(t)
	withDevice := false
	for round := range rounds(t, 4) {
		args, steps := []string{"qdevice", "add", "q1"}, 7
		if withDevice {
			args, steps = []string{"qdevice", "remove"}, 5
		}
		killed := struck(s, random, steps, (*os.Process).Kill, args...)
		verb := site.OneOf(random, []string{"undo", "resume"})
		t.Logf("round %d: %v, killed, then %s:\n%s", round, args, verb, killed.Err)
		r := s.Elsewhere().Ctl("-H", "n1", "op", verb, "--yes")
		if r.Code != cli.ExitOK { // one that was being undone cannot be resumed
			r = s.Elsewhere().Must(cli.ExitOK, "-H", "n1", "op", "undo", "--yes")
		}
		t.Log(r)
		s.Await("corosync.conf is the same on both", func() bool {
			return s.On("n1", "sha256sum /etc/corosync/corosync.conf") == s.On("n2", "sha256sum /etc/corosync/corosync.conf")
		})
		withDevice = strings.Contains(s.On("n1", "cat /etc/corosync/corosync.conf"), "device {")
		if withDevice {
			awaitDeviceVotes(s, "n1", "n2")
		} else {
			noDeviceLeft(s, "n1", "n2")
		}
		s.GoodStatus()
		if diff := cmp.Diff("", s.On("n1", "ls /var/lib/clusterctl/op")+s.On("n2", "ls /var/lib/clusterctl/op")); diff != "" {
			t.Errorf("an operation is open: %s", diff)
		}
	}
}

// Two nodes get an arbiter. Each of the three machines can then be lost, and the device
// removed without it. Nobody loses quorum meanwhile.
//
//suite:containers 45s ci
func TestNodeQuorumDevice(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 2, Links: 1, Arbiter: true})
	s.Must(cli.ExitOK, s.Create()...)
	watchers := s.Watch("n1", "n2")
	manual.Check(t, "docs/two-nodes.md", "clusterctl qdevice add q1 --prepare", s.Typed(cli.ExitOK, "qdevice add q1 --prepare"))
	manual.Check(t, "docs/two-nodes.md", "clusterctl qdevice status", s.Typed(cli.ExitOK, "qdevice status"))
	voting(s, "n1", "n2")
	if r := s.Must(cli.ExitOK, "qdevice", "add", "q1", "--if-missing"); !strings.Contains(r.Out, "nothing to change") {
		t.Error(r)
	}
	s.Must(cli.ExitFailed, "qdevice", "add", "q1")
	reachesArbiter(s, true, "n1", "n2")

	power(false, "q1")(s)
	if r := s.Must(cli.ExitBad, "qdevice", "status"); !strings.Contains(r.Out, "cannot reach corosync-qnetd") {
		t.Error(r)
	}
	s.SameQuorum("n1", "n2")
	reachesArbiter(s, false, "n1", "n2")
	s.Must(cli.ExitOK, "qdevice", "remove")
	withoutDevice(s, "n1", "n2")
	power(true, "q1")(s)
	s.Must(cli.ExitOK, "qdevice", "add", "q1")
	voting(s, "n1", "n2")
	watchers[1].Unbroken(t)

	power(false, "n2")(s)
	s.SeesMembers("n1", 1)
	s.Must(cli.ExitFailed, "qdevice", "remove")
	s.Must(cli.ExitOK, "qdevice", "remove", "--accept", "owed:n2,second-quorum:n2")
	withoutDevice(s, "n1")
	watchers[0].Unbroken(t)
}
