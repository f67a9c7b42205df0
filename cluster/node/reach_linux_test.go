package node_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
)

func TestAnAddressBehindAFirewallAnswersByARP(t *testing.T) {
	for states, want := range map[string]string{
		"REACHABLE":             "reached",
		"DELAY PROBE REACHABLE": "reached",
		"DELAY PROBE FAILED":    "no response from",
		"INCOMPLETE":            "no response from",
		"STALE":                 "no response from",
		"PERMANENT":             "no response from",
	} {
		commands := map[string]string{
			"ping":    "exit 1",
			"timeout": "exit 124",
			"ip":      `echo >>"$ASKED"; set -- ` + states + `; n=$(wc -l <"$ASKED"); echo "127.0.0.1 dev eth1 ${!n}"`,
		}
		out := nodetest.RunScript(t, node.ChangeScript+`name=127.0.0.1 op_reach 2>&1 && echo reached || :`, commands)
		if !strings.HasPrefix(string(out), want) {
			t.Errorf("%s: %q, want %q", states, out, want)
		}
	}
}
