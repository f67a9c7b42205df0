package op_test

import (
	"testing"
	"time"

	"clusterctl/cluster/node/op"
)

func TestAwaitedNamesWhatTakesLong(t *testing.T) {
	for want, ops := range map[string][]op.Op{
		"corosync to stop on n4":                         {op.CheckWatchdogReleased(), op.StopUnit("corosync")},
		"the cluster services to stop on n4":             {op.StopUnit("pacemaker"), op.StopAndDisable("corosync", nil)},
		"sbd to stop and corosync to start on n4":        {op.StopUnit("sbd"), op.StartUnit("corosync")},
		"HA to become idle and pve-ha-lrm to stop on n4": {op.AwaitHASettled(), op.StopHAService("pve-ha-lrm"), op.AwaitHASettled()},
		"Ceph to recover":                                {op.AwaitCephClean(0)},
		"":                                               {op.EnableUnit("corosync"), op.StartUnitIfItRan("pacemaker")},
	} {
		if got := op.Awaited(ops, "n4"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestShortDurationOmitsZeros(t *testing.T) {
	for want, d := range map[string]time.Duration{
		"200ms": 200 * time.Millisecond, "30s": 30*time.Second + time.Millisecond, "10m": 10 * time.Minute,
		"31m14s": 31*time.Minute + 14*time.Second, "4h": 4 * time.Hour, "1h30m": 90 * time.Minute,
	} {
		if got := op.ShortDuration(d); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
