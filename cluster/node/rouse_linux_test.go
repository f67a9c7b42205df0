package node_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
)

func TestAStartOfHAThatTimesOutHasFailed(t *testing.T) {
	script := node.ChangeScript + `was_active() { :; }; unit=pve-ha-lrm op_rouse 2>&1 && echo started || :`
	for status, want := range map[string]string{
		"0": "started", "1": "systemctl start pve-ha-lrm failed", "124": "timed out after 60s waiting for pve-ha-lrm to start",
	} {
		if out := nodetest.RunScript(t, script, map[string]string{"timeout": "exit " + status}); !strings.HasPrefix(string(out), want) {
			t.Errorf("after exit status %s: %q, want %q", status, out, want)
		}
	}
}
