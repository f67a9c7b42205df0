//go:build linux && node

package corosync

import (
	"strings"
	"testing"

	"clusterctl/internal/cli"
	"clusterctl/test/e2e/site"
	"clusterctl/test/lab"
	"clusterctl/test/manual"
)

// The commands of the tutorial, typed in order on machines without corosync, print what it shows.
//
//suite:containers 70s ci
func TestNodeGettingStarted(t *testing.T) {
	t.Parallel()
	const lossHeading = "Lose a node"
	s := site.New(t, lab.Options{Nodes: 4, Links: 1, Bare: true})

	hasLostNode := false
	for _, example := range manual.Examples(t, "docs/getting-started.md") {
		want := cli.ExitOK
		if example.Heading == lossHeading && !hasLostNode {
			s.Try(s.Node("n3").Kill(t.Context()))
			s.SeesMembers("n1", 3)
			hasLostNode = true
			want = cli.ExitBad
		}
		example.Check(t, s.Typed(want, strings.TrimPrefix(example.Command, "clusterctl ")))
	}

	if !hasLostNode {
		t.Fatalf("the tutorial has no command below %q", lossHeading)
	}
	s.On("n1", "corosync-quorumtool | grep -q '^Expected votes: *3$'")
}
