package operation

import (
	"clusterctl/cluster/node"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
)

// actHas reports whether any Op of an act has one of the flags.
func actHas(act node.Act, flags op.Flag) bool { return op.TraitsOf(act.Ops...).Has(flags) }

// opHas reports whether an Op has one of the flags.
func opHas(o node.Op, flags op.Flag) bool { return op.TraitsOf(o).Has(flags) }

// withoutOps returns ops without those that have one of the flags.
func withoutOps(ops []node.Op, flags op.Flag) []node.Op {
	return lists.Filter(ops, func(o node.Op) bool { return !opHas(o, flags) })
}

// withoutStart returns ops without those that only start a unit.
func withoutStart(ops []node.Op) []node.Op {
	return lists.Filter(ops, func(o node.Op) bool { return !opHas(o, op.StartsUnit) || opHas(o, op.ResetsUnit) })
}
