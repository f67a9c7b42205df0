package node_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/internal/dev/nodetest"
)

// unitTools stand for a node on which corosync runs and is enabled. They record each change in $ASKED.
var unitTools = map[string]string{
	"corosync-cmapctl": `exit "$CMAP_STATUS"`,
	"systemctl": `case $* in
'is-active sbd') echo "$SBD" ;;
'is-active corosync') grep -q stop "$ASKED" && echo deactivating || echo active ;;
'-q is-active corosync') ;;
'is-enabled corosync') echo enabled ;;
is-enabled*) echo disabled ;;
*) echo "$*" >>"$ASKED" ;;
esac`,
}

func TestALeavingNodeIsWaitedForUntilCorosyncHasEndedItsServices(t *testing.T) {
	script := node.ChangeScript + `
export CMAP_STATUS=$1 SBD=$2
: >"$ASKED"
unit=corosync name='leave pacemaker' op_stop || exit
grep -q 'disable corosync$' "$ASKED" && grep -q daemon-reload "$ASKED" && grep stop "$ASKED"`
	const begins, waits = "stop --no-block corosync\n", "stop corosync\n"
	for _, tt := range []struct{ name, cmapStatus, sbd, want string }{
		{"it no longer answers", "1", "inactive", begins},
		{"it still answers", "0", "inactive", begins + waits},
		{"it hangs", "124", "inactive", begins + waits},
		{"sbd has to stop too", "1", "active", waits},
	} {
		if got := string(nodetest.RunScript(t, script, unitTools, tt.cmapStatus, tt.sbd)); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestOnlyAPacemakerThatWasJustStartedIsKilledForBeingAlone(t *testing.T) {
	script := node.ChangeScript + `
export STATE=$1
: >"$ASKED"
members=$2
read_corosync_state() { member_count=$members SECONDS=$((SECONDS + 11)); }
unit=pacemaker name=member op_start || exit
grep -oE '^(start|kill)' "$ASKED" | tr '\n' ' '`
	tools := map[string]string{"systemctl": `echo "$STATE"; echo "$*" >>"$ASKED"`}
	for _, tt := range []struct{ state, members, want string }{
		{"inactive", "4", "start "},
		{"inactive", "1", "start kill "},
		{"active", "1", ""},
	} {
		out := string(nodetest.RunScript(t, script, tools, tt.state, tt.members))
		if got := strings.ReplaceAll(out, tt.state+"\n", ""); got != tt.want {
			t.Errorf("%s with %s members: got %q, want %q", tt.state, tt.members, got, tt.want)
		}
	}
}
