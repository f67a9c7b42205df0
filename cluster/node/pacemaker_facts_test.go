package node_test

import (
	"fmt"
	"testing"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/test/nodetest"
)

func TestWhetherPacemakerFences(t *testing.T) {
	with := func(options string) string {
		return nodetest.Section("pacemaker", 0, "<pacemaker-result><summary><cluster_options "+options+"/></summary></pacemaker-result>")
	}
	tests := []struct{ name, answer, want string }{ // want: Fencing, Maintenance, whether there is an error
		{"as it comes", with(`stonith-enabled="true" maintenance-mode="false"`), "on false false"},
		{"disabled", with(`stonith-enabled="false"`), " false false"},
		{"the new name counts", with(`fencing-enabled="true" stonith-enabled="false"`), "on false false"},
		{"in maintenance", with(`stonith-enabled="true" maintenance-mode="true"`), " true false"},
		{"it hangs", nodetest.Section("pacemaker", 0, ""), "unknown false true"},
		{"its tools are not installed", nodetest.Section("pacemaker", 127, ""), "unknown false true"},
		{"it does not run", "", " false false"},
	}
	for _, tt := range tests {
		f, err := new(node.AnswerCache).ParseFacts("n1", []byte(tt.answer+nodetest.Section("end", 0, "")), time.Time{}, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintf("%s %t %t", f.Fencing, f.Maintenance, f.PacemakerErr != nil); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestWhetherPacemakerReliesOnTheWatchdog(t *testing.T) {
	with := func(value string) string {
		return nodetest.Section("sbdfencing", 0, `<nvpair id="a" name="stonith-watchdog-timeout" value="`+value+`"/>`)
	}
	state := nodetest.Section("pacemaker", 0, "<pacemaker-result><summary><cluster_options/></summary></pacemaker-result>")
	for answer, want := range map[string]bool{
		with("10"): false, with("-1"): false, with("010s"): false, with("0"): true, with("0s"): true,
		nodetest.Section("sbdfencing", 105, ""): true, nodetest.Section("sbdfencing", 124, ""): false, "": false,
	} {
		f, err := new(node.AnswerCache).ParseFacts("n1", []byte(state+answer+nodetest.Section("end", 0, "")), time.Time{}, time.Time{})
		if err != nil || f.NoWatchdogFencing != want {
			t.Errorf("%q: want %t: %v", answer, want, err)
		}
	}
}
