//go:build linux && node

package corosync

import (
	"testing"

	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
)

// The network splits at each step of the commands that change votes, while SSH still reaches all nodes. No run has a
// second quorum that the split alone would not have caused.
//
//suite:containers 1700s
func TestNodeSplitAtEachStep(t *testing.T) {
	site.SplitSideBySide(site.New(t, lab.Options{Nodes: site.NodesFor(site.SplitCases), Links: 1, Arbiter: true}), site.SplitCases)
}

// The network splits when delnode is about to take the vote of n2, and to enable two_node. A rollback that returned the
// vote would give both nodes quorum.
//
//suite:containers 60s
func TestNodeSplitDuringDelnodeFromAPair(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 2, Links: 1})
	site.DelnodeFromPlainPair.SplitAt(s, "reload-1", true)
}

// The reload that takes the vote of n3 reaches only n1. If it also enabled two_node, n1 would have quorum, and so would n2 and n3.
//
//suite:containers 90s
func TestNodeTheReloadOfADelnodeReachesOneNode(t *testing.T) {
	t.Parallel()
	s := site.New(t, lab.Options{Nodes: 3, Links: 1})
	site.DelnodeFromThree.SplitAt(s, "reload-1", false)
}
