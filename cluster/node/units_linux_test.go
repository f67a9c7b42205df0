package node_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/test/nodetest"
)

// unitTools stand for a node on which the units in $RUNNING run, and corosync is enabled. They record each change in $ASKED.
var unitTools = map[string]string{
	"systemctl": `case $* in
is-active*) case " $RUNNING " in *" $2 "*) echo active ;; *) echo inactive ;; esac ;;
'is-enabled corosync') echo enabled ;;
is-enabled* | '-q is-'* | reset-failed* | daemon-reload | show*) ;;
*) echo "$*" >>"$ASKED" ;;
esac`,
}

// changesBy returns what an operation asks systemd to change, sorted.
func changesBy(t *testing.T, o op.Op, running string) string {
	t.Helper()
	script := node.ChangeScript + `
export RUNNING=$4
: >"$ASKED"
unit=$2 name=$3 "op_$1" || exit
sort "$ASKED"`
	return string(nodetest.RunScript(t, script, unitTools, string(o.Kind), o.Unit, o.Name, running))
}

// releasedOp returns the first operation whose Name begins with a word, from a journal that commit 6f25d21 wrote.
func releasedOp(t *testing.T, journal, word string) op.Op {
	t.Helper()
	var entry node.Entry
	text, err := os.ReadFile("../operation/testdata/journal/6f25d21/" + journal)
	if err == nil {
		err = json.Unmarshal(text, &entry)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range entry.Plan.Steps {
		for _, o := range step.Do.Ops {
			if strings.HasPrefix(o.Name, word) {
				return o
			}
		}
	}
	t.Fatalf("%s has no %q", journal, word)
	return op.Op{}
}

func TestTheLeaveOfAnOlderJournalWaitsUntilCorosyncHasStopped(t *testing.T) {
	const want = "-q --no-reload disable corosync\nstop corosync\n"
	if got := changesBy(t, releasedOp(t, "delnode.json", "off"), "corosync"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestARestartInARollbackLeavesTheStartOfPacemakerToTheExecutor(t *testing.T) {
	const want = "start corosync\nstop corosync\nstop pacemaker\n"
	if got := changesBy(t, op.RestartAfter("", "corosync"), "corosync pacemaker"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
