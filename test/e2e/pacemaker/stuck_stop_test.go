//go:build linux && node

package pacemaker

import (
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// stopLimit ends a stop that waits for a stuck node. It leaves room for a slow machine: the old limit was 31 minutes.
const stopLimit = "--timeout=150s"

// dropN4 takes n4 out of a node's corosync.conf, as if the node had missed its addition.
const dropN4 = `awk '/^ *node {/ { entry = ""; in_node = 1 }
  in_node { entry = entry $0 "\n"; if (/}/) { in_node = 0; if (entry !~ /name: n4/) printf "%s", entry }; next }
  { print }' /etc/corosync/corosync.conf >/root/old.conf && cp /root/old.conf /etc/corosync/corosync.conf`

// n3 hears the others but cannot join them, so its Pacemaker never finishes an election.
//
//suite:containers 80s
func TestNodeAStopDoesNotWaitForANodeThatMissedAnAddition(t *testing.T) {
	t.Parallel()
	s := site.NewFenced(t, lab.Options{Nodes: 4, Links: 1})
	s.On("n3", "systemctl stop pacemaker corosync && "+dropN4+" && systemctl start --no-block pacemaker")
	s.Await("n3 is stuck in an election", func() bool {
		return s.On("n3", "crmadmin --status n3 2>&1 | grep S_ELECTION; true") != ""
	})

	s.Shows(cli.ExitOK, "-H", "n1", "stop", "--all", "--yes", stopLimit)
	for _, name := range s.Names() {
		s.HasOutput(name, "systemctl is-active corosync pacemaker; true", "inactive inactive")
	}
	s.CheckUnharmed()
}

//suite:containers 130s
func TestNodeAStopWaitsOnlyWhileItMakesProgress(t *testing.T) {
	t.Parallel()
	s := site.NewFenced(t, lab.Options{Nodes: 3, Links: 1})
	s.On("n1", "crm_attribute --type op_defaults --name timeout --update 10min && pcs resource delete db && crm_resource --wait")

	t.Log("a resource takes longer to stop than a stall may last")
	s.On("n3", "touch /run/hang-app; systemd-run -q sh -c 'sleep 50; rm /run/hang-app'")
	s.Shows(cli.ExitOK, "stop", "n3")
	s.Shows(cli.ExitOK, "start", "n3")

	t.Log("a resource fails to stop, and blocks the shutdown of its node")
	s.On("n1", `pcs resource create stubborn ocf:lab:Note op stop on-fail=block timeout=20s --force 2>&1 &&
pcs constraint location stubborn prefers n2 && crm_resource --wait`)
	s.On("n2", "test -e /run/note-stubborn && touch /run/fail-stop-stubborn")
	s.Mentions(s.Shows(cli.ExitPartial, "stop", "--all", "--yes", stopLimit), "n2: ", "cannot finish stopping")
	s.Await("the service runs again", func() bool { return s.On("n3", "ls /run/note-app 2>/dev/null; true") != "" })
	s.CheckUnharmed()
	s.On("n2", "systemctl kill -s KILL pacemaker")
}
