package guestid_test

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/cluster/node/script"
	"clusterctl/test/nodetest"
)

func TestTheNodeRenamesTheSameVolumes(t *testing.T) {
	code := script.Functions("guest_id.sh") + "with_guest_id 100 205 <<'END'\n" + withID("100") + "END\n"
	if got := string(nodetest.RunScript(t, code, nil)); got != withID("205") {
		t.Error(got)
	}
}

func TestTheNodeUpdatesTheSameClones(t *testing.T) {
	code := script.Functions("guest_id.sh") + "cat <<'END'"
	for _, base := range bases {
		code += fmt.Sprintf(` | with_base_volume "$(print_as_base %s)" "$(print_as_base %s)"`, base, strings.ReplaceAll(base, "-100-", "-205-"))
	}
	if got := string(nodetest.RunScript(t, code+"\n"+cloneOf("100")+"END\n", nil)); got != cloneOf("205") {
		t.Error(got)
	}
}
