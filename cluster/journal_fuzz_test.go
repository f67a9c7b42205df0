package cluster_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"clusterctl/cluster/node"
	"clusterctl/cluster/operation"
	"clusterctl/test/clustertest"
)

// What a node says of an operation never brings down who reads it, and leads to nothing that clusterctl does not do.
func FuzzJournal(f *testing.F) {
	f.Add(clustertest.EntryOf(clustertest.Harmless), "\n2026-01-02T03:04:05Z do swap\n2026-01-02T03:04:06Z did swap\n")
	f.Add(clustertest.EntryOf(`{"kind":"put","path":"/etc/passwd"}`), "x undo swap/0\n")
	f.Add(`{"schema":1,"id":"1","plan":{}}`, "t done\n")
	f.Add(`{"schema":9,"id":"1"}`, "t do")
	f.Add("{", "\n")
	f.Fuzz(func(t *testing.T, entry, log string) {
		answer := fmt.Sprintf("op:%s 0 %d\n%s\nlog:%s 0 %d\n%s\nend 0 0\n\n", clustertest.OpID, len(entry), entry, clustertest.OpID, len(log), log)
		facts, err := new(node.AnswerCache).ParseFacts("n1", []byte(answer), time.Now(), time.Now())
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range operation.Operations([]*node.Facts{facts}) {
			for _, undo := range []bool{false, true} {
				for _, s := range o.Left(undo).Steps {
					for _, op := range s.Do.Ops {
						if op.Path == "/etc/passwd" {
							t.Fatalf("%+v", op)
						}
					}
				}
			}
			_ = o.CommitPoint()
			if _, err := json.Marshal(o); err != nil {
				t.Error(err)
			}
		}
	})
}
