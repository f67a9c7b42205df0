package view_test

import (
	"testing"

	"clusterctl/cluster/model/view"
	"clusterctl/cluster/node"
	"clusterctl/quorum"
	"clusterctl/test/clustertest"
)

// corosync expects the votes of a quorum device on top of those of the nodes that are
// present, not of all that are listed. So three of five nodes keep quorum in a reload
// while the device does not vote.
func TestAReloadCountsADeviceWithTheNodesThatArePresent(t *testing.T) {
	conf := clustertest.Parsed("quorum {\n provider: corosync_votequorum\n device {\n  model: net\n  votes: 1\n }\n}\nnodelist {\n" +
		" node {\n  nodeid: 1\n }\n node {\n  nodeid: 2\n }\n node {\n  nodeid: 3\n }\n node {\n  nodeid: 4\n }\n node {\n  nodeid: 5\n }\n}\n")
	members := []node.Member{{Name: "n1", ID: 1}, {Name: "n2", ID: 2}, {Name: "n3", ID: 3}}
	if got, want := view.TallyWith(conf, members), (quorum.Tally{Votes: 3, Expected: 5, Quorum: 3, Quorate: true}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
