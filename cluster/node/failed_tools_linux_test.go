package node_test

import (
	"testing"

	"clusterctl/internal/dev/nodetest"
	"clusterctl/internal/script"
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
