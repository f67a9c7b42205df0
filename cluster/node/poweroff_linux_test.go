package node_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/script"
	"clusterctl/test/nodetest"
)

// runPowerOff runs shell code with the functions of poweroff.sh. dir takes the place of the directories that these use.
func runPowerOff(t *testing.T, dir, code string) string {
	t.Helper()
	source := strings.NewReplacer("/etc/pve", dir, node.JournalDir, dir, "/run/clusterctl-", dir+"/", "/etc/systemd/system", dir+"/units",
		"/usr/lib/systemd", dir, "/proc/mounts", dir+"/mounts").Replace(script.Change("poweroff.sh"))
	stubs := map[string]string{"systemctl": "exit 1", "systemd-run": "exit 1", "poweroff": "exit 1", "sync": ""}
	return string(nodetest.RunScript(t, source, stubs, "eval", "cd "+dir+alreadyDecoded+code))
}

func TestOtherNodesStayUntilHAAndTheGuestsHaveStopped(t *testing.T) {
	dir := pmxcfs(t, map[string]string{"ha/manager_status": haStarted, "priv/lock/other": ""})
	got := runPowerOff(t, dir, `
is_pve() { true; }
report() { has_cluster_workloads && echo "$1"; }
op_stopall() { report guests >outside; }
op_quiet() { report "$unit"; }
op_stopha() { report 'HA guests'; }
stop_workloads; cat outside; has_cluster_workloads || echo free`)
	if want := "pve-ha-lrm\nHA guests\npve-ha-crm\nguests\nfree\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAPowerOffEndsNoOperationThatChangesFiles(t *testing.T) {
	const begun = "2026-01-02T03:04:05Z do first\n"
	dir := pmxcfs(t, map[string]string{
		"op/add/op.json": `{"ops":[{"kind":"put"}]}`, "op/add/log": begun,
		"op/reboot/op.json": `{"pauses":true}`, "op/reboot/log": begun,
		"op/off/op.json": `{"ops":[{"kind":"poweroff"}]}`, "op/off/log": begun,
		"done/earlier/log": "",
	})
	if got := runPowerOff(t, dir, "end_rolling_operations; ls op; grep -l ' undone$' */*/log"); got != "add\ndone/off/log\ndone/reboot/log\n" {
		t.Errorf("got %q", got)
	}
}

func TestAPowerOffEnablesPacemakerAgainWhereAnUpgradeHasDisabledIt(t *testing.T) {
	dir := pmxcfs(t, map[string]string{
		"op/upgrade/op.json": `{"pauses":true}`, "op/upgrade/log": "2026-01-02T03:04:05Z do first\n",
		"op/upgrade/units": "corosync active enabled\npacemaker active enabled\n", "done/earlier/log": "",
	})
	if got := runPowerOff(t, dir, `change_boot() { echo "$*"; }; end_rolling_operations`); got != "enable pacemaker\n" {
		t.Errorf("got %q", got)
	}
}

func TestAForcedPowerOffDisarmsSbdBeforeItFreezesPacemaker(t *testing.T) {
	got := runPowerOff(t, t.TempDir(), `timeout() { echo "${*:4}"; }; sleep() { :; }; poweroff() { :; }; force_poweroff 0`)
	if !strings.Contains(got, "--signal=TERM sbd\nsystemctl kill --signal=STOP pacemaker\n") {
		t.Errorf("got %q", got)
	}
}

func TestAUnitThatRunsGetsOnlyTheDependentsThatThisOperationHasStopped(t *testing.T) {
	const corosyncRuns = `systemctl() { [[ $* != show*corosync ]] || echo ActiveState=active; }; `
	for id, want := range map[string]string{"this": "systemctl start --job-mode=ignore-requirements -- app.service\n", "earlier": ""} {
		dir := pmxcfs(t, map[string]string{"stopped-with-corosync": id + "\napp.service\n"})
		got := runPowerOff(t, dir, corosyncRuns+`timeout() { echo "${*:2}"; }; ENTRY=op/this; ensure_running corosync`)
		if got != want {
			t.Errorf("stopped by %s operation: got %q, want %q", id, got, want)
		}
	}
}
