package node

import (
	"context"
	"fmt"
	"time"

	"clusterctl/cluster/node/script"
	"clusterctl/quorum"
	"clusterctl/ssh"
)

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

// NeedsOnlyVotes reports whether members and votes are enough to check the postcondition.
func (p Postcondition) NeedsOnlyVotes() bool {
	return p.Version == 0 && len(p.Links) == 0 && len(p.Cmap) == 0 && !p.Device
}
