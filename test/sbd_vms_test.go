//go:build linux && node

package test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// loadSoftdog gives a virtual machine a watchdog, also after a boot.
const loadSoftdog = "echo softdog >/etc/modules-load.d/softdog.conf && modprobe softdog && sync"

// enableDisklessSBD sets up sbd without a disk. Its timeout is above corosync's token and consensus, 10.65 s and 12.78 s.
const enableDisklessSBD = `sed -i 's/^SBD_WATCHDOG_TIMEOUT=.*/SBD_WATCHDOG_TIMEOUT=30/' /etc/default/sbd
systemctl enable --quiet sbd pacemaker`

// fenceByWatchdog makes the watchdog Pacemaker's only way to fence, and gives it a resource to protect.
const fenceByWatchdog = `set -e
crm_attribute -t crm_config -n stonith-watchdog-timeout -v 60
cibadmin -C -o resources -X '<primitive id="app" class="ocf" provider="pacemaker" type="Dummy"/>'`

// newSBDSite is a cluster of n1, n2 and n3 that fences with sbd and softdog. n4 has the packages and a watchdog, and no more.
func newSBDSite(t *testing.T) vmSite {
	t.Helper()
	s := newVMSite(t, 4, "pacemaker", "pacemaker-cli-utils", "sbd")
	s.onEach(loadSoftdog)
	members := s.only("n1", "n2", "n3").in(t)
	members.onEach(enableDisklessSBD)
	s.createCluster()
	members.onEach("systemctl start pacemaker")
	s.awaitScript("n1", "cibadmin -Q -o crm_config | grep -q 'name=\"have-watchdog\" value=\"true\"'")
	s.on("n1", fenceByWatchdog)
	s.awaitProtected("n1", "n2", "n3")
	return s
}

// awaitProtected waits until exactly these nodes are online and run the resource, and sbd holds the watchdog of each.
func (s vmSite) awaitProtected(nodes ...string) {
	s.t.Helper()
	s.awaitScript(nodes[0], `state=$(crm_mon -1)
echo "$state"
echo "$state" | grep -qF 'Online: [ `+strings.Join(nodes, " ")+` ]' && echo "$state" | grep -q 'app.*Started'`)
	for _, node := range nodes {
		s.awaitScript(node, "ls -l /proc/$(tr -d ' ' </run/sbd.pid)/fd | grep -q /dev/watchdog")
	}
}

// With sbd and no disk, a node resets itself when it is left without quorum or its watchdog is left armed. No command
// brings a node there.
//
//suite:vms 800s
func TestNodeKernelSBD(t *testing.T) {
	s := newSBDSite(t)
	ids := s.bootIDs()
	for _, step := range []struct{ command, online string }{
		{"restart --all", "n1 n2 n3"},
		{"stop n3", "n1 n2"},
		{"start n3", "n1 n2 n3"},
		{"add n4", "n1 n2 n3 n4"},
		{"delnode n4", "n1 n2 n3"},
	} {
		s.succeeds(append(strings.Fields(step.command), "--yes")...)
		online := strings.Fields(step.online)
		s.awaitProtected(online...)
		s.checkDisarmedBut(online)
		if diff := cmp.Diff(ids, s.bootIDs()); diff != "" {
			t.Fatalf("%s has reset a node (boot ids -before +after):\n%s", step.command, diff)
		}
	}

	s.keepsResourcesBesideSBD()

	// A node that is cut off is reset, or all this has shown nothing. That takes as long as a late reset of another one would.
	s.try(s.Node("n3").CutAll(t.Context()))
	s.awaitNextBoot("n3", ids["n3"])
	now := s.bootIDs()
	now["n3"] = ids["n3"]
	if diff := cmp.Diff(ids, now); diff != "" {
		t.Errorf("not only n3 was reset (boot ids -before +after):\n%s", diff)
	}
}

// keepsResourcesBesideSBD restarts the node that runs the resource. The resource's file is new after a start or a reset.
func (s vmSite) keepsResourcesBesideSBD() {
	s.t.Helper()
	const started = "stat -c %y /run/Dummy-app.state"
	node := strings.TrimSpace(s.on("n1", "crm_resource -Q -W -r app"))
	before := s.on(node, started)
	s.succeeds("restart", node, "--keep-resources")
	s.awaitProtected("n1", "n2", "n3")
	if after := s.on(node, started); after != before {
		s.t.Errorf("the resource on %s was started at %s, and now at %s", node, before, after)
	}
}

// checkDisarmedBut checks that the watchdog runs on these nodes only. Elsewhere it would reset the node a little later.
func (s vmSite) checkDisarmedBut(online []string) {
	s.t.Helper()
	for node, state := range s.readEach("cat /sys/class/watchdog/watchdog0/state") {
		if isArmed := state == "active\n"; isArmed != slices.Contains(online, node) {
			s.t.Errorf("the watchdog of %s is %s; online are %v", node, strings.TrimSpace(state), online)
		}
	}
}
