package desired_test

import (
	"strings"
	"testing"

	"clusterctl/cluster/change/desired"
	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node"
)

func TestAResourceThatIsNewlyStrandedIsADeviation(t *testing.T) {
	outline := func(moves ...crm.Move) desired.Outline {
		return desired.OutlineOf(&node.Plan{Resources: moves}, nil)
	}
	moves, stops := crm.Move{Resource: "db", To: []string{"n2"}}, crm.Move{Resource: "db", Stranded: true}
	for _, shown := range []desired.Outline{outline(), outline(moves), outline(crm.Move{Resource: "app", Stranded: true})} {
		if got := shown.Deviation(outline(stops)); !strings.Contains(got, "resource db") {
			t.Errorf("after %+v: %q", shown, got)
		}
	}
	for _, actual := range []desired.Outline{outline(), outline(moves), outline(stops)} {
		if got := outline(stops).Deviation(actual); got != "" {
			t.Errorf("%+v: %s", actual, got)
		}
	}
}
