package op

import (
	"regexp"
	"strings"
)

// The kinds of Op for parked nodes.
const (
	KindHoldUnits    Kind = "park"
	KindReleaseUnits Kind = "unpark"
	KindSetNodeType  Kind = "cibtype"
)

var parkKinds = table{
	KindHoldUnits:    {file: "park.sh"},
	KindReleaseUnits: {file: "park.sh"},
	KindSetNodeType:  {file: "park.sh", checkName: checkCIBType},
}

// HoldUnits keeps the units from starting, also at boot.
func HoldUnits(units []string) Op { return Op{Kind: KindHoldUnits, Name: join(units)} }

// ReleaseUnits lets the units start again.
func ReleaseUnits(units []string) Op { return Op{Kind: KindReleaseUnits, Name: join(units)} }

// ReleaseAllUnits lets all units start again.
func ReleaseAllUnits() Op { return Op{Kind: KindReleaseUnits} }

// HeldUnitsOf returns the units of HoldUnits or ReleaseUnits, and none for any other Op.
func HeldUnitsOf(o Op) []string {
	if o.Kind != KindHoldUnits && o.Kind != KindReleaseUnits {
		return nil
	}
	return strings.Fields(o.Name)
}

// NodeType is the type of a node in Pacemaker's CIB.
type NodeType string

// The types of node.
const (
	RemoteNode NodeType = "remote"
	MemberNode NodeType = "member"
)

// SetNodeType gives the node with this id a type in the CIB.
func SetNodeType(id uint32, t NodeType) Op {
	return Op{Kind: KindSetNodeType, N: id, Name: string(t)}
}

// NodeTypeOf returns the type of SetNodeType.
func NodeTypeOf(o Op) NodeType { return NodeType(o.Name) }

// checkCIBType refuses what is not a type of node in Pacemaker.
var checkCIBType = matching(regexp.MustCompile(`^(remote|member)$`), "node type")
