package operation

import (
	"errors"
	"testing"

	"clusterctl/cluster/node"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/problem"
)

func TestAPackageThatMayFailIsLeftToDo(t *testing.T) {
	for isSoft, want := range map[bool]problem.Code{false: problem.CodePackages, true: problem.CodeLeftToDo} {
		act := node.Act{Ops: []op.Op{{Kind: op.KindInstallPackages}}, Soft: isSoft}
		failed := &problem.NodeError{Node: "n4", Code: problem.CodeStep, Err: errors.New("E: Unable to locate package pcs")}
		if got := problem.ProblemsOf(withPackageRemedy(act, failed))[0]; got.Code != want {
			t.Errorf("got %+v, want the code %s", got, want)
		}
	}
}
