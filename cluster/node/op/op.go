// Package op has the actions that clusterctl carries out on a node. Each can be repeated without harm, so an
// interrupted step is simply done again, or undone again.
//
// The file of a subject has its kinds, their table, their constructors, and the functions that read the arguments back.
// Only this package and the scripts know how arguments are encoded. Journals store that encoding, so it never changes.
// CONTRIBUTING.md says how to add a kind.
package op

import (
	"strings"

	"clusterctl/internal/lists"
)

// Kind names the action of an Op. The scripts have a function op_KIND for each.
type Kind string

// Op is one action on one node.
type Op struct {
	Kind Kind   `json:"kind"`
	Path string `json:"path,omitempty"`
	Blob string `json:"blob,omitempty"` // SHA-256 in hex
	Base string `json:"base,omitempty"` // SHA-256 in hex, or Absent
	Mode string `json:"mode,omitempty"` // octal, as for chmod
	Unit string `json:"unit,omitempty"`
	Name string `json:"name,omitempty"`
	N    uint32 `json:"n,omitempty"`

	Version uint64 `json:"version,omitempty"`
	Node    string `json:"node,omitempty"` // the only node of the act that carries it out; empty: all
}

// On returns the Op for only one node of its act.
func (o Op) On(node string) Op {
	o.Node = node
	return o
}

// WritesToPVE reports whether the operation writes to /etc/pve, through pmxcfs.
func (o Op) WritesToPVE() bool {
	return o.Kind == KindPublishConf || o.Kind == KindShareFile || o.Kind == KindMoveNodeDirectory ||
		o.Kind == KindImportGuests || o.Kind == KindWithdrawGuests
}

// Installs reports whether the operation puts the content Op.Blob in place as this file.
func (o Op) Installs(path string) bool {
	return o.Path == path && (o.Kind == KindPutFile || o.Kind == KindSwapFile)
}

// ChangesNetwork reports whether the operation may disconnect the node for a while.
func (o Op) ChangesNetwork() bool {
	return o.BeginsTrial() || o.Kind == KindAwaitNetwork || o.Kind == KindKeepNetwork || o.Kind == KindRevertNetwork
}

// BeginsTrial reports whether the operation makes a node try a new network.
func (o Op) BeginsTrial() bool { return o.Kind == KindTryNetwork || o.Kind == KindTryNetworkDetached }

// WarningError reports that a node has carried out all operations of a step, and has a warning for the admin.
type WarningError struct {
	Text     string
	IsUndone bool // it names a part of the job that the node could not do
}

func (e WarningError) Error() string { return e.Text }

// SwitchesOn returns the argument of SetMaintenance, RestoreStandby or MarkDrained.
func SwitchesOn(o Op) bool { return o.Name == "on" }

func onOrOff(isOn bool) string {
	if isOn {
		return "on"
	}
	return "off"
}

func oneIf(isSet bool) uint32 {
	if isSet {
		return 1
	}
	return 0
}

func join[Word ~string](words []Word) string {
	texts := lists.Map(words, func(word Word) string { return string(word) })
	return strings.Join(texts, " ")
}
