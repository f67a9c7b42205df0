package watch

import (
	"slices"

	"clusterctl/cluster/operation/session"
)

// IsResetWithoutQuorum reports whether a watchdog may reset a node that has had quorum and loses it, because sbd or HA ran
// there when the plan was made.
func (w *Watch) IsResetWithoutQuorum(name string) bool {
	return w.hasRun(name, "sbd") || w.hasRun(name, "pve-ha-lrm")
}

// IsResetWhenAlone reports whether a watchdog may reset a node whose other members leave. sbd does that with two_node.
func (w *Watch) IsResetWhenAlone(name string, seen session.Snapshot) bool {
	return w.hasRun(name, "sbd") && slices.Contains(seen.QuorumStatus(name).Flags, "2Node")
}

func (w *Watch) hasRun(name, unit string) bool {
	was := w.Entry.Plan.Seen[name].Baseline
	return was != nil && slices.Contains(was.Running, unit)
}
