package sim

import (
	"cmp"
	"context"
	"time"

	"clusterctl/cluster"
	"clusterctl/cluster/access/connect"
	"clusterctl/cluster/change/upgrade"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/node/script"
	"clusterctl/ssh"
)

// upgradeNodes updates some machines, or all if none is named. reboot is always or never.
func upgradeNodes(reboot string, names ...string) Command {
	upgrade := withScripts(throughClient((*cluster.Client).Upgrade, upgrade.Spec{
		Nodes: names, All: len(names) == 0, Reboot: reboot, HealthyFor: time.Second, BootTimeout: time.Minute, Options: risk.Options{Migrate: true},
	}))
	if reboot == "always" {
		upgrade = expecting(upgrade, wereRebooted(names))
	}

	return expecting(upgrade, wereUpdated(names), areRunning(names))
}

// withScripts lets a command run the scripts that only read.
func withScripts(command Command) Command {
	return func(ctx context.Context, c *cluster.Client) error {
		allowScripts(c.Connector)
		return command(ctx, c)
	}
}

func allowScripts(c *connect.Connector) {
	answerScripts(c, func(ctx context.Context, to *conn, command ssh.Command) ([]byte, error) {
		if cmp.Or(command.Args...) == "put_fence_answers" { // a new node stays in standby unless a device covers it
			return answerForecastScripts(ctx, to, command)
		}
		return answerUpgradeScripts(ctx, to, command)
	})
}

// answerUpgradeScripts answers the scripts that only read: there is one update, and corosync could start again.
func answerUpgradeScripts(ctx context.Context, to *conn, c ssh.Command) ([]byte, error) {
	if c.Script == script.Named("read_file.sh") {
		return to.answerAtOnce(ctx, c)
	}

	sections := map[string]string{
		"manager": "apt-get", "refresh": "Hit:1 file:/demo stable InRelease", "updates": "Inst demo [1] (2 demo)",
		"unit": "LoadState=loaded", "end": "",
	}
	if m := to.m; m.w.pacemaker == nil {
		m.w.mu.Lock()
		m.w.ha.describeGuests(m, sections)
		m.w.ha.describeLostNodes(m, c.Args, sections)
		m.describeCeph(c.Args, sections)
		m.w.mu.Unlock()
	}
	return formatSections(sections), nil
}

// opInstallUpdates takes a while. The package would restart corosync.
func (sh *shell) opInstallUpdates(o op.Op) error {
	if op.UpdateOf(o).HoldsServices && sh.m.corosync != nil {
		sh.w.reportTrouble("packages are installed on %s while corosync runs", sh.m.name)
	}
	if op.UpdateOf(o).HoldsServices && sh.m.inventoryFor == sh.entry.id {
		sh.m.isBlocked = true
	}
	if sh.m.hasBadUpdate {
		sh.m.hasBadUpdate = false
		sh.m.Side(sh.m.number)
	}
	if err := sh.takeStep(time.Second, 3*time.Second); err != nil {
		return err
	}

	sh.m.updates++
	return nil
}

func (sh *shell) opNoteResourceUnits(op.Op) error {
	sh.m.inventoryFor = sh.entry.id
	return sh.takeQuickStep()
}

// opStopStrayResources finds no resource, and ends the block of their units.
func (sh *shell) opStopStrayResources(op.Op) error {
	if err := sh.takeQuickStep(); err != nil {
		return err
	}
	sh.m.isBlocked = false
	return nil
}
