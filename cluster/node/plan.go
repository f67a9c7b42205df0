package node

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"net/netip"
	"slices"
	"time"

	"clusterctl/cluster/format/crm"
	"clusterctl/cluster/node/op"
	"clusterctl/cluster/node/risk"
	"clusterctl/cluster/problem"
	"clusterctl/corosyncconf"
	"clusterctl/internal/lists"
)

// The files of corosync, and where clusterctl keeps its journal.
const (
	ConfPath   = op.ConfPath
	KeyPath    = op.KeyPath
	JournalDir = op.JournalDir
)

// Plan is what an operation does, step by step. It is plain data: --dry-run prints it,
// operation.Executor runs it, and the journal on the nodes stores it.
type Plan struct {
	Command string           `json:"command"` // as the admin would type it
	Cluster string           `json:"cluster"`
	Nodes   []PlanNode       `json:"nodes"`
	Steps   []Step           `json:"steps"`
	Diff    string           `json:"diff"` // of corosync.conf, in unified format; "" if the file does not change
	Quorum  QuorumRange      `json:"quorum"`
	Notes   problem.Problems `json:"notes,omitempty"` // warnings that the admin should read

	// Pauses is set if a failure leaves the operation open for Resume, in place of a rollback.
	Pauses bool `json:"pauses,omitempty"`

	// KeepsKey is set only in journals of version 2.0, for delnode --keep-key.
	KeepsKey bool `json:"keeps_key,omitempty"`

	// Retires lists the host names, addresses and networks that the plan stops using. Afterwards a
	// Client searches the nodes for remaining references to them.
	Retires []string `json:"retires,omitempty"`

	// Changes say what an edit of corosync.conf means, for the admin to read.
	Changes []corosyncconf.Change `json:"-"`

	// Resources say what happens to pacemaker's resources, for the admin to read. A Client sets them.
	Resources []crm.Move `json:"-"`

	// Stops lists the nodes that go out of service, in order. A Client asks their workloads about them.
	Stops []risk.Stop `json:"-"`

	// Recoveries say what becomes of the guests of failed Proxmox VE nodes, for the admin to read.
	Recoveries []risk.Recovery `json:"-"`

	// Outages are the service outages that a Client has announced. It is nil if no forecast was made.
	Outages *risk.Outages `json:"outages,omitempty"`

	// MovesNothing is set if Pacemaker's scheduler predicts that no resource moves to the nodes on
	// which the plan starts Pacemaker. Otherwise the Executor waits for such moves. A Client sets it.
	MovesNothing bool `json:"moves_nothing,omitempty"`

	// Accepted has the words for the harms to which the admin has consented.
	Accepted []string `json:"accepted,omitempty"`

	// Seen holds the state of each node that the plan was made from. Once the
	// Executor has the locks, it reads the nodes again and refuses if anything has
	// changed. If Seen is nil, it does not read them again.
	Seen map[string]Seen `json:"seen,omitempty"`

	// Pacemaker is the baseline of its resources and fencing, once for all nodes. It is nil if no
	// quorate member had a DC, and in the journals of older versions.
	Pacemaker *crm.Baseline `json:"pacemaker,omitempty"`

	// Arbiter is the host of the quorum device, if the plan needs certificates from it.
	// The Executor gets them before it begins the journal, so nobody asks the host again.
	Arbiter PlanNode `json:"-"`

	// UntestedArbiter is set if corosync-qnetd did not run when the plan was made. It is the
	// HOST:PORT that the nodes must reach once the Executor has started it.
	UntestedArbiter string `json:"-"`

	// OperationID is the id of the operation that has run the plan. The Executor sets it.
	OperationID string `json:"-"`

	// Blobs are the new contents of files, by their SHA-256 in hex. The journal
	// keeps them beside the plan and never inside it, because one of them may be
	// the key.
	Blobs map[string][]byte `json:"-"`
}

// PlanNode is a node that takes part in an operation. Its addresses let another
// machine reach it to finish or undo the operation.
type PlanNode struct {
	Name      string   `json:"name"`
	Addresses []string `json:"addresses"` // [user@]host[:port], in order of preference

	// MovesTo is the IP address at which SSH reaches the node once the plan has changed its
	// network. It is the zero Addr if the old one stays.
	MovesTo netip.Addr `json:"moves_to,omitzero"`
	// IsChanged requests a fresh connection, which proves that the new network works. It goes to
	// MovesTo if that is set, with the login and the host key of Addresses.
	IsChanged bool `json:"-"`
	// IsArbiter marks the host of a quorum device, which gets none of the nodes' passwords.
	IsArbiter bool `json:"-"`
}

// AsArbiter returns how to reach the machine as the host of a quorum device.
func (n PlanNode) AsArbiter() PlanNode {
	n.IsArbiter = true
	return n
}

// AfterChange returns how to reach the node once the plan has changed its network.
func (n PlanNode) AfterChange() PlanNode {
	n.IsChanged = true
	return n
}

// Seen is a snapshot of a node, taken when a plan is made. The plan is valid only for that state.
type Seen struct {
	Conf      string `json:"conf"` // hash of corosync.conf
	Key       string `json:"key"`  // hash of the authkey
	Active    bool   `json:"active"`
	Version   uint64 `json:"version"` // the config_version that corosync runs
	Quorate   bool   `json:"quorate"`
	Members   []ID   `json:"-"`                    // its membership, sorted; too large for the journal
	Machine   string `json:"machine,omitempty"`    // the machine id, which clones share
	AddrsHash string `json:"addrs_hash,omitempty"` // of its addresses, to distinguish clones; not in older journals

	Baseline *Baseline `json:"baseline,omitempty"` // nil in the journals of older versions
}

// SeenState returns the state of the node that a plan relies on, without its Baseline.
func (f *Facts) SeenState() Seen {
	s := Seen{Conf: f.Conf.Hash, Key: f.Key.Hash, Machine: f.Machine}
	if rt := f.Runtime; rt != nil && rt.Err == nil {
		s.Active, s.Quorate = true, rt.Quorum.Quorate
		s.Version, _ = rt.Cmap.Uint("totem.config_version")
		for _, m := range rt.Quorum.Members {
			s.Members = append(s.Members, m.NodeID)
		}
		slices.Sort(s.Members)
	}
	return s
}

// RecordPreconditions records the state of the nodes that the plan was made from.
func (p *Plan) RecordPreconditions(facts ...*Facts) {
	if p.Seen == nil {
		p.Seen = map[string]Seen{}
	}
	known := unloadedHashes{}
	for _, f := range facts {
		seen := f.SeenState()
		seen.AddrsHash, seen.Baseline = f.addrsHash(), f.baseline(known)
		p.Seen[f.Node] = seen
		isMember := seen.Baseline.IsInCluster && seen.Quorate
		if p.Pacemaker == nil && isMember && f.Pacemaker != nil && f.Pacemaker.HasJoined(seen.Baseline.ID) {
			p.Pacemaker = f.Pacemaker.Baseline()
		}
	}
}

// QuorumRange is the quorum before, during and after a plan. Lowest is the moment
// with the least reserve.
type QuorumRange struct {
	Before QuorumPoint `json:"before"`
	Lowest QuorumPoint `json:"lowest"`
	After  QuorumPoint `json:"after"`
}

// QuorumPoint is the quorum at one moment: the votes present, the votes
// expected and the votes needed.
type QuorumPoint struct {
	Votes    int `json:"votes"`
	Expected int `json:"expected"`
	Quorum   int `json:"quorum"`
}

// The classes of a Step say what it means for a running cluster.
const (
	ClassPrepare = "prepare" // changes nothing that runs
	ClassSwitch  = "switch"  // puts new files in place; nothing running reads them yet
	ClassReload  = "reload"  // makes corosync read new files while it runs
	ClassStart   = "start"   // starts corosync
	ClassStop    = "stop"    // stops corosync, or a guest
)

// Step is one change to the cluster. The next step begins when this one is done and
// its effect was seen.
type Step struct {
	ID    string `json:"id"`
	What  string `json:"what"` // "start corosync"
	Class string `json:"class"`
	Do    Act    `json:"do"`
	Undo  []Act  `json:"undo"` // run in this order if this step or a later one fails

	// CommitPoint, if set, describes what is committed at this step. Once the next
	// step has begun, a failure rolls back to here and no further.
	CommitPoint string `json:"stands,omitempty"`

	// Hook names a moment at which the admin's own check runs for the step's node. The check itself
	// is never part of a plan, because a journal is not trusted.
	Hook string `json:"hook,omitempty"`

	// StopToRecheck is set on the steps of a rolling run that take
	// a node down: the Executor asks again whether the node may stop.
	StopToRecheck *risk.Stop `json:"asks,omitempty"`
	// Compares lists the resources and guests that must run again, or else the step fails. It is set
	// on the last step of a rolling run.
	Compares *risk.Work `json:"compares,omitempty"`

	// Phase says in the admin's terms what this step and its neighbours with the same Phase achieve:
	// "remove the vote of n4". If it is "", as in older journals, the step is a phase of its own.
	Phase string `json:"phase,omitempty"`
	// Turn shows the progress of a plan that handles one node at a time: "node 2 of 5".
	Turn string `json:"turn,omitempty"`
}

// PhaseName returns the line that plans and progress show for the step's phase.
func (s Step) PhaseName() string { return cmp.Or(s.Phase, s.What) }

// SharesPhase reports whether a step and its neighbour belong to the same phase.
func (s Step) SharesPhase(neighbour Step) bool {
	return s.Phase != "" && s.Phase == neighbour.Phase && s.Turn == neighbour.Turn
}

// Act is a list of operations that a set of nodes runs in parallel.
type Act struct {
	Nodes         []string       `json:"nodes"`
	One           bool           `json:"one,omitempty"` // only one node runs them: the first that can
	Ops           []op.Op        `json:"ops"`
	Conf          string         `json:"conf,omitempty"`  // hash of the configuration that a reload is about to activate
	Waits         bool           `json:"waits,omitempty"` // the reload triggers wait_for_all, so all votes must be present
	Postcondition *Postcondition `json:"want,omitempty"`  // the state to wait for after the operations
	Carry         []int          `json:"carry,omitempty"` // the links that carry the traffic while the act interrupts another; one must connect all members of Postcondition
	Soft          bool           `json:"soft,omitempty"`  // a failure is only a warning
	Force         bool           `json:"force,omitempty"` // reload even if that costs quorum
	Leave         []ID           `json:"leave,omitempty"` // nodes that are about to be stopped; refused if quorum needs their votes now
}

// Postcondition is the state of the cluster that a step waits for.
type Postcondition struct {
	Members  []Member      `json:"members"`            // all of them see each other
	Exactly  bool          `json:"exactly,omitempty"`  // and no other member
	Gone     []ID          `json:"gone,omitempty"`     // no member sees these nodes
	Quorate  bool          `json:"quorate"`            // every member is quorate
	Links    []int         `json:"links,omitempty"`    // all members are connected to each other on these links
	Soft     bool          `json:"soft,omitempty"`     // only warn of links that stay down, and of a quorum device that does not vote
	Most     bool          `json:"most,omitempty"`     // a quorate majority is enough: only warn of members that stay offline
	Version  uint64        `json:"version,omitempty"`  // the config_version that every member runs, after a reload without an error
	Expected int           `json:"expected,omitempty"` // the votes that every member expects; 0: not checked
	Later    bool          `json:"later,omitempty"`    // accept a config_version above Version; fail at once if a member runs no corosync
	Cmap     []CmapValue   `json:"cmap,omitempty"`     // values that every member runs with
	Device   bool          `json:"device,omitempty"`   // the quorum device votes on every member
	Deadline time.Duration `json:"deadline"`           // in nanoseconds
	Steady   time.Duration `json:"steady,omitempty"`   // how long the state must then last without a break
}

// Member is a node of a membership.
type Member struct {
	Name string `json:"name"`
	ID   ID     `json:"id"`
}

// ID is a corosync node id.
type ID = uint32

// Hash returns the SHA-256 of data in hex, the form in which plans name content.
func Hash(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// AddBlob adds data to the plan and returns its hash.
func (p *Plan) AddBlob(data []byte) string {
	if p.Blobs == nil {
		p.Blobs = map[string][]byte{}
	}
	h := Hash(data)
	p.Blobs[h] = data
	return h
}

// NodeNames returns the names of the nodes that take part.
func (p *Plan) NodeNames() []string {
	names := make([]string, len(p.Nodes))
	for i, n := range p.Nodes {
		names[i] = n.Name
	}
	return names
}

// StepActs returns the acts of the steps.
func (p *Plan) StepActs() []Act {
	return lists.Map(p.Steps, func(s Step) Act { return s.Do })
}

// UndoActs returns the acts that undo the steps, in the order of the steps.
func (p *Plan) UndoActs() []Act {
	var acts []Act
	for _, s := range p.Steps {
		acts = append(acts, s.Undo...)
	}
	return acts
}

// AllActs returns the act of each step, followed by those that undo it.
func (p *Plan) AllActs() []Act {
	var acts []Act
	for _, s := range p.Steps {
		acts = append(acts, s.Do)
		acts = append(acts, s.Undo...)
	}
	return acts
}

// OpsOf returns the operations of all the acts, in order.
func OpsOf(acts []Act) []op.Op {
	var ops []op.Op
	for _, act := range acts {
		ops = append(ops, act.Ops...)
	}
	return ops
}

// PlannedConf returns the last corosync.conf that the steps put in place. It is nil if there is none, or if the plan
// lacks its Blobs.
func (p *Plan) PlannedConf() *corosyncconf.File {
	for _, o := range slices.Backward(OpsOf(p.StepActs())) {
		if o.Installs(ConfPath) && p.Blobs[o.Blob] != nil {
			conf, _ := corosyncconf.Parse(ConfPath, p.Blobs[o.Blob]) // the planner has parsed it
			return conf
		}
	}
	return nil
}

// Version returns the config_version that the plan ends with, or 0 if it reloads
// none.
func (p *Plan) Version() uint64 {
	version := uint64(0)
	for _, s := range p.Steps {
		if s.Do.Postcondition != nil {
			version = max(version, s.Do.Postcondition.Version)
		}
	}
	return version
}

// WasQuorate reports whether the cluster had quorum when the plan was made.
func (p *Plan) WasQuorate() bool {
	for _, was := range p.Seen {
		if was.Quorate {
			return true
		}
	}
	return false
}

// StopsAll reports whether there is a moment at which corosync runs on no node.
func (p *Plan) StopsAll() bool { return p.Quorum.Before.Votes > 0 && p.Quorum.Lowest.Votes == 0 }

// Starts reports whether the plan starts corosync.
func (p *Plan) Starts() bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Class == ClassStart })
}

// FirstToUndo returns the index of the earliest step that a rollback undoes, if last is the index of
// the last step that was begun. The steps before it are committed. commitPoint describes what they
// have committed, or is "" if there is no commit point: see Step.CommitPoint.
func (p *Plan) FirstToUndo(last int) (first int, commitPoint string) {
	for i, s := range p.Steps[:max(0, min(last+1, len(p.Steps)))] {
		isPassedCommitPoint := s.CommitPoint != "" && i < last
		if isPassedCommitPoint || s.Do.isIrreversible() {
			first = i + 1
			commitPoint = cmp.Or(s.CommitPoint, commitPoint, op.TraitsOf(s.Do.Ops...).Committed)
		}
	}
	return first, commitPoint
}

// NeedsBlobs reports whether the plan gives any node new file contents.
func (p *Plan) NeedsBlobs() bool {
	return slices.ContainsFunc(OpsOf(p.AllActs()), func(o op.Op) bool { return o.Blob != "" })
}

// BlobsFor returns the new file contents that the node's own operations need. The
// node gets no others: a node that leaves must not receive the new key of the
// cluster.
func (p *Plan) BlobsFor(node string) map[string][]byte {
	blobs := map[string][]byte{}
	for _, act := range p.AllActs() {
		if !slices.Contains(act.Nodes, node) {
			continue
		}
		for _, o := range act.OpsFor(node) {
			if data, ok := p.Blobs[o.Blob]; ok {
				blobs[o.Blob] = data
			}
		}
	}
	return blobs
}

// Rekeys reports whether the plan changes the key of a running cluster.
func (p *Plan) Rekeys() bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Do.HasOp(op.KindRereadKey) })
}

// TouchedBy returns the files and units that the plan may change on a node. Their
// state is saved before the operation begins.
func (p *Plan) TouchedBy(node string) (paths, units []string) {
	for _, act := range p.AllActs() {
		if !slices.Contains(act.Nodes, node) {
			continue
		}
		for _, o := range act.Ops {
			if o.Path != "" && !o.WritesToPVE() { // the replaced file is kept beside the new one
				paths = lists.AppendNew(paths, o.Path)
			}
			if o.Unit != "" {
				units = lists.AppendNew(units, o.Unit)
			}
		}
	}
	return paths, units
}
