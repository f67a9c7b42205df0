//go:build linux && node

package test

import (
	"testing"
	"time"

	"clusterctl/test/lab"
)

// upsmon runs the script of the examples on every node. The calls become one shutdown, which ends with the UPS's machine.
//
//suite:containers 50s ci
func TestNodeUPSShutsTheClusterDown(t *testing.T) {
	t.Parallel()
	s := newSiteForUPS(t, lab.Options{Nodes: 3, Links: 1, Packages: pacemakerAndNUT})
	for _, name := range s.names() {
		s.makeAdminMachine(name)
	}
	s.connectUPS()
	s.monitorUPS("n2", "secondary")
	s.monitorUPS("n3", "secondary")
	s.installUPSHook(time.Minute)
	s.on(upsNode, upsHook+" --dry-run")

	s.runOnBattery(3*time.Minute, "n2 n3", upsNode)
	s.checkStoppedCleanly("app", "db")
	s.restoreMains()
	s.checkBackInService()
}
