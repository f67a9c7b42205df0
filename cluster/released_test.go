package cluster_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster"
)

// The journals in testdata were written by commit 00212f6.
func TestAReleasedJournalIsReadInFull(t *testing.T) {
	for _, name := range []string{"add", "delnode"} {
		text, err := os.ReadFile(filepath.Join("testdata", "journal", name+".json"))
		if err != nil {
			t.Fatal(err)
		}
		var entry cluster.Entry
		var was, is map[string]any
		if err := json.Unmarshal(text, &entry); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		again, err := json.Marshal(entry)
		if err == nil {
			err = json.Unmarshal(again, &is)
		}
		if err == nil {
			err = json.Unmarshal(text, &was)
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if diff := cmp.Diff(was, is); diff != "" {
			t.Errorf("%s: what is lost or added (-written +read):\n%s", name, diff)
		}

		entry.Log = []cluster.Note{{Phase: cluster.Doing, Step: entry.Plan.Steps[0].ID}}
		ops := cluster.Operations([]*cluster.Facts{{Node: "n1", Ops: []cluster.Entry{entry}}})
		if len(ops) != 1 || ops[0].Check() != nil || ops[0].State != cluster.StateInterrupted || ops[0].Command != entry.Plan.Command {
			t.Errorf("%s: operations %+v", name, ops)
		}
	}
}
