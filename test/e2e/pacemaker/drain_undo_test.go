//go:build linux && node

package pacemaker

import (
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// Pacemaker's unit stays active when corosync is killed, but it cannot end the standby.
//
//suite:containers 150s
func TestNodeADrainIsUndoneAfterCorosyncHasDied(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1, Packages: []string{"pacemaker", "pacemaker-cli-utils"}})
	s.Must(cli.ExitOK, s.CreateOf(site.ThreeNodes...)...)
	awaitJoined(s, site.ThreeNodes...)
	s.On("n1", "crm_attribute -t crm_config -n stonith-enabled -v false; "+resource("app")) // as without quorum, nobody fences n3
	s.On("n3", `mkdir -p /run/systemd/system/corosync.service.d && cd /run/systemd/system/corosync.service.d &&
printf '[Service]\nRestart=no\n' >test.conf && systemctl daemon-reload`)
	s.KillAt("n3", "do drained-3", "--yes", "stop", "n3", "--poweroff")
	const askStandby = "crm_attribute --type nodes --node n3 --name standby --query --quiet --default off"
	s.HasOutput("n3", askStandby, "on")
	s.On("n3", "systemctl kill --signal=KILL corosync")

	s.Says(s.Shows(cli.ExitPartial, "--yes", "op", "undo"), "n3: corosync", "start n3")
	s.Shows(cli.ExitOK, "start", "n3", "--wait")
	awaitJoined(s, site.ThreeNodes...)
	s.HasOutput("n1", askStandby, "off")
}
