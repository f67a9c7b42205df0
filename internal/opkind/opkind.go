// Package opkind has the words in which the table of Ops (cluster/node/op_kinds.go) tells the executor
// what it must know about an Op. They are internal, so that they can change with the executor.
package opkind

// Flag is a set of properties of an Op.
type Flag uint64

// The properties that the table gives to a kind of Op.
const (
	StartsUnit     Flag = 1 << iota // it may start Op.Unit
	OnlyIfItRan                     // it starts the unit only if that ran when the operation began
	RestartsUnit                    // it stops Pacemaker, and restarts Op.Unit
	NeedsPacemaker                  // it fails unless Pacemaker runs on the node

	// The properties that also depend on the other fields of the Op.

	StartsPacemaker
)

// Traits are what the executor must know about an Op, or about a list of them.
type Traits struct {
	Flags Flag
}

// Has reports whether one of the flags is set.
func (t Traits) Has(flags Flag) bool { return t.Flags&flags != 0 }

// Standby is the kind of Op that switches standby "on" or "off", as its Name says, if PCMK_node_start_state
// has overridden it at Pacemaker's start.
const Standby = "standby"
