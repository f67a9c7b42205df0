package planner

import (
	"slices"
	"strconv"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/votes/votequorum"
	"clusterctl/corosyncconf"
)

// Since 3.1.5, corosync adds the ids that it derives to its database while it iterates over the nodelist. That leaks references
// to one key of each entry, which then survives up to two reloads that delete it. votequorum counts one vote for such a stale
// entry. Only a restart ends this, so it does not help that the file has the ids by now.

const reloadsToDropStaleEntries = 3

// mayKeepStaleEntries reports whether a member may have been started without node ids.
func (r *rollout) mayKeepStaleEntries() bool {
	return len(r.members) > 0 && r.view.HasDerivedIDs() && slices.ContainsFunc(r.view.ReachedFacts(), view.PublishesDerivedIDs)
}

// outlastStaleEntries prepares the reload of a file from which nodes were removed. If their stale entries would cost quorum, the
// file gets expected_votes, which takes precedence over the nodelist. A quorum device does not allow that, but has a vote to spare.
func (r *rollout) outlastStaleEntries(f *corosyncconf.File, removed int) error {
	if !r.mayKeepStaleEntries() {
		return nil
	}
	r.reloads = reloadsToDropStaleEntries

	conf := f.Config()
	tally := r.tallyWith(conf, r.members)
	keepsMajority := votequorum.IsMajority(tally.Votes, tally.Expected+removed)
	if keepsMajority || !tally.Quorate || conf.Quorum.ExpectedVotes > 0 || conf.Quorum.Device != nil {
		return nil
	}
	r.hasPinnedVotes = true
	return setPath(f, strconv.Itoa(conf.ExpectedVotes()), "quorum.expected_votes")
}

// unpinVotes removes the expected_votes of outlastStaleEntries. Other tools would not update it when they add a node.
func (r *rollout) unpinVotes() error {
	if !r.hasPinnedVotes {
		return nil
	}

	r.hasPinnedVotes = false
	return r.planEdit("remove the temporary expected_votes", func(f *corosyncconf.File) error {
		return unsetPath(f, "quorum.expected_votes")
	})
}
