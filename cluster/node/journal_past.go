package node

import (
	"strconv"
	"strings"

	"clusterctl/internal/op"
)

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
	for _, s := range p.Steps {
		for _, act := range append([]Act{s.Do}, s.Undo...) {
			for _, o := range act.Ops {
				if o.Path == ConfPath && (o.Kind == op.KindSwapFile || o.Kind == op.KindPutFile) {
					hashes = append(hashes, o.Blob)
				}
			}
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
