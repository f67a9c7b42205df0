package operation

import (
	"encoding/json"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/internal/howto"
)

func TestTheOnlyWayToEndAnOperationIsABareCommandInJSON(t *testing.T) {
	plan := &node.Plan{Nodes: []node.PlanNode{{Name: "n1"}}, Steps: []node.Step{{ID: "stop"}}}
	for _, tt := range []struct {
		log  []node.Note
		want string
	}{
		{nil, "clusterctl -H n1 op undo 7"},
		{[]node.Note{{Phase: node.Undoing, Step: "stop/0"}}, "clusterctl -H n1 op undo 7"},
		{[]node.Note{{Phase: node.Done}}, "clusterctl -H n1 op resume 7"},
	} {
		o := operationOf("7", []nodeEntry{{"n1", node.Entry{ID: "7", Plan: plan, Log: tt.log}}}, false)
		o.CompleteCommands(func(c howto.CommandLine) howto.CommandLine {
			c.Args = append([]string{"-H", "n1"}, c.Args...)
			return c
		})

		var shown struct{ Remedy string }
		data, _ := json.Marshal(o)
		if err := json.Unmarshal(data, &shown); err != nil || shown.Remedy != tt.want {
			t.Errorf("%s: the JSON has the remedy %q (%v)", o.State, shown.Remedy, err)
		}
		if commands := o.Remedy.Lines(); len(commands) != 1 || commands[0] != tt.want {
			t.Errorf("%s: the remedy is %q", o.State, o.Remedy)
		}
	}
}
