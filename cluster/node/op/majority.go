package op

import "strconv"

// The kinds of Op that shift the majority between two nodes with equal votes.
const (
	KindAddSpareVote  Kind = "sparevote"
	KindDropSpareVote Kind = "dropvote"
)

var majorityKinds = table{
	KindAddSpareVote:  {file: "majority.sh", effect: AddsSpareVote},
	KindDropSpareVote: {file: "majority.sh", effect: DropsSpareVote},
}

// SpareVote is one more vote for one of two nodes. Only the running corosync has it, so a restart or a reload ends it.
type SpareVote struct {
	Holder uint32 // the node id
	Votes  int    // what corosync.conf gives to each of the two nodes
}

// AddSpareVote gives the vote to its holder, which must carry it out. It does nothing unless both nodes are members.
func AddSpareVote(v SpareVote) Op { return v.op(KindAddSpareVote) }

// DropSpareVote takes the vote away again. A holder that stays alone keeps it, with a warning.
func DropSpareVote(v SpareVote) Op { return v.op(KindDropSpareVote) }

func (v SpareVote) op(kind Kind) Op {
	return Op{Kind: kind, Name: strconv.FormatUint(uint64(v.Holder), 10), N: uint32(v.Votes)}
}

// SpareVoteOf returns the argument of AddSpareVote or DropSpareVote.
func SpareVoteOf(o Op) SpareVote {
	holder, _ := strconv.ParseUint(o.Name, 10, 32) // no member has the id 0
	return SpareVote{Holder: uint32(holder), Votes: int(o.N)}
}
