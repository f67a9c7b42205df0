package desired_test

import (
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/model/view"
	"clusterctl/corosyncconf"
)

// The file is what commit 1565fed1 exports. It may only gain fields.
func TestAnExportHasItsReleasedJSONFields(t *testing.T) {
	conf, err := corosyncconf.Parse("", []byte(byPCS))
	if err != nil {
		t.Fatal(err)
	}
	file, _ := desired.Export(desired.Source{Conf: conf, Target: (&view.View{Conf: conf}).Target()})
	released, err := os.ReadFile("testdata/released-export.json")
	if diff := cmp.Diff(string(released), string(file.JSON())); diff != "" {
		t.Errorf("%v (-released +today):\n%s", err, diff)
	}
}
