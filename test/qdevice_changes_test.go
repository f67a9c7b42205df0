//go:build linux && node

package test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
	"clusterctl/test/manual"
)

// keepQuorum does something, and checks that the nodes are quorate all the time. In the end,
// status and the tools of each node must say the same of the votes.
func (s *site) keepQuorum(do func(), nodes ...string) {
	s.t.Helper()
	watchers := s.watch(nodes...)
	do()
	s.sameQuorum(nodes...)
	for _, w := range watchers {
		w.unbroken(s.t)
	}
}

// change runs clusterctl on the first node. The nodes must keep their quorum.
func (s *site) change(nodes []string, args ...string) {
	s.t.Helper()
	s.keepQuorum(func() { s.must(cli.ExitOK, append([]string{"--yes", "-H", nodes[0]}, args...)...) }, nodes...)
}

// lose cuts the power of a node. Those that are left must keep their quorum.
func (s *site) lose(node string, left ...string) {
	s.t.Helper()
	s.keepQuorum(func() {
		power(false, node)(s)
		for _, n := range left {
			s.seesMembers(n, len(left))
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
	s := newSite(t, lab.Options{Nodes: 4, Links: 1, Arbiter: true})
	s.must(cli.ExitOK, s.createOf("n1", "n2")...)
	two := []string{"n1", "n2"}
	s.change(two, "qdevice", "add", "q1")
	s.lose("n1", "n2")
	power(true, "n1")(s)
	s.voting(two...)
	s.change(two, "add", "n3", "n4")
	s.voting("n1", "n2", "n3", "n4")
	s.lose("n4", "n1", "n2", "n3")
	s.keepQuorum(func() { // with its old nodelist, n4 would keep the arbiter from deciding, so it is not locked out, and the key stays
		s.must(cli.ExitBad, "-H", "n1", "delnode", "n3", "--accept", "owed:n4")
	}, two...)
	if left := s.on("n3", "ls /etc/corosync/qdevice/net; systemctl is-active corosync-qdevice corosync; true"); left != "nssdb.bak\ninactive\ninactive\n" {
		t.Errorf("n3 has left with %s", left)
	}
}

// With lms, the last of three nodes continues, and can then remove a dead node.
//
//suite:containers 50s
func TestNodeQuorumDeviceLeavesTheLastNodeQuorate(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 1, Arbiter: true})
	s.must(cli.ExitOK, s.createOf("n1", "n2")...)
	s.change([]string{"n1", "n2"}, "qdevice", "add", "q1", "--algorithm", "lms")
	s.change([]string{"n1", "n2"}, "add", "n3")
	s.voting("n1", "n2", "n3")
	// With the short timeouts of a test, systemd might otherwise give up the restarts below.
	s.on("n2", "echo DefaultStartLimitIntervalSec=0 >>/etc/systemd/system.conf")
	s.lose("n3", "n1", "n2")
	s.lose("n2", "n1")
	s.keepQuorum(func() { // the arbiter could vote for n2, so it is not locked out, and the key stays
		s.must(cli.ExitBad, "--yes", "-H", "n1", "delnode", "--offline", "n3", "--accept", "owed:n2")
	}, "n1")
	// n2 has its old file, so corosync ends there when it meets n1. corosync-qdevice starts it again and again.
	s.keepQuorum(func() {
		power(true, "n2")(s)
		s.holdBetweenRestarts("n2")
	}, "n1")
	s.change([]string{"n1"}, "stop", "n2")
	if s.awaitsRestart("n2") {
		t.Error("n2 was stopped, but corosync-qdevice will start corosync again")
	}
	s.on("n2", "rm -r /run/systemd/system/corosync-qdevice.service.d && systemctl daemon-reload")
	s.change([]string{"n1"}, "conf", "sync")
	s.change([]string{"n1"}, "start", "n2")
	s.voting("n1", "n2")
	s.change([]string{"n1", "n2"}, "qdevice", "remove")
	s.withoutDevice("n1", "n2")
}

// holdBetweenRestarts waits until corosync-qdevice has started corosync again on a node. When both end
// the next time, systemd waits for an hour before it starts them.
func (s *site) holdBetweenRestarts(node string) {
	s.t.Helper()
	s.await("a restart of corosync-qdevice on "+node, func() bool {
		return s.on(node, "systemctl show --value -p NRestarts corosync-qdevice") != "0\n"
	})
	s.on(node, `d=/run/systemd/system/corosync-qdevice.service.d; mkdir $d && printf '[Service]\nRestartSec=1h\n' >$d/hold.conf && systemctl daemon-reload`)
	s.await("the end of corosync on "+node, func() bool {
		return s.awaitsRestart(node) && s.on(node, "pidof corosync; true") == ""
	})
}

// awaitsRestart reports whether systemd is about to start corosync-qdevice again on a node.
func (s *site) awaitsRestart(node string) bool {
	s.t.Helper()
	return s.on(node, "systemctl show --value -p SubState corosync-qdevice") == "auto-restart\n"
}

// A quorum device that pvecm or pcs has set up is as good as one of clusterctl's: all nodes
// share a key, and corosync.conf has what that tool writes.
//
//suite:containers 50s
func TestNodeQuorumDeviceOfOtherTools(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 1, Arbiter: true})
	two := []string{"n1", "n2"}
	s.must(cli.ExitOK, s.createOf(two...)...)
	s.deviceByHand(fmt.Sprintf("model: net\nvotes: 1\nnet {\nalgorithm: ffsplit\nhost: %s\ntls: on\n}", s.Arbiter().Addr(lab.Mgmt)), two...)
	s.voting(two...)
	s.doctorSaysHealthy()

	s.makeAdminMachine("n3")
	s.keepQuorum(func() { s.on("n3", "clusterctl join n1") }, two...)
	s.voting("n1", "n2", "n3")
	s.change(two, "separate", "n3")
	s.must(cli.ExitOK, "restart", "n1")
	s.voting(two...)
	s.must(cli.ExitOK, "--yes", "conf", "set", "totem.cluster_name", "renamed", "--restart")
	s.voting(two...)
	s.change(two, "qdevice", "remove")
	s.withoutDevice(two...)
}

// deviceByHand gives nodes a quorum device as corosync-qdevice-net-certutil(8) describes it.
func (s *site) deviceByHand(device string, nodes ...string) {
	s.t.Helper()
	const db = "/etc/corosync/qdevice/net/nssdb"
	move := func(from, file, to string) string {
		s.t.Helper()
		s.on(to, fmt.Sprintf("echo '%s' | base64 -d >/root/moved", s.on(from, "base64 -w 0 "+file)))
		return "/root/moved"
	}
	for _, n := range nodes {
		s.on(n, "rm -rf "+db+" && corosync-qdevice-net-certutil -i -c "+move("q1", "/etc/corosync/qnetd/nssdb/qnetd-cacert.crt", n))
	}
	s.on(nodes[0], "corosync-qdevice-net-certutil -r -n prod")
	s.on("q1", "corosync-qnetd-certutil -s -n prod -c "+move(nodes[0], db+"/qdevice-net-node.crq", "q1"))
	s.on(nodes[0], "corosync-qdevice-net-certutil -M -c "+move("q1", "/etc/corosync/qnetd/nssdb/cluster-prod.crt", nodes[0]))
	for _, n := range nodes[1:] {
		s.on(n, "corosync-qdevice-net-certutil -m -c "+move(nodes[0], db+"/qdevice-net-node.p12", n))
	}
	for _, n := range nodes {
		s.on(n, fmt.Sprintf(`awk -v device='%s' '/two_node/ {next} /config_version/ {sub(/[0-9]+/, $2 + 1)} {print} /provider:/ {print "device {\n" device "\n}"}' /etc/corosync/corosync.conf >/root/new && cat /root/new >/etc/corosync/corosync.conf`,
			strings.ReplaceAll(device, "\n", `\n`)))
	}
	s.on(nodes[0], "corosync-cfgtool -R")
	for _, n := range nodes {
		s.await("corosync-qdevice starts on "+n, func() bool {
			return s.on(n, "systemctl reset-failed corosync-qdevice; systemctl enable --now corosync-qdevice >/dev/null 2>&1 && echo yes; true") == "yes\n"
		})
	}
}

// A clusterctl that is killed while it adds or removes a quorum device leaves nothing
// behind that another one cannot finish or undo.
//
//suite:containers 50s
func TestNodeQuorumDeviceIsFinishedOrUndone(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 2, Links: 1, Arbiter: true})
	s.must(cli.ExitOK, s.create()...)
	random := moments(t)
	withDevice := false
	for round := range rounds(t, 4) {
		args, steps := []string{"qdevice", "add", "q1"}, 7
		if withDevice {
			args, steps = []string{"qdevice", "remove"}, 5
		}
		killed := s.struck(random, steps, (*os.Process).Kill, args...)
		verb := random1(random, []string{"undo", "resume"})
		t.Logf("round %d: %v, killed, then %s:\n%s", round, args, verb, killed.err)
		r := s.elsewhere().ctl("-H", "n1", "op", verb, "--yes")
		if r.code != cli.ExitOK { // one that was being undone cannot be resumed
			r = s.elsewhere().must(cli.ExitOK, "-H", "n1", "op", "undo", "--yes")
		}
		t.Log(r)
		s.await("corosync.conf is the same on both", func() bool {
			return s.on("n1", "sha256sum /etc/corosync/corosync.conf") == s.on("n2", "sha256sum /etc/corosync/corosync.conf")
		})
		withDevice = strings.Contains(s.on("n1", "cat /etc/corosync/corosync.conf"), "device {")
		if withDevice {
			s.awaitDeviceVotes("n1", "n2")
		} else {
			s.noDeviceLeft("n1", "n2")
		}
		s.goodStatus()
		if diff := cmp.Diff("", s.on("n1", "ls /var/lib/clusterctl/op")+s.on("n2", "ls /var/lib/clusterctl/op")); diff != "" {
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
	s := newSite(t, lab.Options{Nodes: 2, Links: 1, Arbiter: true})
	s.must(cli.ExitOK, s.create()...)
	watchers := s.watch("n1", "n2")
	manual.Check(t, "docs/two-nodes.md", "clusterctl qdevice add q1 --prepare", s.typed(cli.ExitOK, "qdevice add q1 --prepare"))
	manual.Check(t, "docs/two-nodes.md", "clusterctl qdevice status", s.typed(cli.ExitOK, "qdevice status"))
	s.voting("n1", "n2")
	if r := s.must(cli.ExitOK, "qdevice", "add", "q1", "--if-missing"); !strings.Contains(r.out, "nothing to change") {
		t.Error(r)
	}
	s.must(cli.ExitFailed, "qdevice", "add", "q1")
	s.reachesArbiter(true, "n1", "n2")

	power(false, "q1")(s)
	if r := s.must(cli.ExitBad, "qdevice", "status"); !strings.Contains(r.out, "cannot reach corosync-qnetd") {
		t.Error(r)
	}
	s.sameQuorum("n1", "n2")
	s.reachesArbiter(false, "n1", "n2")
	s.must(cli.ExitOK, "qdevice", "remove")
	s.withoutDevice("n1", "n2")
	power(true, "q1")(s)
	s.must(cli.ExitOK, "qdevice", "add", "q1")
	s.voting("n1", "n2")
	watchers[1].unbroken(t)

	power(false, "n2")(s)
	s.seesMembers("n1", 1)
	s.must(cli.ExitFailed, "qdevice", "remove")
	s.must(cli.ExitOK, "qdevice", "remove", "--accept", "owed:n2,second-quorum:n2")
	s.withoutDevice("n1")
	watchers[0].unbroken(t)
}
