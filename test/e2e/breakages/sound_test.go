//go:build linux && node

package breakages

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/internal/cli"
)

// trySoundCluster asks about a cluster whose nodes are all busy, and again just after a node has joined.
func trySoundCluster(t *testing.T, cluster drawnCluster) {
	t.Helper()
	c := &drawnCase{drawnCluster: cluster, victim: "n1", breakage: breakage{needsSpare: true}}
	c.breakage.isProcedure = true // the spare node is no member yet
	c.build(t)
	c.Only(c.founders()...).CheckNoAlarmWhileBusy()

	if !cluster.hasDevice { // a device beside three nodes would be a weakness
		c.Must(cli.ExitOK, "add", c.Names()[c.size], "--yes")
		c.CheckNoAlarm(3)
	}
}

//suite:containers 520s
func TestNodeSoundClustersRaiseNoAlarm(t *testing.T) {
	for _, cluster := range []drawnCluster{
		{workload: plainWorkload, suite: "bookworm", size: 3},
		{workload: plainWorkload, suite: "trixie", size: 3, usesNames: true},
		{workload: plainWorkload, suite: "trixie", size: 2, hasDevice: true},
		{workload: pacemakerWorkload, suite: "bookworm", size: 2},
		{workload: pacemakerWorkload, suite: "trixie", size: 3},
	} {
		t.Run(fmt.Sprintf("%d nodes of %s with %s", cluster.size, cluster.suite, cluster.workload), func(t *testing.T) {
			trySoundCluster(t, cluster)
		})
	}
}

// Neither a backup nor a node that is out of service on purpose is a fault.
//
//suite:containers 150s
func TestNodeMaintenanceRaisesNoAlarm(t *testing.T) {
	c := &drawnCase{drawnCluster: drawnCluster{workload: pacemakerWorkload, suite: "bookworm", size: 4}}
	c.build(t)
	c.On("n1", "crm_resource --wait")

	keys, _ := filepath.Glob(filepath.Join(c.AdminHome, ".ssh", "*.pub"))
	backup := c.CtlCommand(t.Context(), "backup", filepath.Join(t.TempDir(), "backup.age"), "--recipient", keys[0])
	c.Try(backup.Start())
	c.CheckNoAlarm(3)
	c.Try(backup.Wait())

	c.Must(cli.ExitOK, "drain", "n4")
	c.CheckNoAlarm(3)
	c.Must(cli.ExitOK, "park", "n4", "--yes")
	c.CheckNoAlarm(3)
}

// An action that takes a few seconds is no reason to doubt the failover.
//
//suite:containers 60s
func TestNodeASlowStartRaisesNoAlarm(t *testing.T) {
	c := &drawnCase{drawnCluster: drawnCluster{workload: pacemakerWorkload, suite: "bookworm", size: 3}}
	c.build(t)
	c.On("n1", `crm_resource --wait; cibadmin --create --scope resources --xml-text '
<primitive id="slow" class="ocf" provider="pacemaker" type="Dummy">
  <instance_attributes id="slow-a"><nvpair id="slow-sleep" name="op_sleep" value="5"/></instance_attributes>
</primitive>'`)
	c.Await("the resource is starting", func() bool { return c.succeeds("n1", "crm_mon -1 | grep 'slow.*Starting'") })
	c.CheckNoAlarm(1)
}

// Pacemaker shows a node in standby while it joins.
//
//suite:containers 90s
func TestNodeAJoiningNodeIsNotCalledStandby(t *testing.T) {
	t.Parallel()
	c := &drawnCase{drawnCluster: drawnCluster{workload: pacemakerWorkload, suite: "bookworm", size: 2}}
	c.breakage = breakage{needsSpare: true, isProcedure: true}
	c.build(t)

	c.Must(cli.ExitOK, "add", "n3", "--wait=false")
	c.Await("the node has joined", func() bool {
		r := c.Ctl("doctor", "-v")
		t.Log(r.Out)
		if strings.Contains(r.Out, "standby") {
			t.Errorf("the joining node is said to be in standby: %v", r)
		}
		return c.succeeds("n1", "crm_mon -1 | grep 'Online:.* n3'") && r.Code == cli.ExitOK
	})
}

//suite:pve 150s
func TestNodePVESoundClusterRaisesNoAlarm(t *testing.T) {
	trySoundCluster(t, drawnCluster{workload: pveWorkload, suite: "trixie", size: 3})
}
