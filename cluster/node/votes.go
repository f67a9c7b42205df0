package node

import (
	"context"
	"fmt"
	"time"

	"clusterctl/cluster/node/script"
	"clusterctl/quorum"
	"clusterctl/ssh"
)

// VotesReader is a Node that can report members and votes alone. That takes the machine
// less than half the time of Node.Runtime.
type VotesReader interface {
	// Votes returns a status without members if corosync does not answer at once.
	// Node.Runtime has the reason.
	Votes(ctx context.Context) (quorum.Status, error)
}

var votesScript = script.Named("votes.sh")

func (n *shellNode) Votes(ctx context.Context) (status quorum.Status, err error) {
	err = n.runLong(ctx, ssh.Command{Script: votesScript, Look: true}, func(out []byte, _, _ time.Time) error {
		if parsed, err := quorum.ParseStatus(out); err == nil {
			status = parsed
		}
		return nil
	})
	if err != nil {
		return status, fmt.Errorf("failed to query corosync: %w", err)
	}
	return status, nil
}

// NeedsOnlyVotes reports whether members and votes show all that w wants.
func (p Postcondition) NeedsOnlyVotes() bool {
	return p.Version == 0 && len(p.Links) == 0 && len(p.Cmap) == 0 && !p.Device
}
