package companion

import (
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node/op"
)

// OnUnits returns the same operation for each of Units.
func OnUnits(v *view.View, makeOp func(unit string) op.Op) []op.Op {
	var ops []op.Op
	for _, unit := range Units(v) {
		ops = append(ops, makeOp(unit))
	}
	return ops
}

// Units returns the units that stop before corosync and start after it.
func Units(v *view.View) []string {
	if v.HasDevice() {
		return []string{QdeviceUnit, "pacemaker"}
	}
	return []string{"pacemaker"}
}
