//go:build linux && node

package test

import (
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/lab"
)

// Pacemaker's unit stays active when corosync is killed, but it cannot end the standby.
//
//suite:containers 150s
func TestNodeADrainIsUndoneAfterCorosyncHasDied(t *testing.T) {
	t.Parallel()
	s := newSite(t, lab.Options{Nodes: 3, Links: 1, Packages: []string{"pacemaker", "pacemaker-cli-utils"}})
	s.must(cli.ExitOK, s.createOf(three...)...)
	s.awaitJoined(three...)
	s.on("n1", "crm_attribute -t crm_config -n stonith-enabled -v false; "+resource("app")) // as without quorum, nobody fences n3
	s.on("n3", `mkdir -p /run/systemd/system/corosync.service.d && cd /run/systemd/system/corosync.service.d &&
printf '[Service]\nRestart=no\n' >test.conf && systemctl daemon-reload`)
	s.killAt("n3", "do drained-3", "--yes", "stop", "n3", "--poweroff")
	const askStandby = "crm_attribute --type nodes --node n3 --name standby --query --quiet --default off"
	s.hasOutput("n3", askStandby, "on")
	s.on("n3", "systemctl kill --signal=KILL corosync")

	s.says(s.shows(cli.ExitPartial, "--yes", "op", "undo"), "n3: corosync", "start n3")
	s.shows(cli.ExitOK, "start", "n3", "--wait")
	s.awaitJoined(three...)
	s.hasOutput("n1", askStandby, "off")
}
