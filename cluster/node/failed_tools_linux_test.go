package node_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node/script"
	"clusterctl/test/nodetest"
)

func TestAGuestThatCannotBeReadMayBeLocked(t *testing.T) {
	for file, want := range map[string]string{"n1/other": "", "n2/lxc/7.conf": "7", "n1/lxc/7.conf": "7", "n1/lxc/7.conf/a": "failed"} {
		dir := pmxcfs(t, map[string]string{file: "lock: migrate\n"})
		got := nodetest.RunScript(t, script.Named("busy_guests.sh")+`list_busy_guests "$1" || echo failed`, nil, dir+"/n1")
		if string(got) != want+"\n" {
			t.Errorf("%s: got %q", file, got)
		}
	}
}

func TestNoDrainWithoutTheStateOfHA(t *testing.T) {
	const code = `read_ha() { false; }; write_lines() { true; }; set_maintenance() { true; }; begin_maintenance || echo failed`
	if got := nodetest.RunScript(t, script.Functions("drain.sh")+code, nil); string(got) != "failed\n" {
		t.Errorf("got %q", got)
	}
}

func TestConditionsThatTimeOutDoNotHold(t *testing.T) {
	for status, want := range map[string]string{"0": "\nconditions 0 0\n", "124": "\nconditions 124 0\n"} {
		commands := map[string]string{"systemctl": "echo ConditionPathExists=/a", "systemd-analyze": "exit " + status, "mktemp": "false"}
		if got := string(nodetest.RunScript(t, script.Named("startable"), commands, t.TempDir())); !strings.Contains(got, want) {
			t.Errorf("no %q in %q", want, got)
		}
	}
}

func TestMonitorsAreNotUpByAnAnswerOfAnotherForm(t *testing.T) {
	ceph := map[string]string{"ceph": `echo '{"quorum_names": [], "mons": [{"name": "a"}]}'`}
	if got := nodetest.RunScript(t, script.Named("ceph.sh")+"list_down_monitors mon.a >&2; echo $?", ceph); string(got) != "2\n" {
		t.Errorf("status %s", got)
	}
}
