//go:build linux && node

package pve

import (
	"encoding/json"
	"errors"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/format/pveha"
	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
)

// awaitHA waits until HA, as n2 sees it, has a guest in a state on a node. A started one has to run.
func (s pveSite) awaitHA(id, node, state string) {
	s.T.Helper()
	s.Await("HA has "+id+" in the state "+state+" on "+node, func() bool {
		var status pveha.ManagerStatus
		err := json.Unmarshal([]byte(s.On("n2", "cat /etc/pve/ha/manager_status || true")), &status)
		g := status.Services[id]
		return err == nil && g.Node == node && g.State == state && (state != "started" || g.Running == "1")
	})
}

// awaitLongSilence waits until HA has heard nothing from a failed node for 100 s. If that node was the master, the recovery
// of its guests takes longer than one Await allows.
func (s pveSite) awaitLongSilence(node string) {
	s.T.Helper()
	s.Await(node+" has been silent for 100 s", func() bool {
		return s.On("n2", "find /etc/pve/nodes/"+node+"/lrm_status ! -newermt '100 seconds ago'") != ""
	})
}

//suite:pve 300s
func TestNodePVEHARules(t *testing.T) {
	s := newGuestSite(t, map[int]string{100: "n1", 101: "n1", 103: "n2"})
	s.On("n1", "qm create 102 && ha-manager add vm:100 && ha-manager add vm:101 && ha-manager add vm:102 --state stopped")

	s.part("the recorded schema is that of the programs", func(s guestSite) {
		const dir = site.Root + "cluster/workload/pve/guest/testdata/ha/"
		recorded, err := os.ReadFile(dir + "schema.txt")
		s.Try(errors.Join(err, s.Node("n1").CopyIn(dir+"schema.pl", "/root/schema.pl")))
		if diff := cmp.Diff(string(recorded), s.On("n1", "perl /root/schema.pl")); diff != "" {
			s.T.Errorf("update schema.txt, and the tables that its test names:\n%s", diff)
		}
	})
	s.part("the default policy stops and freezes the guests of a node that reboots", func(s guestSite) {
		s.awaitHA("vm:100", "n1", "started")
		s.awaitHA("vm:101", "n1", "started")
		s.awaitHA("vm:102", "n1", "stopped")
		s.Mentions(s.run(cli.ExitBad, "ok-to-stop", "n1"), "shutdown_policy=conditional", "vm:100 and vm:101", "drain n1")
		s.On("n1", "systemd-run -q --on-active=1 --timer-property=AccuracySec=1 systemctl reboot")
		s.awaitHA("vm:100", "n1", "freeze")
		s.awaitHA("vm:100", "n1", "started")
		if s.awaitCounting("n1", 100).boot == s.vms[100].boot {
			s.T.Error("the VM has kept running")
		}

		// This comes after the reboot, because HA would go by the policy that it has read in its last round.
		s.awaitHA("vm:101", "n1", "started")
		s.awaitHA("vm:102", "n1", "stopped")
		s.On("n1", "echo 'ha: shutdown_policy=migrate' >>/etc/pve/datacenter.cfg")
		s.run(cli.ExitOK, "ok-to-stop", "n1")
		s.On("n1", ": >/etc/pve/datacenter.cfg")
	})
	s.part("a guest inherits the rule of a stopped one, and guests outside HA count as load", func(s guestSite) {
		s.On("n1", `set -e
ha-manager rules add node-affinity pin --resources vm:102 --nodes n1 --strict 1
ha-manager rules add resource-affinity pair --resources vm:100,vm:102 --affinity positive
printf '\nresource-affinity: lone\n\taffinity negative\n\tresources vm:101\n' >>/etc/pve/ha/rules.cfg`)
		s.awaitHA("vm:101", "n1", "started")
		const rules = "the combination of HA rules pair and pin does not allow any other node"
		s.Mentions(s.run(cli.ExitBad, "whatif", "node", "n1"), "vm:100 stops: "+rules, "vm:101: n1 -> n3")
		s.Mentions(s.run(cli.ExitFailed, "drain", "n1"), rules)
		s.Mentions(s.Ctl("doctor"), "HA ignores HA rule lone")

		s.Try(errors.Join(s.Node("n1").CutAll(t.Context()), s.Node("n1").Kill(t.Context())))
		s.awaitLongSilence("n1")
		s.awaitHA("vm:101", "n3", "started")
		s.awaitHA("vm:100", "n1", "recovery")
	})
}
