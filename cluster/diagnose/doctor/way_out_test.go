package doctor

import (
	"errors"
	"strings"
	"testing"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/problem"
	"clusterctl/cluster/workload/pve"
	"clusterctl/corosyncconf"
)

func TestAHalfJoinedNodeThatIsUpIsPoweredOffBeforeItIsRemovedAsDead(t *testing.T) {
	for code, isUp := range map[problem.Code]bool{problem.CodeAuth: true, problem.CodeUnreachable: false} {
		n := view.Node{Name: "n3", Conf: &corosyncconf.Node{ID: 3}, Err: &problem.NodeError{Node: "n3", Code: code, Err: errors.New("failed")}}
		d := &diagnosis{v: &view.View{Nodes: []view.Node{n}}}
		if remedy := d.wayOut(pve.HalfDone{Node: &n}, "undo the join").String(); strings.Contains(remedy, "power off") != isUp {
			t.Errorf("%s: %s", code, remedy)
		}
	}
}
