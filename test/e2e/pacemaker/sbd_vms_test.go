//go:build linux && node

package pacemaker

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/test/e2e/site"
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
func newSBDSite(t *testing.T) site.VMSite {
	t.Helper()
	s := site.NewVMSite(t, 4, "pacemaker", "pacemaker-cli-utils", "sbd")
	s.OnEach(loadSoftdog)
	members := s.Only("n1", "n2", "n3").In(t)
	members.OnEach(enableDisklessSBD)
	s.CreateCluster()
	members.OnEach("systemctl start pacemaker")
	s.AwaitScript("n1", "cibadmin -Q -o crm_config | grep -q 'name=\"have-watchdog\" value=\"true\"'")
	s.On("n1", fenceByWatchdog)
	awaitProtected(s, "n1", "n2", "n3")
	return s
}

// awaitProtected waits until exactly these nodes are online and run the resource, and sbd holds the watchdog of each.
func awaitProtected(s site.VMSite, nodes ...string) {
	s.T.Helper()
	s.AwaitScript(nodes[0], `state=$(crm_mon -1)
echo "$state"
echo "$state" | grep -qF 'Online: [ `+strings.Join(nodes, " ")+` ]' && echo "$state" | grep -q 'app.*Started'`)
	for _, node := range nodes {
		s.AwaitScript(node, "ls -l /proc/$(tr -d ' ' </run/sbd.pid)/fd | grep -q /dev/watchdog")
	}
}

// With sbd and no disk, a node resets itself when it is left without quorum or its watchdog is left armed. No command
// brings a node there.
//
//suite:vms 800s
func TestNodeKernelSBD(t *testing.T) {
	s := newSBDSite(t)
	ids := s.BootIDs()
	for _, step := range []struct{ command, online string }{
		{"restart --all", "n1 n2 n3"},
		{"stop n3", "n1 n2"},
		{"start n3", "n1 n2 n3"},
		{"add n4", "n1 n2 n3 n4"},
		{"delnode n4", "n1 n2 n3"},
	} {
		s.Succeeds(append(strings.Fields(step.command), "--yes")...)
		online := strings.Fields(step.online)
		awaitProtected(s, online...)
		checkDisarmedBut(s, online)
		if diff := cmp.Diff(ids, s.BootIDs()); diff != "" {
			t.Fatalf("%s has reset a node (boot ids -before +after):\n%s", step.command, diff)
		}
	}

	keepsResourcesBesideSBD(s)

	// A node that is cut off is reset, or all this has shown nothing. That takes as long as a late reset of another one would.
	s.Try(s.Node("n3").CutAll(t.Context()))
	s.AwaitNextBoot("n3", ids["n3"])
	now := s.BootIDs()
	now["n3"] = ids["n3"]
	if diff := cmp.Diff(ids, now); diff != "" {
		t.Errorf("not only n3 was reset (boot ids -before +after):\n%s", diff)
	}
}

// keepsResourcesBesideSBD restarts the node that runs the resource. The resource's file is new after a start or a reset.
func keepsResourcesBesideSBD(s site.VMSite) {
	s.T.Helper()
	const started = "stat -c %y /run/Dummy-app.state"
	node := strings.TrimSpace(s.On("n1", "crm_resource -Q -W -r app"))
	before := s.On(node, started)
	s.Succeeds("restart", node, "--keep-resources")
	awaitProtected(s, "n1", "n2", "n3")
	if after := s.On(node, started); after != before {
		s.T.Errorf("the resource on %s was started at %s, and now at %s", node, before, after)
	}
}

// checkDisarmedBut checks that the watchdog runs on these nodes only. Elsewhere it would reset the node a little later.
func checkDisarmedBut(s site.VMSite, online []string) {
	s.T.Helper()
	for node, state := range s.ReadEach("cat /sys/class/watchdog/watchdog0/state") {
		if isArmed := state == "active\n"; isArmed != slices.Contains(online, node) {
			s.T.Errorf("the watchdog of %s is %s; online are %v", node, strings.TrimSpace(state), online)
		}
	}
}
