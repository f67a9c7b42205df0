package node

import (
	"slices"

	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
	"clusterctl/internal/op"
)

// Op is one action on one node. Each can be repeated without harm. Its Kind says what the other fields mean.
type Op = op.Op

// OpKind names the action of an Op.
type OpKind = op.Kind

// OpsFor returns the operations of the act that a node carries out.
func (a Act) OpsFor(node string) []Op {
	return lists.Filter(a.Ops, func(o Op) bool { return o.Node == "" || o.Node == node })
}

// Absent stands for the hash of a file that does not exist.
const Absent = op.Absent

// PlannedFile is a file that a plan puts on nodes. Its methods make the Ops that install it.
type PlannedFile = op.File

// ConfFile adds a corosync.conf to the plan.
func (p *Plan) ConfFile(conf *corosyncconf.File) PlannedFile {
	return op.NewFile(ConfPath, "0644", p.AddBlob(conf.Bytes()))
}

// KeyFile adds an authkey to the plan.
func (p *Plan) KeyFile(key []byte) PlannedFile { return op.NewFile(KeyPath, "0400", p.AddBlob(key)) }

// InterfacesFile adds a node's /etc/network/interfaces to the plan.
func (p *Plan) InterfacesFile(text []byte) PlannedFile {
	return op.NewFile(InterfacesPath, "0644", p.AddBlob(text))
}

// ActOn returns an act of some operations on nodes.
func ActOn(nodes []string, ops ...Op) Act { return Act{Nodes: nodes, Ops: ops} }

// isIrreversible reports whether a rollback cannot undo the act.
func (a Act) isIrreversible() bool { return slices.ContainsFunc(a.Ops, op.IsIrreversible) }
