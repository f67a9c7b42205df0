package companion

import (
	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
)

// OnUnits returns the same operation for each of Units.
func OnUnits(v *view.View, op func(unit string) node.Op) []node.Op {
	var ops []node.Op
	for _, unit := range Units(v) {
		ops = append(ops, op(unit))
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
