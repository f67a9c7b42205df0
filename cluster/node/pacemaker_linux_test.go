package node_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/script"
	"clusterctl/test/nodetest"
)

// cibTools keep one property in a file, as its id and its value.
var cibTools = map[string]string{
	"cibadmin": `read -r id value <"$ASKED"; [[ $* == *"[@id='$id']"* ]]`,
	"crm_attribute": `read -r id value <"$ASKED"
for option; do
  case $option in
  --query) echo "${value:-unset}" ;;
  --delete) : >"$ASKED" ;;
  --id=*) id=${option#*=} ;;
  --update=*) echo "${id:-generated} ${option#*=}" >"$ASKED" ;;
  esac
done`,
}

func TestMaintenanceModeEndsAsItWasSet(t *testing.T) {
	code := node.ChangeScript + `
echo "$1" >"$ASKED"
for name in $2; do op_maintain; done
cat "$ASKED"`
	for _, tt := range []struct{ before, switches, want string }{
		{"", "on", "clusterctl-maintenance-mode true"},
		{"", "on off", ""},
		{"", "on on off off", ""}, // a resumed operation repeats steps
		{"", "off", ""},           // the undo of a step that had not begun
		{"own false", "on", "own true"},
		{"own false", "on off on off", "own false"},
	} {
		if got := strings.TrimSpace(string(nodetest.RunScript(t, code, cibTools, tt.before, tt.switches))); got != tt.want {
			t.Errorf("%q, then %s: got %q, want %q", tt.before, tt.switches, got, tt.want)
		}
	}
}

func TestAnOldFailureDoesNotHideAFailedStart(t *testing.T) {
	const status = `<node_state id="1" uname="n1">
<nvpair id="a" name="fail-count-db#monitor_10000" value="1"/>
<nvpair id="b" name="fail-count-db#start_0" value="INFINITY"/>`
	code := script.Named("resource_proof.sh") + `
ENTRY=$1
echo "$2" >"$ENTRY/resources"
list_new_failures <<<"$3"`
	for before, want := range map[string]string{"n1 db monitor": "n1 db start\n", "n1 db stop": ""} {
		if got := string(nodetest.RunScript(t, code, nil, t.TempDir(), before, status)); got != want {
			t.Errorf("after %q: got %q, want %q", before, got, want)
		}
	}
}

func TestCrmMonBefore203IsAskedWithItsOwnOption(t *testing.T) {
	old := map[string]string{"crm_mon": `[ "$1" = --as-xml ] || { echo usage >&2; exit 64; }; echo "<crm_mon/>"`}
	if got := string(nodetest.RunScript(t, script.Named("facts_pacemaker.sh")+"print_pacemaker 30", old)); got != "<crm_mon/>\n" {
		t.Errorf("got %q", got)
	}
}
