package node

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/cluster/node/op"
)

// Entry is what the journal of one node says about an operation.
type Entry struct {
	Schema  int       `json:"schema"`
	ID      string    `json:"id"` // sorts by time
	User    string    `json:"user"`
	Host    string    `json:"host"`    // the machine that clusterctl ran on
	Started time.Time `json:"started"` // on that machine's clock
	Plan    *Plan     `json:"plan"`

	Log []Note `json:"-"` // what happened on the node, in order
	// Trial says what has become of a new network that the node has tried; "" if it has tried none.
	Trial string `json:"-"`

	encoded []byte // the entry as JSON, which is the same for all nodes
}

// UnmarshalJSON reads an entry, and converts that of an older clusterctl. If a newer one wrote the entry, it reads
// only the schema, the id, the user and the host, because the other fields may mean something else.
func (e *Entry) UnmarshalJSON(text []byte) error {
	var head struct {
		Schema         int
		ID, User, Host string
	}
	if err := json.Unmarshal(text, &head); err != nil {
		return err
	}
	if !operationID.MatchString(head.ID) {
		return fmt.Errorf("invalid operation id %q", head.ID)
	}
	if head.Schema > op.JournalSchema {
		*e = Entry{Schema: head.Schema, ID: head.ID, User: head.User, Host: head.Host}
		return nil
	}
	type entry Entry // without this method
	if err := json.Unmarshal(text, (*entry)(e)); err != nil || e.Plan == nil {
		return err
	}

	for i, step := range e.Plan.Steps {
		e.Plan.Steps[i].Do.Ops = op.Modernize(step.Do.Ops)
		for j, act := range step.Undo {
			step.Undo[j].Ops = op.Modernize(act.Ops)
		}
	}
	return nil
}

// Encode stores the entry as JSON. The entry must not change any more.
func (e *Entry) Encode() (err error) {
	if e.encoded == nil {
		e.encoded, err = json.Marshal(e)
	}
	return err
}

// Phase says how far a step or an operation has come.
type Phase string

// The phases of a Note.
const (
	Doing   Phase = "do"     // a step was begun
	Did     Phase = "did"    // a step was carried out; its verification may still fail
	Undoing Phase = "undo"   // the rollback of a step was begun
	Undid   Phase = "undid"  // a step was rolled back
	Done    Phase = "done"   // the operation is over: everything was done
	Undone  Phase = "undone" // the operation is over: it was rolled back
)

// Note is one line of a node's journal.
type Note struct {
	Phase Phase
	Step  string // Step.ID; "" with Done and Undone
}

// String returns the note as the journal contains it.
func (n Note) String() string { return strings.TrimSpace(string(n.Phase) + " " + n.Step) }

// IsUndoing reports whether the note belongs to a rollback.
func (n Note) IsUndoing() bool { return n.Phase == Undoing || n.Phase == Undid || n.Phase == Undone }

// parseLog reads journal lines of the form "TIME PHASE [STEP]". It drops a line
// that a crash has cut short. The node acts only when the line is on the disk, so
// nothing was done for such a line.
func parseLog(text string) []Note {
	var notes []Note
	for line := range strings.Lines(text) {
		if !strings.HasSuffix(line, "\n") {
			break
		}
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		n := Note{Phase: Phase(fields[1])}
		if len(fields) > 2 {
			n.Step = fields[2]
		}
		notes = append(notes, n)
	}
	return notes
}

// describeTrial returns the state that a keeper has noted as a sentence: see script/keeper.sh.
// unit is the state of the keeper's unit.
func describeTrial(noted, unit string) string {
	state, reason, _ := strings.Cut(strings.TrimSpace(noted), " ")
	switch {
	case state == "":
		return ""
	case state == "kept":
		return "kept the new network configuration"
	case state == "returned":
		return "reverted to the old network configuration: " + reason
	case unit != "active" && unit != "deactivating":
		return "rebooted while testing the new network configuration"
	case state == "returning":
		return "reverting to the old network configuration: " + reason
	}
	return trialIsRunning
}

const trialIsRunning = "testing the new network configuration"

// IsTryingNetwork reports whether the node returns to its old network soon, unless the new one is confirmed.
func (e Entry) IsTryingNetwork() bool { return e.Trial == trialIsRunning }

// Touched reports whether the operation may have changed anything on the node.
func (e Entry) Touched() bool { return len(e.Log) > 0 }

// Ended returns Done or Undone if the operation is over on the node, and ""
// otherwise. The last such note counts: an operation that was done may have been
// undone later, by a run that could not see the Done note.
func (e Entry) Ended() Phase {
	ended := Phase("")
	for _, n := range e.Log {
		if n.Phase == Done || n.Phase == Undone {
			ended = n.Phase
		}
	}
	return ended
}

// EndedOperations returns the operations that at least one node calls done. They are done
// on all nodes, because no node notes Done before every step was carried out
// everywhere. EndedOperations adds a Done note to the entries of nodes that missed the
// end.
//
// Undone operations are different: a node that was offline meanwhile may still have
// to be rolled back.
func EndedOperations(facts []*Facts) map[string]Phase {
	done := map[string]Phase{}
	for _, f := range facts {
		for id, phase := range f.Ended {
			if phase == Done && operationID.MatchString(id) {
				done[id] = Done
			}
		}
		for _, e := range f.Ops {
			if e.Ended() == Done {
				done[e.ID] = Done
			}
		}
	}
	for _, f := range facts { // a run that could not see the Done note may have begun to undo the operation
		for _, e := range f.Ops {
			if slices.ContainsFunc(e.Log, func(n Note) bool { return n.IsUndoing() }) {
				delete(done, e.ID)
			}
		}
	}
	for _, f := range facts {
		for i, e := range f.Ops {
			if done[e.ID] != "" && e.Ended() == "" && e.Touched() {
				f.Ops[i].Log = append(slices.Clone(e.Log), Note{Phase: Done})
			}
		}
	}
	return done
}

// Past is a finished operation in a node's journal. Conf is the corosync.conf
// that the node had when the operation began, or nil if it had none.
type Past struct {
	Entry Entry
	Conf  []byte
}

// ConfHashes returns the hashes of the configurations that the plan writes.
func (p *Plan) ConfHashes() []string {
	if p == nil {
		return nil
	}
	var hashes []string
	for _, o := range OpsOf(p.AllActs()) {
		if o.Installs(ConfPath) {
			hashes = append(hashes, o.Blob)
		}
	}
	return hashes
}

// RaiseTo takes over the numbers of other that are higher.
func (u *UsedIDs) RaiseTo(other UsedIDs) {
	u.Highest, u.Version = max(u.Highest, other.Highest), max(u.Version, other.Version)
}

// parseUsedIDs reads the file in which a node remembers what was used. Its
// lines are the cluster's name, which may be empty, the highest node id and the
// highest config_version.
func parseUsedIDs(text string) UsedIDs {
	lines := strings.Split(text, "\n")
	if len(lines) < 3 {
		return UsedIDs{}
	}
	highest, _ := strconv.ParseUint(lines[1], 10, 32)
	version, _ := strconv.ParseUint(lines[2], 10, 64)
	return UsedIDs{lines[0], uint32(highest), version}
}

// KeyVersion says that the cluster has used the key with this hash since a config_version. A node with an
// older corosync.conf is locked out. As soon as the cluster has another key, it means nothing.
type KeyVersion struct {
	Hash    string
	Version uint64
}

// ParseKeyVersion reads the file that op.NoteKeyVersion writes. A damaged file gives the zero value.
func ParseKeyVersion(text string) KeyVersion {
	var k KeyVersion
	if _, err := fmt.Sscan(text, &k.Hash, &k.Version); err != nil {
		return KeyVersion{}
	}
	return k
}

// OwedPath is where a node remembers which nodes left with the key that the
// cluster still has. The first line is the key's hash, the second has their
// names.
const OwedPath = op.PendingKeyPath

// KeyOwed says that nodes left with the key that has this hash. As soon as the
// cluster has another key, it means nothing.
type KeyOwed struct {
	Hash  string
	Nodes []string
}
