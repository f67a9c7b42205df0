package interfaces

import "slices"

// Code names a kind of finding. Scripts rely on the codes, so codes may be added but never
// changed or removed.
type Code string

// CodeInfo is one row of CodeTable.
type CodeInfo struct {
	Code     Code
	Severity Severity
	Meaning  string
}

// CodeTable lists every Code.
func CodeTable() []CodeInfo { return slices.Clone(codeTable) }

var codeTable = slices.Concat(readingCodes, optionCodes, addressCodes, portCodes, routeCodes, machineCodes)

// Codes of what only the machine shows. Package cluster finds these. Check reports
// CodePortMissing only for a pattern that is read as a name.
const (
	CodeUnsupported Code = "unsupported"
	CodePending     Code = "pending"
	CodePortMissing Code = "port-missing"
	CodeNotActive   Code = "not-active"
)

var machineCodes = []CodeInfo{
	{CodeUnsupported, Bad, "the node's network is managed by an unsupported program"},
	{CodePending, Warning, "changes made in the Proxmox VE GUI have not been applied yet"},
	{CodePortMissing, Bad, "a bridge or bond port does not exist"},
	{CodeNotActive, Warning, "an address is configured in the file but is not active on the interface"},
}

func (c Code) severity() Severity {
	return codeTable[slices.IndexFunc(codeTable, func(i CodeInfo) bool { return i.Code == c })].Severity
}
