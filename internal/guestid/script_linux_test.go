package guestid_test

import (
	"testing"

	"clusterctl/internal/dev/nodetest"
	"clusterctl/internal/script"
)

func TestTheNodeRenamesTheSameVolumes(t *testing.T) {
	code := script.Functions("guest_id.sh") + "with_guest_id 100 205 <<'END'\n" + withID("100") + "END\n"
	if got := string(nodetest.RunScript(t, code, nil)); got != withID("205") {
		t.Error(got)
	}
}
