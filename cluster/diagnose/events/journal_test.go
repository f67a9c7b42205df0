package events

import (
	"fmt"
	"testing"

	"clusterctl/cluster/node/op"
)

// The commands are those that older releases have written into journals.
func TestTheCommandOfAStoredOperationIsRecognised(t *testing.T) {
	for _, tt := range []struct {
		command                  string
		isDrill, endsDrill, adds bool
	}{
		{command: "clusterctl drill node n3 --for 1m0s", isDrill: true},
		{command: "clusterctl -H n1 drill arbiter", isDrill: true},
		{command: "clusterctl drill", endsDrill: true},
		{command: "clusterctl -H n1 add n4", adds: true},
		{command: "clusterctl link add 1 10.1.0.0/24"},
	} {
		record := fmt.Sprintf("100\n110\n- done\n"+`{"id":"x","user":"root","host":"admin","plan":{"command":%q`, tt.command)
		lines := parseOperation(record)
		if len(lines) != 2 {
			t.Fatalf("%s: got the lines %v", tt.command, lines)
		}
		began, ended := operationLine(operationBegan).FindStringSubmatch(lines[0].Text), operationLine(operationEnded).FindStringSubmatch(lines[1].Text)
		if began == nil || ended == nil || began[1] != "x" || ended[2] != outcomeDone {
			t.Fatalf("%s: the lines %v are read as %q and %q", tt.command, lines, began, ended)
		}
		got := commandIn(began[2])
		if got != tt.command || drillCommand.MatchString(got) != tt.isDrill || (got == op.EndDrill) != tt.endsDrill || takesInNodes(got) != tt.adds {
			t.Errorf("%q is not recognised as %+v", got, tt)
		}
	}
}
