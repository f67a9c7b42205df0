package queue_test

import (
	"encoding/json"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/script"
	"clusterctl/test/nodetest"
)

func TestThoseWhoWaitAreToldWhoTheHeadIs(t *testing.T) {
	code := strings.ReplaceAll(script.Named("queue.sh"), node.JournalDir, t.TempDir())
	const twoRuns = `code=$1
set -- lead '{"command":"first"'
eval "$code"
bash -c "$code" bash lead '{"command":"second"' 8<&-`
	first, second, _ := strings.Cut(string(nodetest.RunScript(t, twoRuns, nil, code)), "\n")
	var head node.Holder
	if err := json.Unmarshal([]byte(second), &head); err != nil || first != "free" || head.Command != "first" || head.Since == "" {
		t.Errorf("the first was told %q, and the second %q: %v", first, second, err)
	}
}
