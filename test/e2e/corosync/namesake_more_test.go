//go:build linux && node

package corosync

import (
	"testing"

	"clusterctl/test/lab"
)

//suite:containers 50s
func TestNodeNamesakesAreNotTouchedByMoreCommands(t *testing.T) {
	t.Parallel()
	admin, east := twoSites(t)
	changesWestOnly(admin, east, "conf set totem.token 1200", "link remove 1", "key rotate", "delnode n2",
		"add n2,ssh=root@"+admin.Node("n2").Addr(lab.Mgmt).String(), "stop --all", "doctor --fix")
}
