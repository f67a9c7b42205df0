//go:build linux && node

package pacemaker

import (
	"testing"
	"time"

	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// upsmon runs the script of the examples on every node. The calls become one shutdown, which ends with the UPS's machine.
//
//suite:containers 50s ci
func TestNodeUPSShutsTheClusterDown(t *testing.T) {
	t.Parallel()
	s := newSiteForUPS(t, lab.Options{Nodes: 3, Links: 1, Packages: pacemakerAndNUT})
	for _, name := range s.Names() {
		s.MakeAdminMachine(name)
	}
	s.ConnectUPS()
	s.MonitorUPS("n2", "secondary")
	s.MonitorUPS("n3", "secondary")
	s.InstallUPSHook(time.Minute)
	s.On(site.UPSNode, site.UPSHook+" --dry-run")

	s.RunOnBattery(3*time.Minute, "n2 n3", site.UPSNode)
	checkStoppedCleanly(s, "app", "db")
	s.RestoreMains()
	checkBackInService(s)
}
