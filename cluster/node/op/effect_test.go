package op_test

import (
	"testing"

	"clusterctl/cluster/node/op"
)

func TestEffectOf(t *testing.T) {
	const corosync, device = "corosync", "corosync-qdevice"
	conf, key := op.NewFile(op.ConfPath, "0644", "new"), op.NewFile(op.KeyPath, "0400", "new")
	spare := op.SpareVote{Holder: 1, Votes: 1}

	for _, c := range []struct {
		name               string
		op                 op.Op
		ifItRan, otherwise op.Effect
	}{
		{"put", conf.Put(), op.ReplacesConf, op.ReplacesConf},
		{"swap", conf.Swap("old"), op.ReplacesConf, op.ReplacesConf},
		{"take back", conf.TakeBack("old"), op.ReplacesConf, op.ReplacesConf},
		{"restore", op.RestoreFile(op.ConfPath), op.ReplacesConf, op.ReplacesConf},
		{"restore unless corosync uses the file", op.RestoreUnlessUsed(op.ConfPath, corosync), op.ReplacesConf, op.ReplacesConf},
		{"move aside", op.MoveAside(op.ConfPath), op.RemovesConf, op.RemovesConf},
		{"stage", conf.Stage("old"), op.NoEffect, op.NoEffect},
		{"restore the pending file", op.RestorePendingFile(op.ConfPath), op.NoEffect, op.NoEffect},
		{"put another file", key.Put(), op.NoEffect, op.NoEffect},
		{"move another file aside", op.MoveAside(op.KeyPath), op.NoEffect, op.NoEffect},

		{"reload", op.ReloadConf(), op.Reloads, op.Reloads},
		{"reread the key", op.RereadKey("new", 1, op.SwitchKey), op.Reloads, op.Reloads},
		{"expect votes", op.ExpectVotes(2), op.SetsExpected, op.SetsExpected},
		{"give votes", op.GiveVotes(1, 2), op.SetsVotes, op.SetsVotes},
		{"add a spare vote", op.AddSpareVote(spare), op.AddsSpareVote, op.AddsSpareVote},
		{"drop a spare vote", op.DropSpareVote(spare), op.DropsSpareVote, op.DropsSpareVote},

		{"start corosync", op.StartUnit(corosync), op.BeginsCorosync, op.BeginsCorosync},
		{"stop corosync", op.StopUnit(corosync), op.EndsCorosync, op.EndsCorosync},
		{"restart corosync", op.RestartUnit(corosync), op.RestartsCorosync, op.RestartsCorosync},
		{"revive corosync", op.StartUnitIfItRan(corosync), op.BeginsCorosync, op.NoEffect},
		{"reset corosync", op.ResetUnit(corosync), op.BeginsCorosync, op.EndsCorosync},
		{"reboot", op.Reboot(60), op.RestartsCorosync, op.RestartsCorosync},
		{"power off", op.PowerOff(), op.EndsCorosync, op.EndsCorosync},
		{"disable corosync", op.DisableUnit(corosync), op.NoEffect, op.NoEffect},
		{"stop another unit", op.StopUnit("pacemaker"), op.NoEffect, op.NoEffect},

		{"start the device", op.StartUnit(device), op.BeginsDevice, op.BeginsDevice},
		{"stop the device", op.StopUnit(device), op.EndsDevice, op.EndsDevice},
		{"restart the device", op.RestartUnit(device), op.BeginsDevice, op.BeginsDevice},
		{"reset the device", op.ResetUnit(device), op.BeginsDevice, op.EndsDevice},
		{"unregister the device", op.UnregisterDevice(device), op.EndsDevice, op.EndsDevice},
	} {
		t.Run(c.name, func(t *testing.T) {
			for hasRun, want := range map[bool]op.Effect{true: c.ifItRan, false: c.otherwise} {
				if got := op.EffectOf(c.op, hasRun); got != want {
					t.Errorf("with hasRun = %t, got effect %d, want %d", hasRun, got, want)
				}
			}
		})
	}
}

func TestHasEffectAssumesThatTheUnitRan(t *testing.T) {
	ops := []op.Op{op.DisableUnit("corosync"), op.ResetUnit("corosync")}
	if !op.HasEffect(ops, op.Reloads, op.BeginsCorosync) || op.HasEffect(ops, op.EndsCorosync) {
		t.Error("a reset must count as a start, and not as a stop")
	}
}
